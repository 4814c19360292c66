"""`Tool`: the program that a project really uses, where the manifest records only a loader that behaves like it."""

from __future__ import annotations

import os
import re
from typing import Final, NamedTuple

from factorywager.project.dotenv.syntax.loaders import LOADERS, DotenvLoader


class Tool(NamedTuple):
    """A framework or command that loads dotenv files.

    Attributes:
        title: its name in messages.
        is_checked: whether `import` may say that it gets the same values. That takes a test with the real program, in
            tests/migration/frameworks or tests/migration/loaders.
        expands: whether it replaces ``${NAME}`` in a line, even if its loader does not.
        is_layering: whether it loads a mode's file on top of ``.env``, even if its loader need not.
        syntax: the dialect in which it reads values, unless that is its loader's.
        listed_file: the name that the manifest lists under ``others``; see `ISOLATING_FILES`.
    """

    title: str
    is_checked: bool = True
    expands: bool = False
    is_layering: bool = False
    syntax: str = ""
    listed_file: str = ""

    def adapt_loader(self, name: str) -> DotenvLoader:
        """Return a row of `LOADERS` with this tool's title, syntax and expansion."""
        loader = LOADERS[name]
        return loader._replace(
            title=self.title, syntax=self.syntax or loader.syntax, expands=self.expands or loader.expands
        )


def assume_tool(title: str, syntax: str = "") -> Tool:
    """Return a tool that no test runs. docs/reference/platforms.md lists them all."""
    return Tool(title, is_checked=False, syntax=syntax)


NEXT: Final = Tool("Next.js")
NEST: Final = Tool("NestJS")
NUXT: Final = Tool("Nuxt")
NX: Final = Tool("Nx", is_layering=True)
PARCEL: Final = Tool("Parcel")
HONCHO: Final = Tool("Honcho", syntax="honcho")
GODOTENV: Final = Tool("godotenv")
FOREMAN: Final = Tool("foreman")

# These read their files before `fw run` starts, so no check of what it passes holds for them.
DIRENV: Final = Tool("direnv", is_checked=False)
MISE: Final = Tool("mise", is_checked=False)
_SHELL_TOOLS: Final = {DIRENV: re.compile(r"\.envrc(?:\.local)?"), MISE: re.compile(r"\.?mise[\w.]*\.toml")}


def identify_shell_tool(path: str) -> Tool | None:
    """Return direnv or mise, if a file holds its settings."""
    name = os.path.basename(path)
    return next((tool for tool, pattern in _SHELL_TOOLS.items() if pattern.fullmatch(name)), None)
