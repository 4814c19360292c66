"""`choose_values`: select the values to migrate, from the command's options or by asking at a terminal."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from factorywager.cli.project import current
from factorywager.errors import FactoryWagerError
from factorywager.migration.commands.labels import describe_kind
from factorywager.migration.commands.selection_prompt import ask_which
from factorywager.migration.commands.temporary_vault import warn_of_temporary_vault
from factorywager.migration.migrations import MigrationJob
from factorywager.migration.selection import (
    ChosenValue,
    MigrationSelection,
    SkippedValue,
    list_skipped_values,
    reuse_earlier_entries,
    select_values,
)
from factorywager.model.ref import variable_to_entry_name
from factorywager.model.reference import is_reference
from factorywager.project.value_files import ValueFile
from factorywager.project.variable_names import select_stored_verbatim

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.commands.migrate import Options

    from .destination import MigrationDestination


class MigrateChoice(NamedTuple):
    """The values to migrate, and those that are skipped.

    Attributes:
        service: the destination service.
        named: the variables that the user named.
        references: variables whose values refer to entries already.
        is_explicit: whether the options named the values, so that other likely secrets stay on purpose.
        is_confirmed: whether the user was shown the values, and chose among them.
        selection: the options, or the user's answer.
    """

    chosen: Sequence[ChosenValue]
    service: str
    skipped: Sequence[SkippedValue]
    named: frozenset[str]
    references: Sequence[str]
    is_explicit: bool
    is_confirmed: bool
    selection: MigrationSelection = MigrationSelection()


def choose_values(
    session: Session,
    options: Options,
    sources: Sequence[ValueFile],
    destination: MigrationDestination,
    before_prompt: Callable[[], None],
) -> MigrateChoice:
    """Choose the values to migrate.

    Args:
        destination: the destination service, and its project.
        before_prompt: called before the user is asked, to print warnings that matter for the answer.

    Raises:
        NotFoundError, ArgumentValueError, ConflictError: see `selection.select_values`.
        CanceledError: the user did not answer.
    """
    entries = _find_declared_entries(session, destination)
    selection = MigrationSelection(
        include_all=options.all,
        secrets=options.secrets or not options.from_env,  # an environment belongs to other programs too
        names=dict(options.map),
        only=tuple(dict.fromkeys(options.only)) or None,
        without=options.without,
        entries=entries,
        references=options.declare,
        # Scripts read what `migrate` stored by position, and releases up to 1.6.0 declared such entries too.
        by_label=options.declare or any("[" in entry for entry in entries.values()),
    )
    chosen = select_values(sources, selection, destination.service)
    is_temporary = warn_of_temporary_vault(session, [MigrationJob(destination.service, chosen, options.treatment)])

    if _should_ask(session, options):
        offered = _list_offered(sources, options.without)
        proposed = {value.found.key for value in chosen if value.found.value and not is_reference(value.found.value)}
        if offered and proposed:
            before_prompt()
            # Pressing Enter must not move the only copy of a secret into a vault that does not last.
            answer = _ask(session, offered, preselected=set() if is_temporary else proposed)

            # Empty values and references stay chosen, whatever the answer.
            unasked = {value.found.key for value in chosen} - proposed
            selection = selection._replace(only=tuple(answer | unasked))
            return apply_selection(session, options, sources, destination, selection, is_confirmed=True)
    return apply_selection(session, options, sources, destination, selection, is_confirmed=False, chosen=chosen)


def _should_ask(session: Session, options: Options) -> bool:
    is_decided_by_options = options.all or options.secrets or options.map or options.only or options.from_env
    if is_decided_by_options:
        return False
    return not options.dry_run and not options.json and session.can_prompt_at_terminal


def _list_offered(sources: Sequence[ValueFile], excluded: Sequence[str]) -> list[SkippedValue]:
    """The values among which the user can choose."""
    values = list_skipped_values(sources, [])  # with nothing chosen, all values count as skipped
    return [value for value in values if not value.must_stay and value.found.key not in excluded]


def apply_selection(
    session: Session,
    options: Options,
    sources: Sequence[ValueFile],
    destination: MigrationDestination,
    selection: MigrationSelection,
    *,
    is_confirmed: bool,
    chosen: Sequence[ChosenValue] | None = None,
) -> MigrateChoice:
    """Name the selected values' entries in a destination, without asking.

    Args:
        chosen: the result of `select_values`, if the caller has it.
    """
    service = destination.service
    chosen = select_values(sources, selection, service) if chosen is None else chosen
    chosen = session.run(
        reuse_earlier_entries(session.operations, service, chosen, {*selection.names, *selection.entries})
    )

    declared = {
        key for key, entry in selection.entries.items() if entry == variable_to_entry_name(key)
    } - selection.names.keys()
    spelled = session.run(select_stored_verbatim(session.operations, service, declared))
    chosen = [
        value._replace(name=value.found.key)
        if value.found.key in spelled and value.name == variable_to_entry_name(value.found.key)
        else value
        for value in chosen
    ]

    if chosen and destination.previous_service is not None:
        session.output.warning(
            f"secrets migrated from this folder earlier are in the service {destination.previous_service}; "
            "use --service to read them"
        )

    left = list_skipped_values(sources, chosen)
    excluded = set(options.without)
    named = frozenset((*options.only, *selection.names))
    if options.from_env:  # most of an environment is not secret
        left = [value for value in left if value.secret_reason or value.found.key in named]
    return MigrateChoice(
        chosen,
        service,
        [
            value
            if excluded.isdisjoint((value.found.key, value.found.label))
            else value._replace(skip_reason="--except", must_stay=False)
            for value in left
        ],
        named,
        list(dict.fromkeys(value.key for source in sources for value in source.values if is_reference(value.value))),
        is_explicit=bool(options.only) or options.from_env,
        is_confirmed=is_confirmed,
        selection=selection,
    )


def _find_declared_entries(session: Session, destination: MigrationDestination) -> Mapping[str, str]:
    """The entries, by variable, in which `check` and `run` look for the project's values, if that service has them."""
    with suppress(FactoryWagerError):
        manifest = current.manifest(session) if destination.project is None else destination.project.manifest
        if manifest is not None and (destination.project is None or destination.service in manifest.services):
            return {
                name: declaration.entry
                for name, declaration in manifest.declarations.items()
                if declaration.foreign_entry is None
            }
    return {}


def _ask(session: Session, offered: Sequence[SkippedValue], preselected: set[str]) -> frozenset[str]:
    """Ask which of these values to migrate."""
    reasons: dict[str, str] = {}
    for value in offered:
        reasons.setdefault(value.found.key, describe_kind(value.secret_reason))
    session.output.note("Found these variables (* = selected):")
    return ask_which(session, "Migrate", reasons, preselected)
