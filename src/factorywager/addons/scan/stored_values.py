"""`StoredValue`: one value to search for, in locked memory, with the entries that hold it."""

import os
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING, Final, NamedTuple
lazy from hashlib import blake2b

from factorywager.detection.common_words import MAX_ORDINARY_LENGTH, is_common_word
from factorywager.detection.names import classify_name
from factorywager.detection.tokens import find_tokens
from factorywager.errors import BestPracticeWarning, CanceledError, FactoryWagerError, NotFoundError, StoreError, warn
from factorywager.flow import Flow
from factorywager.matching.parts import find_secret_parts
from factorywager.model import Info, Ref, Secret
from factorywager.model.ref import describe_store
from factorywager.model.standard_names import DATABASE_ENTRIES
from factorywager.model.suggestions import suggest_name
from factorywager.operations import leaks, previous_versions
from factorywager.operations.follow import follow
from factorywager.operations.named_listing import list_undated
from factorywager.operations.previous_versions import PreviousVersion
from factorywager.stores.provider import is_user_store

from .finding import NOT_STORES, UnsearchedPath
from .other_values import OtherStore, OtherValues, describe_failure

if TYPE_CHECKING:
    from datetime import datetime

    from factorywager.operations import Operations

    from .scan import Scope

TOO_SHORT: Final = "too short"
ORDINARY: Final = "an ordinary word"
CONFIGURATION_ONLY: Final = "configuration"
UNREADABLE: Final = "cannot be read"  # begins the reason
TOO_LARGE: Final = "too large to search for what is within it"
PROTECTED: Final = "protected"
FROM_COMMAND: Final = "comes from a command"
FORGOTTEN: Final = "has leaked, was replaced, and is not kept"
SAMPLE: Final = "in a committed example"
KEY_IN_EXAMPLE: Final = "in a committed example, but may be real"
KEY_IN_COMMIT: Final = "already committed, but may be real"
DEFAULT_PASSWORD: Final = "a default password"  # noqa: S105 - a reason

MIN_VALUE_LENGTH: Final = 6  # characters; shorter values occur everywhere by chance

# Previous versions that are searched for unless the user asks for all.  Each takes memory, and time to prepare.
_MAX_PREVIOUS_VERSIONS: Final = 1000

# Entries in the guide that are no secrets: a host name occurs in many files and is not a secret.
CONFIGURATION: Final = frozenset(DATABASE_ENTRIES) - {"db-password"}


class StoredValue(NamedTuple):
    """One value.  Entries with equal values share it.

    Attributes:
        refs: the entries, in order.
        value: wiped by `SearchValues.wipe`.
        modified: when the first entry was last changed; ``None`` if that is unknown, or was not asked for.
        is_replaced: whether it is a previous version, and no entry has it any more.
        is_revoked: whether it is a previous version that is not valid any more.
        members: the member of each entry's value that has this; an empty text for the whole value.  Empty if all are
            whole.
        sources: where each entry is: an empty text for the store in use, the name of another store, or one of
            `finding.NOT_STORES`.
        file: the file source that it was read from, which is not a copy.
    """

    refs: tuple[Ref, ...]
    value: Secret
    modified: datetime | None = None
    is_replaced: bool = False
    is_revoked: bool = False
    members: tuple[str, ...] = ()
    sources: tuple[str, ...] = ()
    file: str | None = None


class SkippedEntry(NamedTuple):
    """An entry that is not searched for, or only a member of its value, or a previous version.

    Attributes:
        why: ``too short``, ``an ordinary word``, ``configuration``, ``not asked for``, ``excepted``, ``cannot be
            read: …``, ``protected``, or `FORGOTTEN`; or why its copies are not reported, such as `SAMPLE`.
        member: of the value; an empty text for the whole.
        is_replaced: whether this is about a previous version only.
        is_secret: whether copies of a secret may remain unnoticed.
        source: of a previous version; see `StoredValue.sources`.
    """

    ref: Ref
    why: str
    member: str = ""
    is_replaced: bool = False
    is_secret: bool = False
    source: str = ""


class SearchValues(NamedTuple):
    """The values to search for, and the entries that are skipped.

    Attributes:
        earlier: the number of entries that may have had values that are not searched for.
        unsearched: the stores and other sources that could not be read.
        undated: the stores that were listed without dates, by source.
    """

    values: list[StoredValue]
    left_out: list[SkippedEntry]
    earlier: int = 0
    unsearched: Sequence[UnsearchedPath] = ()
    undated: Mapping[str, Operations] = {}

    def wipe(self) -> None:
        """Zero every value."""
        for stored in self.values:
            stored.value.wipe()


