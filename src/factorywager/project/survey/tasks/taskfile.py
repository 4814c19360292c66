"""Read the tasks of a Taskfile, and their ``env``, which beats its dotenv files but not the environment."""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from factorywager.errors import CorruptError
from factorywager.model.paths import identify_path
from factorywager.project.survey.files import get_table, read_text, remove_comments
from factorywager.system.repositories import list_search_path
lazy from factorywager.formats.structured.yaml_tree import read_documents

from .task import ALL_TASKS, Task

# In the order in which Task looks for them.
TASKFILE_NAMES: Final = tuple(
    f"{stem}{kind}.{suffix}"
    for kind in ("", ".dist")
    for suffix in ("yml", "yaml")
    for stem in ("Taskfile", "taskfile")
)


def read_tasks(path: str, text: str) -> list[Task]:
    """Return `ALL_TASKS` and the file's own tasks; none for other YAML."""
    return list(_list_own_tasks(path, _parse_taskfile(path, text), namespaces=[""]))


def read_main_taskfile(path: str) -> list[Task]:
    """Return the tasks of a file and of those that it includes, under their names on the command line."""
    tasks = _read_with_includes(path)
    if prefers_own_values(path):
        tasks = [task._replace(assigned=()) for task in tasks]

    # Task merges the `env` of all files, and allows `dotenv` only in the main one.
    shared = {name for task in tasks if ALL_TASKS in task.names for name in task.assigned}
    exported_files = tasks[0].exported_files
    return [task._replace(assigned={*task.assigned, *shared}, exported_files=exported_files) for task in tasks]


def prefers_own_values(path: str) -> bool:
    """Whether the project has turned on the experiment with which a Taskfile's values win over the environment."""
    for folder in list_search_path(os.path.dirname(path)):
        for name in (".taskrc.yml", ".taskrc.yaml"):
            text = remove_comments(read_text(os.path.join(folder, name)))
            if switch := re.search(r"\bENV_PRECEDENCE: *(\d+)", text):
                return switch[1] == "1"
    return False


def _read_with_includes(path: str, namespaces: Sequence[str] = ("",), parents: Sequence[str] = ()) -> list[Task]:
    """Return the tasks of a file, after its `ALL_TASKS`, and then those of the files that it includes.

    Args:
        namespaces: the prefixes of the file's tasks, such as ``api:``, and then those of its aliases.
        parents: the real paths of the files that include it.
    """
    real_path = identify_path(path)
    taskfile = {} if real_path in parents else _parse_taskfile(path, read_text(path))
    tasks = list(_list_own_tasks(path, taskfile, namespaces))
    for name, include in get_table(taskfile, "includes").items():
        options = include if isinstance(include, dict) else {"taskfile": include}
        included = locate_taskfile(os.path.join(os.path.dirname(path), str(options.get("taskfile"))))
        inner = [f"{namespaces[0]}{alias}:" for alias in (name, *_get_list(options, "aliases"))]
        is_flat = options.get("flatten") == "true"
        tasks += _read_with_includes(included, namespaces if is_flat else inner, [*parents, real_path])
    return tasks


def locate_taskfile(path: str) -> str:
    """Return the Taskfile in a folder, or else the path itself."""
    candidates = (os.path.join(path, name) for name in TASKFILE_NAMES)
    return os.path.normpath(next(filter(os.path.isfile, candidates), path))


def _parse_taskfile(path: str, text: str) -> Mapping[str, Any]:
    """An included Taskfile may have any name, so its keys identify it."""
    keys = re.findall(r"(?m)^(\w+):", text)
    if "version" not in keys or {"tasks", "includes"}.isdisjoint(keys):
        return {}
    try:
        return dict(read_documents(text, path)[0])
    except CorruptError, TypeError, ValueError:  # Task reports it
        return {}


