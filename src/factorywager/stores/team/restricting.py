"""Move a profile's entries to a file of their own.

The new file is written first, and is complete. From then on it holds the profile, even if the main file has no marker
yet. So an interruption loses nothing, and running the command again finishes the move.
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.errors import ArgumentValueError, ConflictError
from factorywager.flow import Flow, Work
from factorywager.model import Ref
from factorywager.model.shell import quote_argument
from factorywager.stores.store import Terms

from . import storage
from .exposure import note_exposed_values
from .file import STORE, LineNames, TeamFileContents, TeamLine, compute_key_id, encrypt_line, new_key
from .membership import make_not_member_error, reencrypt_line
from .profile_access import compute_voucher
from .profile_keys import list_profile_keys
from .profiles import MAIN, VOUCHER, find_profile, is_entry, name_note
from .unlocked_file import UnlockedTeamFile, encrypt_keys_to_members

if TYPE_CHECKING:
    from .main_access import MainAccess
    from .profile_access import ProfileAccess
    from .seen import SeenRecord


def restrict_profile(
    main: MainAccess, profile: str, names: Sequence[str], terms: Terms, *, dry_run: bool
) -> Flow[list[Ref]]:
    """See `TeamAdmin.restrict`."""
    if profile == MAIN or find_profile(f"/{profile}") != profile:
        raise ArgumentValueError("invalid profile name", hint="use letters, digits, `_`, `.` and `-`", store=STORE)

    opened = yield from main.read_for_write(terms)
    everyone = list_profile_keys(opened) | opened.members()
    for name in names:
        if name not in everyone:
            raise make_not_member_error(name, everyone)
    members = [everyone[name] for name in sorted({opened.find_own_name(), *names})]

    access = main.open_profile(profile)
    yield Work(lambda: storage.check_replace(main.path), terms.deadline)
    if access in (yield from main.list_profiles(terms)):
        yield from _check_same_members(access, members, terms)
        lines = (yield from access.read(terms)).contents.lines
    else:
        yield from main.reject_moved_profile(profile, terms)
        if access.exists:
            raise ConflictError(
                f"{access.path} already exists, and is not this team's file for the profile",
                hint="rename or delete that file",
                store=STORE,
            )
        contents = _build_profile_file(opened, (yield from main.load_record(terms)), profile, members)
        lines = contents.lines
        if not dry_run:
            yield from access.create(contents, terms)

    if not dry_run:
        yield from access.finish_move(terms)
    return sorted(
        Ref(*names) for names, group in lines.items() if is_entry(names) and not all(line.gone for line in group)
    )


def _check_same_members(access: ProfileAccess, members: Sequence[TeamLine], terms: Terms) -> Flow[None]:
    yield from access.reject_leavers(terms)
    current = yield from access.list_members(terms)
    if list(current) != [line.names[0] for line in members]:
        name = access.profile
        raise ConflictError(
            f"the profile {access.profile} is already restricted, to {', '.join(current)}",
            hint=f"to change its members, run `fw team add NAME --profile {name}` or "
            f"`fw team remove NAME --profile {name}`",
            store=STORE,
        )


def _build_profile_file(
    main: UnlockedTeamFile, record: SeenRecord, profile: str, members: Sequence[TeamLine]
) -> TeamFileContents:
    """Return the new file. The lines keep their IDs and dates, so that copies and syncs see no change."""
    key = new_key()
    values = _list_moving_lines(main, profile).values()
    moving = [reencrypt_line(main, line, key) for value in values for line in _list_with_separators(main, value)]
    moving += [encrypt_line(line, memoryview(b""), key) for line in members]
    contents = TeamFileContents((), {}).with_lines(moving)
    opened = UnlockedTeamFile(b"", contents, {compute_key_id(key): key}, main.public, set())
    proof = compute_voucher(main, profile, opened.first_key_id)
    voucher = opened.build_replacement(TeamLine(name_note(VOUCHER, profile), gone=True), memoryview(proof.encode()))
    # Even if nobody is left out today: a later member of the team gets all earlier keys of the main file.
    exposed = {line.fingerprint for line in record.lines.values() if find_profile(line.service) == profile} - {""}
    contents = note_exposed_values(opened._replace(contents=contents.with_lines([voucher])), exposed)
    return encrypt_keys_to_members(contents, [key], members)


def _list_with_separators(main: UnlockedTeamFile, current: TeamLine) -> list[TeamLine]:
    lines = filter(main.uses_current_key, main.contents.lines[current.names])
    separators = [line for line in lines if line.is_separator and line.identity in current.replaces]
    return [*separators[:1], current, *separators[1:][-1:]]


def _list_moving_lines(main: UnlockedTeamFile, profile: str) -> Mapping[LineNames, TeamLine]:
    entries = [names for names in main.contents.lines if is_entry(names) and find_profile(names[0]) == profile]
    current = {names: main.current_lines(names) for names in entries}
    for (service, name), lines in current.items():
        values = [line for line in lines if not line.gone]
        if len(values) > 1 or not all(map(main.uses_current_key, values)):
            raise ConflictError(
                "the secret has a merge conflict, so its profile cannot be restricted yet",
                hint=f"run `fw team resolve {quote_argument(name)} MEMBER --profile {profile}` first",
                store=STORE,
                service=service,
                name=name,
            )
    return {names: lines[0] for names, lines in current.items() if lines}
