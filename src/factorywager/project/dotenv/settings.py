"""The settings of a project without a dotenv loader, which `run` passes on as the weakest layer."""

from __future__ import annotations

import os
from collections.abc import Container, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING

from ...model.dangerous_variables import is_dangerous
from ...model.reference import SCHEME
from ...model.settings import PREFIX
from .layout import LONGEST, is_within
from .values import Expander, collect_parts, is_unresolved

if TYPE_CHECKING:
    from .layout import DotenvFile, Layout


def read_settings(
    layout: Layout, environment: Mapping[str, str], secrets: Mapping[str, str], declared: Container[str]
) -> dict[str, str]:
    """The settings that neither the caller nor another dotenv file sets, so that no loader could disagree.

    Args:
        secrets: the values that the program gets; settings may be built from them.
    """
    found: dict[str, str] = {}
    expander = Expander(layout, environment, secrets.get)
    for file in layout.imported:
        if file.mode is not None or not is_within(file.real, layout.top):
            continue
        parsed: Mapping[str, str] | None = None
        for name, line in file.lines.items():
            is_kept = name in environment or name in declared or name.startswith(PREFIX) or is_dangerous(name)
            if is_kept or line.form != "value" or SCHEME in line.text:
                continue
            if any(layout.find_rivals(part, layout.find_home(part)) for part in collect_parts(layout, [name])):
                continue
            value = expander.read(name)
            if value is None:
                parsed = _parse(file, {**environment, **secrets}) if parsed is None else parsed
                value = parsed.get(name)
            if value is not None and "\0" not in value and not is_unresolved(value):
                found[name] = value
    return found


def _parse(file: DotenvFile, environment: Mapping[str, str]) -> Mapping[str, str]:
    """A file as python-dotenv reads it, for the spellings on which loaders differ."""
    from ...formats.dotenv import read_values
    from ...transports.files.reading import read_found

    with suppress(OSError):
        return read_values(read_found(file.real, LONGEST), os.path.relpath(file.path), environment)
    return {}
