"""Point to the app's folder when a command at a monorepo's root names a variable that only an app declares."""

import os
import re
from typing import TYPE_CHECKING, Final

from factorywager.cli.entries.hints import get_hint_builder
from factorywager.cli.entries.naming import find_declaration, find_first_existing, find_manifest, list_apps_declaring
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.model.ref import escape_text
from factorywager.model.shell import chain_commands, join_arguments, quote_argument
from factorywager.model.standard_names import variable_for_name

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.cli.session import Session
    from factorywager.errors import FactoryWagerError
    from factorywager.model import Ref
    from factorywager.project.project import Project

_MAX_APPS: Final = 3  # named in one message
_PLAIN_WORD: Final = re.compile(r"-{0,2}\w[\w,.-]*")  # not a URL, a path or KEY=VALUE, which may hold a password


def point_to_apps(session: Session, error: FactoryWagerError, name: str, words: Sequence[str]) -> None:
    """If apps declare the name that is unknown here, advise the same command in their folders.

    Args:
        words: the command line after ``fw``. It is repeated with all of its options, such as ``--dry-run``.
    """
    apps = _list_owners(session, name)
    if not apps:
        return
    folders = [quote_argument(format_path(app.directory)) for app in apps[:_MAX_APPS]]
    if session.settings.profiles and not session.options.profile:  # the variable may have been set for one command
        words = [*words, "--profile", ",".join(session.settings.profiles)]
    if session.command != "set" and all(map(_is_repeatable, words)):
        commands = [chain_commands(f"fw {join_arguments(words)}", directory=folder) for folder in folders]
        error.hint = f"{name} belongs to {_join_folders(apps)}; run {_join_commands(commands)}"
    else:
        error.hint = f"{name} belongs to {_join_folders(apps)}; run this command there"


def confirm_root_value(session: Session, name: str, ref: Ref) -> None:
    """Before the root gets a new secret with the name of an app's variable, warn, and ask at a terminal.

    Raises:
        CanceledError: the answer was not yes.
    """
    if _list_owners(session, name) and find_first_existing(session, [ref]) is None:
        warn_of_app_values(session, _find_app_variable(session, name))
        session.confirm(ref, f"Add a separate {escape_text(name)} at the root?")


def warn_of_app_values(session: Session, variable: str) -> None:
    """Name the apps that do not take a variable from the root."""
    if apps := list_apps_declaring(session, variable):
        hints = get_hint_builder(session)
        store = session.options.store
        commands = [hints.format_command("set", variable, project=app, store=store) for app in apps[:_MAX_APPS]]
        undeclare = hints.format_command("delete", variable, "--undeclare", store=store)
        session.output.warning(
            f"{variable} is declared separately in {_join_folders(apps)}, where the root's value is not used; "
            f"to set it there, run {_join_commands(commands)}; to use the root's value, run `{undeclare}` there"
        )


def _list_owners(session: Session, name: str) -> list[Project]:
    """The apps that declare a name, in any spelling, if this folder does not."""
    manifest = find_manifest(session)
    if manifest is None or not manifest.members or find_declaration(manifest, name) is not None:
        return []
    return list_apps_declaring(session, _find_app_variable(session, name))


def _find_app_variable(session: Session, name: str) -> str:
    return name if list_apps_declaring(session, name) else variable_for_name(session.service, name)


def _is_repeatable(word: str) -> bool:
    """Whether an argument may be shown, and means the same in another folder."""
    return _PLAIN_WORD.fullmatch(word) is not None and not os.path.isfile(word)


def _join_folders(apps: Sequence[Project]) -> str:
    return join_first([format_path(app.directory) for app in apps], _MAX_APPS)


def _join_commands(commands: Sequence[str]) -> str:
    return " or ".join(f"`{command}`" for command in commands)
