"""Find out from a Makefile's recipes that a make command starts no container."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from factorywager.project.survey.scripts.command_steps import Step
from factorywager.project.survey.scripts.programs import list_evident_steps

from .make_recipes import follow_goals, read_makefile

_OTHER_OPTION: Final = r" (?!(?:-[sekB]|--silent|\S*=\S*)(?: |$))-"
# A container's tool, a program that starts others, or a command that is a path or a variable.
_MAY_START: Final = (
    r"(?im)docker|podman|compose|nerdctl|\b(?:make|(?:ba|z)?sh|npm|pnpm|yarn|bun|task|just|shell|call|sudo)\b"
    r"|(?:^|[;&|]|\b(?:then|do|exec|env)\b)[\s@+(-]*(?:\w+=\S*\s+)*(?:\$|[\w.]*/)"
)


def starts_no_container(argv: Sequence[str]) -> bool:
    """Whether a command runs only targets of the current folder's Makefile, whose recipes evidently start none."""
    steps = list_evident_steps(argv)
    return bool(steps) and all(map(_has_plain_recipes, steps))


def _has_plain_recipes(step: Step) -> bool:
    program, *arguments = step.words
    if program != "make" or re.search(_OTHER_OPTION, step.command):
        return False
    recipes = follow_goals(arguments, read_makefile(step.folder))
    return recipes.is_complete and not re.search(_MAY_START, "\n".join(recipes.lines))
