"""Damage that a rename leaves in comments and docstrings, and that neither ruff nor mypy reports."""

from __future__ import annotations

import builtins
import re
from collections.abc import Iterator

import pytest

from harness.sources import texts

# When a line with a comment grows too long, the formatter wraps the code and leaves the comment after the last bracket.
STRANDED_COMMENT = re.compile(r"\n *+([)\]}][)\]},:]*  # (?!noqa|type:|fmt:|pragma:|pyright:).*)")
RAISES_SECTION = re.compile(r'Raises:\n( +)(.*\n(?:\1(?!""").*\n)*)')
CLASS_NAME = re.compile(r"class (\w+)[(:\[]")
IMPORTED_NAMES = re.compile(r"import (\([^)]*\)|.*)")
LIBRARY_ERRORS = {"HPACKError", "HyperframeError"}  # of hpack and hyperframe, whose callers do not import them


def list_raised_names(text: str) -> Iterator[str]:
    """Yield the names before the colon of each entry in a module's ``Raises:`` sections."""
    for indent, section in RAISES_SECTION.findall(text):
        for line in section.splitlines():
            entry = line.removeprefix(indent)
            if not entry.startswith(" "):  # a deeper line continues the previous entry
                yield from re.findall(r"[\w.]+", entry.partition(":")[0])


def test_no_comment_follows_a_lone_closing_bracket() -> None:
    """Put such a comment on the line above its statement."""
    stranded = [f"{path}: {line}" for path, text in texts().items() for line in STRANDED_COMMENT.findall(text)]
    assert stranded == []


def test_every_name_under_raises_exists() -> None:
    """It is a built-in, a class of this package, or something that the module imports, such as ``struct.error``."""
    known = set(dir(builtins)) | LIBRARY_ERRORS
    for text in texts().values():
        known.update(CLASS_NAME.findall(text))
    unknown = []
    for path, text in texts().items():
        for name in sorted(set(list_raised_names(text)) - known):
            imported = re.findall(r"\w+", " ".join(IMPORTED_NAMES.findall(text)))
            if name.partition(".")[0] not in imported:
                unknown.append(f"{path}: {name}")
    assert unknown == []


@pytest.mark.parametrize(
    ("line", "is_stranded"),
    [
        (")  # why", True),
        ("    ):  # why", True),
        ("]),  # why", True),
        (")  # noqa: S105", False),
        ("f()  # why", False),
    ],
)
def test_stranded_comments_are_recognized(line: str, is_stranded: bool) -> None:
    assert bool(STRANDED_COMMENT.search(f"\n{line}")) == is_stranded


def test_raised_names_are_read_from_their_section_only() -> None:
    docstring = """Summary.

    Raises:
        OSError, re.error: a long
            reason: continued.
        KeyError: another.

    Returns:
        nothing: at all.
    """
    assert list(list_raised_names(docstring)) == ["OSError", "re.error", "KeyError"]