def gather_values(operations: Operations, scope: Scope, others: OtherValues) -> Flow[SearchValues]:
    """Read every value in scope, and the previous versions that may still be valid.

    An entry that cannot be read costs only itself, and so does a store other than the one in use.  The program's own
    services are not listed, and so not searched for, unless one is named.

    Raises:
        NotFoundError: a pattern of ``only`` matches no name, so that less would be searched for than was asked.
    """
    gatherer = _ValueGatherer(operations, scope, others)
    try:
        return (yield from gatherer.read_all())
    except BaseException:
        SearchValues([*gatherer.values, *others.values], []).wipe()
        raise


class _ValueGatherer:
    """The state of one `gather_values` call."""

    def __init__(self, operations: Operations, scope: Scope, others: OtherValues) -> None:
        self.values = _ValueSet()
        self._operations, self._scope, self._others = operations, scope, others
        self._left_out: list[SkippedEntry] = []
        self._unsearched: list[UnsearchedPath] = []
        self._undated: dict[str, Operations] = {}

    def read_all(self) -> Flow[SearchValues]:
        scope, others = self._scope, self._others
        needs_dates = scope.baseline is not None and not scope.baseline.has_key  # its IDs are made of them
        listed: list[tuple[OtherStore, dict[Ref, Info]]] = []
        for store in (OtherStore("", self._operations), *others.stores.values()):
            with self._note_failure(store):
                infos = store.infos or (yield from self._list_entries(store, needs_dates=needs_dates))
                listed.append((store, infos))

        self._check_patterns({*others.variables, *(ref for _, infos in listed for ref in infos)})
        self._operations.unlocker.expect_refs(
            lambda: sorted(ref for _, infos in listed for ref in infos if self._explain_exclusion(ref) is None)
        )

        for store, infos in listed:
            with self._note_failure(store):
                yield from self._read_current(store, infos)
        for stored in others.values:
            if self._select_entry(stored.refs[0]):
                _add(stored, self.values, self._left_out)
            else:
                stored.value.wipe()
        self._left_out += [skipped for skipped in others.left_out if self._select_entry(skipped.ref)]
        self._unsearched += [failure for ref, failure in others.failures if ref is None or self._select_entry(ref)]

        unasked: set[Ref] = set()
        for store, infos in listed:  # last, because a value that is still in use anywhere is not an earlier one
            with self._note_failure(store):
                unasked |= yield from self._read_previous(store, infos)

        values = list(_drop_unsearchable(self.values, self._left_out, is_required=bool(scope.only)))
        unsearched = [*dict.fromkeys(self._unsearched)]
        return SearchValues(values, [*dict.fromkeys(self._left_out)], len(unasked), unsearched, self._undated)

    def _list_entries(self, store: OtherStore, *, needs_dates: bool) -> Flow[dict[Ref, Info]]:
        infos = None if needs_dates else (yield from list_undated(store.operations, self._scope.service))
        if infos is None:
            infos = yield from store.operations.list(self._scope.service)
        else:
            self._undated[store.name] = store.operations
        return {Ref(info.service, info.name): info for info in infos}

    @contextmanager
    def _note_failure(self, store: OtherStore) -> Iterator[None]:
        try:
            yield
        except FactoryWagerError as error:
            if not store.name or error.is_protected or isinstance(error, CanceledError):
                raise
            why = describe_failure(error)
            if is_user_store(store.name):
                why += f"; to search without it, add `--store {self._operations.name}`"
            self._unsearched.append(UnsearchedPath(describe_store(store.operations.name), why))

    def _read_current(self, store: OtherStore, infos: dict[Ref, Info]) -> Flow[None]:
        operations, wanted = store.operations, [ref for ref in sorted(infos) if self._select_entry(ref)]
        for service in dict.fromkeys(ref.service for ref in wanted):
            readable = yield from operations.get_readable(
                service, [ref.name for ref in wanted if ref.service == service]
            )
            errors: dict[str, FactoryWagerError] = {**readable.unreadable}
            for name, value in readable.items():
                ref = Ref(service, name)
                try:
                    resolved = (yield from follow(self._operations, value)) if ref in self._others.variables else value
                except FactoryWagerError as error:
                    errors[name] = error
                    continue
                stored = StoredValue((ref,), resolved, infos[ref].modified, sources=(store.name,))
                _add(stored, self.values, self._left_out)

            for name, problem in errors.items():
                if problem.is_protected and operations.unlocker.ask is not None:
                    raise problem  # the user asked for protected secrets
                why = PROTECTED if problem.is_protected else f"{UNREADABLE}: {problem.message}"
                self._left_out.append(SkippedEntry(Ref(service, name), why, is_secret=True))

    def _read_previous(self, store: OtherStore, infos: dict[Ref, Info]) -> Flow[set[Ref]]:
        """Return the entries that may have had further values."""
        operations, earlier = store.operations, self._scope.earlier
        known = yield from leaks.read_leak_records(operations)
        refs = {ref for ref in (*infos, *(leak.ref for leak in known.leaks)) if self._explain_exclusion(ref) is None}
        kept = yield from previous_versions.find_previous_versions(
            operations, refs, known, fetch_all=earlier, revoked=earlier
        )
        limit, is_over = (None, None) if earlier else (_MAX_PREVIOUS_VERSIONS, known.is_revoked)
        readable = yield from _unlock_previous(operations, kept.values, known, self._left_out, revoked=earlier)
        unasked = kept.skipped | _add_previous(readable, store.name, self.values, self._left_out, limit, is_over)
        if unasked and store.name in self._undated:
            infos = yield from self._list_entries(store, needs_dates=True)
        return unasked - {ref for ref, info in infos.items() if info.created and info.created == info.modified}

    def _select_entry(self, ref: Ref) -> bool:
        """Return whether to search for an entry, and note why not."""
        why = self._explain_exclusion(ref)
        if why:
            self._left_out.append(SkippedEntry(ref, why))
        return why is None

    def _explain_exclusion(self, ref: Ref) -> str | None:
        """Return why an entry is left out; an empty text if it is of another service, and so not in scope at all."""
        scope = self._scope
        if scope.service not in (None, ref.service):
            return ""
        if scope.only and not any(self._match_name(pattern, ref) for pattern in scope.only):
            return "not asked for"
        if any(self._match_name(pattern, ref) for pattern in scope.excepted):
            return "excepted"
        return CONFIGURATION_ONLY if not scope.only and ref.name in CONFIGURATION else None

    def _match_name(self, pattern: str, ref: Ref) -> bool:
        variable = self._others.variables.get(ref)
        return self._scope.match_name(pattern, ref) or (variable is not None and fnmatchcase(variable, pattern))

    def _check_patterns(self, refs: Collection[Ref]) -> None:
        scope = self._scope
        refs = [ref for ref in refs if scope.service in (None, ref.service)]
        for pattern in (*scope.only, *scope.excepted):
            if any(self._match_name(pattern, ref) for ref in refs):
                continue

            near = suggest_name(pattern, {self._others.variables.get(ref, ref.name) for ref in refs})
            if pattern in scope.only:
                raise self._operations.error(
                    NotFoundError,
                    f"no secret matches {pattern}, so nothing was searched",
                    scope.service,
                    hint="run `fw list --all` to see the stored secrets" if near is None else f"did you mean {near}?",
                )
            guess = "" if near is None else f"; did you mean {near}?"
            warn(f"cannot exclude {pattern}: it does not match any secret{guess}", BestPracticeWarning)


