"""Decide whether a loader cuts a plain variable at its ``$``, for the command that is started.

A plain variable cannot be escaped, because a program that starts without that loader would get the backslash.
"""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from factorywager.model.paths import format_path
from factorywager.project.dotenv.forms import keeps_dollar
from factorywager.project.dotenv.grouping import state_fact
from factorywager.project.dotenv.usage.modes import TEST, read_package
from factorywager.project.dotenv.usage.programs import is_tooling, may_start
from factorywager.project.dotenv.values import list_used_variables, needs_escapes

from .refusals import refuse_cut_value

if TYPE_CHECKING:
    from factorywager.project.dotenv.delivery.routing import VariableRouter
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.dotenv.syntax.lines import DotenvLine
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader
    from factorywager.project.resolver import Resolver

# A variable, a command or an escape. dotenv-expand 10 and later, and Next.js, leave any other $ alone.
_EXPANDED: Final = r"\$[\w{(]|\\\$"
# In a value that is put into another line, JavaScript's String.replace has patterns of its own.
_REPLACED: Final = r"\$[$&`']"
# These count as dotenv-expand, and bring a copy of their own, whatever the app's version is.
_WITH_OWN_COPY: Final = (
    "react-scripts",
    "@vue/cli-service",
    "@rsbuild/core",
    "nuxt",
    "parcel",
    "nx",
    "prisma",
    "serverless",
)


def report_cut_value(
    resolver: Resolver, layout: DotenvLayout, request: DeliveryRequest, router: VariableRouter, name: str, value: str
) -> None:
    """Warn if a loader may expand the ``$`` in a plain variable.

    Raises:
        ConflictError: the command is dotenv-cli, which would do so.
    """
    if keeps_dollar(layout, name, value) or is_tooling(request.argv):
        return
    is_escaped = needs_escapes(layout, name) and not layout.is_overridden_by_entry(name)
    expands_all = name in layout.table.variables and any(loader.expands_environment for loader in layout.loaders)
    if expands_all and not is_escaped:
        refuse_cut_value(resolver, layout, request, name, value)

    base = layout.find_base_line(name)
    if layout.is_set_by_profile(name) and base is not None and base.form == "value":
        return  # `report_undelivered` names it

    loaders = list_cutting_loaders(layout, layout.loaders, value, request.argv)
    files = [file for file in layout.find_other_files(name, None) if router.may_load(layout, file)]
    files = [file for file in files if file.mode != TEST or TEST in router.modes]
    if files and loaders and not is_escaped:
        fact = f"also set in {format_path(files[0].path)}, so your dotenv loader may cut the value at its $"
        request.warn_and_continue(
            state_fact(name, f"{fact}; remove that line if it is not needed, or use a value without $")
        )
    elif expands_all and any(loader.expands_environment for loader in loaders):  # dotenv-cli needs no line for that
        request.warn_and_continue(
            state_fact(name, "passed with a $, at which your dotenv loader may cut it; use a value without $")
        )


def list_cutting_loaders(
    layout: DotenvLayout, loaders: Sequence[DotenvLoader], value: str, argv: Sequence[str]
) -> list[DotenvLoader]:
    """Return those of the loaders that the command may run, and that alter a plain variable which has a line too."""
    cutting = []
    for loader in loaders:
        if not loader.reexpands or not _is_special(layout, loader, value):
            continue
        # Since version 12, it leaves a variable alone if the file has another value.
        if loader.name == "dotenv-expand" and _find_expand_version(layout) >= 12:
            continue
        if _is_only_a_program(layout, loader) and ("--no-expand" in argv or not may_start(argv, "dotenv(?:-cli)?")):
            continue
        cutting.append(loader)
    return cutting


def is_cut_in_line(layout: DotenvLayout, line: DotenvLine, name: str, value: str) -> bool:
    """Whether a loader may alter a line such as ``URL=db://app:${PASSWORD}@host``, for this value of a part."""
    loaders = [loader for loader in layout.loaders if loader.reexpands]
    if "$" not in value or not loaders:
        return False

    # A final $ meets the text that follows it.
    _, part, following = line.without_any_quotes.partition(f"${{{name}}}")
    if not part or re.search(_REPLACED, value):
        return True
    if any(_is_special(layout, loader, value + following[:1]) for loader in loaders):
        return True

    # Before version 12, the expansion goes from right to left, and ends at a $ that starts no variable.
    is_recent = all(loader.name == "dotenv-expand" for loader in loaders) and _find_expand_version(layout) >= 12
    return not is_recent and list_used_variables(line.text) != [name]


def _is_special(layout: DotenvLayout, loader: DotenvLoader, value: str) -> bool:
    """Whether a text has a ``$`` that means something to a loader."""
    # make and dotenv-expand 5 drop any $.
    if loader.name == "make" or (loader.name == "dotenv-expand" and _find_expand_version(layout) < 10):
        return "$" in value
    return re.search(_EXPANDED, value) is not None


def _is_only_a_program(layout: DotenvLayout, loader: DotenvLoader) -> bool:
    """Whether a loader is dotenv-cli itself, and not a library that counts as that."""
    if loader.name != "dotenv-cli" or not loader.expands_environment:
        return False
    return "@fastify/env" not in _read_dependencies(layout.table.directory)


def _find_expand_version(layout: DotenvLayout) -> int:
    """Return the major version of the dotenv-expand that the app asks for; 0 if that is not known."""
    dependencies = _read_dependencies(layout.table.directory)
    if not dependencies.keys().isdisjoint(_WITH_OWN_COPY):
        return 0
    versions = []
    if "dotenv-expand" in dependencies:
        versions.append(_parse_major(dependencies["dotenv-expand"]))
    if "@nestjs/config" in dependencies:
        own_copy = os.path.join(layout.table.directory, "node_modules", "@nestjs", "config")
        versions.append(_parse_major(_read_dependencies(own_copy).get("dotenv-expand")))
    return min(versions, default=0)


def _read_dependencies(directory: str) -> dict[str, object]:
    package = read_package(directory)
    tables = (package.get(key) for key in ("devDependencies", "dependencies"))
    return {name: version for table in tables if isinstance(table, dict) for name, version in table.items()}


def _parse_major(version: object) -> int:
    match = re.match(r"[~^]?(\d{1,4})\b", str(version))
    return int(match[1]) if match else 0
