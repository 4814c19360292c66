"""Tell what kind of program each step of a command is: a test runner, a linter, or one that runs the app."""

import os
import re
from collections.abc import Sequence
from typing import Final

from factorywager.model.paths import get_current_directory
from factorywager.project.dotenv.syntax.loaders import NODE, PYTHON
from factorywager.project.location import is_within
from factorywager.project.survey.files import NODE_PROGRAMS

from .command_steps import Step, drop_interpreter, find_only_step, list_steps, split_line
from .package_scripts import find_scripts

# Linters, formatters and type checkers, which take nothing from a dotenv file.
_LINTERS: Final = (
    "commitlint", "eslint", "prettier", "biome", "oxlint", "stylelint", "tsc", "vue-tsc", "ruff", "black", "isort",
    "flake8", "pylint", "mypy", "pyright", "rubocop", "standardrb", "phpcs", "php-cs-fixer", "pint", "gofmt",
    "golangci-lint", "rustfmt", "shellcheck", "shfmt", "hadolint", "go fmt", "go vet", "cargo fmt", "cargo clippy",
    "next lint", "deno lint", "deno fmt",
)  # fmt: skip
# Nor does version control, but its hooks may run anything.
_HOOK_RUNNERS: Final = ("git", "hg", "jj", "pre-commit", "lefthook", "lint-staged")
_RUNTIME_PROGRAMS: Final = {
    PYTHON: r"python[\d.]*|py|manage\.py|django-admin|flask|fastapi|uvicorn|gunicorn|celery|alembic|pytest",
    NODE: "|".join(NODE_PROGRAMS),
}
_INTERPRETERS: Final = ("php", "ruby", "rails", "java", "deno", "bun")
# The programs that only run tests, and how the names of the files end in which those tests may have a default.
_TEST_RUNNERS: Final = {
    r"pytest|unittest|manage\.py test": (".py", ".ini", ".cfg", ".toml"),
    r"jest|vitest|mocha|ava|playwright test|node --test|(?:bun|deno) test": ("js", "jsx", "ts", "tsx", "package.json"),
    r"phpunit|pest|artisan test": (".php", ".xml", ".xml.dist", "composer.json"),
    r"rspec|(?:rails|rake) test": (".rb", ".rake"),
    r"go test|gotestsum": (".go",),
    r"cargo (?:test|nextest)": (".rs",),
    r"(?:dotnet|mix) test": (),
}
_INTERPRETER: Final = r"(?:(?:php|python[\d.]*|-m) )*(?:[\w./-]*/)?"
_DOTENV_WITH_OPTIONS: Final = r"\A(?:dotenvx?|dx) .+? -- (?=\S)"
_BRANCH: Final = r"(?m)^\s*(?:if|case|while|for|function)\b|\(\)\s*\{|\|\||\]\s*&&"


def list_evident_steps(argv: Sequence[str]) -> list[Step]:
    """Return the steps of a command in the current folder; none if an option of a package manager may add others."""
    steps = list_steps(argv, get_current_directory())
    return [] if any(call.has_options for step in steps for call in step.calls) else steps


def is_tooling(argv: Sequence[str]) -> bool:
    """Whether a command starts only programs such as git, a linter or a formatter."""
    steps = list_evident_steps(argv)
    return bool(steps) and all(map(_is_tooling_step, map(drop_interpreter, steps)))


def _is_tooling_step(step: Step) -> bool:
    return _runs_one_of(step, (*_LINTERS, *_HOOK_RUNNERS))


def _runs_one_of(step: Step, programs: Sequence[str]) -> bool:
    words = step.words
    if words[0].startswith("py") and words[1:2] == ["-m"]:
        words = words[2:]
    return "".join(words[:1]) in programs or " ".join(words[:2]) in programs


