"""Find the values that a script or Makefile assigns before it loads a dotenv file over them."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import TYPE_CHECKING, Final

from .loaders import SCRIPT_LOADERS
from .mode_files import list_sources
from .source_files import read_source, remove_comments

if TYPE_CHECKING:
    from .layout import DotenvLayout

_SCRIPT_SUFFIXES: Final = ("akefile", ".mk", ".sh", ".bash", ".envrc")
_UNTIL_LAST_LOAD: Final = r"(?s:.*)\s(?:(?:[-s]?include|source|\.) [^\n]*(?:\.env|ENV)|dotenv)"
_PLAIN_ASSIGNMENT: Final = r"(?m)^[ \t]*(?:export +)?(\w+) *:{0,2}=(?!.*\$[{(]?\1\b)"


@lru_cache(maxsize=1)
def find_placeholders(layout: DotenvLayout) -> dict[str, str]:
    """The script that assigns each variable before it loads a dotenv file, where a comment would not replace that."""
    if {*layout.table.loaders}.isdisjoint(SCRIPT_LOADERS):
        return {}
    paths = (
        path for path in list_sources(layout.table.directory, layout.search_root) if path.endswith(_SCRIPT_SUFFIXES)
    )
    starts = {path: re.match(_UNTIL_LAST_LOAD, remove_comments(read_source(path))) for path in paths}
    return {name: path for path, start in starts.items() if start for name in re.findall(_PLAIN_ASSIGNMENT, start[0])}
