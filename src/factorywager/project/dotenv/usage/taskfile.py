"""Find the variables that a Taskfile sets under ``env``. They beat its dotenv files, but not the environment."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import takewhile
from typing import Any, Final

from factorywager.errors import CorruptError

ALL_TASKS: Final = ""


def list_task_variables(path: str, text: str, argv: Sequence[str] = ()) -> Iterator[tuple[str, str]]:
    """Yield each task, or `ALL_TASKS`, with each variable that it gives a value of its own; none for other YAML.

    Args:
        argv: a command. If it starts some of this file's tasks, the others are left out.
    """
    taskfile = _parse_taskfile(path, text)
    tasks = _get_mapping(taskfile, "tasks")
    for task, definition in {ALL_TASKS: taskfile, **(_select_started(tasks, argv) or tasks)}.items():
        template_values = {**_get_mapping(taskfile, "vars"), **_get_mapping(definition, "vars")}
        for name, value in _get_mapping(definition, "env").items():
            # `NAME: '{{.NAME}}'` takes the value under `vars`, if there is one.
            values = (value, template_values.get(name, value))
            if not all(_passes_on(name, str(value), has_dotenv="dotenv" in taskfile) for value in values):
                yield task, name


def _parse_taskfile(path: str, text: str) -> Mapping[str, Any]:
    """An included Taskfile may have any name, so its keys identify it."""
    if not {"version", "tasks"}.issubset(re.findall(r"(?m)^(\w+):", text)):
        return {}
    from factorywager.formats.structured.yaml_tree import read_documents

    try:
        return dict(read_documents(text, path)[0])
    except (CorruptError, TypeError, ValueError):  # Task reports it
        return {}


def _select_started(tasks: Mapping[str, Any], argv: Sequence[str]) -> dict[str, Any]:
    """The tasks that a command such as ``task test`` names, and those that they call."""
    started = {}
    arguments = argv[1:] if argv and os.path.basename(argv[0]) == "task" else ()
    words = list(takewhile(lambda word: word != "--", arguments))  # the rest is the task's CLI_ARGS
    while words:
        word = words.pop()
        if word in tasks and word not in started:
            started[word] = tasks[word]
            words += _list_called(tasks[word])
    return started


def _list_called(definition: Any) -> list[str]:
    """The words under a task's ``deps``, and those after ``task``, as a key or in a command."""
    calls = re.findall(r"\btask\b\W*([^']*)", str(definition))
    if isinstance(definition, dict):
        calls.append(str(definition.get("deps", "")))
    return re.findall(r"[\w:.-]+", " ".join(calls))


def _get_mapping(definition: Any, key: str) -> Mapping[str, Any]:
    value = definition.get(key) if isinstance(definition, dict) else None
    return value if isinstance(value, dict) else {}


def _passes_on(name: str, template: str, *, has_dotenv: bool) -> bool:
    """Whether a template only stands for the variable's value in the environment or in ``.env``."""
    # The default in `{{.NAME | default "x"}}` applies before the app loads .env, unless Task loads that file itself.
    if re.search(r"\bdefault\b|:-", template) and not has_dotenv:
        return False
    return name in re.findall(r"[.$]\{?(\w+)", template)
