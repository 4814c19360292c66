"""Read the recipes of a justfile, and the defaults in ``env("NAME", "…")`` that each of them uses."""

import os
import re
from collections.abc import Mapping
from typing import Final

from factorywager.project.survey.files import remove_comments

from .task import ALL_TASKS, Task

_DEFAULT: Final = r"""\benv(?:_var_or_default)?\(\s*["'](\w+)["']\s*,(?!\s*(?:""|''))"""
_ITEM: Final = r"(?m)^\S.*(?:\n(?:[ \t].*)?(?=\n|\Z))*"  # a line, with the indented ones below it
_ASSIGNMENT: Final = r"(export +)?([\w-]+) *:="
_RECIPE: Final = r"""@?([\w-]+)((?:"[^"\n]*"|'[^'\n]*'|[^:"'\n])*):(?!=)(.*)"""


def read_recipes(path: str, text: str) -> list[Task]:
    """Return the recipes in their order, and then `ALL_TASKS` with the exported defaults."""
    text = remove_comments(text.replace("\r\n", "\n"))
    items = re.findall(_ITEM, text)
    exports_all = re.search(r"(?m)^set export\b(?! *:= *false)", text) is not None

    defaults_by_variable: dict[str, set[str]] = {}
    exported: set[str] = set()
    assigned_to_all: set[str] = set()
    for item in items:
        if match := re.match(_ASSIGNMENT, item):
            defaults = _collect_defaults(item[match.end() :], defaults_by_variable)
            defaults_by_variable[match[2]] = defaults
            if match[1] or exports_all:
                exported |= defaults
                assigned_to_all |= defaults & {match[2]}

    # If just loads a dotenv file itself, that wins over the default in `env("NAME", "x")`.
    settings = re.findall(
        r"(?m)^set dotenv-(?:load|required|filename|path)\b(?! *:= *false)(?: *:= *[\"'](.*)[\"'])?", text
    )
    file_name = next(filter(None, settings), ".env")
    exported_files = [os.path.normpath(os.path.join(os.path.dirname(path), file_name))] if settings else []

    aliases = re.findall(r"(?m)^alias +([\w-]+) *:= *([\w-]+)", text)
    recipes = []
    for item in items:
        if match := re.match(_RECIPE, item):
            name, parameters, dependencies = match.groups()
            body = item[match.end() :]
            names = [name, *(alias for alias, target in aliases if target == name)]
            called = re.findall(r"[\w:-]+", re.sub(r"""".*?"|'.*?'|#.*""", "", dependencies))
            commands = [*(f"just {word}" for word in called), *(line.strip(" \t@-") for line in body.splitlines())]
            expressions = " ".join([parameters, dependencies, *re.findall(r"\{\{.*?\}\}", body)])
            variables = _collect_defaults(expressions, defaults_by_variable)
            assigned = set() if settings else assigned_to_all | variables.intersection(re.findall(r"(\w+)=", item))
            recipes.append(Task(path, names, commands, variables, assigned, exported_files=exported_files))
    return [*recipes, Task(path, [ALL_TASKS], variables=exported)]


def list_defaults(text: str) -> set[str]:
    """Return the environment variables that have a default in a justfile, or in a part of one."""
    return set(re.findall(_DEFAULT, text))


def _collect_defaults(expression: str, defaults_by_variable: Mapping[str, set[str]]) -> set[str]:
    """The environment variables to which an expression gives a default, itself or through just's variables."""
    defaults = list_defaults(expression)
    for word in re.findall(r"[\w-]+", expression):
        defaults.update(defaults_by_variable.get(word, ()))
    return defaults
