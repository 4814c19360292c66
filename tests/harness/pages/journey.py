"""`follow`: a reader of a *Start* page, who types what it shows and compares what comes.

A ``sh`` block is typed line by line.  A ``console`` block after it has what the last line shows: ``…`` is any text,
which may be wrapped, and alone on a line any lines.  ``⏎`` ends a question, with what is typed there, or nothing if the
terminal hides it.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from ..shell import SIZE, Question, Shell

README = Path(__file__).parents[3] / "README.md"
PAGES = README.parent / "docs" / "start"
_BLOCK = re.compile(r"^```(\w+)\n(.*?)^```$", re.M | re.S)


class Effort(NamedTuple):
    """What a reader has typed and answered when a program runs; `cd` does not count."""

    commands: int
    questions: int


def parts(page: str) -> dict[str, str]:
    """The text of a page by its headings; what stands above the first of them has the title ``""``."""
    first, *others = re.split(r"^## ", (PAGES / page).read_text(), flags=re.M)
    return {"": first} | {part.partition("\n")[0]: part for part in others}


def effort(text: str, line: str) -> Effort:
    """What it takes to follow a text until this line runs."""
    read = text[: text.index(f"\n{line}\n") + len(line) + 1]
    typed = "".join(re.findall(r"^```sh\n(.*?)(?:^```$|\Z)", read, re.M | re.S))
    commands = [each for each in re.split(r"\n| && ", typed) if each and not each.startswith("cd ")]
    return Effort(len(commands), read.count("⏎"))


def follow(
    text: str,
    shell: Shell,
    *,
    secret: str = "",
    until: Mapping[str, str] | None = None,
    edit: Callable[[str, str], None] | None = None,
    statuses: Mapping[str, int] | None = None,
    language: str = "sh",
) -> str:
    """Do what a text says, and return what the last line showed.

    Args:
        secret: what the reader types where the terminal hides it.
        until: what a program shows that the reader ends with Ctrl-C, by its line.
        edit: changes a file as a block says that is neither typed nor shown; gets the block's kind and text.
        statuses: the exit statuses other than 0, by line.
        language: the kind of block that is typed: ``sh``, or ``powershell`` for a reader on Windows.
    """
    shown = ""
    for (kind, block), (after, expected) in pairwise([*_BLOCK.findall(text), ("", "")]):
        if kind == language:
            lines = re.split(r"\n(?! |done)", block.rstrip())  # a loop of several lines is one
            for line in lines:
                questions = _questions(expected, secret) if after == "console" and line == lines[-1] else ()
                came = shell.type(line, questions, until=(until or {}).get(line))
                assert came.status == (statuses or {}).get(line, 0), f"$ {line}\n{came.text}"
                if line.startswith("fw ") and not line.startswith("fw run "):
                    assert _fits(came.text), f"$ {line}\n{came.text}"
                shown = came.text
            if after == "console":
                _compare(lines[-1], expected, shown)
        elif kind not in ("console", "sh", "powershell"):
            assert edit is not None, block
            edit(kind, block)
    return shown


def _fits(shown: str) -> bool:
    """Whether the line and all that it has shown are on the screen, and no line is broken by the terminal."""
    lines = shown.splitlines()
    return len(lines) <= SIZE[1] - 2 and all(len(line) <= SIZE[0] for line in lines)


def _questions(expected: str, secret: str) -> list[Question]:
    found = []
    for line in expected.splitlines():
        if line.endswith("⏎"):
            text, _, answer = line[:-1].rpartition(": ")
            hidden = not answer and "[" not in text  # a default stands in brackets
            found.append(Question(text.rpartition("…")[2] + ": ", secret if hidden else answer))
    return found


def _compare(typed: str, expected: str, shown: str) -> None:
    lines = [line.removesuffix("⏎").rstrip() for line in expected.splitlines()]
    pattern = "".join(
        r"(?:.*\n)*?" if line == "…" else r"(?:.|\n  )*".join(map(re.escape, line.split("…"))) + r" *\n"
        for line in lines
    )
    assert re.fullmatch(pattern, shown), f"$ {typed}\n--- on the page\n{expected}--- on the screen\n{shown}"
