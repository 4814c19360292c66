"""Warnings about files that refer to an entry, for commands that delete, rename or share it."""

import os
from collections.abc import Collection, Container
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError, UnavailableError
from factorywager.model.home import default_vault_directory
from factorywager.model.paths import identify_path
lazy from factorywager.cli.project import current
lazy from factorywager.model.shell import quote_argument
lazy from factorywager.project.migrated.file_references import find_file_references

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.model import Ref


def warn_of_referring_files(session: Session, *refs: Ref, instead: str | None = None) -> None:
    """Warn of each file in which a migration has put a reference to an entry that is about to be removed.

    The project's imported files are not named: `after_change` keeps their lines right.

    Args:
        instead: the reference that the files need from now on, if the entry has another name then.
    """
    with suppress(UnavailableError):  # without a home directory
        if refs and os.path.isdir(f"{default_vault_directory()}{os.sep}migrations"):
            _warn(session, refs, instead)


def warn_of_shared_entries(session: Session, refs: Collection[Ref], excluded: Container[str]) -> None:
    """Warn if a file in another directory, such as another git worktree, also refers to one of these entries.

    Args:
        excluded: the files to skip.
    """
    with suppress(FactoryWagerError):
        for ref, files in session.run(find_file_references(session.operations, refs)).items():
            others = [file for file in files if file not in excluded]
            if others:
                session.output.warning(
                    f"{others[0]} also refers to {ref}; to use a different value here, give the variable another "
                    f"`name` in factorywager.local.toml"
                )


def _warn(session: Session, refs: Collection[Ref], instead: str | None) -> None:
    try:
        files_by_ref = session.run(find_file_references(session.operations, refs))
    except FactoryWagerError as error:  # records that cannot be opened do not stop a deletion
        session.output.warning(f"could not check whether any files refer to {', '.join(map(str, refs))}: {error}")
        return
    references = [(ref, file) for ref, files in files_by_ref.items() for file in files]
    for ref, file in references:
        if _is_imported(session, file):
            continue
        advice = f"change the reference to {instead}" if instead else _advise_restoring(session, file)
        session.output.warning(f"{file} refers to {ref}; {advice}")


def _advise_restoring(session: Session, file: str) -> str:
    """Before the deletion, the file should get the current value. After it, only the undo data has a value."""
    arguments = f"{quote_argument(file)}{session.store_option}"
    # Without --yes, `delete --all` stops a script too.
    asks = not session.is_confirmed and (session.can_prompt_at_terminal or session.intent.cause == "cleanup")
    if asks or session.dry_run:
        return f"to write the current value into it, run `fw import --undo --all {arguments}` before you delete"
    if session.intent.purges:
        return "replace that reference"
    return f"`fw import --undo {arguments}` writes the imported value back, which may be an older one"


def _is_imported(session: Session, file: str) -> bool:
    try:
        manifest = current.manifest(session)
    except FactoryWagerError:  # an invalid manifest does not stop a deletion
        return False
    tables = () if manifest is None else manifest.dotenvs
    return any(identify_path(os.path.join(table.directory, name)) == file for table in tables for name in table.files)
