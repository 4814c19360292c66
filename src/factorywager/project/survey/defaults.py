"""Find the code and configuration that give a variable a default, which applies only while the variable is not set.

A dotenv file is loaded late and loses to such a default, while a variable that `run` sets would win.  An assignment
without a condition wins in both cases, unless a script then loads the file over it; see `placeholders`.
"""

import os
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import filterfalse, islice
from typing import TYPE_CHECKING, Final

from factorywager.project.location import is_within
lazy from factorywager.flow.progress import track_search

from .compose import is_compose_file
from .files import (
    CODE_SUFFIXES,
    WHOLE,
    YAML_SUFFIXES,
    Folder,
    Survey,
    identify_runner,
    may_set_defaults,
    read_folder,
    read_text,
    remove_comments,
)
from .scripts.modes import is_test_path
lazy from .tasks.justfile import list_defaults, read_recipes
lazy from .tasks.task import ALL_TASKS
lazy from .tasks.task_tests import is_test_task
lazy from .tasks.taskfile import prefers_own_values, read_tasks

if TYPE_CHECKING:
    from .tasks.task import Task

_MAX_FILES: Final = 20_000  # per search, so that it also ends in a folder that is not a project

# NAME stands for the variable, and VARIABLE for ``env.NAME`` or ``env["NAME"]``.
_VARIABLE: Final = r"""(?:env|ENV|environ|_SERVER)(?:\.NAME\b|\[["']NAME["']\])"""
_ASSIGNS: Final = r"""(?:VARIABLE\s*=(?!=)|(?:[sS]etenv|putenv|set_var)\(\s*["']NAME["'=])"""
_READ_WITH_FALLBACK: Final = (
    r"""(?:(?:[gG]etenv|environ\.get|ENV\.fetch)\(\s*["']NAME["']\s*(?:,|\)\s*(?:or\b|\?:))"""
    r"""|VARIABLE\s*(?:\|\||\?\?))(?!\s*(?:""|''|None\b))"""
)
_IN_CODE: Final = (r"""environ\.setdefault\(\s*["']NAME["']""", r"VARIABLE\s*(?:\?\?|\|\|)=")
_CONDITIONAL_ASSIGNMENTS: Final = (
    r"ASSIGNS\s*[^\n]{0,80}READS_OR",
    r"ASSIGNS[^\n]{0,200}\b(?:if|unless)\b[^\n]{0,80}\bNAME\b",
    r"\b(?:if|unless)\b(?:(?!delete|pop|[uU]nset)[^\n]){0,80}\bNAME\b(?:(?!delete|pop|[uU]nset).){0,160}?ASSIGNS",
)
_REACH: Final = 600  # characters on each side of an assignment; more than those patterns span
_IN_SCRIPT: Final = (
    r"\$\{NAME:?[-=](?!\})",  # a shell
    r"-z\s+\W{1,4}NAME\b.{0,120}?\b\1=",
    r"\bNAME\s*\?=",  # make
    r"""<(?:env|server)\s[^>]{0,200}\bname=["']NAME["']""",  # PHPUnit
    r"\bD:(?:R:)?NAME\s*=",  # pytest-env
    r"\bNAME\s*=[^\n]{0,300}skip_if_set",
    r"\{env:NAME:[^}]",  # tox
)
_IN_COMPOSE: Final = r"(?<!\$)\$\{NAME:?-(?!\})"
# A loop or a spread that applies a table of defaults, and a row of such a table.
_APPLIES_TABLE: Final = (
    r"environ\.setdefault\(\s*\w|(?:env|ENV)\[\w+\]\s*(?:\?\?|\|\|)=|,\s*(?:\.\.\.process\.env|\*\*os\.environ),?\s*\}"
)
_ASSIGNS_ANY: Final = r"(?:env|ENV|environ)\[\w+\]\s*=(?!=)"
_SETUP_WORDS: Final = ("setup", "conftest", "bootstrap", "helper", "config", "env")
_ROW: Final = r"""(?<![\w.])NAME["']?\s*(?::|=>?)\s*["'`]"""


