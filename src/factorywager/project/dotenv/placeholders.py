"""Find the values that a script or Makefile assigns before or after it loads a dotenv file."""

import re
from collections.abc import Iterator
from functools import lru_cache
from typing import TYPE_CHECKING, Final

from factorywager.project.survey.files import read_text, remove_comments

if TYPE_CHECKING:
    from .layout import DotenvLayout

_SCRIPT_SUFFIXES: Final = ("akefile", ".mk", ".sh", ".bash", ".envrc")
_UNTIL_LAST_LOAD: Final = r"(?s:.*)\s(?:(?:[-s]?include|source|\.) [^\n]*(?:\.env|ENV)|dotenv)"
_PLAIN_ASSIGNMENT: Final = r"(?m)^[ \t]*(?:export +)?(\w+) *:{0,2}=(?!.*\$[{(]?\1\b|.*\b(?:fw|factorywager) )"
_EMPTY_ASSIGNMENT: Final = r"""(?m)\b(\w+)(?: *:?=[ \t]*$|=(?:""|'')?(?!\S))"""


@lru_cache(maxsize=1)
def find_placeholders(layout: DotenvLayout) -> dict[str, str]:
    """The script that assigns each variable before it loads a dotenv file, where a comment would not replace that."""
    return {name: path for path, before, _ in _split_scripts(layout) for name in re.findall(_PLAIN_ASSIGNMENT, before)}


@lru_cache(maxsize=1)
def list_emptied(layout: DotenvLayout) -> set[str]:
    """The variables that a script empties after it has loaded a dotenv file, as in ``test: export API_TOKEN=``."""
    return {name for _, _, after in _split_scripts(layout) for name in re.findall(_EMPTY_ASSIGNMENT, after)}


def _split_scripts(layout: DotenvLayout) -> Iterator[tuple[str, str, str]]:
    """Yield the path of each script that loads a dotenv file, and its text before and after that."""
    if not any(loader.is_script for loader in layout.loaders):
        return
    for path in layout.nearby.sources:
        text = remove_comments(read_text(path)) if path.endswith(_SCRIPT_SUFFIXES) else ""
        if start := re.match(_UNTIL_LAST_LOAD, f"\n{text}"):
            yield path, start[0], start.string[start.end() :]
