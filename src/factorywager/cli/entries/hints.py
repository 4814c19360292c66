"""The commands in a session's hints; `project/hints.py` decides how they are written."""

import re
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import FactoryWagerError
from factorywager.model import Ref
lazy from factorywager.cli.project import current
lazy from factorywager.project.hints import HintBuilder
lazy from factorywager.project.team.file import list_team_entries

if TYPE_CHECKING:
    from factorywager.cli.session import Session

# A command around `format_ref_arguments`, unless the entry needs quotes.
_LIBRARY_COMMAND: Final = re.compile(
    r"`fw (?P<command>(?:secret |team )?[a-z]+)(?P<before>(?: --[a-z-]+)*)"
    r" --service (?P<service>[\w./-]+) (?P<name>\w[\w.-]*)(?P<after>(?: [\w-]+)*)`"
)


def format_entry_command(session: Session, command: str, ref: Ref, *arguments: str, store: str | None = None) -> str:
    """Format a command that works on exactly this entry: ``fw rotate STRIPE_KEY --leaked --profile production``.

    Args:
        store: the name of the entry's store; by default, the one in use.
    """
    if store in (None, session.store):
        store = session.options.store  # the settings lack that of `Session.switch_store`
    hints = get_hint_builder(session)
    format_hint = hints.format_exact_command if may_change_meaning(session) else hints.format_entry_command
    return format_hint(command, ref, *arguments, store=store)


def may_change_meaning(session: Session) -> bool:
    """Whether a name may mean another entry after this command: the root's, once an app no longer declares it."""
    if not session.intent.undeclares:
        return False
    manifest = current.manifest(session)
    return manifest is not None and bool(manifest.members)


def format_command(session: Session, command: str, *arguments: str) -> str:
    """Format a command for this session's profiles and store: ``fw setup API_KEY --profile staging``."""
    return get_hint_builder(session).format_command(command, *arguments, store=session.options.store)


def rewrite_library_commands(session: Session, text: str, store: str | None = None) -> str:
    """Rewrite the commands in a message of the library, which knows an entry only by its service and stored name.

    It calls no store, because a warning may come from within a call.
    """

    def rewrite(match: re.Match[str]) -> str:
        ref = Ref(match["service"], match["name"])
        hints = HintBuilder(session.settings, lambda _, stronger: stronger.service != ref.service)  # an app's may exist
        arguments = (match["before"] + match["after"]).split()
        other = None if store is None or store == session.store else store
        return f"`{hints.format_entry_command(match['command'], ref, *arguments, store=other)}`"

    return _LIBRARY_COMMAND.sub(rewrite, text)


def get_hint_builder(session: Session) -> HintBuilder:
    """The builder that all hints of a command share."""
    return session.get_cached(create_hint_builder)


def create_hint_builder(session: Session, *, may_change_folder: bool = True) -> HintBuilder:
    """Create a builder; see `HintBuilder` for the argument."""

    def has_entry(store: str | None, ref: Ref) -> bool:
        if (store or session.settings.store) == "team":
            return ref in session.get_cached(_list_team_entries)
        if store in (None, session.options.store):
            operations = session.operations.internally("hint")
            operations.interactive = False
            with suppress(FactoryWagerError):
                return session.run(operations.exists(ref))
        return True  # unknown, so the hint must not depend on it

    return HintBuilder(session.settings, has_entry, may_change_folder=may_change_folder)


def _list_team_entries(_: Session) -> set[Ref]:
    return set(list_team_entries())
