"""Split a command into the steps that it runs, and tell whether all of them are tests."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final

from factorywager.model.named_tuple import NamedTuple
from factorywager.project.location import is_within

from .modes import add_lifecycle_scripts, find_scripts

_SHELL: Final = r"(?:ba|z|da)?sh -[a-z]*c "
_SEPARATOR: Final = r"(?<![<>])&+|[;|\n]+"  # not the & of 2>&1
_WITHOUT_EFFECT: Final = r"(?:#|(?:echo|printf|mkdir|rm|tee|set|exit|true)\b(?!.*\$))"
_LAUNCHERS: Final = (
    r"(?:(?:\w+=\S*|env|exec|time|timeout \w+|npx|bunx|cross-env|(?:pnpm|bundle|npm) exec|pnpm|yarn|php|python[\d.]*"
    r"|(?:uv|poetry|pipenv|pdm|hatch|coverage) run|-m|dotenvx? [^;&|]*? --) +)*(?:[\w./-]*/)?"
)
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
_MAY_TAKE_VALUE: Final = r"-(?![xvqs]+$|-$)[^=]+"
_BRANCH: Final = r"(?m)^\s*(?:if|case|while|for|function)\b|\(\)\s*\{|\|\||\]\s*&&"


class Step(NamedTuple):
    """One program's command line, and the folder in which it runs."""

    line: str
    folder: str

    def list_paths(self) -> list[str]:
        """Return the existing files and folders that it names, as in ``pytest api`` or ``go test ./api/...``."""
        # The value of an option, as in `--ignore api`, selects nothing.
        operands = [word for before, word in pairwise(self.line.split()) if not re.fullmatch(_MAY_TAKE_VALUE, before)]
        words = [word.strip("'\"").removesuffix("...").partition("::")[0] for word in operands]
        paths = [os.path.normpath(os.path.join(self.folder, word)) for word in words if word != "test"]
        return list(filter(os.path.exists, paths))


def split_command(argv: Sequence[str], directory: str) -> list[Step]:
    """Return the steps of a command line, as `split_line` does."""
    line = " ".join([os.path.basename(argv[0]), *argv[1:]]) if argv else ""
    return list(split_line(re.sub(rf"\A{_SHELL}", "", line), directory))


def split_line(line: str, directory: str) -> Iterator[Step]:
    """Yield the steps of a line for a shell. The scripts of package.json replace the package manager that runs them."""
    from .workspaces import leaves_package

    for folder, part in _follow_folders(line, directory):
        words = part.split()
        if words[:2] == ["npm", "t"]:
            words[1] = "test"
        scripts = [] if leaves_package(part) else find_scripts(add_lifecycle_scripts(words), folder)
        if not scripts:
            yield Step(part, folder)

        # The arguments go to the script, and may select the tests.
        arguments = part.partition(" -- ")[2] if words[0] == "npm" else " ".join(words[3 if "run" in words else 2 :])
        for script in scripts:
            for inner_folder, inner in _follow_folders(script, folder):
                # `find_scripts` has listed the scripts that this one starts in its own package.
                is_listed = inner_folder == folder and not leaves_package(inner) and find_scripts(inner.split(), folder)
                if not is_listed:
                    yield Step(f"{inner} {arguments}".strip(), inner_folder)


def _follow_folders(line: str, folder: str) -> Iterator[tuple[str, str]]:
    """Yield each simple command that may use a variable, after the folder in which it runs."""
    start = folder
    for raw in re.split(_SEPARATOR, line):
        part = raw.strip(" \t()")
        if part.startswith("cd "):
            target = os.path.normpath(os.path.join(folder, part[3:].strip(" '\"")))
            folder = target if os.path.isdir(target) else start
        elif part and not re.match(_WITHOUT_EFFECT, part):
            yield folder, part
        if raw.rstrip().endswith(")"):  # the end of a subshell
            folder = start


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
    places = [place for place in step.list_paths() if not place.endswith(("manage.py", "artisan"))] or [step.folder]
    return all(is_within(place, folder) or is_within(folder, place) for place in places)


def always_runs_tests(script: str, directory: str) -> bool:
    """Whether a shell script starts a test runner under no condition, and loads no dotenv file for it."""
    if ".env" in script or re.search(_BRANCH, script):
        return False
    return any(map(is_test_step, split_line(script, directory)))


def _find_suffixes(step: Step) -> tuple[str, ...] | None:
    for runner, suffixes in _TEST_RUNNERS.items():
        if re.match(rf"{_LAUNCHERS}(?:{runner})(?!\S)", step.line):
            return suffixes
    return None
