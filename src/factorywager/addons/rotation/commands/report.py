"""The output and warnings of `rotate`."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final, cast

from factorywager.addons.rotation.copies import read_text_values
from factorywager.addons.rotation.record import RotationRecord, describe_state
from factorywager.cli.changes.team_changes import get_team_copy_updater
from factorywager.cli.entries.hints import format_entry_command
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import find_project, find_variable
from factorywager.cli.project import current
from factorywager.cli.results import Result, Table
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from factorywager.cli.times import format_iso_seconds, format_local
from factorywager.errors import CorruptError, FactoryWagerError
from factorywager.matching.logins import contains_secret, list_contained_secrets
from factorywager.matching.parts import find_secret_parts
from factorywager.model import Ref
from factorywager.model.paths import make_relative_path
from factorywager.model.plurals import join_first, join_with_and
from factorywager.project.inventory import list_other_entries
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.records.journal import Journal, Stage

from .host_question import HostQuestion

if TYPE_CHECKING:
    from factorywager.addons.rotation.rotations import Rotations, RotationTask
    from factorywager.cli.session import Session

    from .documents import RotationsShown

_MAX_PLACES: Final = 8  # folders in one sentence


def warn_of_copies(session: Session, rotations: Rotations, task: RotationTask) -> None:
    """Warn of the entries that would keep the old value: their users could no longer log in."""
    with suppress(FactoryWagerError):  # not every store can show all of its entries
        for ref, host in session.run(rotations.find_copies(task)):
            warn_of_copy(session, ref, "" if host is None else f" (for host {host})")
    with suppress(FactoryWagerError):  # a user who is no member cannot read the team file
        _warn_of_team_copies(session, task)


def _warn_of_team_copies(session: Session, task: RotationTask) -> None:
    """Warn of other entries with the old value in the team file, or with ``--store team`` in the user's own store."""
    other = get_team_copy_updater(session)
    if other is None:
        return
    secrets = list_contained_secrets(session.run(session.operations.require(task.ref)).reveal())
    for ref, text in session.run(read_text_values(other.operations, task.ref.service, everywhere=False)).items():
        if ref not in task.refs and contains_secret(text, secrets):
            warn_of_copy(session, ref, f" in {other.name_other_place(ref)}", other.operations.name)


def mention_other_profiles(session: Session, task: RotationTask) -> None:
    """Name the profiles with a value of their own, if the user has selected none and may mean one of those."""
    project = find_project(session, task.ref.service)
    variable = find_variable(session, task.ref)
    if project is None or variable is None or project.manifest.has_selected_profile:
        return

    places = []
    with suppress(FactoryWagerError), closing(current.create_resolver(session, project)) as resolver:
        places = session.run(list_other_entries(resolver, ("store", "team")))
    services = [place.ref.service for place in places if place.ref is not None and place.variable == variable]
    profiles = [profile for profile in project.profiles if f"{task.ref.service}/{profile}" in services]
    if not profiles:
        return

    option = profiles[0] if len(profiles) == 1 else "NAME"
    session.output.note(
        f"This replaces {variable} only in the default profile. "
        f"For the separate value of {join_with_and(profiles)}, use `--profile {option}`."
    )


def warn_of_copy(session: Session, ref: Ref, where: str = "", store: str | None = None) -> None:
    """Warn of one entry that would keep the old value."""
    edit = format_entry_command(session, "secret edit", ref, store=store)
    session.output.warning(
        f"{label_secret(session, ref)}{where} also contains the old value and will not be updated; "
        f"if it is the same login, update it with `{edit}`"
    )


@contextmanager
def warn_of_kept_secrets(session: Session, task: RotationTask) -> Iterator[None]:
    """Around the rotation of a leaked entry: warn of the secrets in it that have leaked too, and were not replaced."""
    before = _read_secrets(session, task.ref) if task.leaked else {}
    yield
    after = _read_secrets(session, task.ref) if len(before) > 1 else {}
    if kept := [name for text, name in after.items() if text in before]:
        session.output.warning(
            f"{label_secret(session, task.ref)} still contains other leaked secrets; replace {', '.join(kept)} too"
        )


def _read_secrets(session: Session, ref: Ref) -> dict[str, str]:
    """The names of the secrets within an entry, by their texts."""
    with suppress(CorruptError):  # the value is not text
        if (value := session.run(session.operations.get(ref))) is not None:
            parts = find_secret_parts(value.reveal())
            value.wipe()
            return {part.text: part.name for part in parts if parts.is_certain}
    return {}


