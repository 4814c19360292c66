"""Describe a team: its members, its restricted profiles, and the entries that need attention."""

from collections.abc import Mapping, Sequence, Set
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import StoreError
from factorywager.flow import Flow
from factorywager.model import Ref
from factorywager.model.named_tuple import NamedTuple
from factorywager.stores.store import Terms

from .advice import CheckoutAdvice, advise_update
from .file import TeamLine
from .key_holders import describe_key_holders
from .older import find_older_key, find_older_lines
from .profile_keys import list_profile_keys
from .profiles import MAIN, MARKER, OutsiderError, find_profile, is_entry

if TYPE_CHECKING:
    from .access import TeamAccess
    from .main_access import MainAccess
    from .profile_access import ProfileAccess
    from .unlocked_file import UnlockedTeamFile


class RestrictedProfile(NamedTuple):
    """A profile with a file and members of its own.

    Attributes:
        members: their names, sorted.
        is_member: whether the current user is one.
        leavers: the members who have left the team, and whom another member of the profile must remove.
        problem: why its file cannot be opened, unless the reason is that the user is an outsider.
        entries: its secrets; `read_status` lists them for a member.
        dropped: the leavers whom only a merge has dropped, each with the arguments of `team add` that bring them back.
    """

    name: str
    path: str
    members: Sequence[str] = ()
    is_member: bool = False
    leavers: Sequence[str] = ()
    problem: StoreError | None = None
    entries: Sequence[Ref] = ()
    dropped: Mapping[str, Sequence[str]] = {}


class TeamStatus(NamedTuple):
    """The state of a team, from all the files that the current user can read.

    Attributes:
        path: the main file's path.
        me: the current user's member name.
        members: the current members, sorted by name.
        former: the removed members.
        exposed: entries whose values a former member, or an outsider of their profile, can know.
        conflicts: entries with more than one value, or one that no member vouches for, and their writers.
        damaged: a description of each unreadable part of the files.
        older: what to do, if a file is from before a removal or a restriction that the user has seen.
        exposed_elsewhere: what to do for each other entry whose newest value is exposed, but is only in another
            checkout, such as an unmerged branch.
        key_holders: a warning for each person who has a file's key, and is not among its members.
        profile_keys: the keys that are only in restricted profiles, sorted by name.
        is_profile_key: whether the current user has one. The main file is then left out, and so is what to rotate.
    """

    path: str
    me: str
    members: Sequence[TeamLine]
    former: Sequence[TeamLine]
    exposed: Sequence[Ref]
    conflicts: Sequence[tuple[Ref, Sequence[str]]]
    damaged: Sequence[str] = ()
    profiles: Sequence[RestrictedProfile] = ()
    older: CheckoutAdvice | None = None
    exposed_elsewhere: Mapping[Ref, str] = {}
    key_holders: Sequence[str] = ()
    profile_keys: Sequence[TeamLine] = ()
    is_profile_key: bool = False


def read_status(main: MainAccess, terms: Terms) -> Flow[TeamStatus]:
    """Return the state of a team."""
    if own_profiles := (yield from main.list_own_profiles(terms)):
        return (yield from _read_profile_key_status(main, own_profiles, terms))

    opened = yield from main.read(terms)
    profiles = []
    for access in (yield from main.list_profiles(terms)):
        profiles.append((yield from describe_profile(access, terms)))
    restricted = {profile.name for profile in profiles}
    readable = [main, *(main.open_profile(profile.name) for profile in profiles if profile.is_member)]

    exposed: list[Ref] = []
    conflicts: list[tuple[Ref, Sequence[str]]] = []
    elsewhere: dict[Ref, str] = {}
    damaged: list[str] = []
    key_holders: list[str] = []
    refs: dict[str, list[Ref]] = {}

    for file_access in readable:
        key_holders += yield from describe_key_holders(file_access, terms)
        file = yield from file_access.read(terms)
        entries = _list_values(file, restricted - {file_access.profile})
        refs[file_access.profile] = sorted(entries)
        fingerprints = yield from list_exposed_values(main, file_access, terms)
        exposed += yield from _find_exposed_entries(file_access, entries, fingerprints, terms)
        elsewhere |= yield from _find_exposed_elsewhere(file_access, fingerprints, terms)
        conflicts += _list_conflicts(file, entries)
        damaged += file.list_damage()

    people = [names for names in opened.contents.lines if len(names) == 1]
    return TeamStatus(
        path=main.path,
        me=opened.find_own_name(),
        members=sorted(opened.members(strict=False).values()),
        former=[line for names in people for line in opened.list_intact_lines(names) if line.gone],
        exposed=sorted(exposed),
        conflicts=sorted(conflicts),
        damaged=damaged,
        profiles=[profile._replace(entries=refs.get(profile.name, ())) for profile in profiles],
        older=(yield from _advise_if_older(main, readable, restricted, terms)),
        exposed_elsewhere={ref: elsewhere[ref] for ref in sorted(elsewhere.keys() - {*exposed})},
        key_holders=key_holders,
        profile_keys=list(list_profile_keys(opened).values()),
    )


