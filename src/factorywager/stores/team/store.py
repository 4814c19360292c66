"""`TeamStore`: a team's secrets in one file that is committed to git and encrypted to the team's members.

`TeamStore.admin` manages the team itself (``admin.py``).
"""

from __future__ import annotations

import builtins
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final, TypeVar

from ...errors import ConflictError, CorruptError, UnreadableWarning, warn
from ...flow import Deadline, Flow
from ...model import Info, Ref, Secret
from ...model.partial_values import PartialValues
from ...model.ref import VAULT_KEYS_SERVICE
from ..abilities import Creates, revised
from ..store import Options, Terms
from .access import TeamAccess
from .file import STORE, TEAM_FILE_NAME, TeamFileContents, TeamLine, make_damage_error
from .unlocked_file import UnlockedTeamFile, decrypt_value, parse_time

if TYPE_CHECKING:
    from ...model.settings import Settings
    from ..abilities import Watch
    from ..choice import StoreChoice
    from ..snapshots import Snapshot
    from .admin import TeamAdmin

T = TypeVar("T")

_ENTRY_ERRORS: Final = (ConflictError, CorruptError)  # errors that do not affect the other entries


class TeamStore:
    """Keeps entries in a team file.

    Args:
        place: the file or its directory; empty for the nearest one above the current directory.
        settings: where the file of an identity is looked up; this process's if none are given.
        key_store: chooses the user's own store, which keeps the identity; by default the operating system's, else the
            vault.

    .. versionadded:: 1.4
    """

    name = STORE
    lasting = True
    keeps_expiry = True

    def __init__(
        self, place: str = "", settings: Settings | None = None, *, key_store: Callable[[], StoreChoice]
    ) -> None:
        from ...model.settings import Settings

        settings = settings or Settings.current()

        self._access = TeamAccess(place, settings, key_store)
        self._damage: tuple[bytes, Sequence[str]] = (b"", ())  # the file that was last searched, and the result
        # The file and the IDs of the keys with which it was last listed, and the results.
        self._listings: tuple[object, dict[str | None, builtins.list[Info]]] = (None, {})

    def close(self) -> None:
        self._access.close()

    @property
    def admin(self) -> TeamAdmin:
        """The actions on the team."""
        from .admin import TeamAdmin

        return TeamAdmin(self._access)

    @property
    def dry_run_admin(self) -> TeamAdmin:
        """The dry-run version of `admin`, which changes nothing."""
        from .admin import TeamAdmin

        return TeamAdmin(self._access, dry_run=True)

    # --- one entry ----------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        if ref.service == VAULT_KEYS_SERVICE:
            store, key_ref = yield from self._access.locate_record_key(ref, terms)
            return (yield from store.get(key_ref, terms))
        opened = yield from self._access.read(terms)
        line = _find_line(opened, ref)
        if line is None:
            self._check_absent(opened, ref)
            return None
        return decrypt_value(opened, line)

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        if ref.service == VAULT_KEYS_SERVICE:
            store, key_ref = yield from self._access.locate_record_key(ref, terms)
            yield from store.set(key_ref, value, terms, options)
        else:
            yield from self.set_many(ref.service, {ref.name: value}, terms, options)

    def create(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[bool]:
        if ref.service == VAULT_KEYS_SERVICE:
            store, key_ref = yield from self._access.locate_record_key(ref, terms)
            if isinstance(store, Creates):
                return (yield from store.create(key_ref, value, terms, options))
            is_new = not (yield from self.exists(ref, terms))
            if is_new:
                yield from store.set(key_ref, value, terms, options)
            return is_new
        existing = yield from self.create_many(ref.service, {ref.name: value}, terms, options)
        return not existing

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        if ref.service == VAULT_KEYS_SERVICE:
            store, key_ref = yield from self._access.locate_record_key(ref, terms)
            return (yield from store.delete(key_ref, terms))
        return (yield from self._access.write(lambda opened: _remove_entries(opened, [ref]), terms))

    def exists(self, ref: Ref, terms: Terms) -> Flow[bool]:
        if ref.service == VAULT_KEYS_SERVICE:
            key = yield from self.get(ref, terms)
            if key is not None:
                key.wipe()
            return key is not None
        opened = yield from self._access.read(terms)
        if _find_line(opened, ref) is None:
            self._check_absent(opened, ref)
            return False
        return True

    # --- several ------------------------------------------------------------------------------

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        if names is not None and not (
            yield from self._access.has_any_entry([(service, name) for name in names], terms)
        ):
            return {}  # also for outsiders: a project may ask for entries that only its user has
        opened = yield from self._access.read(terms)
        refs = _list_refs(opened, service) if names is None else [Ref(service, name) for name in names]
        if names is None:
            _warn_if_damaged(opened)
        found: PartialValues[Secret] = PartialValues()
        for ref in refs:
            try:
                line = _find_line(opened, ref)
                if line is not None:
                    found[ref.name] = decrypt_value(opened, line)
                elif names is not None:
                    self._check_absent(opened, ref)
            except _ENTRY_ERRORS as error:
                found.unreadable[ref.name] = error
        return found

    def set_many(self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options) -> Flow[None]:
        yield from self._access.write(lambda opened: (_put_values(opened, service, values, options), None), terms)

    def create_many(
        self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options
    ) -> Flow[Sequence[str]]:
        def change(opened: UnlockedTeamFile) -> tuple[TeamFileContents, Sequence[str]]:
            existing = [name for name in values if _find_line(opened, Ref(service, name)) is not None]
            taken = {*existing}
            fresh = {name: value for name, value in values.items() if name not in taken}
            return _put_values(opened, service, fresh, options), existing

        return (yield from self._access.write(change, terms))

    def delete_many(self, service: str, names: Sequence[str], terms: Terms) -> Flow[None]:
        yield from self._access.write(
            lambda opened: _remove_entries(opened, [Ref(service, name) for name in names]), terms
        )

    def revisions(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        opened = yield from self._access.read(terms)
        for number in opened.contents.damaged:  # whatever was there would seem to have been deleted
            raise make_damage_error(f"line {number} of {TEAM_FILE_NAME} is damaged")
        found = {}
        for ref in _list_refs(opened, service):
            try:
                line = _find_line(opened, ref)
            except _ENTRY_ERRORS:  # reading it says why
                found[ref.name] = " ".join(each.identity for each in opened.contents.lines[ref])
            else:
                if line is not None:
                    found[ref.name] = line.identity
        return found

    def revise(self, ref: Ref, value: Secret | None, revision: str | None, terms: Terms) -> Flow[str | None]:
        return (yield from self.revise_many(ref.service, {ref.name: (value, revision)}, terms))[ref.name]

    def revise_many(
        self, service: str, changes: Mapping[str, tuple[Secret | None, str | None]], terms: Terms
    ) -> Flow[dict[str, str | None]]:
        def change(opened: UnlockedTeamFile) -> tuple[TeamFileContents, dict[str, str | None]]:
            before = {}
            for name, (_, revision) in changes.items():
                line = before[name] = _find_line(opened, Ref(service, name))
                if (None if line is None else line.identity) != revision:
                    raise revised(STORE, Ref(service, name))
            lines, author = [], opened.find_own_name()
            for name, (value, _) in changes.items():
                line = before[name]
                if value is not None:
                    with value.bytes as view:
                        new = TeamLine((service, name), by=author, expires=None if line is None else line.expires)
                        lines.append(opened.build_replacement(new, view))
                elif line is not None:
                    lines.append(opened.build_replacement(TeamLine((service, name), by=author, gone=True)))
            written = {line.names[1]: line.identity for line in lines if not line.gone}
            return opened.contents.with_lines(lines), {name: written.get(name) for name in changes}

        return (yield from self._access.write(change, terms))

    def check_writable(self, service: str, values: Mapping[str, Secret], terms: Terms) -> Flow[None]:
        yield from self._access.write(lambda opened: (opened.contents, None), terms, dry_run=True)

    def list(self, service: str | None, terms: Terms) -> Flow[list[Info]]:
        """List the entries. One with conflicting values is listed once, with the dates of the later value."""
        opened = yield from self._access.read(terms)
        _warn_if_damaged(opened)
        state = opened.raw, tuple(opened.keys)
        listed, by_service = self._listings
        if listed != state:
            by_service = {}
            self._listings = state, by_service
        if service not in by_service:
            by_service[service] = _list_infos(opened, _list_refs(opened, service))
        return by_service[service].copy()

    def list_named(self, service: str, names: Collection[str], terms: Terms) -> Flow[builtins.list[Info]]:
        """Like `list`, for the entries with these names. No other line is decrypted."""
        opened = yield from self._access.read(terms)
        _warn_if_damaged(opened)
        return _list_infos(
            opened, [Ref(service, name) for name in {*names} if (service, name) in opened.contents.lines]
        )

    def watch(self, service: str | None, terms: Terms) -> Flow[Watch]:
        from ..snapshots import SnapshotWatch

        seen: tuple[bytes, Snapshot] = (b"", {})

        def take_snapshot() -> Flow[Snapshot]:
            nonlocal seen
            opened = yield from self._access.read(Terms(Deadline(terms.deadline.seconds), terms.interactive))
            if opened.raw != seen[0]:
                current_lines = {ref: opened.current_lines(ref) for ref in _list_refs(opened, service)}
                revisions = {
                    ref: int(lines[0].identity, 16) for ref, lines in current_lines.items() if not lines[0].gone
                }
                seen = opened.raw, revisions
            return seen[1]

        watch = SnapshotWatch(STORE, take_snapshot)
        yield from watch.start()
        return watch

    def _check_absent(self, opened: UnlockedTeamFile, ref: Ref) -> None:
        """Raise `CorruptError` if an entry that seems to be missing could be on a damaged line."""
        raw, found = self._damage
        if raw != opened.raw:
            found = opened.list_damage()
            self._damage = opened.raw, found
        if found:
            error = make_damage_error(f"the secret is missing or damaged: {found[0]}")
            error.service, error.name = ref
            raise error


def _warn_if_damaged(opened: UnlockedTeamFile) -> None:
    """Warn that something may be missing from a list."""
    if opened.contents.damaged:
        error = make_damage_error(
            f"line {min(opened.contents.damaged)} of {TEAM_FILE_NAME} is damaged, so a secret may be missing from the "
            f"results"
        )
        warn(f"{error.message}; {error.hint}", UnreadableWarning)


def _list_infos(opened: UnlockedTeamFile, refs: Iterable[Ref]) -> builtins.list[Info]:
    found = []
    for ref in refs:
        try:
            lines = opened.current_lines(ref)
        except CorruptError:
            found.append(Info(*ref, STORE))
            continue
        if not lines[0].gone:
            line = max(lines, key=lambda each: each.at)
            found.append(Info(*ref, STORE, parse_time(line.made), parse_time(line.at), parse_time(line.expires)))
    return sorted(found)


def _list_refs(opened: UnlockedTeamFile, service: str | None) -> builtins.list[Ref]:
    """List every entry that has a line, including deleted ones."""
    return [Ref(*names) for names in opened.contents.lines if len(names) == 2 and service in (None, names[0])]


def _find_line(opened: UnlockedTeamFile, ref: Ref) -> TeamLine | None:
    """Return an entry's current line, or ``None`` if it does not exist.

    Raises:
        ConflictError: it has conflicting values, or a removed member has the key that encrypts it.
    """
    lines = opened.current_lines(ref)
    if not lines or lines[0].gone:
        return None
    if len(lines) == 1 and opened.uses_current_key(lines[0]):
        return lines[0]
    by = " and ".join(sorted({line.by for line in lines}))
    what = (
        "the secret has conflicting values from"
        if len(lines) > 1
        else "a removed member still has the key that encrypts this value, which was written by"
    )
    raise ConflictError(
        f"{what} {by}",
        hint=f"run `fw team resolve {ref.name} MEMBER` to keep one member's value, or set a new value",
        store=STORE,
        service=ref.service,
        name=ref.name,
    )


def _put_values(
    opened: UnlockedTeamFile, service: str, values: Mapping[str, Secret], options: Options
) -> TeamFileContents:
    expires = None if options.expires is None else options.expires.isoformat()
    lines, author = [], opened.find_own_name()
    for name, value in values.items():
        with value.bytes as view:
            lines.append(opened.build_replacement(TeamLine((service, name), by=author, expires=expires), view))
    return opened.contents.with_lines(lines)


def _remove_entries(opened: UnlockedTeamFile, refs: Iterable[Ref]) -> tuple[TeamFileContents, bool]:
    existing = [ref for ref in refs if (lines := opened.current_lines(ref)) and not lines[0].gone]
    author = opened.find_own_name() if existing else ""
    gone = [opened.build_replacement(TeamLine(tuple(ref), by=author, gone=True)) for ref in existing]
    return opened.contents.with_lines(gone), bool(existing)
