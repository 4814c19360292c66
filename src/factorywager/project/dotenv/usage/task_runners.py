"""Follow a command into the tasks that it starts with Task or just.

The result decides both whether the command runs tests, and whose values in such a file apply to it.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Sequence
from functools import cache
from typing import Final

from .justfile import read_recipes
from .source_files import identify_runner, read_source
from .taskfile import TASKFILE_NAMES, locate_taskfile, read_tasks_with_includes
from .tasks import Task

_FILE_NAMES: Final = {"task": TASKFILE_NAMES, "just": ("justfile", "Justfile", ".justfile")}
# The runner where a command begins, or behind a launcher such as `sh -c` or `go tool`, and then its arguments.
_CALL: Final = (
    r"""(?m)(?:^|[;&|(]|\b(?:exec|run|tool|npx|env|then|do) | -[-c] ['"]?)[ \t]*(?:\w+=\S* +)*"""
    r"(?:[\w./-]*/)?(?:go-)?(task|just)(?:\.exe)?(?![^\s;&|)'\"])([^;&|)\n]*)"
)
_LOCATION: Final = {"task": r" (?:-[dt]|--dir|--taskfile)[ =](\S+)", "just": r" (?:-f|--justfile)[ =](\S+)"}


def follow_calls(first: str, directory: str, add_scripts: Callable[[str, str], list[str]]) -> list[Task]:
    """Return the tasks that a command line names, and those that they start.

    Args:
        add_scripts: takes a command line and its folder, and returns it with the other ones that it runs.
    """
    read_file = cache(_read_file)
    started: list[Task] = []
    # Each command line has its folder, and the main file of the task that runs it.
    pending = [(command, directory, "") for command in add_scripts(first, directory)]
    while pending:
        command, folder, caller = pending.pop()
        for runner, rest in re.findall(_CALL, command):
            arguments = rest.partition(" -- ")[0]  # what follows is the task's CLI_ARGS
            path = _locate_file(runner, arguments, folder, caller)
            for task in _select_tasks(runner, arguments, read_file(runner, path)):
                if task not in started:
                    started.append(task)
                    home = os.path.dirname(path)
                    pending += [(line, home, path) for step in task.commands for line in add_scripts(step, home)]
    return started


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
    return read_tasks_with_includes(path) if runner == "task" else read_recipes(path, read_source(path))


def _select_tasks(runner: str, arguments: str, tasks: Sequence[Task]) -> list[Task]:
    """Return the tasks that a call's arguments name, or else the default one."""
    words = re.findall(r"""[^\s'"]+""", re.sub(_LOCATION[runner], "", arguments))
    if "--list" in words or "-l" in words:
        return []
    names = [word for word in words if not word.startswith("-") and "=" not in word]
    if not names and runner == "just":
        return list(tasks[:1])
    return [task for task in tasks if any(map(task.has_name, names or ["default"]))]
