"""The dotenv part of `fw check`: the searches that `fw import` does, beside the warnings of `run`."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from ..importing.dotenv_warnings import find_dotenv_warnings

if TYPE_CHECKING:
    from ...flow import Flow
    from ...project.resolver import Resolver

_VARIABLE: Final = r"\b[A-Z][A-Z0-9_]{2,}\b"


def collect_warnings(resolver: Resolver, run_warnings: Sequence[str], *, offline: bool) -> Flow[list[str]]:
    """The warnings of the searches, and those of `run` about variables that the searches do not name."""
    found = yield from find_dotenv_warnings(resolver, offline=offline)
    named = set(re.findall(_VARIABLE, " ".join(found)))
    return found + [text for text in dict.fromkeys(run_warnings) if named.isdisjoint(re.findall(_VARIABLE, text))]