def applies_to_tests(name: str, path: str, directory: str, started: Sequence[Task] = ()) -> bool:
    """Whether a variable's default is for tests, or is in a script that may run them, and not in the app's code.

    Args:
        started: the tasks of the command that runs the tests, if they are known.
    """
    if is_test_path(path, directory):
        return True
    runner = identify_runner(path)
    if runner is None:
        return not path.endswith(CODE_SUFFIXES + YAML_SUFFIXES)

    text = remove_comments(read_text(path))
    if runner == "just" and name in _collect_names(_IN_SCRIPT, text):
        return True
    return _has_value_for_tests(name, _read_tasks(path, text), started)


def _has_value_for_tests(name: str, tasks: Sequence[Task], started: Sequence[Task]) -> bool:
    """Whether a file's tasks give tests their own value. If some of them are started, the others do not count."""
    if any(ALL_TASKS in task.names and name in task.variables for task in tasks):
        return True
    paths = {task.path for task in tasks}
    # In a test run, a helper such as `reset-db` works on the tests' database too.
    candidates = [task for task in started if task.path in paths] or filter(is_test_task, tasks)
    return any(name in task.variables for task in candidates)


def _read_tasks(path: str, text: str) -> list[Task]:
    return read_tasks(path, text) if path.endswith(YAML_SUFFIXES) else read_recipes(path, text)


def is_served_by_dotenv(path: str, imported: Collection[str]) -> bool:
    """Whether a Compose file has one of these files as its own ``.env``, which wins over its defaults."""
    folder, name = os.path.split(path)
    if name.lower().startswith("task"):
        return False
    return name.endswith(YAML_SUFFIXES) and os.path.join(folder, ".env") in imported


def find_defaults(path: str, directory: str, text: str) -> set[str]:
    """The variables to which a file's text gives a default.  In a test, so does reading one with a fallback."""
    text = remove_comments(text)
    if is_compose_file(path, text):
        return _collect_names([_IN_COMPOSE], text)
    if path.endswith(YAML_SUFFIXES):
        names = {name for task in _read_tasks(path, text) for name in task.variables}
        return set() if names and prefers_own_values(path) else names
    # If just loads the dotenv file itself, that wins over the default in `env("NAME", "x")`.
    if identify_runner(path) == "just" and "set dotenv-" not in text:
        return _collect_names(_IN_SCRIPT, text) | list_defaults(text)
    if not path.endswith(CODE_SUFFIXES):
        return _collect_names(_IN_SCRIPT, text)
    return _find_defaults_in_code(path, directory, text)


def _find_defaults_in_code(path: str, directory: str, text: str) -> set[str]:
    patterns = list(_IN_CODE)
    if is_test_path(path, directory):
        patterns.append(_READ_WITH_FALLBACK)

    # The names may be the rows of a table, which the code applies to the environment.
    is_assigned_in_loop = _is_test_setup(path, directory) and re.search(_ASSIGNS_ANY, text)
    if is_assigned_in_loop or re.search(_APPLIES_TABLE, text):
        patterns.append(_ROW)

    assigned = {name for name, offset in _find_names(_ASSIGNS, text) if _is_conditional(name, text, offset)}
    return _collect_names(patterns, text) | assigned


def is_named_by_test_setup(name: str, path: str, directory: str, text: str) -> bool:
    """Whether a file that sets tests up has a variable's name as data, from which any code may make a default."""
    if not _is_test_setup(path, directory):
        return False
    text = remove_comments(text)
    mentions = len(re.findall(rf"\b{re.escape(name)}\b", text))
    return mentions > [used for used, _ in _find_names(_VARIABLE, text)].count(name)


def _is_test_setup(path: str, directory: str) -> bool:
    name = os.path.basename(path).lower()
    is_setup = any(word in name for word in _SETUP_WORDS)
    return is_setup and name.endswith(CODE_SUFFIXES) and is_test_path(path, directory)


def _collect_names(patterns: Iterable[str], text: str) -> set[str]:
    return {name for pattern in patterns for name, _ in _find_names(pattern, text)}


