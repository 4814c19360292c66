"""Find out why a start hook no longer gives a project's programs their secrets. No program is started."""

import os
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError, join_hint
from factorywager.model.paths import format_path, identify_path
from factorywager.model.settings import Settings, is_behind_broker
from factorywager.project.dotenv.syntax.loaders import PYTHON
from factorywager.project.hints import HintBuilder, format_project_command
from factorywager.project.location import MANIFEST_NAME
from factorywager.project.main_worktree import find_in_main_worktree
from factorywager.project.start_hooks.checkouts import advise_setup, is_own_project
from factorywager.project.start_hooks.node_hook import has_node_package, is_node_hook_broken
from factorywager.project.start_hooks.python_hooks import (
    find_environment,
    find_unrecorded_environment,
    is_environment,
    list_python_hooks,
)
from factorywager.project.start_hooks.switches import is_node_hook_on

from .hook_fit import (
    describe_overwritten_options,
    describe_unloadable,
    find_unloadable,
    list_app_folders,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from factorywager.flow import Flow
    from factorywager.project.project import Project
    from factorywager.project.resolver import Resolver


def find_hook_warnings(resolver: Resolver, *, offline: bool) -> Flow[list[str]]:
    """The warnings of `check`; none if no hook is meant to serve this project."""
    project = resolver.project
    try:
        if is_behind_broker() or not uses_hooks(project):
            return []
        warnings = [f"{problem}; {hint}" for problem, hint in list_project_problems(project)]
        if _uses_node_hook(project):
            if is_node_hook_broken():
                warnings.append("the Node hook calls a copy of fw that no longer exists; run `fw integrate node`")
            warnings += describe_overwritten_options(list_app_folders(project))
        if not offline and (reasons := (yield from find_unloadable(resolver))):
            warnings.append(describe_unloadable(reasons, format_project_command(resolver, "run")))
    except FactoryWagerError as error:
        return [f"cannot check the start hooks: {join_hint(error)}"]
    return warnings


def uses_hooks(project: Project) -> bool:
    """Whether the user expects a hook to serve this project."""
    return _uses_node_hook(project) or _uses_python_hook(project)


def list_project_problems(project: Project) -> Iterator[tuple[str, str]]:
    """The problems with a project's record and its virtual environments, each with a hint."""
    if not is_own_project(project):
        yield (
            "the start hooks load nothing here, because this checkout is new or its service has changed",
            f"review factorywager.toml, then {advise_setup(project)}",
        )

    hooks = list_python_hooks(project.root)
    existing = [hook for hook in hooks if is_environment(hook.environment)]
    for hook in existing:
        shown = format_path(hook.environment)
        hint = f"run `{format_python_command(project, hook.environment)}`"
        if not hook.has_files:
            yield f"{shown} no longer has the Python hook, so its programs get no secrets", hint
        elif not hook.has_program:
            yield f"the Python hook in {shown} calls a copy of fw that no longer exists", hint

    if environment := find_unrecorded_environment(project.directory):
        yield (
            f"the Python hook in {format_path(environment)} was turned on for another home directory or path, "
            "so its programs may get no secrets",
            f"run `{format_python_command(project, environment)}`",
        )
    elif not existing and _uses_python_hook(project) and (environment := find_environment(project.directory)):
        yield (
            f"{format_path(environment)} does not have the Python hook, so its programs get no secrets",
            f"run `{format_python_command(project, environment)}`",
        )


def format_python_command(project: Project, environment: str) -> str:
    """The command that puts the hook into an environment, which it names only if it must."""
    places = () if environment == find_environment(project.directory) else (format_path(environment),)
    return HintBuilder(Settings.current()).format_store_command("integrate", PYTHON, *places)


def _uses_node_hook(project: Project) -> bool:
    return is_node_hook_on() and has_node_package(project)


def _uses_python_hook(project: Project) -> bool:
    """A new worktree is expected to work like the main one."""
    if list_python_hooks(project.root) or find_unrecorded_environment(project.directory):
        return True
    main = find_in_main_worktree(os.path.join(project.root, MANIFEST_NAME))
    return main is not None and bool(list_python_hooks(os.path.dirname(identify_path(main))))
