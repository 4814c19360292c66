"""Follow a command into the tasks that it starts with Task or just.

The result decides both whether the command runs tests, and whose values in such a file apply to it.
"""

import os
import re
from collections.abc import Sequence
from fnmatch import fnmatchcase
from functools import cache
from typing import Final

from factorywager.project.survey.files import identify_runner, read_text
from factorywager.project.survey.scripts.package_scripts import find_scripts

from .justfile import read_recipes
from .task import Task
from .task_tests import is_test_task
from .taskfile import TASKFILE_NAMES, locate_taskfile, read_main_taskfile
lazy from .make_recipes import list_recipe_lines

_FILE_NAMES: Final = {"task": TASKFILE_NAMES, "just": ("justfile", "Justfile", ".justfile")}
# The runner where a command begins, or behind a launcher such as `sh -c` or `go tool`, and then its arguments.
_CALL: Final = (
    r"""(?m)(?:^|[;&|(]|\b(?:exec|run|tool|npx|env|then|do) | -[-c] ['"]?)[ \t]*(?:\w+=\S* +)*"""
    r"(?:[\w./-]*/)?(?:go-)?(task|just)(?:\.exe)?(?![^\s;&|)'\"])([^;&|)\n]*)"
)
# The same behind any other program, such as `timeout 60`. With these few, it is only a word, or runs elsewhere.
_LAUNCHED_CALL: Final = (
    r"(?m)(?:^|[;&|(])[ \t]*(?!(?:deno|git|docker|podman|kubectl|ssh) )(?:[\w=./:$-]+ +)+?"
    r"(?:[\w./-]*/)?(?:go-)?(task|just)(?:\.exe)?( +(?:-\S+ +)*\w[^;&|)\n]*)"
)
_MESSAGE: Final = r"""\b(?:echo|printf) (?:"[^"]*"|'[^']*'|[^;&|\n])*"""  # such as "Now run task seed"
_TEMPLATE: Final = r"\{\{.*?\}\}"
_LOCATION: Final = {"task": r" (?:-[dt]|--dir|--taskfile)[ =](\S+)", "just": r" (?:-f|--justfile)[ =](\S+)"}


def find_started_tasks(argv: Sequence[str], directory: str) -> list[Task]:
    """Return the tasks of Task and just that a command starts, also through other tasks, make and package.json."""
    read_file = cache(_read_file)
    started: list[Task] = []
    # Each command line has its folder, the main file of the task that runs it, and whether `.env` is exported to it.
    pending = [(command, directory, "", False) for command in _add_scripts(" ".join(argv), directory)]
    while pending:
        command, folder, caller, is_exported = pending.pop()
        for runner, arguments in _find_calls(command):
            path = _locate_file(runner, arguments, folder, caller)
            for selected in _select_tasks(runner, arguments, read_file(runner, path)):
                # The environment wins over a task's own values.
                task = selected._replace(assigned=()) if is_exported else selected
                if task in started:
                    continue
                started.append(task)

                home = os.path.dirname(path)
                exports = os.path.join(home, ".env") in task.exported_files
                for step in task.commands:
                    is_inherited = is_exported or (exports and step not in task.dependencies)
                    pending += [(line, home, path, is_inherited) for line in _add_scripts(step, home)]
    return started


def _add_scripts(command: str, directory: str) -> list[str]:
    """Return a command line, and the scripts of package.json or the recipes of make that it runs."""
    path, *arguments = command.split() or [""]
    program = os.path.basename(path)
    if program == "make":
        return [command, *list_recipe_lines(arguments, directory)]
    return [command, *find_scripts([program, *arguments], directory)]


def _find_calls(command: str) -> list[tuple[str, str]]:
    """Return the runner and the arguments of each call in a command line."""
    if "task" not in command and "just" not in command:  # else nothing need be compiled
        return []
    command = re.sub(_MESSAGE, "", command)
    calls = [*re.findall(_CALL, command), *re.findall(_LAUNCHED_CALL, command)]
    return [(runner, rest.partition(" -- ")[0]) for runner, rest in calls]  # what follows is the task's CLI_ARGS


def _locate_file(runner: str, arguments: str, directory: str, caller: str) -> str:
    """Return the file that a call reads: the one in its options, the calling task's, or the nearest one above."""
    if option := re.search(_LOCATION[runner], arguments):
        return locate_taskfile(os.path.join(directory, option[1]))
    if identify_runner(caller) == runner:
        return caller
    while True:
        paths = [os.path.join(directory, name) for name in _FILE_NAMES[runner]]
        if directory == os.path.dirname(directory) or any(map(os.path.isfile, paths)):
            return next(filter(os.path.isfile, paths), "")
        directory = os.path.dirname(directory)


def _read_file(runner: str, path: str) -> list[Task]:
    return read_main_taskfile(path) if runner == "task" else read_recipes(path, read_text(path))


def _select_tasks(runner: str, arguments: str, tasks: Sequence[Task]) -> list[Task]:
    """Return the tasks that a call's arguments name, or else the default one."""
    words = _split_arguments(runner, arguments)
    if "--list" in words or "-l" in words:
        return []

    names = [word for word in words if not word.startswith("-") and "=" not in word]
    # The default of just is its first recipe, and that of Task is called `default`.
    if not names and runner == "just":
        return list(tasks[:1])
    selected = [task for task in tasks if any(map(task.has_name, names or ["default"]))]

    for name in names:
        selected += _guess_tests(name, tasks)
    return selected


def _split_arguments(runner: str, arguments: str) -> list[str]:
    """Return a call's words, without the option that locates the file, and with ``*`` for each template."""
    without_location = re.sub(_LOCATION[runner], "", arguments)
    with_wildcards = re.sub(_TEMPLATE, "*", without_location)
    return re.findall(r"""[^\s'"]+""", with_wildcards)


def _guess_tests(pattern: str, tasks: Sequence[Task]) -> list[Task]:
    """Return the tests that a name such as ``test:{{.SUITE}}`` may stand for."""
    if "*" not in pattern or pattern == "*":
        return []
    # A guess at other tasks would take the secret from the one that runs.
    return [task for task in tasks if is_test_task(task) and fnmatchcase(task.names[0], pattern)]