def _find_names(pattern: str, text: str) -> Iterator[tuple[str, int]]:
    """Yield the variable and the offset of each match. Matches may overlap."""
    # A lookahead would find them too, but `re` could then not skip to the pattern's first character.
    search = re.compile(_expand_pattern(pattern, r"(\w+)"), re.DOTALL).search
    match = search(text)
    while match:
        yield "".join(match.groups("")), match.start()
        match = search(text, match.start() + 1)


def _is_conditional(name: str, text: str, offset: int) -> bool:
    """Whether the assignment at an offset depends on the variable's own value."""
    # The name goes in front of the text and not into the pattern, because compiling that takes milliseconds.
    expanded = _expand_pattern("|".join(_CONDITIONAL_ASSIGNMENTS), "(?P=name)")
    nearby = text[max(offset - _REACH, 0) : offset + _REACH]
    return re.match(rf"(?P<name>\w+)\n.*?(?:{expanded})", f"{name}\n{nearby}", re.DOTALL) is not None


def _expand_pattern(pattern: str, name: str) -> str:
    """Replace a pattern's placeholders, with an expression for the variable's name."""
    pattern = pattern.replace("ASSIGNS", _ASSIGNS).replace("READS_OR", _READ_WITH_FALLBACK)
    return pattern.replace("VARIABLE", _VARIABLE).replace("NAME", name)


def find_files_with_defaults(
    folder: str, names: Collection[str], imported: Collection[str], survey: Survey | None = None
) -> list[str]:
    """Walk a folder for files with defaults: for each variable the nearest one, preferring one that tests apply.

    Args:
        imported: the paths of the dotenv files that have the variables.
        survey: that of the repository, which saves a walk.
    """
    return sorted(set(find_default_files_by_name(folder, names, imported, survey, with_setups=True).values()))


def find_default_files_by_name(
    folder: str,
    names: Collection[str],
    imported: Collection[str],
    survey: Survey | None = None,
    *,
    with_setups: bool = False,
) -> dict[str, str]:
    """Return the file that `find_files_with_defaults` chooses for each variable that has a default.

    Args:
        with_setups: whether `is_named_by_test_setup` counts as one.
    """
    path_by_name: dict[str, str] = {}
    setup_by_name: dict[str, str] = {}
    pending = set(names)
    for path in islice(_list_candidates(folder, survey), _MAX_FILES):
        if not pending:
            break
        text = "" if is_served_by_dotenv(path, imported) else read_text(path)
        if _is_yaml_data(path, text) or not any(name in text for name in pending):
            continue
        if _is_test_setup(path, folder):
            named = [name for name in pending if name in text and is_named_by_test_setup(name, path, folder, text)]
            setup_by_name |= dict.fromkeys(named, path)
        for name in pending & find_defaults(path, folder, text):
            if applies_to_tests(name, path, folder):
                path_by_name[name] = path
                pending.remove(name)
            path_by_name.setdefault(name, path)
    return setup_by_name | path_by_name if with_setups else path_by_name


def _is_yaml_data(path: str, text: str) -> bool:
    """Whether a file is YAML for neither Compose nor Task, such as a translation or a recorded HTTP response."""
    return path.endswith(YAML_SUFFIXES) and not any(key in text for key in ("services:", "tasks:", "includes:"))


def _list_candidates(top: str, survey: Survey | None) -> Iterator[str]:
    """The files below a folder that may have defaults, breadth-first."""
    # The repository's survey may have skipped the folder, or stopped above it.
    if survey is None or survey.is_partial or top not in survey.folders:
        survey = Survey(top)
    for folder, names in track_search(survey.folders.items()):
        if is_within(folder, top):
            yield from filterfalse(
                survey.unrelated_code.__contains__, Folder(folder, names, []).list_files(may_set_defaults)
            )


def list_compose_defaults(folder: str) -> set[str]:
    """Return the variables to which the YAML files in a folder give a default."""
    paths = read_folder(folder, WHOLE).list_files(lambda name: name.endswith(YAML_SUFFIXES))
    return {name for path in paths for name in find_defaults(path, folder, read_text(path))}
