"""Compare a checkout's team files with the record of what the user has seen, and reset the record to them."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from factorywager.errors import UnavailableError
from factorywager.flow import Flow, Work
from factorywager.model import Ref
from factorywager.stores.store import Terms

from .profile_access import is_vouched_for
from .profiles import MAIN, OutsiderError
from .seen import SeenRecord
from .trusted_keys import TrustedKeys, read_trusted_keys

if TYPE_CHECKING:
    from .access import TeamAccess
    from .main_access import MainAccess
    from .profile_access import ProfileAccess
    from .unlocked_file import UnlockedTeamFile


class RecordDifferences(NamedTuple):
    """What trusting a checkout would accept. A file is given by its profile, which is empty for the main file.

    Attributes:
        members: the members of each file that the user can open.
        new_readers: of those, the ones who hold no key of the newest such file that the user has seen.
        foreign_files: the files that do not continue those that were seen: another team's, or replaced ones.
        older_files: the files from before a member was removed.
        unrestricted: the profiles that were seen restricted, and that every member can read here.
        older_entries: the entries of which a newer version was seen.
        is_damaged: whether the record cannot be read.
    """

    members: Mapping[str, Sequence[str]]
    new_readers: Mapping[str, Sequence[str]]
    foreign_files: Sequence[str]
    older_files: Sequence[str]
    unrestricted: Sequence[str]
    older_entries: Sequence[Ref]
    is_damaged: bool

    @property
    def is_empty(self) -> bool:
        """Whether the checkout is already trusted as it is."""
        return not any((self.foreign_files, self.older_files, self.unrestricted, self.older_entries, self.is_damaged))


def compare_with_record(main: MainAccess, terms: Terms) -> Flow[RecordDifferences]:
    """Return the differences, including those to the main branches, which `trust_checkout` sets aside too."""
    if own_profiles := (yield from main.list_own_profiles(terms)):
        return (yield from _compare_own_profiles(own_profiles, terms))

    files = yield from _unlock_files(main, terms)
    for access in (main, *(yield from main.list_profiles(terms))):
        yield from access.observe_fetched(terms)

    records = yield from main.open_records(terms)
    record = yield from main.load_record(terms)
    teams: dict[str, str | None] = yield Work(lambda: records.find_teams(main.path), terms.deadline)
    trusted = TrustedKeys()
    if not any(teams.values()) and not main.own_keys.uses_file:
        store = yield from main.own_keys.open_store(terms)
        trusted = yield from read_trusted_keys(store, main.path, list(files[MAIN].keys), terms)
    is_other_team = trusted.is_foreign or not {*teams.values()} <= {None, files[MAIN].first_key_id}

    restricted = {access.profile for access in (yield from main.list_profiles(terms))}
    foreign = [MAIN] if is_other_team else [name for name in files if not _is_known(record, name, files)]
    older = [name for name, opened in files.items() if name not in foreign and record.is_older(name, opened.keys)]
    if trusted.newer_keys and MAIN not in record.keys:
        older.insert(0, MAIN)

    return RecordDifferences(
        members={name: sorted(opened.members(strict=False)) for name, opened in files.items()},
        new_readers={name: _list_new_readers(record, name, files[name]) for name in (*foreign, *older)},
        foreign_files=foreign,
        older_files=older,
        unrestricted=sorted(record.keys.keys() - {MAIN, *restricted}),
        older_entries=_list_older_entries(record, files, outside=restricted - files.keys()),
        is_damaged=records.problem is not None,
    )


def _compare_own_profiles(own: Sequence[ProfileAccess], terms: Terms) -> Flow[RecordDifferences]:
    """A profile key has a separate record of each profile. It stores nothing, so nobody becomes a reader of that."""
    members = {}
    foreign = []
    older = []
    older_entries = []
    is_damaged = False
    for access in own:
        opened = yield from access.unlock(terms)
        yield from access.observe_fetched(terms)
        record = yield from access.load_record(terms)
        teams = {*(yield from access.find_earlier_teams(terms)).values()}

        members[access.profile] = sorted(opened.members(strict=False))
        if not (teams <= {None, opened.first_key_id} and record.is_related(access.profile, list(opened.keys))):
            foreign.append(access.profile)
        elif record.is_older(access.profile, opened.keys):
            older.append(access.profile)
        older_entries += _list_older_entries(record, {access.profile: opened}, outside=set())
        is_damaged |= (yield from access.open_records(terms)).problem is not None

    return RecordDifferences(
        members=members,
        new_readers=dict.fromkeys(members, ()),
        foreign_files=foreign,
        older_files=older,
        unrestricted=(),
        older_entries=older_entries,
        is_damaged=is_damaged,
    )


def trust_checkout(main: MainAccess, terms: Terms) -> Flow[None]:
    """Make this checkout's files the newest that the user has seen."""
    own_profiles = yield from main.list_own_profiles(terms)
    for access in own_profiles:
        yield from _replace_record(main, access, {access.profile: (yield from access.unlock(terms))}, terms)
    if not own_profiles:
        yield from _replace_record(main, main, (yield from _unlock_files(main, terms)), terms)
    main.forget()


def _replace_record(
    main: MainAccess, owner: TeamAccess, files: Mapping[str, UnlockedTeamFile], terms: Terms
) -> Flow[None]:
    """Reset the record that belongs to ``owner`` to these files."""
    records = yield from owner.open_records(terms)
    fetched: dict[bytes, bool] = {}
    for access in (main, *(yield from main.list_profiles(terms))):
        if access.profile in files:  # an outsider's own removal must be found again
            fetched |= yield from access.read_fetched(terms)

    def fill(record: SeenRecord) -> None:
        record.reset({profile: list(opened.keys) for profile, opened in files.items()})
        for raw in fetched:  # or the next write would find them newer again
            record.mark_tried(raw)
        for profile, opened in files.items():
            record.observe_file(profile, opened)

    yield from records.replace_record(fill)
    yield from records.record_path(owner.path, may_replace=True)


def _unlock_files(main: MainAccess, terms: Terms) -> Flow[dict[str, UnlockedTeamFile]]:
    files = {MAIN: (yield from main.unlock(terms))}
    for access in (yield from main.list_profiles(terms)):
        with suppress(OutsiderError, UnavailableError):
            files[access.profile] = yield from access.unlock(terms)
    return files


def _is_known(record: SeenRecord, profile: str, files: Mapping[str, UnlockedTeamFile]) -> bool:
    """Whether `TeamAccess.read` accepts a file's keys."""
    opened = files[profile]
    if profile == MAIN or record.keys.get(profile):
        return record.is_related(profile, list(opened.keys))
    return is_vouched_for(files[MAIN], profile, opened)


def _list_new_readers(record: SeenRecord, profile: str, opened: UnlockedTeamFile) -> list[str]:
    known = record.list_public_keys(profile)
    members = opened.members(strict=False)
    others = {name: line for name, line in members.items() if opened.public not in line.public_keys}
    return sorted(name for name, line in others.items() if not known.issuperset(line.public_keys))


def _list_older_entries(record: SeenRecord, files: Mapping[str, UnlockedTeamFile], *, outside: set[str]) -> list[Ref]:
    present = {line.identity for file in files.values() for lines in file.contents.lines.values() for line in lines}
    newest = record.find_newest(*(file.contents for file in files.values())).values()
    readable = [line for line in newest if record.find_home(line.service) not in outside]
    return sorted(Ref(line.service, line.name) for line in readable if line.identity not in present)