def _read_profile_key_status(main: MainAccess, own: Sequence[ProfileAccess], terms: Terms) -> Flow[TeamStatus]:
    profiles = []
    conflicts: list[tuple[Ref, Sequence[str]]] = []
    damaged: list[str] = []
    for access in own:
        file = yield from access.read(terms)
        entries = _list_values(file, set())
        profiles.append((yield from describe_profile(access, terms))._replace(entries=sorted(entries)))
        conflicts += _list_conflicts(file, entries)
        damaged += file.list_damage()

    return TeamStatus(
        path=main.path,
        me=file.find_own_name(),
        members=(),
        former=(),
        exposed=(),
        conflicts=sorted(conflicts),
        damaged=damaged,
        profiles=profiles,
        older=(yield from find_older_key(own, terms)),
        is_profile_key=True,
    )


def _list_conflicts(file: UnlockedTeamFile, entries: Mapping[Ref, list[TeamLine]]) -> list[tuple[Ref, Sequence[str]]]:
    return [
        (ref, sorted({line.by for line in lines}))
        for ref, lines in entries.items()
        if len(lines) > 1 or not all(map(file.uses_current_key, lines))
    ]


def describe_profile(access: ProfileAccess, terms: Terms) -> Flow[RestrictedProfile]:
    """Return who is in a restricted profile."""
    profile = RestrictedProfile(access.profile, access.path)
    try:
        with suppress(OutsiderError):
            yield from access.read(terms)
            profile = profile._replace(is_member=True)
        members = yield from access.list_members(terms)
        leavers = yield from access.list_leavers(terms)
        dropped = yield from access.list_dropped_additions(terms)
        return profile._replace(members=list(members), leavers=leavers, dropped=dropped)
    except StoreError as error:
        return profile._replace(is_member=False, problem=error)


def list_exposed_values(main: MainAccess, access: TeamAccess, terms: Terms) -> Flow[set[str]]:
    """Return the fingerprints of the values that are exposed if one of a file's entries has them."""
    opened = yield from access.read(terms)
    record = yield from access.load_record(terms)
    if access.profile != MAIN:
        has_leavers = yield from main.open_profile(access.profile).list_leavers(terms)
        known = record.list_fingerprints(access.profile) if has_leavers else set()
        return record.list_exposed(access.profile) | known
    if opened.find_last_removal() or record.is_older(MAIN, opened.keys):
        return record.list_exposed(MAIN)
    return set()  # nobody has left, or everybody is back with the same key


def _find_exposed_entries(
    access: TeamAccess, entries: dict[Ref, list[TeamLine]], fingerprints: Set[str], terms: Terms
) -> Flow[list[Ref]]:
    opened = yield from access.read(terms)
    record = yield from access.load_record(terms)
    last_removal = opened.find_last_removal()  # an older release notes no values when it removes a member

    def is_exposed(line: TeamLine) -> bool:
        if not opened.uses_current_key(line) or line.at <= last_removal:
            return True
        if not fingerprints:
            return False
        seen = record.lines.get(line.identity)
        return (record.fingerprint_line(opened, line) if seen is None else seen.fingerprint) in fingerprints

    return [ref for ref, lines in entries.items() if any(map(is_exposed, lines))]


def _find_exposed_elsewhere(
    access: TeamAccess, fingerprints: Set[str], terms: Terms
) -> Flow[dict[Ref, CheckoutAdvice]]:
    if not fingerprints:
        return {}
    record = yield from access.load_record(terms)
    newest = record.find_newest((yield from access.read(terms)).contents).values()
    exposed = [Ref(line.service, line.name) for line in newest if line.fingerprint in fingerprints]
    refs = [ref for ref in exposed if record.find_home(ref.service) == access.profile]
    return (yield from find_older_lines(access, refs, terms))


def _list_values(opened: UnlockedTeamFile, other_profiles: Set[str]) -> dict[Ref, list[TeamLine]]:
    """Return the current lines of a file's entries that are not deleted."""
    entries = [names for names in opened.contents.lines if is_entry(names)]
    own_entries = [names for names in entries if find_profile(names[0]) not in other_profiles]
    lines = {names: opened.list_intact_lines(names) for names in own_entries}
    return {Ref(*names): group for names, group in lines.items() if group and not group[0].gone}


def _advise_if_older(
    main: MainAccess, files: Sequence[TeamAccess], restricted: Set[str], terms: Terms
) -> Flow[CheckoutAdvice | None]:
    advice = yield from find_older_key(files, terms)
    if advice is not None:
        return advice
    for profile in sorted((yield from main.load_record(terms)).keys.keys() - {MAIN, *restricted}):
        return (yield from advise_update(main.path, MARKER + profile, terms))
    return None
