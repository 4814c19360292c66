"""`TeamAccess`: a team file, opened with this user's identity, and written by one process at a time."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final, TypeVar

from ...errors import (
    AccessDeniedError,
    AuthenticationError,
    BestPracticeWarning,
    ConflictError,
    CorruptError,
    LockedError,
    NotFoundError,
    UnavailableError,
    warn,
)
from ...flow import Flow, Lock, Work, forks
from ...flow.abandoned_calls import run_after_abandoned_calls
from ...model import Ref, Secret
from ...model.locked import LockedBuffer
from ...model.ref import TEAM_KEYS_SERVICE, format_ref_arguments
from ...model.settings import DELIVERED_VARIABLE, TEAM_IDENTITY_FILE
from ..store import PLAIN, Store, Terms
from . import storage
from .file import (
    STORE,
    TEAM_FILE_NAME,
    LineNames,
    TeamFileContents,
    TeamLine,
    decode_keys,
    decode_team_file,
    encode_team_file,
    make_damage_error,
    parse_line_names,
)
from .identity import IDENTITY_REF, TeamIdentity, needs_plugin, read_team_identities
from .trusted_keys import TrustedKeys
from .unlocked_file import UnlockedTeamFile, encrypt_keys_to_members

if TYPE_CHECKING:
    from contextlib import ExitStack

    from ...model.settings import Settings
    from ..choice import StoreChoice

T = TypeVar("T")

_OUTDATED_MESSAGE: Final = "is an old version from before a member was removed"


class TeamAccess:
    """Finds, decrypts and locks a team file.

    Args:
        where: see `storage.find`.
        key_store: selects the store that holds this user's identity and the ID of the last team key that they saw.
    """

    def __init__(self, where: str, settings: Settings, key_store: Callable[[], StoreChoice]) -> None:
        self._where = where
        self._settings = settings
        self._make_key_store = key_store
        self._key_store: StoreChoice | None = None
        self._opened: tuple[tuple[bytes, ...], Mapping[str, LockedBuffer], str, set[TeamLine]] | None = None
        self._parsed: tuple[bytes, TeamFileContents] | None = None  # the file as it was last read, still encrypted
        self._opened_path = ""
        self._trusted_keys: TrustedKeys | None = None  # a machine without a store of its own has none
        self.after_fork()
        forks.reset_in_child(self)

    @property
    def path(self) -> str:
        """The path of the file, which may not be there yet."""
        return storage.find(self._where)

    @property
    def exists(self) -> bool:
        """Whether there is a file."""
        return os.path.lexists(self.path)

    def has_any_entry(self, names: Iterable[LineNames], terms: Terms) -> Flow[bool]:
        """Whether the file has lines about any of these entries, which can be seen without a key.

        Raises:
            UnavailableError: there is no file.
        """
        _, contents = yield from self._read_contents(self.path, terms)
        return bool(contents.damaged) or not contents.lines.keys().isdisjoint(names)

    def read(self, terms: Terms) -> Flow[UnlockedTeamFile]:
        """The file, opened.

        Raises:
            UnavailableError: there is none.
            AccessDeniedError: this user is not a member.
            AuthenticationError: the team's key does not follow from the one that this user has seen.
        """
        path = self.path
        raw, contents = yield from self._read_contents(path, terms)
        if self._opened is None or self._opened[0] != contents.envelopes or self._opened_path != path:
            identities = yield from self.identities(terms)
            keys, public = yield Work(lambda: _decrypt_team_keys(contents, identities), terms.deadline)
            self._trusted_keys = yield from self._check_trusted_keys(path, list(keys), terms)
            self._opened_path = path
            self._opened = contents.envelopes, keys, public, set()
        return UnlockedTeamFile(raw, contents, *self._opened[1:])

    def write(
        self, change: Callable[[UnlockedTeamFile], tuple[TeamFileContents, T]], terms: Terms, *, dry_run: bool = False
    ) -> Flow[T]:
        """Change the file in one step, while no other process does.

        Args:
            change: returns the new contents, and what this returns.
            dry_run: raise the errors that writing would, and write nothing.
        """
        path = self.path
        if dry_run:
            opened = yield from self._read_for_write(path, terms)
            yield Work(lambda: storage.check_replace(path), terms.deadline)
            return change(opened)[1]
        locks = yield from self._acquire_write_lock(path, terms)
        try:
            opened = yield from self._read_for_write(path, terms)
            yield from self._save_trusted_key(opened, terms)
            contents, result = change(opened)
            if contents is not opened.contents:
                if len(contents.envelopes) > 1:  # two branches have each added a member
                    members = opened.members().values()
                    # Only a change of members may run the plugins that the file names.
                    if not any(needs_plugin(key) for line in members for key in line.public_keys):
                        contents = encrypt_keys_to_members(contents, opened.keys.values(), members)
                yield Work(lambda: storage.replace(path, opened.raw, encode_team_file(contents)), terms.deadline)
        finally:
            run_after_abandoned_calls(locks.close)
            self._writing.release()
        return result

    def repair(self, committed: bytes | None, terms: Terms) -> Flow[list[str]]:
        """Restore damaged lines from an older state of the file. Lines that are damaged in both are dropped.

        Args:
            committed: the older state; ``None`` if there is none.

        Returns:
            The entries and lines that were lost.

        Raises:
            CorruptError: neither has the team's keys.
        """
        path = self.path
        locks = yield from self._acquire_write_lock(path, terms)
        try:
            if committed is not None and not self.exists:
                yield Work(lambda: storage.replace(path, None, committed), terms.deadline)
            raw: bytes = yield Work(lambda: storage.read(path), terms.deadline)
            contents, committed_contents = _decode_or_empty(raw), _decode_or_empty(committed or b"")
            identities = yield from self.identities(terms)
            try:
                keys, public = _decrypt_team_keys(contents, identities)
            except CorruptError:
                contents = contents._replace(envelopes=committed_contents.envelopes)
                try:
                    keys, public = _decrypt_team_keys(contents, identities)
                except CorruptError:
                    raise CorruptError(
                        f"no readable keys in {path} or in its last committed version",
                        hint=f"look for an intact version with `git log -p {TEAM_FILE_NAME}`, or ask another member "
                        f"for their "
                        f"copy",
                        store=STORE,
                    ) from None
            current = UnlockedTeamFile(raw, contents, keys, public, set())
            intact = {names: lines for names, lines in contents.lines.items() if current.is_intact(lines)}
            intact_committed = {
                names: lines for names, lines in committed_contents.lines.items() if current.is_intact(lines)
            }
            unparsed = {
                number: raw for number, raw in contents.damaged.items() if raw and not raw.startswith(b'{"keys"')
            }
            names_by_line = {number: parse_line_names(raw) for number, raw in unparsed.items()}
            lost = [
                "/".join(each)
                for each in {*contents.lines, *names_by_line.values()} - intact_committed.keys() - intact.keys()
                if each
            ]
            restored = intact_committed.keys() - intact.keys() - {*names_by_line.values()}
            lost += [f"line {number}" for number, names in names_by_line.items() if names is None][len(restored) :]
            repaired = TeamFileContents(contents.envelopes, intact_committed | intact)
            yield Work(lambda: storage.replace(path, raw, encode_team_file(repaired)), terms.deadline)
        finally:
            run_after_abandoned_calls(locks.close)
            self._writing.release()
        self.forget()
        return lost

    def create(self, contents: TeamFileContents, terms: Terms) -> Flow[None]:
        """Make the file.

        Raises:
            ConflictError: there is one.
        """
        path = self.path
        locks = yield from self._acquire_write_lock(path, terms)
        try:
            # first: once there is a team, this is not done again
            yield Work(lambda: storage.configure_union_merge(path), terms.deadline)
            yield Work(lambda: storage.replace(path, None, encode_team_file(contents)), terms.deadline)
        finally:
            run_after_abandoned_calls(locks.close)
            self._writing.release()

    def trust_current_key(self, terms: Terms) -> Flow[None]:
        """Save the current team key's ID in the user's store. From now on, only that key and its successors are
        trusted.
        """
        yield from self._save_trusted_key((yield from self.read(terms)), terms)

    def identities(self, terms: Terms, generate: Callable[[], Secret] | None = None) -> Flow[Sequence[TeamIdentity]]:
        """This user's identities; there is at least one.

        Args:
            generate: makes one, which is stored, if there is none.

        Raises:
            NotFoundError: there is none.
        """
        file = self._settings.team_identity_file
        if file:
            found: Sequence[TeamIdentity] = yield Work(
                lambda: read_team_identities(storage.read_private_key(file), file, may_prompt=terms.interactive),
                terms.deadline,
            )
            return found
        store = yield from self._store(terms)
        key = yield from store.get(IDENTITY_REF, terms)
        if key is None and generate is not None:
            yield from store.set(IDENTITY_REF, generate(), terms, PLAIN)
            key = yield from store.get(IDENTITY_REF, terms)
        if key is None:
            hint = "run `fw team key` to create one, then ask a member to add you with `fw team add`"
            if DELIVERED_VARIABLE in os.environ:
                hint = (
                    f"set {TEAM_IDENTITY_FILE.variable} for this command too: `fw run` does not pass it on; or {hint}"
                )
            raise NotFoundError("you do not have a team key yet", hint=hint, store=STORE)
        return read_team_identities(key, f"the secret {IDENTITY_REF} in the {store.name} store", may_prompt=False)

    def locate_record_key(self, ref: Ref, terms: Terms) -> Flow[tuple[Store, Ref]]:
        """Return the store and entry that hold the key for this user's records about the team's secrets.

        It is kept in the user's own store. In the team file it would be missing on another branch, and a rotation's
        undo data would be lost with it.
        """
        opened = yield from self.read(terms)
        first = list(opened.keys)[-1]  # which stays the same when a member leaves
        return (yield from self._store(terms)), Ref(TEAM_KEYS_SERVICE, f"{first}/{ref.name}")

    def after_fork(self) -> None:
        """Forget the parent's keys, and replace the lock, which a thread of the parent may hold."""
        self.forget()
        self._writing = Lock("the team file")

    def forget(self) -> None:
        """Forget the keys; the next operation obtains them again."""
        self._opened = None  # a buffer wipes itself at its last use

    def close(self) -> None:
        """Forget the keys, and close the store that keeps the identity."""
        self.forget()
        if self._key_store is not None:
            self._key_store.close()

    def _read_contents(self, path: str, terms: Terms) -> Flow[tuple[bytes, TeamFileContents]]:
        """Read the file, and parse it if it has changed."""
        raw: bytes = yield Work(lambda: storage.read(path), terms.deadline)
        parsed = self._parsed
        if parsed is None or parsed[0] != raw:
            parsed = self._parsed = raw, decode_team_file(raw)
        return parsed

    def _acquire_write_lock(self, path: str, terms: Terms) -> Flow[ExitStack]:
        """Acquire the write lock: first within this process, where waiters are woken, then between processes."""
        yield self._writing.acquire(terms.deadline)
        try:
            return (yield from storage.acquire_lock(path, terms.deadline))
        except BaseException:
            self._writing.release()
            raise

    def _read_for_write(self, path: str, terms: Terms) -> Flow[UnlockedTeamFile]:
        """The file, opened to change it.

        Raises:
            ConflictError: a member has left since, and could read what is stored there.
        """
        opened = yield from self.read(terms)
        unmatched = [] if self._trusted_keys is None else self._trusted_keys.list_unmatched(opened.keys)
        if unmatched:
            raise ConflictError(
                f"{path} {_OUTDATED_MESSAGE}; that member could read anything you store in it",
                hint=f"get the current version with `git checkout BRANCH -- {TEAM_FILE_NAME}`; to keep using this one, "
                f"run {_format_delete_commands(unmatched)}",
                store=STORE,
            )
        return opened

    def _check_trusted_keys(self, path: str, keys: Sequence[str], terms: Terms) -> Flow[TrustedKeys | None]:
        """Compare the file's keys, the current one first, with the one that this user has seen last."""
        if self._settings.team_identity_file:
            return None
        trusted_keys = TrustedKeys((yield from self._store(terms)), path)
        yield from trusted_keys.load(keys, terms)
        unmatched = trusted_keys.list_unmatched(keys)
        for record in unmatched:
            if not (yield from trusted_keys.is_previous_key(record, keys[0], terms)):
                raise _make_untrusted_key_error(unmatched)
        if unmatched:
            warn(f"{path} {_OUTDATED_MESSAGE}; that member could have modified it", BestPracticeWarning)
        return trusted_keys

    def _save_trusted_key(self, opened: UnlockedTeamFile, terms: Terms) -> Flow[None]:
        if self._trusted_keys is not None:
            yield from self._trusted_keys.save(list(opened.keys), terms)

    def _store(self, terms: Terms) -> Flow[Store]:
        if self._key_store is None:
            self._key_store = self._make_key_store()
        return (yield from self._key_store.choose(terms))


