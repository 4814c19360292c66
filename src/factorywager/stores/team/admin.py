"""`TeamAdmin`: manages a team's members, and replaces the team key when one is removed."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TypeVar

from ...errors import ArgumentValueError, ConflictError, CorruptError, NotFoundError, UnavailableError
from ...flow import Flow
from ...model import Ref, Secret
from ...model.locked import LockedBuffer
from ...model.named_tuple import NamedTuple
from ...model.suggestions import suggest_name
from ..store import Terms
from .access import TeamAccess
from .file import (
    STORE,
    TEAM_FILE_NAME,
    LineNames,
    TeamFileContents,
    TeamLine,
    compute_key_id,
    encrypt_line,
    join_keys,
    new_key,
)
from .identity import check_public_keys, generate_identity
from .unlocked_file import UnlockedTeamFile, decrypt_value, encrypt_keys_to_members

T = TypeVar("T")


class TeamStatus(NamedTuple):
    """The state of a team.

    Attributes:
        path: the team file's path.
        me: the current user's member name.
        members: the current members, sorted by name.
        former: the removed members.
        exposed: entries whose values a former member could read, and that have not changed since.
        conflicts: entries with more than one value, or one that no member vouches for, and their writers.
        damaged: a description of each unreadable part of the file.
    """

    path: str
    me: str
    members: Sequence[TeamLine]
    former: Sequence[TeamLine]
    exposed: Sequence[Ref]
    conflicts: Sequence[tuple[Ref, Sequence[str]]]
    damaged: Sequence[str] = ()


class TeamAdmin:
    """Administrative operations on a team.

    Args:
        dry_run: do a dry run: raise the same errors, but change nothing.

    .. versionadded:: 1.4
    """

    def __init__(self, access: TeamAccess, *, dry_run: bool = False) -> None:
        self._access = access
        self._dry_run = dry_run

    @property
    def path(self) -> str:
        """The path of the file."""
        return self._access.path

    def key(self, terms: Terms) -> Flow[str | None]:
        """This user's public key; a private one is made, and kept in the user's own store, if there is none.

        Of several keys in an identity file, it is the first.

        Returns:
            ``None`` if a dry run would have made one.
        """
        try:
            public = (yield from self._access.identities(terms, None if self._dry_run else generate_identity))[0].public
        except NotFoundError:
            if self._dry_run:
                return None
            raise
        if not public:
            raise ArgumentValueError(
                "your identity file does not contain its public key",
                hint="add a line `# Recipient: age1…` above the identity; its plugin can print the key",
                store=STORE,
            )
        return public

    def init(self, name: str, terms: Terms) -> Flow[None]:
        """Make the file of a team whose only member is this user.

        Raises:
            ConflictError: there is one.
        """
        if self._access.exists:
            raise ConflictError(
                f"a team file already exists: {self._access.path}",
                hint="ask a member to add you with `fw team add`, or create a team at another path "
                "(FACTORYWAGER_STORE=team://PATH)",
                store=STORE,
            )
        public = yield from self.key(terms)
        if self._dry_run or public is None:
            return
        key = new_key()
        opened = UnlockedTeamFile(b"", TeamFileContents((), {}), {compute_key_id(key): key}, public, set())
        line = opened.build_replacement(TeamLine((name,), by=name, public=public))
        yield from self._access.create(
            encrypt_keys_to_members(opened.contents.with_lines([line]), [key], [line]), terms
        )
        yield from self._access.trust_current_key(terms)

    def status(self, terms: Terms) -> Flow[TeamStatus]:
        """The members of the team, and the entries that need attention."""
        return _build_status(self._access.path, (yield from self._access.read(terms)))

    def add(self, name: str, public: str, terms: Terms) -> Flow[None]:
        """Add a member, who can read everything from now on.

        Args:
            public: the member's public keys, one on each line.

        Raises:
            ArgumentValueError: it is not a public key.
            ConflictError: a member has this name, or this key.
        """
        publics = check_public_keys(public).splitlines()

        def change(opened: UnlockedTeamFile) -> tuple[TeamFileContents, None]:
            members = opened.members()
            if name in members:
                raise ConflictError(
                    f"{name} is already a member",
                    hint="to change a member's key, remove the member and add them again",
                    store=STORE,
                )
            other = next((each for each, line in members.items() if {*line.public_keys} & {*publics}), None)
            if other is not None:
                raise ConflictError(
                    f"this key already belongs to {other}", hint="run `fw team list` to see the members", store=STORE
                )
            line = opened.build_replacement(TeamLine((name,), public=join_keys(publics)))
            return encrypt_keys_to_members(
                _record_member(opened.contents, line), opened.keys.values(), [*members.values(), line]
            ), None

        yield from self._change(change, terms)

    def remove(self, name: str, terms: Terms) -> Flow[None]:
        """Remove a member, and re-encrypt everything with a new key for the others.

        Raises:
            NotFoundError: there is no such member.
            ArgumentValueError: it is the last one, or the member who asks.
        """

        def change(opened: UnlockedTeamFile) -> tuple[TeamFileContents, None]:
            members = opened.members()
            if members.pop(name, None) is None:
                suggestion = suggest_name(name, members)
                hint = f"did you mean `{suggestion}`?" if suggestion else "run `fw team list` to see the members"
                raise NotFoundError(f"{name} is not a member", hint=hint, store=STORE)
            if not members:
                raise ArgumentValueError(
                    "cannot remove the last member: nobody would be able to read the secrets",
                    hint="add another member first",
                    store=STORE,
                )
            if name == opened.find_own_name():  # whoever generates the new key could keep it
                raise ArgumentValueError(
                    "you cannot remove yourself, because you would generate the new team key and so still know it",
                    hint=f"ask another member to run `fw team remove {name}`",
                    store=STORE,
                )
            return _rekey(opened, name), None

        yield from self._change(change, terms)

    def repair(self, committed: bytes | None, terms: Terms) -> Flow[Sequence[str]]:
        """Take damaged lines from the file as git has it; see `TeamAccess.repair`.  A dry run reports the damage.

        Raises:
            UnavailableError: there is no file, and git has none.
        """
        if committed is None and not self._access.exists:
            raise UnavailableError(
                f"{TEAM_FILE_NAME} not found in this directory, its parents or the last git commit",
                hint="run `fw team init NAME` to create a team",
                store=STORE,
            )
        if self._dry_run:
            if not self._access.exists:
                return []
            try:
                return (yield from self._access.read(terms)).list_damage()
            except CorruptError as error:  # of the keys, without which nothing else can be looked at
                return [error.message]
        return (yield from self._access.repair(committed, terms))

    def read_value_by_member(self, ref: Ref, name: str, terms: Terms) -> Flow[Secret]:
        """Return the value that one member wrote, for an entry with conflicting values.

        Raises:
            NotFoundError: that member wrote none of its values.
        """
        opened = yield from self._access.read(terms)
        lines = [line for line in opened.current_lines(ref) if line.by == name and not line.gone]
        if not lines:
            raise NotFoundError(
                f"{name} has not written a value for this secret",
                hint="run `fw team list` to see whose values conflict",
                store=STORE,
                service=ref.service,
                name=ref.name,
            )
        return decrypt_value(opened, max(lines, key=lambda each: each.at))

    def _change(self, change: Callable[[UnlockedTeamFile], tuple[TeamFileContents, T]], terms: Terms) -> Flow[T]:
        result = yield from self._access.write(change, terms, dry_run=self._dry_run)
        if not self._dry_run:
            yield from self._access.trust_current_key(terms)
        return result


def _rekey(opened: UnlockedTeamFile, leaving: str) -> TeamFileContents:
    """Re-encrypt everything with a new key, which the departing member does not get.

    The envelope also has the previous keys, so that lines which other branches encrypted with them stay readable.
    """
    public = opened.members()[leaving].public
    contents = _record_member(opened.contents, opened.build_replacement(TeamLine((leaving,), public=public, gone=True)))
    key = new_key()
    keys = {compute_key_id(key): key, **opened.keys}
    lines = {}
    for names, entry_lines in contents.lines.items():
        lines[names] = tuple(
            _reencrypt(opened, line, key) if opened.uses_current_key(line) else line for line in entry_lines
        )
    members = [line for name, line in opened.members().items() if name != leaving]
    return encrypt_keys_to_members(TeamFileContents((), lines), keys.values(), members)


def _record_member(contents: TeamFileContents, line: TeamLine) -> TeamFileContents:
    """Return the contents with a member's new line, keeping the removals of keys that the member has lost."""
    lost = [
        each for each in contents.lines.get(line.names, ()) if each.gone and {*each.public_keys} - {*line.public_keys}
    ]
    return contents._replace(lines={**contents.lines, line.names: (line, *lost)})


