"""Leave no value to a loader that will not run: the project has removed it, or `fw run` stands in its place."""

import os
from typing import TYPE_CHECKING, Final

from factorywager.project.location import is_within
from factorywager.project.survey.removed_loaders import is_called_in_code, is_sign_nearby
lazy from factorywager.project.dotenv.compose import list_plain_steps

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader

    from .started_command import StartedCommand

_NPM_SCRIPT: Final = "npm_lifecycle_script"


def drop_absent_loaders(layout: DotenvLayout, request: DeliveryRequest, command: StartedCommand) -> None:
    """Take those loaders out of a layout, so that the program gets its values as without them."""
    # An export or the library stands in for the loader, and has to read the lines as it does.
    if request.is_trial or not (request.argv or request.is_hook):
        return
    absent = [loader for loader in layout.loaders if loader.signs and _is_absent(layout, loader, request, command)]
    if absent:
        layout.drop_loaders(absent)


def _is_absent(layout: DotenvLayout, loader: DotenvLoader, request: DeliveryRequest, command: StartedCommand) -> bool:
    if loader.is_wrapper:
        # The caller, or a script that no search finds, may be the one that starts it.
        if _has_run(layout, loader) or any(sign in command.text for sign in loader.signs):
            return False
        if request.is_for_run and _is_left_out(layout, loader, request):
            return True
        if any(sign in command.started_code for sign in loader.signs):
            return False
    if is_sign_nearby(layout.nearby, layout.search_root, loader.signs):
        return False
    return loader.recorded_name in layout.nearby.list_removed_loaders()


def _has_run(layout: DotenvLayout, loader: DotenvLoader) -> bool:
    """Whether a wrapper may have started `fw`, which then has the variables of the references' lines."""
    if any(sign in os.environ.get(_NPM_SCRIPT, "") for sign in loader.signs):
        return True
    lines = [line for file in layout.imported for line in file.lines.values() if line.form == "reference"]
    return any(os.environ.get(line.name, line.name) in ("", f"${{{line.text}}}") for line in lines)


def _is_left_out(layout: DotenvLayout, loader: DotenvLoader, request: DeliveryRequest) -> bool:
    """Whether a command starts its programs without a wrapper that other commands of the project have."""
    steps = list_plain_steps(request.argv)
    # A program in another folder, such as a workspace's root, may start the app through its scripts.
    if not steps or not all(is_within(step.folder, layout.table.directory) for step in steps):
        return False
    if any(sign in step.line for step in steps for sign in loader.signs):
        return False
    return not is_called_in_code(layout.nearby, loader.signs)
