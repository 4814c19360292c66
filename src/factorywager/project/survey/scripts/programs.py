"""Find the programs that a command starts, as far as its words and its package scripts show them."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import Final

from factorywager.model.paths import get_current_directory
from factorywager.project.dotenv.syntax.loaders import NODE, PYTHON

from .modes import add_lifecycle_scripts, find_scripts, read_package

_LAUNCHERS: Final = (
    ("uv", "run"), ("poetry", "run"), ("pipenv", "run"), ("pdm", "run"), ("bundle", "exec"), ("pnpm", "exec"),
    ("npx",), ("bunx",), ("uvx",), ("env",), ("cross-env",),
)  # fmt: skip
_PACKAGE_MANAGERS: Final = ("npm", "pnpm", "yarn", "bun")
_SCRIPT_CALL: Final = r"(?:(?:npm|pnpm|yarn|bun) run(?:-script)?|pnpm|yarn|npm(?= (?:start|test)\Z)) (\w[\w:.-]*)"
_PLAIN_WORDS: Final = r"[\w ./:=@,+-]+"  # what means the same in every shell
_MAX_CALLS: Final = 5

# Version control, linters, formatters and type checkers, which take nothing from a dotenv file.
_TOOLING: Final = (
    r"git|hg|jj|pre-commit|lefthook|lint-staged|commitlint|eslint|prettier|biome|oxlint|stylelint|tsc|vue-tsc"
    r"|ruff|black|isort|flake8|pylint|mypy|pyright|rubocop|standardrb|phpcs|php-cs-fixer|pint|gofmt|golangci-lint"
    r"|rustfmt|shellcheck|shfmt|hadolint|go (?:fmt|vet)|cargo (?:fmt|clippy)|(?:next|deno) lint|deno fmt"
)
_RUNTIME_PROGRAMS: Final = {
    PYTHON: r"python[\d.]*|py|manage\.py|django-admin|flask|fastapi|uvicorn|gunicorn|celery|alembic|pytest",
    NODE: (
        r"node|nodemon|tsx|ts-node|next|vite|nest|nuxt|astro|webpack|react-scripts|remix-serve|react-router"
        r"|jest|vitest|mocha|prisma"
    ),
}


def strip_launchers(command: Sequence[str]) -> list[str]:
    """Return ``["pytest", "-x"]`` for ``DEBUG=1 uv run .venv/bin/pytest -x``."""
    words = list(command)
    while len(words) > 1:
        launcher = next((known for known in _LAUNCHERS if tuple(words[: len(known)]) == known), None)
        if launcher is None and not re.match(r"\w+=", words[0]):
            break
        del words[: len(launcher) if launcher else 1]
    return [os.path.basename(words[0]).removesuffix(".exe"), *words[1:]] if words else []


def unwrap_script(argv: Sequence[str]) -> Sequence[str]:
    """Return ``docker compose up`` for ``npm run up``, if npm runs that one command and no other; else ``argv``."""
    for _ in range(_MAX_CALLS):  # a script may be only a call of another
        command = _read_plain_script(argv)
        if not command:
            break
        argv = command
    return argv


def _read_plain_script(argv: Sequence[str]) -> list[str]:
    if not argv or argv[0] not in _PACKAGE_MANAGERS:
        return []
    options = _before_separator(argv)
    words = [word for word in options if word not in ("-s", "--silent")]
    call = re.fullmatch(_SCRIPT_CALL, " ".join(words))
    scripts = read_package(get_current_directory()).get("scripts")
    if call is None or not isinstance(scripts, dict):
        return []

    name = call[1]
    text = scripts.get(name)
    if f"pre{name}" in scripts or f"post{name}" in scripts or not isinstance(text, str):
        return []
    return [*text.split(), *argv[len(options) + 1 :]] if re.fullmatch(_PLAIN_WORDS, text) else []


def read_certain_command(argv: Sequence[str]) -> list[str]:
    """Return the one command that ``argv`` starts, without its launchers; nothing if it sets variables of its own."""
    words = unwrap_script(argv)
    command = strip_launchers(words)
    launchers = words[: len(words) - len(command)]
    return [] if any("=" in word for word in launchers) else command


def list_steps(argv: Sequence[str]) -> list[list[str]]:
    """Return the words of the command, or of each step of the package scripts that it runs, without launchers."""
    directory = get_current_directory()
    scripts = find_scripts(add_lifecycle_scripts(argv), directory)
    if not scripts:
        return [strip_launchers(argv)] if argv else []

    steps = [strip_launchers(step.split()) for script in scripts for step in re.split(r"[;&|]+", script)]
    # A step such as `npm run build` is judged by its own script, which is among these. `npm run build -w web` is not.
    own_steps = [step for step in steps if step and not _runs_own_script(step, directory)]
    if any(word.startswith("-") and word not in ("-s", "--silent") for word in _before_separator(argv)):
        own_steps.append(list(argv))
    return own_steps


def _runs_own_script(step: Sequence[str], directory: str) -> bool:
    has_options = any(word.startswith("-") for word in _before_separator(step))
    return step[0] in _PACKAGE_MANAGERS and not has_options and bool(find_scripts(step, directory))


def _before_separator(words: Sequence[str]) -> Sequence[str]:
    return words[: words.index("--")] if "--" in words else words


def is_tooling(argv: Sequence[str]) -> bool:
    """Whether a command starts only programs such as git, a linter or a formatter."""
    steps = list_steps(argv)
    return bool(steps) and all(map(_is_tooling_step, steps))


def _is_tooling_step(words: Sequence[str]) -> bool:
    is_module = words[1:2] == ["-m"] and find_runtime(words[0]) == PYTHON
    if is_module:
        words = words[2:]
    elif words[0] in ("pnpm", "yarn"):  # they run a dependency's program if no script has its name
        words = words[1:]
    return re.match(rf"(?:{_TOOLING})(?: |$)", " ".join(words[:2])) is not None


def find_runtime(program: str) -> str | None:
    """Return the runtime in which a program such as ``uvicorn`` runs the app itself; ``None`` for any other."""
    return next((runtime for runtime, names in _RUNTIME_PROGRAMS.items() if re.fullmatch(names, program)), None)


def may_start(argv: Sequence[str], tool: str) -> bool:
    """Return false only if a command evidently does not start a tool such as env-cmd.

    Args:
        tool: a pattern for the tool's name.
    """
    steps = list_steps(argv)
    if not steps or any(
        re.search(rf"(?<![\w-])(?:{tool})(?![\w/-])|\$\(|`|--exec\b|--run\b", " ".join(step)) for step in steps
    ):
        return True
    return not all(find_runtime(step[0]) or _is_tooling_step(step) for step in steps)


def may_use_runtime(argv: Sequence[str], runtime: str) -> bool:
    """Return false only if a command evidently runs nothing but code for other runtimes."""
    return may_start(argv, _RUNTIME_PROGRAMS[runtime])
