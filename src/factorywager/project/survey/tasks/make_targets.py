"""Find out from a Makefile's recipes that a make command starts no container."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import Final

from factorywager.project.survey.files import read_source, remove_comments
from factorywager.project.survey.scripts.programs import list_evident_steps

_RULE: Final = r"(?m)^([^\s=:][^=:\n]*):(?!:?=)(.*)\n((?:\t.*\n|\n|(?:if|else|endif).*\n)*)"
_HARMLESS_OPTIONS: Final = ("-s", "--silent", "-e", "-k", "-B")
# A container's tool, a program that starts others, or a command that is a path or a variable.
_MAY_START: Final = (
    r"(?im)docker|podman|compose|nerdctl|\b(?:make|(?:ba|z)?sh|npm|pnpm|yarn|bun|task|just|shell|call|sudo)\b"
    r"|(?:^|[;&|]|\b(?:then|do|exec|env)\b)[\s@+(-]*(?:\w+=\S*\s+)*(?:\$|[\w.]*/)"
)


def starts_no_container(argv: Sequence[str]) -> bool:
    """Whether a command runs only targets of the current folder's Makefile, whose recipes evidently start none."""
    steps = [step.words for step in list_evident_steps(argv)]
    if not steps or any(step[0] != "make" for step in steps) or os.path.lexists("GNUmakefile"):
        return False
    text = remove_comments(read_source("Makefile")).replace("\\\n", " ")
    rules = re.findall(_RULE, f"{text}\n")

    pending: list[str] = []
    for step in steps:
        goals = [word for word in step[1:] if "=" not in word and word not in _HARMLESS_OPTIONS]
        first_targets = [targets.split()[0] for targets, _, _ in rules if not targets.startswith(".")]
        if not goals and (not first_targets or ".DEFAULT_GOAL" in text):
            return False
        pending += goals or first_targets[:1]
    return _have_plain_recipes(pending, rules)


def _have_plain_recipes(goals: Sequence[str], rules: Sequence[tuple[str, str, str]]) -> bool:
    pending = list(goals)
    seen = set()
    while pending:
        target = pending.pop()
        if target in seen:
            continue
        seen.add(target)

        # Any other word is an option, a variable, or the target of a pattern or of another file.
        own_rules = [(rest, recipe) for targets, rest, recipe in rules if target in targets.split()]
        if not own_rules or any(re.search(_MAY_START, recipe) for _, recipe in own_rules):
            return False
        # `test: DB_NAME = test` names no prerequisite.
        lists = [rest.partition("#")[0] for rest, _ in own_rules if "=" not in rest or ";" in rest]
        pending += " ".join(lists).split()
    return True