def _reencrypt(opened: UnlockedTeamFile, line: TeamLine, key: LockedBuffer) -> TeamLine:
    value = opened.decrypt(line)
    try:
        return encrypt_line(line, value.view, key)
    finally:
        value.wipe()


def _build_status(path: str, opened: UnlockedTeamFile) -> TeamStatus:
    members = sorted(opened.members(strict=False).values())
    people = {names: _list_current_lines(opened, names) for names in opened.contents.lines if len(names) == 1}
    former = [line for lines in people.values() for line in lines if line.gone]
    known = {key for line in members for key in line.public_keys}
    # whoever came back with a new key may have lost the former one
    removals = [line for names, lines in people.items() if lines for line in opened.contents.lines[names] if line.gone]
    last_removal = max(
        (line.at for line in removals if not (line.public_keys and known.issuperset(line.public_keys))), default=""
    )
    exposed, conflicts = [], []
    for names in sorted(names for names in opened.contents.lines if len(names) == 2):
        lines = [line for line in _list_current_lines(opened, names) if not line.gone]
        is_trusted = all(map(opened.uses_current_key, lines))
        if len(lines) > 1 or not is_trusted:
            conflicts.append((Ref(*names), sorted({line.by for line in lines})))
        if not is_trusted or any(line.at <= last_removal for line in lines):
            exposed.append(Ref(*names))
    return TeamStatus(path, opened.find_own_name(), members, former, exposed, conflicts, opened.list_damage())


def _list_current_lines(opened: UnlockedTeamFile, names: LineNames) -> Sequence[TeamLine]:
    """The lines that count; none if one is damaged, which `UnlockedTeamFile.list_damage` reports."""
    try:
        return opened.current_lines(names)
    except CorruptError:
        return ()
