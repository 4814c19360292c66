"""The checks of `fw doctor` for the start hooks. Unlike `fw check`, it starts Node and the project's Python."""

from typing import TYPE_CHECKING

from factorywager.addons.integrations.start_hooks import node, python
from factorywager.errors import FactoryWagerError
from factorywager.migration.checkout import load_project
from factorywager.migration.hook_problems import format_python_command, list_project_problems, uses_hooks
from factorywager.model.paths import format_path, get_current_directory
from factorywager.model.settings import is_behind_broker
from factorywager.project.start_hooks.python_hooks import list_python_hooks
from factorywager.project.start_hooks.switches import is_node_hook_on
from factorywager.stores.abilities import Diagnosis

if TYPE_CHECKING:
    from collections.abc import Iterator


def check_start_hooks() -> list[Diagnosis]:
    """Return nothing for a user who has no hooks."""
    if is_behind_broker():
        return []
    diagnoses = [Diagnosis("problem", "node", *problem) for problem in node.check_hook()]
    if is_node_hook_on() and not diagnoses:
        diagnoses.append(Diagnosis("ok", "node", "the hook is on"))
    try:
        diagnoses += _check_project()
    except FactoryWagerError as error:
        diagnoses.append(Diagnosis("problem", "project", error.message, error.hint))
    return diagnoses


def _check_project() -> Iterator[Diagnosis]:
    project = load_project(get_current_directory())
    if project is None or not uses_hooks(project):
        return
    yield from (Diagnosis("problem", "project", *problem) for problem in list_project_problems(project))
    for hook in list_python_hooks(project.root):
        if not (hook.has_files and hook.has_program):
            continue
        if failure := python.check_hook(hook.environment):
            command = format_python_command(project, hook.environment)
            yield Diagnosis("problem", "python", failure, f"run `{command}`, or start your programs with `fw run`")
        else:
            yield Diagnosis("ok", "python", f"{format_path(hook.environment)} runs the hook")
