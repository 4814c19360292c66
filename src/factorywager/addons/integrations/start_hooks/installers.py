"""The programs that never get secrets from a start hook, and do not inherit them from a program that has."""

from __future__ import annotations

from typing import Final

_PACKAGE_MANAGERS: Final = (
    *(r"(npm|npx|pnpm|pnpx|yarn|yarnpkg)(-cli|-[0-9.]+)?(\.[cm]?js)?", "corepack", "bunx?", "cargo", "composer"),
    *("uvx?", "pip[0-9.]*", "pipx", "pipenv", "poetry", "pdm", "hatch", r"setup\.py", r"_in_process\.py"),
)
# They often start a package manager. The other programs below them ask for themselves.
_LAUNCHERS: Final = ("make", "turbo", "lerna", "concurrently", "tox", "nox", "pre[-_]commit")
# `fw` finds the secrets itself, and debugpy's launcher would put the editor's empty values over the loaded ones.
# VS Code copies what printEnvVariables.py prints into its terminals.
_OTHERS: Final = ("fw", "factorywager(-plain)?", "launcher", r"printEnvVariables(ToFile)?\.py")

# It matches a whole file name, and means the same in Python and JavaScript.
INSTALLER_PATTERN: Final = rf"({'|'.join((*_PACKAGE_MANAGERS, *_LAUNCHERS, *_OTHERS))})(\.(exe|cmd))?"

# The values of npm_lifecycle_event during an install.
INSTALL_EVENTS: Final = (
    *(when + step for when in ("pre", "", "post") for step in ("install", "uninstall", "prepare", "dependencies")),
    "prepublish",
    "pnpm:devPreinstall",
)