def _add(
    stored: StoredValue,
    values: _ValueSet,
    skipped_entries: list[SkippedEntry],
    is_over: Callable[[Secret], bool] | None = None,
) -> None:
    """Add a value and the secrets within it, which may be copied separately.

    Args:
        is_over: whether one of these secrets is revoked, and so left out.
    """
    with stored.value.bytes as view:
        text = view.tobytes().decode("utf-8", "replace")
    within = find_secret_parts(text)
    values.add(stored)

    inner = [(part.name, part.text) for part in within]
    if not within.is_certain:  # a list of tokens, with commas or spaces between them
        tokens = dict.fromkeys(token for _, token in find_tokens(text))
        inner += [(f"token {number}", token) for number, token in enumerate(tokens, 1) if len(tokens) > 1]

    for name, part in inner:
        secret = Secret(part)
        if is_over is not None and is_over(secret):
            secret.wipe()
        else:
            values.add(stored._replace(value=secret, members=(name,)))
    if not within.is_complete:
        skipped_entries.append(SkippedEntry(stored.refs[0], TOO_LARGE, is_replaced=stored.is_replaced, is_secret=True))


def _unlock_previous(
    operations: Operations,
    kept: Iterable[PreviousVersion],
    known: leaks.LeakRecords,
    skipped_entries: list[SkippedEntry],
    *,
    revoked: bool,
) -> Flow[list[PreviousVersion]]:
    """Return the previous versions, with the protected ones decrypted or moved to ``skipped_entries``."""
    unlocked = []
    for previous in kept:
        value = previous.value
        if value is None and previous.version is not None:
            try:
                value = yield from operations.get_version(previous.ref, previous.version.number)
            except StoreError as error:  # unless it is protected, it is reported as damaged
                if error.is_protected:
                    skipped = SkippedEntry(previous.ref, PROTECTED, is_replaced=True, is_secret=True)
                    skipped_entries += [] if skipped in skipped_entries else [skipped]
                    continue

        if value is None or value is previous.value:
            unlocked.append(previous)
        elif (is_revoked := known.is_revoked(value)) and not revoked:
            value.wipe()
        else:
            unlocked.append(previous._replace(value=value, is_revoked=is_revoked))
    return unlocked


