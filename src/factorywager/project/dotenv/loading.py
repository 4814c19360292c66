"""For Python programs that load their dotenv files through this library, without `run`."""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping
from typing import TYPE_CHECKING

from ...errors import BestPracticeWarning, warn
from ...formats.dotenv import read_values
from ...transports.files.reading import read_found
from .delivery import Delivery, Request
from .layout import LONGEST, is_within
from .values import is_unresolved

if TYPE_CHECKING:
    from ...flow import Flow
    from ..resolver import Resolver


def begin_delivery(resolver: Resolver, environment: Mapping[str, str], *, override: bool) -> Delivery:
    """Create the delivery for the current process."""
    words = ["pytest"] if "pytest" in sys.modules else sys.argv
    request = Request(environment, lambda text: warn(text, BestPracticeWarning), words, callers_first=not override)
    return Delivery(resolver, request._replace(admits=lambda name: not resolver.is_inherited(name)))


def load_variables(
    resolver: Resolver, delivery: Delivery, values: Mapping[str, str], environment: Mapping[str, str], *, override: bool
) -> Flow[dict[str, str]]:
    """The variables that `load` sets: what `run` would, and then the files' own, as ``load_dotenv()`` does.

    A variable is left out if a file of the program's evident mode sets it, since the program loads that file itself.

    Raises:
        CorruptError: a file is not a dotenv file.
    """
    yield from delivery.arrange(values)
    made = dict(delivery.variables)
    outer = {name: value for name, value in environment.items() if name not in delivery.unset}
    for layout in reversed(resolver.dotenv.layouts):
        for file in layout.select_modes(resolver.manifest.profiles).imported:
            if file.mode is not None or not file.lines or not is_within(file.real, layout.top):
                continue
            known = {**outer, **values, **made}
            for name, text in read_values(read_found(file.real, LONGEST), os.path.relpath(file.path), known).items():
                is_left = any(delivery.routing.is_loaded(layout, each) for each in layout.find_rivals(name, file))
                if not is_left and (override or name not in environment or name in delivery.unset):
                    is_secret = name in file.lines and file.lines[name].form == "reference"
                    # `arrange` has warned of the references that stay unresolved
                    if is_secret or not (is_unresolved(text) or (name in values and text.startswith("fw://"))):
                        made.setdefault(name, values.get(name, text) if is_secret else text)
    return made
