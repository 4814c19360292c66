"""`vault init --move-projects`: show the plan, ask, and move the projects' secrets."""

import os
from collections import Counter
from contextlib import closing, suppress
from typing import TYPE_CHECKING

from factorywager.cli.entries.naming import list_project_services
from factorywager.cli.results import Result
from factorywager.cli.vault.project_move import ProjectMove, describe_deletion
from factorywager.cli.vault.vault import VaultOperations
from factorywager.errors import ArgumentValueError, CanceledError, ConflictError, NotFoundError
from factorywager.model.plurals import format_count
from factorywager.model.ref import describe_store, escape_text
from factorywager.stores.default_store import remember_keyring
from factorywager.stores.provider import is_system_keyring
from factorywager.stores.split import SplitKeyring, can_move
from factorywager.stores.vault.wire import Mode
from factorywager.system.files.private import make_private_directory
from factorywager.system.files.store_changes import mark_change

from .status import build_status_document

if TYPE_CHECKING:
    from factorywager.cli.session import Session

    from .documents import VaultStatus
    from .init import Options


def move_projects(session: Session, options: Options) -> Result[VaultStatus]:
    _check_store(session, options)
    with closing(session.providers.open_split(session.settings)) as store:
        if options.undo and not os.path.isdir(store.directory):
            raise NotFoundError("nothing to undo: no projects were moved to the vault")

        operations, vault = session.wrap_store(store), VaultOperations(session.wrap_store(store.vault))
        status = session.run(vault.status())
        if status.exists and status.mode is not Mode.SEALED and not options.undo:
            raise ConflictError(
                f"you already have a vault, and its key mode is {status.mode}; nothing was changed",
                hint="run `fw store rekey --mode sealed`, then run this command again",
            )

        move = ProjectMove(store, operations, to_vault=not options.undo)
        services, counts = _plan_move(session, store, options)
        # Of a service that an earlier run has switched, only old copies are left to delete.
        total = sum(counts[service] for service in services if not move.is_switched(service))
        count_text = format_count(total, "project secret")

        _show_plan(session, options, move, services, counts, count_text)
        if options.dry_run:
            return Result(lambda: build_status_document(status))
        _confirm(session, options)

        if options.undo:
            _move_services(session, move, services, source="vault")
            _forget_services(store)
            notes = [f"Moved {count_text}."]
        else:
            # The keyring is recorded as the default store first, or a vault with entries would compete with it.
            remember_keyring(session.settings)
            if not status.exists:
                session.run(vault.init(Mode.SEALED, None))
            make_private_directory(store.directory)

            _move_services(session, move, services, source=store.name)
            notes = [
                f"Moved {count_text}. New projects will use the vault too. Restart programs that use the library.",
                "Undo: fw store init --move-projects --undo",
            ]
        final_status = session.run(vault.status())
    return Result(lambda: build_status_document(final_status), note=notes)


def _show_plan(
    session: Session, options: Options, move: ProjectMove, services: list[str], counts: Counter[str], count_text: str
) -> None:
    direction = "the vault back to the keyring" if options.undo else "the keyring to the sealed vault"
    session.output.note(f"{'Would move' if options.dry_run else 'Moving'} {count_text} from {direction}.")
    for service in services:
        prefix = "old copies of " if move.is_switched(service) else ""
        session.output.note(f"  {escape_text(service)}: {prefix}{format_count(counts[service], 'secret')}")
    if not options.undo:
        session.output.note("Bun cannot read them there. Secrets of all other services stay in the keyring.")


def _move_services(session: Session, move: ProjectMove, services: list[str], *, source: str) -> None:
    """Move the services, and name the copies that remain in the source store, also after a failure."""
    try:
        for service in services:
            session.run(move.move(service))
    finally:
        mark_change()
        for ref in move.undeleted_refs:
            advice = describe_deletion(source, ref)
            session.output.warning(f"an old copy of {ref} was not deleted and is no longer used; {advice}")


def _check_store(session: Session, options: Options) -> None:
    if options.mode not in (None, "sealed"):
        raise ArgumentValueError("--move-projects needs a sealed vault", hint="use --mode sealed")
    if not is_system_keyring(name := session.run(session.operations.serving(session.operations.terms())).name):
        raise ArgumentValueError(
            f"--move-projects is for the system keyring, but {describe_store(name)} is in use",
            hint="run it on your desktop, without --store and FACTORYWAGER_STORE; if the vault is your default store, "
            "`fw store rekey --mode sealed` is all you need",
        )


def _plan_move(session: Session, store: SplitKeyring, options: Options) -> tuple[list[str], Counter[str]]:
    """Return the services to move, and how many entries each has at the source."""
    in_keyring, in_vault = (
        Counter(info.service for info in session.run(side.list(None, session.operations.terms())))
        for side in (store.keyring, store.vault)
    )
    projects = set(filter(can_move, list_project_services(session)))
    source, services = in_vault if options.undo else in_keyring, []
    for service in sorted(in_keyring | in_vault):
        is_moved = store.is_moved(service)
        if (is_moved or service in projects) and (source[service] or is_moved == options.undo):
            services.append(service)
    return services, source


def _confirm(session: Session, options: Options) -> None:
    if options.yes:
        return
    if not session.can_prompt_at_terminal:
        raise ArgumentValueError("there is no terminal to confirm the move at", hint="add --yes")
    if not session.prompts.confirm("Continue?"):
        raise CanceledError("nothing was changed")


def _forget_services(store: SplitKeyring) -> None:
    """Switch the services without entries back too, and stop claiming new ones."""
    with suppress(FileNotFoundError):
        for name in os.listdir(store.directory):
            os.remove(os.path.join(store.directory, name))
        os.rmdir(store.directory)
