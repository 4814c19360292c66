"""List the plaintext copies of a secret that `protect` cannot remove."""

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from glob import escape, glob
from typing import TYPE_CHECKING, Final

from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import find_manifest
from factorywager.cli.project import current
from factorywager.cli.secrets.purging import contains_value
from factorywager.errors import FactoryWagerError
from factorywager.model import Ref
from factorywager.model.paths import format_path
from factorywager.project import requirement
from factorywager.records.last_backup import find_last_backup

if TYPE_CHECKING:
    from factorywager.cli.secrets.protecting import ProtectionPlan
    from factorywager.cli.session import Session
    from factorywager.project.inventory import ValueLocation

_MAX_DOTENV_SIZE: Final = 1 << 20  # bytes of a dotenv file


def describe_place(place: ValueLocation) -> str:
    """Return a line for a place of a variable that the command has left as it is."""
    if place.kind == "manifest":
        return f"{place.description}, which could not be loaded: {place.error}"
    location = format_path(place.description) if place.kind == "dotenv" else place.description
    unknown = "" if place.error is None else f", which could not be checked: {place.error}"
    return f"{place.variable} in {requirement.describe_place(location)}{unknown}"


def list_remaining_copies(
    session: Session, plans: Sequence[ProtectionPlan], others: Sequence[ValueLocation]
) -> list[str]:
    """Return a line for each place that may still have a readable copy, besides the variables' ``others``."""
    if not plans:
        return []
    copies = [*_find_in_entries(session, plans, others), *_find_in_dotenv_files(session, plans)]
    if (manifest := find_manifest(session)) is not None:
        remotes = [
            name for name, remote in manifest.sync.items() if remote["store"] != "team" or not manifest.reads_team
        ]
        copies += [f"the remote {name}, if it was synced" for name in remotes]
    last_backup = find_last_backup(session.store)
    return [
        *copies,
        "older backups"
        + (f" (the last one was made on {last_backup:%Y-%m-%d})" if last_backup else " of this computer"),
    ]


def _find_in_entries(
    session: Session, plans: Sequence[ProtectionPlan], others: Sequence[ValueLocation]
) -> Iterator[str]:
    operations = session.operations.locked().internally("searched for copies")
    operations.interactive = False
    excluded = {*(plan.ref for plan in plans), *(place.ref for place in others)}
    for service in sorted({info.service for info in session.run(session.operations.list())}):
        with suppress(FactoryWagerError):  # a keychain item that another program owns
            for name, value in session.run(operations.get_readable(service)).items():
                ref = Ref(service, name)
                with value.lease() as view:
                    contents = b"" if ref in excluded else bytes(view)
                for label in _list_contained(session, plans, contents):
                    yield f"the secret {label_secret(session, ref)} contains {label}"


def _find_in_dotenv_files(session: Session, plans: Sequence[ProtectionPlan]) -> Iterator[str]:
    directories = {os.curdir} if find_manifest(session) is None else {os.curdir, current.project(session).root}
    paths = {format_path(path) for directory in directories for path in glob(os.path.join(escape(directory), ".env*"))}
    for path in sorted(filter(os.path.isfile, paths)):  # not the pipe of `fw project env-file`
        with suppress(OSError), open(path, "rb") as file:
            for label in _list_contained(session, plans, file.read(_MAX_DOTENV_SIZE)):
                yield f"the file {path} contains {label}"


def _list_contained(session: Session, plans: Sequence[ProtectionPlan], contents: bytes) -> list[str]:
    return [label_secret(session, plan.ref) for plan in plans if contains_value(plan.plaintext_values[-1], contents)]
