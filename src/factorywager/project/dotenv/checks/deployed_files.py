"""Name the committed dotenv lines that spoil a secret on a server, where the app's loader reads them without `fw`."""

from typing import TYPE_CHECKING

from factorywager.model.paths import format_path
from factorywager.project.dotenv.syntax.file_names import LOCAL_SUFFIX
from factorywager.system.git import is_tracked

if TYPE_CHECKING:
    from collections.abc import Collection

    from factorywager.flow import Deadline, Flow
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout


def describe_overriding_lines(layout: DotenvLayout, names: Collection[str], deadline: Deadline) -> Flow[list[str]]:
    """Return the warnings for variables that a server gets in its ``.env``, which a profile's file overrides."""
    warnings = []
    for file in layout.selected:
        references = _select_by_form(file, names, "reference")
        if not references or not _is_loaded_by_app(layout, file):
            continue
        is_deployed = yield from is_tracked(file.path, deadline)
        if is_deployed:
            warnings.append(
                f"git tracks {format_path(file.path)}, whose lines can replace {', '.join(references)} "
                f"with nothing on a server without `fw`; {advise_moving_references(file)}"
            )
    return warnings


def describe_expanding_lines(layout: DotenvLayout, names: Collection[str], deadline: Deadline) -> Flow[list[str]]:
    """Return the warnings for secrets with a ``$`` that a server gets in its environment.

    Loaders such as Next.js's expand that value if any of their files has a line for the variable.
    """
    if not names or not any(loader.reexpands for loader in layout.loaders):
        return []

    warnings = []
    for file in layout.list_loaded_files():
        references = _select_by_form(file, names, "reference")
        affected = [*references, *_select_by_form(file, names, "value")]
        if not affected or layout.is_unread(file):
            continue

        is_deployed = yield from is_tracked(file.path, deadline)
        if is_deployed:
            advice = "remove each line that is not needed, or use a value without $"
            if references:
                advice = advise_moving_references(file)
            warnings.append(
                f"git tracks {format_path(file.path)}, whose lines can make a server's dotenv loader "
                f"cut {', '.join(affected)} at a $; {advice}"
            )
    return warnings


def advise_moving_references(file: DotenvFile) -> str:
    """Say how to keep a committed file's references out of other checkouts."""
    path = format_path(file.path)
    if file.is_local or file.mode is None:
        return f"remove {path} from git, and ignore it"
    return (
        f"move the ${{FW_…}} lines to {path}{LOCAL_SUFFIX}, keep that out of git, and list it instead in the "
        f"manifest's `files`; builds for {file.mode} then need `--profile {file.mode}`"
    )


def _is_loaded_by_app(layout: DotenvLayout, file: DotenvFile) -> bool:
    if layout.is_unread(file):
        return False
    if any(loader.modes for loader in layout.loaders):
        return True
    # A loader such as Compose's `env_file` needs the references in this very file, so an export has to replace it.
    return not any(loader.ignores_environment for loader in layout.loaders)


def _select_by_form(file: DotenvFile, names: Collection[str], form: str) -> list[str]:
    return [name for name, line in file.lines.items() if name in names and line.form == form]