def label_rotated(session: Session, refs: Sequence[Ref]) -> str:
    """Name what a rotation changes: ``API_KEY``, or ``API_KEY for apps/api and apps/worker``."""
    services = dict.fromkeys(ref.service for ref in refs)
    if len(services) == 1:
        return label_secret(session, refs[0])
    return f"{find_variable(session, refs[0]) or refs[0].name} for {join_places(session, services)}"


def join_places(session: Session, services: Iterable[str]) -> str:
    """Name the folders of these services for a sentence, with their profile unless that is the default one."""
    folders = []
    profiles: dict[str, None] = {}
    for service in services:
        project = find_project(session, service)
        if project is None:
            folders.append(service)
            continue
        manifest = project.manifest
        profiles[manifest.find_profile(service)] = None
        is_root = service in manifest.services[-len(manifest.profiles) :]
        folders.append("the root" if is_root else make_relative_path(project.directory, project.root))

    places = join_with_and(sorted(folders)) if len(folders) <= _MAX_PLACES else join_first(sorted(folders), _MAX_PLACES)
    return "".join([places, *(f" ({profile})" for profile in profiles if profile != DEFAULT_PROFILE)])


def describe_rotation(session: Session, journal: Journal[RotationRecord], *, remind: bool = True) -> str:
    """The outcome of a rotation, in a sentence.

    Args:
        remind: whether to remind a person of the old value, which they have to revoke.
    """
    (rotated,) = journal.items
    name = label_rotated(session, rotated.refs)
    if journal.stage is Stage.UNDOING:
        return f"Restored the old value of {name}."
    if journal.stage is Stage.DONE:
        if remind and rotated.driver == "by-hand" and "check" not in rotated.options:  # the issuer could not be asked
            where = rotated.options.get("page", "its issuer's website")
            return f"Rotated {name}. The old value stays valid until you revoke it at {where}."
        return f"Rotated {name}."
    if rotated.is_held and rotated.is_stored:
        return f"The rotation of {name} is waiting for its deployment; {rotated.advise_finishing()}."
    until = f"after {format_iso_seconds(rotated.waits_until)}" if rotated.waits_until else "later"
    resume = format_entry_command(session, "rotate", rotated.ref, "--resume")
    return f"The rotation of {name} is waiting; run `{resume}` {until} to finish it."


def build_rotations_result(
    session: Session,
    journals: Sequence[Journal[RotationRecord]],
    note: str | Sequence[str],
    *,
    state: str | None = None,
    listed: bool = False,
    status: int = 0,
    failure: BaseException | None = None,
) -> Result[RotationsShown]:
    """The result of a command.

    Args:
        state: the state to report for all rotations, if their journals do not record it.
        listed: whether to show the rotations in a table.
    """
    rows = [_build_row(journal, state or describe_state(journal)) for journal in journals]
    document = {"store": session.store, "rotations": rows, "planned": [], "dry_run": session.dry_run}
    if waiting := session.get_cached(HostQuestion).waiting:
        document["problems"] = list(waiting.values())
        status = EXIT_NEEDS_ATTENTION

    table = Table(
        ("SECRET", "STATE", "DRIVER", "STARTED", "WAITING UNTIL"),
        [
            (
                label_secret(session, Ref(row["service"], row["name"])),
                row["state"],
                row["driver"],
                *(
                    format_local(row[key] and datetime.fromisoformat(row[key]), seconds=True)
                    for key in ("begun", "waits_until")
                ),
            )
            for row in rows
        ],
    )

    return Result(
        lambda: cast("RotationsShown", document),
        table=table if rows and listed else None,
        note=note,
        status=status,
        failure=failure,
    )


def _build_row(journal: Journal[RotationRecord], state: str) -> Mapping[str, Any]:
    (rotated,) = journal.items
    waits = rotated.waits_until if state in ("installed", "draining") else None
    return {
        "service": rotated.service,
        "name": rotated.names[0],
        "also": list(rotated.names[1:]),
        "driver": rotated.driver,
        "state": state,
        "begun": format_iso_seconds(journal.begun),
        "waits_until": None if waits is None else format_iso_seconds(waits),
    }
