"""`Tool`: the name of a program in messages. Its row in `LOADERS` says how it reads a file."""

import os
import re
from typing import Final, NamedTuple


class Tool(NamedTuple):
    """A framework or command that loads dotenv files.

    Attributes:
        title: its name in messages.
        is_checked: whether `import` may say that it gets the same values. That takes a test with the real program, in
            tests/migration/frameworks or tests/migration/loaders.
    """

    title: str
    is_checked: bool = True


def assume_tool(title: str) -> Tool:
    """Return a tool that no test runs. docs/reference/platforms.md lists them all."""
    return Tool(title, is_checked=False)


NEXT: Final = Tool("Next.js")
NEST: Final = Tool("NestJS")
NUXT: Final = Tool("Nuxt")
NX: Final = Tool("Nx")
PARCEL: Final = Tool("Parcel")
HONCHO: Final = Tool("Honcho")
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
