"""Detect the mode (test, production) that a command runs in.

Most commands do not show their mode, so no reference depends on this.  It only decides when `run` leaves a plain
variable unset, and it errs towards test mode: tests must not get the development database.
"""

import os
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.model.paths import make_relative_path
from factorywager.project.survey.files import PACKAGE_MANAGERS, TEST_WORDS, read_text, remove_comments
lazy from factorywager.project.survey.packages import read_package
lazy from factorywager.project.survey.tasks.outline import read_reachable_text
lazy from factorywager.project.survey.tasks.task_runners import find_started_tasks
lazy from factorywager.project.survey.tasks.task_tests import is_test_run

lazy from .package_scripts import find_scripts

if TYPE_CHECKING:
    from factorywager.project.manifest.compiled import DotenvTable

TEST: Final = "test"

MODE_NAMES: Final = ("NODE_ENV", "BUN_ENV", "APP_ENV", "RAILS_ENV", "RACK_ENV", "FLASK_ENV", "MIX_ENV", "ENVIRONMENT")
_ALIASES: Final = {"tests": TEST, "testing": TEST, "prod": "production", "dev": "development"}
_TEST_FOLDERS: Final = frozenset({"e2e", "spec", "integration", "testdata", "__tests__"})
# These two are compiled on import, because the daemon would otherwise do that again for each start.
_WORD: Final = re.compile("e2e(?![a-z])|[a-z]+")  # `TEST_WORD` takes far longer to compile
_FOLDER: Final = re.compile(r"(?<![\w.])/\S*/")
_SHELL_TEST: Final = r"(?:^|[;&|(!]|\bif)\s*test\s"
_MODE_PATTERN: Final = r"(?:\b(?:[A-Z]+_ENV|ENVIRONMENT)=|--(?:mode|env)[= ]|\.env\.)([a-z][\w-]*)"
_BUILD: Final = r"(?:(?<![^\s'\"])build|\bnext start)(?![^\s;&|'\"])(?![^;&|\n]*--mode)"
_PHP: Final = r"\b(?:php|artisan|phpunit|pest)\b"
_NODE: Final = r"\b(?:node|npm|npx|pnpm|yarn|bun|vite)\b"


def find_modes(
    argv: Sequence[str], environment: Mapping[str, str], directory: str, tables: Sequence[DotenvTable] = ()
) -> set[str]:
    """The modes that the caller's variables, the command, or the scripts and tasks that it runs show.

    Args:
        tables: those of all the dotenv files whose secrets the command gets, if they are known.
    """
    modes = [environment[name].lower() for name in MODE_NAMES if environment.get(name)]

    short_words = _shorten_words(argv)
    scripts = list_scripts(short_words, directory, with_hooks=False)
    text = " ".join(map(_remove_false_signs, [*short_words, *scripts]))
    if "=" in text or "--" in text or ".env." in text:  # else the expression need not be compiled
        modes += re.findall(_MODE_PATTERN, text)

    if has_test_word(text) or short_words[:2] == ["npm", "t"]:
        modes.append(TEST)
    elif "task" in text or "just" in text:  # else nothing need be imported
        modes += _find_task_modes(argv, directory, tables)
    return normalize_modes(modes)


def _shorten_words(argv: Sequence[str]) -> list[str]:
    """Return a command without its arguments of several lines, and without the folders of absolute paths."""
    one_line_words = [word for word in argv if "\n" not in word]
    return [os.path.basename(word) if os.path.isabs(word) else word for word in one_line_words]


def list_scripts(argv: Sequence[str], directory: str, *, with_hooks: bool) -> list[str]:
    """`package_scripts.find_scripts`, which only a package manager's command needs to import."""
    if set(argv[:1]).isdisjoint(PACKAGE_MANAGERS):
        return []
    return find_scripts(argv, directory, with_hooks=with_hooks)


def _remove_false_signs(text: str) -> str:
    """Return a text without the shell's own ``test``, and without folders such as /tmp/test."""
    if "test" in text:  # else the expression need not be compiled
        text = re.sub(_SHELL_TEST, " ", text)
    return _FOLDER.sub(" ", text)


def has_test_word(text: str) -> bool:
    """Whether a text has a word such as ``test`` or ``pytest``."""
    return not set(_WORD.findall(text)).isdisjoint(TEST_WORDS)


def _find_task_modes(argv: Sequence[str], directory: str, tables: Sequence[DotenvTable]) -> list[str]:
    text = read_reachable_text(argv, directory)
    if text is not None and not has_test_word(text):
        return []
    return [TEST] if is_test_run(find_started_tasks(argv, directory), tables) else []


def is_production_build(argv: Sequence[str], directory: str) -> bool:
    """Whether a command makes or serves a build, for which frameworks choose production without showing the mode."""
    texts = list_scripts(argv, directory, with_hooks=False) or [" ".join(argv)]
    candidates = [text for text in texts if "build" in text or "next start" in text]  # else nothing need be compiled
    return any(re.search(_BUILD, text) for text in candidates)


def normalize_modes(names: Iterable[str]) -> set[str]:
    """The same modes under their usual names: ``prod`` is ``production``."""
    return {_ALIASES.get(name, name) for name in names}


def is_loaded_in(path: str, directory: str, modes: set[str]) -> bool:
    """Whether a file's path below a folder names one of these modes: ``.env.test``, ``tests/.env``."""
    relative = make_relative_path(path, directory)
    if TEST in modes and not _TEST_FOLDERS.isdisjoint(relative.split(os.sep)[:-1]):
        return True
    return not modes.isdisjoint(normalize_modes(re.split(r"[./\\]", relative)))


def is_test_path(path: str, directory: str) -> bool:
    """Whether a file of code below a folder is a test, or sets tests up: ``conftest.py``, ``src/setupTests.ts``."""
    words = re.findall("[a-z0-9]+", re.sub("(?=[A-Z][a-z])", " ", make_relative_path(path, directory)).lower())
    return any(word in ("conftest", "playwright", "cypress", *TEST_WORDS) for word in words)


def is_replaced_by_laravel(path: str, argv: Sequence[str], environment: Mapping[str, str], modes: set[str]) -> bool:
    """Whether Laravel loads another file in place of this one: ``.env.testing`` in tests, and not ``.env`` too.

    That counts only for a command that runs PHP alone: Vite, in the same project, loads both.
    """
    text = " ".join(argv)
    if not re.search(_PHP, text) or re.search(_NODE, text):
        return False
    name = environment.get("APP_ENV") or ("testing" if TEST in modes else None)
    return name is not None and os.path.isfile(f"{path}.{name}") and _chooses_file_by_mode(os.path.dirname(path))


def _chooses_file_by_mode(folder: str) -> bool:
    """Laravel does. Lumen has ``artisan`` too, but loads ``.env`` unless its bootstrap names another file."""
    if "laravel/lumen-framework" in read_package(folder, "composer.json").dependencies:
        return ".env" in remove_comments(read_text(os.path.join(folder, "bootstrap", "app.php")))
    return os.path.isfile(os.path.join(folder, "artisan"))
