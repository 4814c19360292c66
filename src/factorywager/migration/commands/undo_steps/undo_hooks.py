"""Turn off a project's Python start hook when an undo leaves it without an imported file, or removes its record.

That also ends `fw allow --shell`, whose settings would override the restored files.
The Node hook serves every checkout, so it stays on.
"""

import os
from typing import TYPE_CHECKING, Any

from factorywager.errors import FactoryWagerError
from factorywager.migration.checkout import find_checkout, load_project
from factorywager.migration.undo_files import read_files
from factorywager.model.home import start_hooks_directory
from factorywager.model.paths import format_path, get_current_directory, identify_path
from factorywager.project.start_hooks.checkouts import is_own_project
from factorywager.project.start_hooks.node_hook import has_node_package
from factorywager.project.start_hooks.python_hooks import list_python_hooks, remove_python_hooks
from factorywager.project.start_hooks.switches import is_node_hook_on
from factorywager.project.trust import Trust

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from factorywager.cli.results import Result
    from factorywager.cli.session import Session
    from factorywager.project.project import Project


def remove_unneeded_hooks(session: Session, files: Sequence[str], undo: Callable[[], Result[Any]]) -> Result[Any]:
    """Run an undo, and return its result with a note for each hook that it has made unnecessary."""
    start = os.path.dirname(identify_path(files[0])) if files else get_current_directory()
    project = load_project(start)
    if project is None:
        return undo()
    is_in_shell = Trust().is_shell_allowed(project)
    if not is_in_shell and not os.path.isdir(start_hooks_directory()):
        return undo()

    # The undo may remove the manifest and the checkout's record, so look at them first.
    root = project.root
    may_end_import = _may_end_import(session, project, files)
    was_set_up = _is_set_up(root)
    used_node_hook = was_set_up and is_node_hook_on() and has_node_package(project)

    result = undo()

    # Without the record, the hook would complain at every start. So it goes even if the undo is incomplete.
    has_lost_record = was_set_up and not _is_set_up(root)
    is_complete = result.failure is None and not result.status
    try:
        if session.dry_run and may_end_import and is_complete:
            notes = _describe_dry_run(root)
        elif has_lost_record or (is_complete and _has_import_ended(root, may_end_import=may_end_import)):
            notes = _turn_off_hooks(session, project, is_in_shell=is_in_shell)
        else:
            return result
    except FactoryWagerError as error:
        session.output.warning(f"the Python hook is still on: {error.message}; run `fw integrate python --undo`")
        return result

    if used_node_hook and not session.dry_run:
        notes.append("The Node hook is still on. If no other project needs it, run `fw integrate node --undo`.")
    result.notes = [*result.notes, *notes]
    return result


def _may_end_import(session: Session, project: Project, files: Sequence[str]) -> bool:
    if _has_imported_file(project.root):
        return True

    # An earlier attempt or the user may have restored the last file. `--undo --all` at the root then finishes the job.
    is_whole_project = not files and project.directory == project.root
    return session.intent.cause == "undo_all" and is_whole_project and not session.has_named_service


def _describe_dry_run(root: str) -> list[str]:
    return [
        f"Would turn off the Python hook in {format_path(hook.environment)}, if this ends the import."
        for hook in list_python_hooks(root)
    ]


def _turn_off_hooks(session: Session, project: Project, *, is_in_shell: bool) -> list[str]:
    """Turn off the Python hooks and `fw allow --shell`, and return a note for each."""
    removed = remove_python_hooks(project.root, dry_run=session.dry_run)
    notes = [f"Turned off the Python hook in {format_path(hook.environment)}." for hook in removed]
    if is_in_shell:
        Trust().deny_shell(project)
        notes.append("The shell hook no longer loads all of this project's variables.")
    return notes


def _is_set_up(root: str) -> bool:
    project = load_project(root)
    try:
        return project is not None and is_own_project(project)
    except FactoryWagerError:  # it must not stand in the way of undoing
        return False


def _has_import_ended(root: str, *, may_end_import: bool) -> bool:
    return load_project(root) is None or (may_end_import and not _has_imported_file(root))


def _has_imported_file(root: str) -> bool:
    return any(file.is_dotenv and file.placeholders for file in read_files(find_checkout(root), (), {}))