def only_tests_or_lints(steps: Sequence[Step], *, may_test: bool) -> bool:
    """Whether there are steps, and each is a linter or a test runner that starts no build.

    Args:
        may_test: whether the command shows tests at all. If not, no expression need be compiled.
    """
    for step in map(drop_interpreter, steps):
        if _runs_one_of(step, _LINTERS):
            continue
        # Playwright's configuration may build and start the app.
        if not may_test or not is_test_step(step) or "playwright" in step.command:
            return False
    return bool(steps)


def find_runtime(program: str) -> str | None:
    """Return the runtime in which a program such as ``uvicorn`` runs the app itself; ``None`` for any other."""
    return next((runtime for runtime, names in _RUNTIME_PROGRAMS.items() if re.fullmatch(names, program)), None)


def may_start(argv: Sequence[str], tool: str) -> bool:
    """Return false only if a command evidently does not start a tool such as env-cmd.

    Args:
        tool: a pattern for the tool's name.
    """
    steps = list_evident_steps(argv)
    pattern = rf"(?<![\w-])(?:{tool})(?![\w/-])|\$\(|`|--exec\b|--run\b"
    if not steps or any(re.search(pattern, step.command) for step in steps):
        return True
    return not all(find_runtime(step.words[0]) or _is_tooling_step(step) for step in steps)


def may_use_runtime(argv: Sequence[str], runtime: str) -> bool:
    """Return false only if a command evidently runs nothing but code for other runtimes."""
    return may_start(argv, _RUNTIME_PROGRAMS[runtime])


def is_read_only_by_node(name: str, argv: Sequence[str], package: str) -> bool:
    """Whether only Node can read a variable in those of a package's scripts that a workspace's command names."""
    words = [word for step in list_steps(argv, get_current_directory()) for word in step.words]
    scripts = find_scripts(["npm", *words], package)
    if any(re.search(rf"[$%]\{{?{re.escape(name)}\b", script) for script in scripts):
        return False
    steps = [step for script in scripts for step in split_line(script, package)]
    return all(find_runtime(step.words[0]) == NODE or _is_tooling_step(step) for step in steps)


def runs_app(step: Step) -> bool:
    """Whether a step runs the project's own code: through a runtime, a compiler's ``run``, or as a file."""
    program, *arguments = step.words
    if program in ("go", "cargo", "dotnet"):
        return arguments[:1] == ["run"]
    is_file = "$" in program or ("/" in step.argv[-len(step.words)] and "node_modules" not in step.line)
    return is_file or program in _INTERPRETERS or find_runtime(program) is not None


def is_test_step(step: Step) -> bool:
    """Whether a step's program is a test runner."""
    return _find_suffixes(step) is not None


def is_served_by(step: Step, path: str) -> bool:
    """Whether a step runs tests to which a file applies: it is in their language, and among or above them."""
    suffixes = _find_suffixes(step)
    is_dotenv = "env" in os.path.basename(path).split(".")
    if suffixes is None or not (is_dotenv or path.endswith(suffixes)):
        return False
    folder = os.path.dirname(path)
    # The program may be a path too, as in `python manage.py test`.
    others = ("manage.py", "artisan", os.devnull)
    places = [place for place in step.list_paths() if not place.endswith(others)] or [step.folder]
    return all(is_within(place, folder) or is_within(folder, place) for place in places)


def always_runs_tests(script: str, directory: str) -> bool:
    """Whether a shell script starts a test runner under no condition, and loads no dotenv file for it."""
    if ".env" in script or re.search(_BRANCH, script):
        return False
    return any(map(is_test_step, split_line(script, directory)))


def _find_suffixes(step: Step) -> tuple[str, ...] | None:
    words = re.sub(_DOTENV_WITH_OPTIONS, "", step.command).split()
    inner = find_only_step(words, step.folder) or step
    for runner, suffixes in _TEST_RUNNERS.items():
        if re.match(rf"{_INTERPRETER}(?:{runner})(?!\S)", inner.command):
            return suffixes
    return None
