"""Decide whether a loader cuts a plain variable at its ``$``, for the command that is started.

A plain variable cannot be escaped, because a program that starts without that loader would get the backslash.
"""

import os
import re
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from factorywager.project.dotenv.values import list_used_variables
from factorywager.project.survey.packages import read_package
from factorywager.project.survey.scripts.programs import may_start

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.dotenv.syntax.lines import DotenvLine
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader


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


def list_cutting_loaders(
    layout: DotenvLayout, loaders: Sequence[DotenvLoader], value: str, argv: Sequence[str]
) -> list[DotenvLoader]:
    """Return those of the loaders that the command may run, and that alter a plain variable which has a line too."""
    cutting = []
    for loader in loaders:
        if not loader.reexpands or not _is_special(layout, loader, value):
            continue
        # Since version 12, it leaves a variable alone if the file has another value.
        if loader.varies_by_version and _find_expand_version(layout) >= 12:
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
    is_recent = all(loader.varies_by_version for loader in loaders) and _find_expand_version(layout) >= 12
    return not is_recent and list_used_variables(line.text) != [name]


def _is_special(layout: DotenvLayout, loader: DotenvLoader, value: str) -> bool:
    """Whether a text has a ``$`` that means something to a loader."""
    # make and dotenv-expand 5 drop any $.
    if loader.dialect.drops_any_dollar or (loader.varies_by_version and _find_expand_version(layout) < 10):
        return "$" in value
    return re.search(_EXPANDED, value) is not None


def _is_only_a_program(layout: DotenvLayout, loader: DotenvLoader) -> bool:
    """Whether a loader is dotenv-cli itself, and not a library that counts as that."""
    if not loader.expands_environment:
        return False
    return "@fastify/env" not in read_package(layout.table.directory).dependencies


def _find_expand_version(layout: DotenvLayout) -> int:
    """Return the major version of the dotenv-expand that the app asks for; 0 if that is not known."""
    dependencies = read_package(layout.table.directory).dependencies
    if not dependencies.keys().isdisjoint(_WITH_OWN_COPY):
        return 0
    versions = []
    if "dotenv-expand" in dependencies:
        versions.append(_parse_major(dependencies["dotenv-expand"]))
    if "@nestjs/config" in dependencies:
        own_copy = os.path.join(layout.table.directory, "node_modules", "@nestjs", "config")
        versions.append(_parse_major(read_package(own_copy).dependencies.get("dotenv-expand")))
    return min(versions, default=0)


def _parse_major(version: object) -> int:
    match = re.match(r"[~^]?(\d{1,4})\b", str(version))
    return int(match[1]) if match else 0
