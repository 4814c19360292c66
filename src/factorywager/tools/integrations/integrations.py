"""`Integrations`: changes the files of other programs so that they ask the store, and takes that back.

The ledger keeps each file as it was.  A process that is killed leaves every file in one of its two versions, and what
it had written down is taken back like the rest: by the user, or by the next change of the same tool's files.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from typing import Final, NamedTuple

from ...errors import (
    ArgumentValueError,
    ConflictError,
    LockedError,
    NotFoundError,
    PlatformError,
    StoreError,
)
from ...flow import Flow
from ...ledger.journal import Codec, Journal, Stage
from ...ledger.ledger import Ledger
from ...ledger.records import Records, Room
from ...model import Ref, Secret
from ...model.ref import HELPERS
from ...model.stored_format import StoredFormat
from ...operations import Operations
from ...operations.follow import filled
from ...stores.abilities import Lasting
from ...transports.files.exchange import read_if_there
from .. import registry
from ..passwords import Passwords
from .asking import Asked, Asking, said
from .change import SHARED, LoginCall, ToolChange, ToolLogin, is_executable
from .files import CONFIGURATION, Changed, draft_of, plan_change, put, rehearse, restored, startable, tool_paths


class IntegratedFile(NamedTuple):
    """The ledger's note of a file.

    Attributes:
        new: whether there was none before.
    """

    tool: str
    path: str
    new: bool


FORMAT: Final = StoredFormat("an integration record", 1)
INTEGRATIONS: Final = Room(
    "integrations",
    "integration",
    Codec(FORMAT, IntegratedFile._asdict, lambda each: IntegratedFile(**each)),
    moved=lambda each, way: each._replace(path=way(each.path)),
)


class IntegrationOutcome(NamedTuple):
    """
    Attributes:
        stored: the entries that the files' values went to.
        entry: the one that the tool needs and the store does not have yet.
        advice: a step for the user.
        asked: what the tool was asked for, or would be in a dry run.
        warnings: settings of the tool that override ours.
    """

    files: Sequence[Changed]
    stored: Sequence[str] = ()
    entry: str | None = None
    advice: str | None = None
    asked: Sequence[Asked] = ()
    warnings: Sequence[str] = ()


class Integrations:
    """
    Args:
        operations: on the store that the tools are to ask; it keeps the key of the ledger.
        now: seconds since 1970.
        environment: where the tools' own variables are looked up.
        store: what the tools will have as ``FACTORYWAGER_STORE``, if the environment does not name this store.
        accept: asked, with a login's name, whether it may move although the store opens only for a person, so that
            the tool cannot show that it gets it.
        root: the directory of the project for which one of `registry.AGENTS` is meant.

    .. versionadded:: 1.4
    """

    def __init__(
        self,
        operations: Operations,
        now: int,
        environment: Mapping[str, str] = os.environ,
        *,
        store: str | None = None,
        accept: Callable[[str], bool] = lambda _: False,
        root: str | None = None,
    ) -> None:
        self._operations = operations
        self._now = now
        self._environment = environment
        self._store_named = store
        self._accept = accept
        self._root = root
        self._records = Records.of(operations, INTEGRATIONS)

    def integrate(self, tool: str, places: Sequence[str]) -> Flow[IntegrationOutcome]:
        """Set a tool up to ask the store; a rehearsal writes nothing.

        The tool has to get each login that leaves its files, and what the store already has for it.  If it does not,
        files and entries are as before.

        Raises:
            ConflictError: its files have another arrangement in the place of ours, or the store has another value.
            PlatformError: the tool would not find our program, or does not get a login.
            LockedError: the tool could not be asked.
            ArgumentValueError: it has no such place, or the store ends with this process.
        """
        module = registry.integration(tool)
        program = startable(module.PROGRAM, self._environment)
        if not isinstance((yield from self._operations.serving(self._operations.terms())), Lasting):
            raise ArgumentValueError(
                f"other tools cannot use the {self._operations.name} store: its contents are lost when this process "
                f"exits",
                hint="choose another store with FACTORYWAGER_STORE",
            )
        rehearsing = self._operations.caller.rehearsing
        if not rehearsing:
            yield from self._recover(tool)
        paths = tool_paths(tool, self._environment, self._root)
        before = [read_if_there(path, CONFIGURATION) for path in paths]
        texts = [None if raw is None else raw.decode("utf-8", "surrogateescape") for raw in before]
        change = yield from plan_change(module, paths, texts, places, program, self._environment)
        values = yield from filled(self._operations, change.values)
        change = change._replace(values=values, passwords=(yield from filled(self._operations, change.passwords)))
        after = [None if text is None else text.encode("utf-8", "surrogateescape") for text in change.texts]
        files = [Changed(*each) for each in zip(paths, before, after, strict=True) if each[1] != each[2]]
        logins = [
            *(ToolLogin(name, value) for name, value in change.values.items()),
            *(ToolLogin(service, value, user) for (service, user), value in change.passwords.items()),
        ]
        stored = [said(login) for login in logins]
        there = (yield from self._operations.get(Ref(HELPERS, change.entry))) if change.entry else None
        missing = change.entry if there is None else None
        asked: Sequence[Asked] = ()
        if files:
            if change.entry and there is not None:
                logins.append(ToolLogin(change.entry, self._operations.text(Ref(HELPERS, change.entry), there)))
            calls = {login: module.calls(login, paths, change.texts) for login in logins}
            asking = Asking(tool, self._environment, self._store_named, self._operations.timeout)
            if rehearsing:
                yield from self._store(change, [])
                yield from self._records.rehearse()
                rehearse(files)
                asked = [asking.planned(*each) for each in calls.items()]
            else:
                shared = [
                    Changed(path, None, text) for path, text in zip(paths, before, strict=True) if _is_shared(text)
                ]
                asked = yield from self._move(tool, change, files, shared, asking, calls)
        return IntegrationOutcome(files, stored, missing, change.advice if files else None, asked, change.warnings)

    def undo(self, tool: str) -> Flow[IntegrationOutcome]:
        """Take back every change of a tool's files; entries stay.  A rehearsal writes nothing.

        Raises:
            NotFoundError: there is none.
            ConflictError: a file has been changed in the same place since; then all are left as they are.
        """
        rehearsing = self._operations.caller.rehearsing
        ledger = None if rehearsing else (yield from self._hold())
        try:
            every = yield from self._records.journals()
            journals = [each for each in every if each.items[0].tool == tool]
            if self._root is not None:  # other projects stay as they are
                paths = tool_paths(tool, self._environment, self._root)
                journals = [each for each in journals if each.items[0].path in paths]
            if not journals:
                raise NotFoundError(
                    f"nothing to undo: this store has no undo data for {tool}",
                    hint="if you set it up with another store, select that store with FACTORYWAGER_STORE. "
                    "`fw protect` deletes the undo data of a protected token; then edit the tool's settings by hand",
                )
            back: list[tuple[Journal[IntegratedFile], list[Changed]]] = []
            files: dict[str, bytes | None] = {}
            others = _of_others(tool, every)
            for journal in reversed(journals):
                changes = yield from self._backwards(journal, files, others)
                files |= {each.path: each.after for each in changes}
                back.append((journal, changes))
            if ledger is None:
                yield from self._records.rehearse()
                rehearse([each for _, changes in back for each in changes])
            else:
                for journal, changes in back:
                    for each in changes:
                        put(each)
                    yield from ledger.drop(journal)
        finally:
            self._close(ledger)
        first = {each.path: each.before for _, changes in reversed(back) for each in changes}
        return IntegrationOutcome(
            [Changed(path, first[path], after) for path, after in files.items() if first[path] != after]
        )

    # --- within ---------------------------------------------------------------------------------

    def _store(self, change: ToolChange, made: list[Callable[[], Flow[object]]]) -> Flow[None]:
        """Store what leaves the files.

        Args:
            made: gets what deletes each entry that was not there.
        """
        for name, value in change.values.items():
            wanted = Secret(value.encode("utf-8", "surrogateescape"))
            ref = Ref(HELPERS, name)

            def make(wanted: Secret = wanted, ref: Ref = ref) -> Secret:
                made.append(lambda: self._operations.delete(ref))
                return Secret(wanted.bytes)

            stored = yield from self._operations.get_or_create(ref, make)
            same = stored == wanted
            stored.wipe()
            wanted.wipe()
            if not same:
                raise self._differs(ref)
        there = Passwords(self._operations)  # what python-keyring's callers ask for, as its command answers them
        for (service, user), password in change.passwords.items():
            present = yield from there.get(service, user)
            if present is None:
                made.append(lambda service=service, user=user: there.delete(service, user))  # type: ignore[misc]
                yield from there.set(service, user, Secret(password.encode("utf-8", "surrogateescape")))
            elif present != password:
                raise self._differs(Ref(service, user))

    def _differs(self, ref: Ref) -> StoreError:
        return self._operations.error(
            ConflictError,
            "the stored value differs from the one in the tool's file; nothing was changed",
            ref,
            hint="delete the stored secret or remove the value from the file, then try again",
        )

    def _move(
        self,
        tool: str,
        change: ToolChange,
        files: Sequence[Changed],
        shared: Sequence[Changed],
        asking: Asking,
        calls: Mapping[ToolLogin, Sequence[LoginCall]],
    ) -> Flow[list[Asked]]:
        """Store what leaves the files, write them, and have the tool ask for it; or leave everything as it was.

        Args:
            shared: files that are there already, noted so that they stay while a tool needs them.
        """
        made: list[Callable[[], Flow[object]]] = []
        journal: Journal[IntegratedFile] | None = None
        ledger = yield from self._hold()
        try:
            try:
                yield from self._store(change, made)
                noted = [*files, *shared]
                notes = [IntegratedFile(tool, each.path, each.before is None) for each in noted]
                kept = {
                    f"{at}/{name}": Secret(getattr(each, name) or b"")
                    for at, each in enumerate(noted)
                    for name in _KEPT
                }
                journal = yield from ledger.begin(notes, kept, self._now)
                for each in files:
                    put(each)
                asked = []
                for login, ways in calls.items():
                    try:
                        asked.append((yield from asking.ask(login, ways)))
                    except LockedError:
                        if not self._accept(said(login)):
                            raise
                        asked.append(asking.planned(login, ways))
                    except PlatformError as error:
                        error.hint = "; ".join(change.warnings) or error.hint  # the likely cause
                        raise
                yield from ledger.reach(journal, Stage.DONE)
                return asked
            except (Exception, KeyboardInterrupt):
                if journal is not None:
                    for each in reversed(files):
                        draft_of(each.path).remove()
                        put(restored(each, read_if_there(each.path, CONFIGURATION)))
                for delete in made:
                    yield from delete()
                if journal is not None:
                    yield from ledger.drop(journal)
                raise
        finally:
            self._close(ledger)

    def _recover(self, tool: str) -> Flow[None]:
        """Take back what a killed process has left of a change: the tool may never have got its logins."""
        if not any(map(partial(_is_left, tool), (yield from self._records.journals()))):
            return
        ledger = yield from self._hold()
        try:
            journals = yield from ledger.journals()
            for journal in reversed(journals):
                if _is_left(tool, journal):
                    for each in (yield from self._backwards(journal, {}, _of_others(tool, journals))):
                        put(each)
                    yield from ledger.drop(journal)
        finally:
            self._close(ledger)

    def _hold(self) -> Flow[Ledger[IntegratedFile]]:
        """The ledger, after what a killed process left beside the files has been removed."""
        ledger = yield from self._records.hold()
        try:
            for journal in (yield from ledger.journals()):
                for note in journal.items:
                    draft_of(note.path).remove()  # the ledger has both versions
        except BaseException:
            ledger.close()
            raise
        return ledger

    def _kept(self, journal: Journal[IntegratedFile]) -> Flow[list[Changed]]:
        names = [f"{at}/{name}" for at in range(len(journal.items)) for name in _KEPT]
        kept = {name: _bytes(value) for name, value in (yield from self._records.kept_many(journal, names)).items()}
        return [
            Changed(note.path, None if note.new else kept[f"{at}/before"], kept[f"{at}/after"])
            for at, note in enumerate(journal.items)
        ]

    def _backwards(
        self, journal: Journal[IntegratedFile], files: Mapping[str, bytes | None], others: Collection[str]
    ) -> Flow[list[Changed]]:
        """The files of one change after it is undone, given those after later changes were undone.

        Args:
            others: the files of other tools, which keep what they share.
        """
        changes = []
        for each in (yield from self._kept(journal)):
            if each.path in others and _is_shared(each.after):
                continue
            present = files[each.path] if each.path in files else read_if_there(each.path, CONFIGURATION)
            changes.append(restored(each, present))
        return changes

    def _close(self, ledger: Ledger[IntegratedFile] | None) -> None:
        self._records.close()
        if ledger is not None:
            ledger.close()


_KEPT: Final = ("before", "after")
_KEYRING_MODULE: Final = b"factorywager.contrib.keyring_command"


def _of_others(tool: str, journals: Sequence[Journal[IntegratedFile]]) -> set[str]:
    """The files that other tools need."""
    return {note.path for each in journals if each.items[0].tool != tool for note in each.items}


def _is_left(tool: str, journal: Journal[IntegratedFile]) -> bool:
    return journal.unfinished and journal.items[0].tool == tool


def _bytes(value: Secret) -> bytes:
    with value.lease() as view:
        return bytes(view)


def _is_shared(text: bytes | None) -> bool:
    """Whether it is our ``keyring``, which pip and uv both start: a script, or on Windows a launcher."""
    return text is not None and (text.startswith(SHARED.encode()) or (is_executable(text) and _KEYRING_MODULE in text))
