"""Changes to a secret that the team file also has: update the other copy, or name it.

A rotation invalidates the old value, so it updates every copy of it.  `set`, `edit`, `restore` and `delete` may be
meant for one machine, so they leave the other copy as it is, and print the command that changes it.
"""

from __future__ import annotations

import copy
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

from ..errors import FactoryWagerError, UnavailableError
from ..model import Ref, Secret
from ..model.settings import Settings
from ..stores.store import Options as StoreOptions
from ..stores.team import place
from ..stores.team.file import FILE, STORE
from . import current
from .naming import declared
from .team_copies import Pair, TeamCopies, read_entries, wipe_entries
from .team_file import in_team_file, list_team_entries

if TYPE_CHECKING:
    from ..cli.session import Session
    from .manifest.compiled import Manifest


class OtherCopies:
    """The copies in the store that a command does not work on: the team file, or with ``--store team`` the user's own.

    Attributes:
        in_team: whether the command works on the team file.
        operations: the other store.
    """

    def __init__(self, session: Session, manifest: Manifest) -> None:
        self._session = session
        self.in_team = session.settings.store == STORE
        own_store = (Settings.current() if self.in_team else session.settings).store
        self._opened = session.another(own_store if self.in_team else STORE)
        own, team = (self._opened, session.operations) if self.in_team else (session.operations, self._opened)
        self._copies = copies = TeamCopies(manifest, own, team, own_store)
        self._here, self.operations = (copies.team, copies.own) if self.in_team else (copies.own, copies.team)

    def close(self) -> None:
        self._opened.close()

    @property
    def place(self) -> str:
        """The other store, for messages."""
        return f"your {self.operations.name} store" if self.in_team else FILE

    def warn(self, ref: Ref, *, deleted: bool = False) -> None:
        """Warn if the other store keeps a value that this entry no longer has."""
        pair = self._copies.find_pair(ref, in_team=self.in_team)
        if pair is None:
            return
        session, other = self._session, self._split(pair)[1]
        try:
            there = session.run(read_entries(self.operations, [other]))
        except FactoryWagerError as error:
            if not (self.in_team and isinstance(error, UnavailableError)):  # a CI job has no store of its own
                session.output.warning(f"{self.place} may keep the old value of {pair.name}: {error.message}")
            return
        here = session.run(read_entries(self._here, [ref])) if there and not (deleted or session.dry_run) else {}
        is_stale = bool(there) and (not here or here[ref] != there[other])
        wipe_entries(here)
        wipe_entries(there)
        if not is_stale:
            return
        has = f"{self.place} {'would keep' if session.dry_run else 'still has'}"
        commit = "" if self.in_team else " and commit the file"
        if deleted:
            command = self._copies.spell_delete(pair, in_team=not self.in_team)
            session.output.warning(f"{has} {pair.name}, so `fw run` gets it; to delete it there, run {command}{commit}")
        else:
            command = self._copies.spell_copy(pair, to_team=not self.in_team)
            who = "`fw run` uses here" if self.in_team else "your team uses"
            session.output.warning(
                f"{has} another value of {pair.name}, which {who}; to replace it, run {command}{commit}"
            )

    def warn_of_difference(self, name: str) -> None:
        """Warn if the two values of a variable differ; a user who cannot read the team's gets no warning."""
        declaration = declared(self._session, name)
        with suppress(FactoryWagerError):
            for each in self._session.run(self._copies.find_differences([declaration] if declaration else [])):
                self._session.output.warning(each.detail)

    @contextmanager
    def following(self) -> Iterator[None]:
        """Give each copy the value that its entry gets in this block, if both had the same one before."""
        session = self._session
        found = (self._copies.find_pair(ref, in_team=True) for ref in list_team_entries())
        pairs = {self._split(pair)[0]: pair for pair in found if pair is not None}
        before = session.run(read_entries(self._here, pairs))
        try:
            yield
        finally:  # a rotation that fails halfway may have stored its new value
            after: dict[Ref, Secret | None] = {}
            try:
                after = session.run(read_entries(self._here, before))
            except FactoryWagerError as error:
                session.output.warning(f"{self.place} was not updated: {error.message}; `fw check` compares the two")
            for ref, new in after.items():
                if new is not None and new != before[ref]:
                    self._update(pairs[ref], before[ref], new)
            wipe_entries(before)
            wipe_entries(after)

    def _update(self, pair: Pair, old: Secret | None, new: Secret) -> None:
        session, (ref, other) = self._session, self._split(pair)
        with suppress(FactoryWagerError):  # the warning below names the copy
            there = session.run(read_entries(self.operations, [other]))
            is_copy = old is not None and there.get(other) == old
            wipe_entries(there)
            if is_copy:
                session.run(self.operations.set(other, Secret(new.bytes), StoreOptions(expires=new.expires)))
                session.output.note(f"updated {pair.name} in {self.place} too{'' if self.in_team else ': commit it'}")
                return
        self.warn(ref)

    def _split(self, pair: Pair) -> tuple[Ref, Ref]:
        """The entry in the command's store, and the other one."""
        return (pair.team, pair.own) if self.in_team else (pair.own, pair.team)


def find_other_copies(session: Session) -> OtherCopies | None:
    """The other copies; ``None`` unless the project reads a team file, and the user has a store besides it."""
    return session.once(_open_other_copies)


def _open_other_copies(session: Session) -> OtherCopies | None:
    manifest = current.team_manifest(session) if session.may_have_copies else None
    if manifest is None or not os.path.lexists(place.find("")):
        return None
    own_store = (Settings.current() if session.settings.store == STORE else session.settings).store
    return None if own_store.partition("://")[0] == STORE else OtherCopies(session, manifest)


def choose_session(session: Session, name: str) -> Session:
    """A session on the team file if only that has the variable, and the user has named no store; else this one."""
    declaration = declared(session, name)
    if declaration is None or session.options.store is not None or find_other_copies(session) is None:
        return session
    manifest = current.project(session).manifest
    if not any(manifest.sources[link.source]["kind"] == STORE for link in declaration.chain):
        return session
    refs = [Ref(service, declaration.entry) for service in manifest.services_of(declaration.variable)]
    if not in_team_file(manifest, [declaration.variable]) or any(
        session.run(session.operations.exists(ref)) for ref in refs
    ):
        return session
    session.output.note(f"{declaration.variable} is in {FILE}: commit that file when it changes")
    return session.once(_open_team_session)


def _open_team_session(session: Session) -> Session:
    options = copy.copy(session.options)
    options.store = STORE
    return type(session)(session.command, options, session.output, alone=session.alone)