def _decode_or_empty(raw: bytes) -> TeamFileContents:
    """The contents of a file, which may be empty or another one after a crash."""
    try:
        return decode_team_file(raw)
    except CorruptError:
        return TeamFileContents((), {})


def _decrypt_team_keys(
    contents: TeamFileContents, identities: Sequence[TeamIdentity]
) -> tuple[Mapping[str, LockedBuffer], str]:
    """The team's keys, by name, the current one first; and the public key of the identity that opens them."""
    texts = []
    error: CorruptError | LockedError | UnavailableError | None = None
    for envelope in contents.envelopes:
        for identity in sorted(identities, key=lambda each: each.is_plugin):
            try:
                text = identity.open(envelope)
            except (CorruptError, LockedError, UnavailableError) as failure:  # the last two are a plugin's
                error = failure
                continue
            if text is not None:
                texts.append((text, identity.public))
                break
    if not texts:
        if contents.damaged or not contents.envelopes:
            where = (
                f"line {min(contents.damaged)} of {TEAM_FILE_NAME} is damaged"
                if contents.damaged
                else f"{TEAM_FILE_NAME} contains no keys"
            )
            error = error or make_damage_error(where)
        if error is not None:
            raise error
        device = ", or your key's device is not connected" if any(each.is_plugin for each in identities) else ""
        raise AccessDeniedError(
            f"you are not a member of this team{device}",
            hint="run `fw team key` to print your public key, then ask a member to add you with `fw team add`",
            store=STORE,
        )
    found = sorted(((decode_keys(text), public) for text, public in texts), key=lambda each: len(each[0]))
    if any(not keys.keys() <= found[-1][0].keys() for keys, _ in found):
        raise CorruptError(
            f"{TEAM_FILE_NAME} contains two conflicting team keys",
            hint="this happens when two branches each remove a member. Keep one branch's file (`git checkout "
            "--ours`), remove the other member again, then set any secrets that the other branch changed",
            store=STORE,
        )
    return found[-1]


def _format_delete_commands(records: Sequence[Ref]) -> str:
    return " and ".join(f"`fw delete --internal {format_ref_arguments(record)}`" for record in records)


def _make_untrusted_key_error(records: Sequence[Ref]) -> AuthenticationError:
    return AuthenticationError(
        "the team key is not derived from the one you used before, so the team file may have been replaced",
        hint=f"check with your teammates; to trust the new file, run {_format_delete_commands(records)}",
        store=STORE,
    )
