"""Find the commands that a call of make runs."""

import os
import re
from collections.abc import Sequence
from typing import Final

from factorywager.model.named_tuple import NamedTuple
from factorywager.project.survey.files import MAKEFILES, read_text, remove_comments
from factorywager.project.survey.scripts.command_steps import Step, split_line
from factorywager.project.survey.scripts.programs import is_test_step, is_tooling

_RULE: Final = r"(?m)^([^\s=:][^=:\n]*):(?!:?=)([^#\n]*).*\n((?:\t.*\n|\n|(?:ifn?eq|ifn?def|else|endif)\b.*\n)*)"
_CONDITIONAL: Final = r"(?ms)^ *if(?:n?eq|n?def)\b.*?^ *endif\b"
_REFERENCE: Final = r"\$[({][^)}]*[)}]"
_COMPILED_FILES: Final = r"\$[({]\w+:[^)}]*\.\w+[)}]"  # as in `check: $(SOURCES:.ts=.js)`
_OTHER_FILE_OPTIONS: Final = ("-C", "-f", "--directory", "--file", "--makefile")


class Recipes(NamedTuple):
    """The lines of some targets and their prerequisites, and whether the makefile has a rule for each of those."""

    lines: list[str]
    is_complete: bool


def list_recipe_lines(arguments: Sequence[str], directory: str) -> list[str]:
    """Return the lines that the targets in make's arguments and their prerequisites run under no condition."""
    text = read_makefile(directory)
    # If make loads a dotenv file, its values may win over those of a task.
    return [] if ".env" in text else list_certain_lines(arguments, text)


def runs_only_tests(arguments: Sequence[str], directory: str) -> bool:
    """Whether make runs tests, and at most linters beside them, as for a target such as ``check``."""
    steps = list_all_steps(arguments, directory)
    return any(map(is_test_step, steps)) and all(is_test_step(step) or is_tooling(step.words) for step in steps)


def list_all_steps(arguments: Sequence[str], directory: str) -> list[Step]:
    """Return every step that make may run for its arguments; none if there may be others."""
    text = read_makefile(directory)
    recipes = follow_goals(arguments, re.sub(_COMPILED_FILES, "", text))
    # If make loads a dotenv file, its values may win over those of the steps.
    if ".env" in text or not recipes.is_complete:
        return []
    return [step for line in recipes.lines for step in split_line(line, directory)]


def read_makefile(directory: str) -> str:
    """Return the text of the file that make reads in a folder, without its comments."""
    texts = (read_text(os.path.join(directory, name)) for name in MAKEFILES)
    return remove_comments(next(filter(None, texts), "").replace("\r\n", "\n"))


def list_certain_lines(arguments: Sequence[str], text: str) -> list[str]:
    """Return the lines of `list_recipe_lines` for a makefile's text, whatever it loads."""
    return follow_goals(arguments, re.sub(_CONDITIONAL, "", text)).lines


def follow_goals(arguments: Sequence[str], text: str) -> Recipes:
    """Return what make may run for its arguments, under any condition."""
    if any(word.startswith(_OTHER_FILE_OPTIONS) for word in arguments):
        return Recipes([], is_complete=False)

    prerequisites, recipes = _read_rules(text)
    pending = [word for word in arguments if not word.startswith("-") and "=" not in word]
    if not pending and ".DEFAULT_GOAL" not in text:
        pending = [target for target in recipes if not target.startswith((".", "%"))][:1]

    lines = []
    goals = set()
    targets = set(recipes)
    while pending:
        target = pending.pop()
        goals.add(target)
        pending += prerequisites.pop(target, [])
        for line in recipes.pop(target, []):
            lines.append(line)
            if call := re.fullmatch(r"(?:make|\$[({]MAKE[)}]) (?!.*-C)([\w. -]+)", line):
                pending += call[1].split()
    # Any other goal is a variable, or the target of a pattern or of another file.
    return Recipes(lines, is_complete=bool(goals) and goals <= targets)


def _read_rules(text: str) -> tuple[dict[str, list[str]], dict[str, list[str]]]:
    """Return the prerequisites and the recipe of each target."""
    prerequisites: dict[str, list[str]] = {}
    recipes: dict[str, list[str]] = {}
    for targets, rest, recipe in re.findall(_RULE, text.replace("\\\n", " ") + "\n"):
        # `test: DB_NAME = test` names no prerequisite, unlike `all: $(NAMES:%=up-%)`.
        words = rest.split() if "=" not in re.sub(_REFERENCE, "", rest) or ";" in rest else []
        for target in targets.split():
            prerequisites.setdefault(target, []).extend(words)
            recipes.setdefault(target, []).extend(line.strip("\t @-+") for line in recipe.splitlines())
    return prerequisites, recipes