def _list_own_tasks(path: str, taskfile: Mapping[str, Any], namespaces: Sequence[str]) -> Iterator[Task]:
    shared = _list_variables(taskfile, taskfile)
    files = [os.path.normpath(os.path.join(os.path.dirname(path), str(name))) for name in _get_list(taskfile, "dotenv")]
    yield Task(path, [ALL_TASKS], variables=shared, assigned=shared, exported_files=files)

    for name, definition in get_table(taskfile, "tasks").items():
        # `build: go build` and `build: [go build]` are short for `cmds`.
        task = definition if isinstance(definition, dict) else {"cmds": definition}
        names = [f"{namespace}{alias}" for namespace in namespaces for alias in (name, *_get_list(task, "aliases"))]
        if name == "default":  # `task api` starts `api:default`
            names += [namespace.removesuffix(":") for namespace in namespaces if namespace]
        dependencies = [step if isinstance(step, dict) else {"task": step} for step in _get_list(task, "deps")]
        steps = [*dependencies, *_get_list(task, "cmd"), *_get_list(task, "cmds")]
        commands = [_format_step(step, namespaces[0]) for step in steps]
        variables = _list_variables(taskfile, task)
        calls = [_format_step(step, namespaces[0]) for step in steps if isinstance(step, dict) and "task" in step]
        yield Task(
            path,
            names,
            commands,
            variables,
            assigned=variables,
            computed=_list_computed(task),
            has_dotenv="dotenv" in task,
            dependencies=calls,
        )


def _format_step(step: Any, namespace: str) -> str:
    """Return a step as a command line. In an included file, ``task: :lint`` is that of the main file."""
    if not isinstance(step, dict):
        return str(step).replace("{{.TASK_EXE}}", "task")
    if "task" not in step:
        return _format_step(step.get("defer", step.get("cmd")), namespace)
    template = str(step["task"])
    items = step["for"] if isinstance(step.get("for"), list) else []
    names = [re.sub(r"\{\{ *\.ITEM *\}\}", "\0", template).replace("\0", str(item)) for item in items] or [template]
    return " ".join(["task", *(name[1:] if name.startswith(":") else namespace + name for name in names)])


def _list_variables(taskfile: Mapping[str, Any], definition: Mapping[str, Any]) -> list[str]:
    """The variables to which the ``env`` of a task, or of the whole file, gives a value of its own."""
    template_values = {**get_table(taskfile, "vars"), **get_table(definition, "vars")}
    names = []
    for name, value in get_table(definition, "env").items():
        # `NAME: '{{.NAME}}'` takes the value under `vars`, if there is one.
        values = (value, template_values.get(name, value))
        templates = [_resolve_alias(str(value), template_values) for value in values]
        if not all(_passes_on(name, template, has_dotenv="dotenv" in taskfile) for template in templates):
            names.append(name)
    return names


def _resolve_alias(template: str, values: Mapping[str, Any]) -> str:
    """Return ``{{.URL}}`` for ``{{env "URL"}}``, or for ``{{.DB}}`` if ``vars`` has that. Any other template stays."""
    if call := re.fullmatch(r'\{\{ *env "(\w+)" *\}\}', template):
        return f"{{{{.{call[1]}}}}}"
    alias = re.fullmatch(r"\{\{ *\.(\w+) *\}\}", template)
    meaning = str(values.get(alias[1])) if alias else ""
    # `{{.URL}}_test` is another database.
    return meaning if re.fullmatch(r"\{\{(?:[ |]|default|\.\w+\b)+\}\}", meaning) else template


def _list_computed(definition: Mapping[str, Any]) -> list[str]:
    """The variables in an ``env`` whose value comes from a template or a shell."""
    values = get_table(definition, "env")
    return [name for name, value in values.items() if isinstance(value, dict) or "{{" in str(value)]


def _get_list(definition: Mapping[str, Any], key: str) -> Sequence[Any]:
    value = definition.get(key) or []
    return value if isinstance(value, list) else [value]


def _passes_on(name: str, template: str, *, has_dotenv: bool) -> bool:
    """Whether a template only stands for the variable's value in the environment or in ``.env``."""
    if name in template and re.search(r"\.env\b", template):  # as in `sh: grep NAME .env`
        return True
    # The default in `{{.NAME | default "x"}}` applies before the app loads .env, unless Task loads that file itself.
    if re.search(r"\bdefault\b|:-", template) and not has_dotenv:
        return False
    return name in re.findall(r"[.$]\{?(\w+)", template)
