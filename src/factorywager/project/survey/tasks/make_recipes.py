"""Find the commands that a call of make runs, so that the tasks which they start are known."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import Final

from factorywager.project.survey.files import read_source, remove_comments

_FILE_NAMES: Final = ("GNUmakefile", "makefile", "Makefile")  # in the order in which make looks for them
_RULE: Final = r"(?m)^(\w[\w./ -]*):(?!:?=)([^\n#=]*)(?:#.*)?$((?:\n(?:\t.*)?$)*)"
_CONDITIONAL: Final = r"(?ms)^ *if(?:n?eq|n?def)\b.*?^ *endif\b"
_OTHER_FILE_OPTIONS: Final = ("-C", "-f", "--directory", "--file", "--makefile")


def list_recipe_lines(arguments: Sequence[str], directory: str) -> list[str]:
    """Return the lines that the targets in make's arguments and their prerequisites run under no condition."""
    text = read_makefile(directory)
    # If make loads a dotenv file, its values may win over those of a task.
    return [] if ".env" in text else follow_goals(arguments, text)


def read_makefile(directory: str) -> str:
    """Return the text of the file that make reads in a folder, without its comments."""
    texts = (read_source(os.path.join(directory, name)) for name in _FILE_NAMES)
    return remove_comments(next(filter(None, texts), "").replace("\r\n", "\n"))


def follow_goals(arguments: Sequence[str], text: str) -> list[str]:
    """Return the lines of `list_recipe_lines` for a makefile's text, whatever it loads."""
    if any(word.startswith(_OTHER_FILE_OPTIONS) for word in arguments):
        return []

    rules = {}
    for targets, prerequisites, recipe in re.findall(_RULE, re.sub(_CONDITIONAL, "", text)):
        for target in targets.split():
            rules[target] = (prerequisites.split(), [line.strip("\t @-+") for line in recipe.splitlines()])

    pending = [word for word in arguments if not word.startswith("-") and "=" not in word]
    if not pending and ".DEFAULT_GOAL" not in text:
        pending = list(rules)[:1]

    lines = []
    while pending:
        prerequisites, recipe = rules.pop(pending.pop(), ([], []))
        pending += prerequisites
        for line in recipe:
            if call := re.fullmatch(r"(?:make|\$[({]MAKE[)}]) ([\w. -]+)", line):
                pending += [] if "-C" in line else call[1].split()
            else:
                lines.append(line)
    return lines
