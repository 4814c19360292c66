"""Detect a command that starts a development server, and nothing else that could need a setting.

That of Next.js follows the edits of ``.env``, but a variable that is set wins over the file. This module has no
regular expression, because the daemon would compile it again for each start.
"""

from collections.abc import Iterable, Sequence
from typing import Final

from .command_steps import drop_interpreter, find_only_step

_DEV_SUBCOMMANDS: Final = {"next": {"dev"}, "vite": {"dev", "serve"}}  # each is the default

# Node, the package manager or Next.js reads these before the dotenv files are loaded.
_EARLY_NAMES: Final = ("PORT", "HOSTNAME", "TZ", "LANG", "DEBUG", "CI", "NO_COLOR", "FORCE_COLOR")
_EARLY_PREFIXES: Final = ("NODE_", "__NEXT_", "TURBOPACK", "WATCHPACK_", "UV_", "LC_", "NPM_", "npm_")
# Next.js's own options without their `NEXT_`, from the source of 15.5. A name such as NEXT_API_URL is the app's.
_NEXT_OPTIONS: Final = (
    "ADAPTER_", "CACHE_HANDLER_", "CPU_PROF", "DEBUG_", "DEPLOYMENT_ID", "DISABLE_", "EXIT_", "IGNORE_", "MANUAL_",
    "OTEL_", "PRIVATE_", "RSPACK", "SERVER_ACTIONS_", "TELEMETRY_", "TEST_", "TRACE_", "TURBOPACK_", "WEBPACK_",
)  # fmt: skip


def is_read_early(name: str) -> bool:
    """Whether a variable takes effect only if the server starts with it."""
    if name.startswith("NEXT_"):
        return name.removeprefix("NEXT_").startswith(_NEXT_OPTIONS)
    return name in _EARLY_NAMES or name.startswith(_EARLY_PREFIXES)


def find_dev_server(argv: Sequence[str], directory: str) -> str | None:
    """Return ``next`` or ``vite`` if a command starts only that server, for this folder and in its default mode."""
    program, *arguments = find_only_command(argv, directory) or [""]
    if program not in _DEV_SUBCOMMANDS:
        return None
    return program if has_only_options(set(arguments) - _DEV_SUBCOMMANDS[program]) else None


def find_only_command(argv: Sequence[str], directory: str) -> list[str]:
    """Return the words of the one program that a command starts; none if anything else may use a setting."""
    step = find_only_step(argv, directory)
    # `URL=$API_URL next dev` uses one, unlike `NODE_OPTIONS=--inspect next dev`.
    return [] if step is None or "$" in "".join(step.launchers) else drop_interpreter(step).words


def has_only_options(arguments: Iterable[str]) -> bool:
    """Whether there is no other word, which may be a folder with a .env of its own, a mode or a second command."""
    return all(_is_option(word) or _is_address(word) for word in arguments)


def _is_option(word: str) -> bool:
    name, _, value = word.partition("=")
    return name.startswith("-") and name.replace("-", "").isalnum() and (not value or _is_address(value))


def _is_address(word: str) -> bool:
    """Whether a word is a port or a host, such as ``4000``, ``${PORT:-3000}`` or ``0.0.0.0``."""
    word = word.strip('"${}').removeprefix("PORT:-")
    return word in ("PORT", "localhost") or word.replace(".", "").isdigit()
