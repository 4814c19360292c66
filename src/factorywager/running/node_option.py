"""The shell hook's part in `fw integrate node`: it keeps the start hook in ``NODE_OPTIONS`` inside a checkout.

Each update removes the option first and adds it last. So the code that saves and restores variables for
`fw allow --shell` never sees it, and cannot bring it back outside the checkout.
"""

import os
from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from factorywager.cli.output import is_new_notice
from factorywager.cli.project import current
from factorywager.errors import FactoryWagerError
from factorywager.model.home import shorten_path
from factorywager.model.settings import is_behind_broker
from factorywager.project.start_hooks.switches import (
    MARK,
    OFF,
    format_node_option,
    is_node_hook_on,
    locate_node_hook,
    remove_node_option,
)
lazy from factorywager.model.paths import get_current_directory
lazy from factorywager.project.dotenv.preload import build_node_options
lazy from factorywager.project.start_hooks.checkouts import advise_setup, is_in_own_checkout
lazy from factorywager.project.start_hooks.node_hook import has_node_package

if TYPE_CHECKING:
    from factorywager.cli.session import Session

    from .exports.hooks import NodeOptionsCode

NAME: Final = "NODE_OPTIONS"


def list_hook_files() -> list[str]:
    """Return the script while it is in use, as Node cannot start once it is deleted."""
    return [locate_node_hook()] if is_node_hook_on() else []


def remove_start_hook(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the shell's variables as they were before the option was added."""
    variables = dict(environment)
    if variables.get(NAME) == format_node_option():
        del variables[NAME]
    elif NAME in variables:
        variables[NAME] = remove_node_option(variables[NAME])
    return variables


def remove_preload(variables: dict[str, str]) -> None:
    """Take the option of `fw allow --shell` out of a value that the user has edited, and that is not restored."""
    option = build_node_options({})
    if option in variables.get(NAME, ""):
        variables[NAME] = variables[NAME].replace(f"{option} ", "").replace(f" {option}", "")


def format_removal(code: NodeOptionsCode, variables: Mapping[str, str]) -> str:
    """Return the code that gives the shell the ``NODE_OPTIONS`` of ``variables``."""
    return "" if variables.get(NAME) == os.environ.get(NAME) else code.assign(variables.get(NAME))


def format_addition(session: Session, code: NodeOptionsCode, notes: list[str]) -> str:
    """Return the code that adds the option inside a checkout, and makes the shell notice a change of the variable."""
    if not is_node_hook_on() or os.environ.get(MARK) == OFF or is_behind_broker():
        return ""
    try:
        if is_in_own_checkout(get_current_directory()):
            return code.prepend(format_node_option()) + code.watch
    except FactoryWagerError as error:
        notes.append(str(error))
    else:
        _mention_setup(session)
    return code.watch


def _mention_setup(session: Session) -> None:
    """Say once for each Node project that its checkout is not on record."""
    try:
        project = current.project(session)
    except FactoryWagerError:
        return  # there is no project, or the hook has reported its mistake
    if not has_node_package(project):
        return
    root = shorten_path(project.root)
    text = f"Node programs in {root} get no secrets until you review its manifest and {advise_setup(project)}"
    if is_new_notice(text, mark_seen=not session.output.quiet):
        session.output.warning(text)