def _add_previous(
    kept: Iterable[PreviousVersion],
    source: str,
    values: _ValueSet,
    skipped_entries: list[SkippedEntry],
    limit: int | None,
    is_over: Callable[[Secret], bool] | None,
) -> set[Ref]:
    """Add previous versions, those that have leaked first, then the latest; returns the entries that have more."""
    left: set[Ref] = set()
    for number, previous in enumerate(sorted(kept, key=_urgency)):
        written = None if previous.version is None else previous.version.written
        if previous.value is None:
            why = FORGOTTEN if previous.version is None else f"{UNREADABLE}: a previous version is damaged"
            skipped_entries.append(SkippedEntry(previous.ref, why, is_replaced=True, is_secret=True, source=source))
        elif limit is None or number < limit or previous.leak is not None:
            earlier = StoredValue(
                (previous.ref,), previous.value, written, is_replaced=True, is_revoked=previous.is_revoked
            )
            _add(earlier._replace(sources=(source,)), values, skipped_entries, is_over)
        else:
            previous.value.wipe()
            left.add(previous.ref)
    return left


def _urgency(earlier: PreviousVersion) -> tuple[bool, float]:
    written = None if earlier.version is None else earlier.version.written
    return earlier.leak is None, 0.0 if written is None else -written.timestamp()


def _drop_unsearchable(
    values: Iterable[StoredValue], skipped_entries: list[SkippedEntry], *, is_required: bool
) -> Iterator[StoredValue]:
    """Drop values so common that a match would say nothing about its origin.

    Args:
        is_required: whether the user has named these entries, so that even an ordinary word is searched for.
    """
    for stored in values:
        text = _text(stored.value)
        if _count_characters(stored.value) < MIN_VALUE_LENGTH:
            why = TOO_SHORT
        elif text is not None and not is_required and is_common_word(text, _names(stored)):
            why = ORDINARY
        else:
            yield stored
            continue

        # Skipping the current DB_PASSWORD may leave copies of a secret unnoticed. Skipping PORT does not.
        is_secret = not stored.is_replaced and (
            is_required or any(classify_name(name, text or "") for name in _names(stored))
        )
        members = stored.members or ("",) * len(stored.refs)
        for ref, member in zip(stored.refs, members, strict=True):
            skipped_entries.append(SkippedEntry(ref, why, member, stored.is_replaced, is_secret))
        stored.value.wipe()


def _names(stored: StoredValue) -> list[str]:
    """The names of its members, or of its entries."""
    members = stored.members or ("",) * len(stored.refs)
    return [member or ref.name for ref, member in zip(stored.refs, members, strict=True)]


def _text(value: Secret) -> str | None:
    """A value that is short enough to be a word."""
    with value.bytes as view:
        return None if len(view) > MAX_ORDINARY_LENGTH else view.tobytes().decode("utf-8", "replace")


class _ValueSet:
    """Joins equal values, which it finds by a digest under a random key, instead of comparing each with each."""

    def __init__(self) -> None:
        self._key = os.urandom(32)
        self._found: dict[bytes, StoredValue] = {}

    def add(self, stored: StoredValue) -> None:
        """Add a value, or merge its entries into an equal one. A previous version never changes a current value."""
        with stored.value.bytes as view:
            digest = blake2b(view.tobytes().strip(), key=self._key).digest()  # white space around it is not secret
        existing = self._found.setdefault(digest, stored)
        if existing is stored:
            return
        stored.value.wipe()
        is_entry = NOT_STORES.keys().isdisjoint(stored.sources)  # otherwise it only repeats what is known
        if is_entry and stored.is_replaced == existing.is_replaced and stored.refs[0] not in existing.refs:
            members = (*(existing.members or ("",) * len(existing.refs)), *(stored.members or ("",)))
            self._found[digest] = existing._replace(
                refs=(*existing.refs, *stored.refs),
                members=members if any(members) else (),
                sources=(*existing.sources, *stored.sources),
            )

    def __iter__(self) -> Iterator[StoredValue]:
        return iter(self._found.values())


def _count_characters(value: Secret) -> int:
    """The number of code points between white space: of bytes that are not continuation bytes (UTF-8)."""
    with value.bytes as view:
        return sum(byte & 0xC0 != 0x80 for byte in view.tobytes().strip())
