"""`HistoryStore`: adds previous versions and expiry dates to a store that supports neither."""

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final
lazy import datetime

from factorywager.errors import (
    AccessDeniedError,
    AmbiguousError,
    CorruptError,
    HistoryWarning,
    PlatformError,
    StoreError,
    understood,
    warn,
)
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.home import records_directory
from factorywager.model.ref import TEAM_KEYS_SERVICE, VAULT_KEYS_SERVICE, describe_store, is_reserved
from factorywager.stores.store import Options, Store, Terms
lazy from factorywager.model.info import Version, VersionAfterGap
lazy from factorywager.stores.abilities import no_version

from . import RECORD_KIND, get_expiry_marker_path, has_backdated, read_earliest_expiry
lazy from .archive import HistoryArchive

if TYPE_CHECKING:
    from factorywager.model.info import Info
    from factorywager.stores.abilities import Former, PreviousVersionRows

    from .archive import Backdate, ExpiryRecord

# The capabilities that the archive has no part in.
_FORWARDED_ATTRIBUTES: Final = ("options", "text_only", "check_writable", "list_undated")

# A date belongs to an earlier value if the entry was written later by more than this: some stores keep whole seconds.
_TIMESTAMP_TOLERANCE: Final = 2.0

# An unreadable value can still be replaced, but it cannot be archived.
_UNREADABLE: Final = (AccessDeniedError, AmbiguousError, CorruptError)


class HistoryStore:
    """Wraps a keyring with a `HistoryArchive`, for verbs that change a secret or read its history.

    Writing and deleting succeed even if the archive fails: then there is a `HistoryWarning`, or an error if an expiry
    date was given and is lost.

    Args:
        store: an OS keyring, which also keeps the archive's key.
        keeps_versions: whether to archive replaced values. Versions that are already archived can always be read and
            restored.

    Attributes:
        on_unsaved: called with the error before a value is replaced that could not be archived. It may raise.
    """

    keeps_expiry = True

    def __init__(self, store: Store, *, keeps_versions: bool) -> None:
        self._store = store
        self._keeps_versions = keeps_versions
        self.on_unsaved: Callable[[BaseException], None] | None = None

        # as attributes, where `isinstance` finds them: the wrapper has a capability only if the store has it
        attributes = vars(self)
        attributes.update(
            {attribute: getattr(store, attribute) for attribute in _FORWARDED_ATTRIBUTES if hasattr(store, attribute)}
        )
        for capability, method in (
            ("list", self._list),
            ("list_matching", self._list_matching),
            ("list_modified", self._list_modified),
            ("list_named", self._list_named),
            ("list_selected", self._list_selected),
            ("get_many", self._get_many),
            ("set_many", self._set_many),
            ("set_each", self._set_each),
            ("delete_many", self._delete_many),
        ):
            if hasattr(store, capability):
                attributes[capability] = method

    @property
    def name(self) -> str:
        return self._store.name

    # --- entries ------------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        value = yield from self._store.get(ref, terms)
        if value is not None:
            yield from self._apply_expiries(ref.service, {ref.name: value}, terms)
        return value

    def _get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[Any]:
        values = yield from self._untyped_store.get_many(service, names, terms)
        yield from self._apply_expiries(service, values, terms)
        return values

    def _list(self, service: str | None, terms: Terms) -> Flow[list[Info]]:
        return (yield from self._apply_dates((yield from self._untyped_store.list(service, terms)), terms))

    def _list_named(self, service: str, names: Collection[str], terms: Terms) -> Flow[list[Info]]:
        return (yield from self._apply_dates((yield from self._untyped_store.list_named(service, names, terms)), terms))

    def _list_selected(self, accepts: Callable[[str], bool], names: Collection[str], terms: Terms) -> Flow[list[Info]]:
        infos = yield from self._untyped_store.list_selected(accepts, names, terms)
        return (yield from self._apply_dates(infos, terms))

    def _apply_dates(self, infos: Sequence[Info], terms: Terms) -> Flow[list[Info]]:
        dates = yield from self._read_expiries(terms)
        infos = [info._replace(expires=_expiry(info, dates.get(Ref(info.service, info.name)))) for info in infos]
        return (yield from self._apply_backdates(infos, terms))

    def _list_matching(self, service: str, accepts: Callable[[str], bool], terms: Terms) -> Flow[list[Info]]:
        """Without expiry dates: it is for choosing an entry, and reading that one returns its date."""
        return (
            yield from self._apply_backdates(
                (yield from self._untyped_store.list_matching(service, accepts, terms)), terms
            )
        )

    def _list_modified(self, service: str, terms: Terms) -> Flow[list[Info]]:
        infos = yield from self._untyped_store.list_modified(service, terms)
        return (yield from self._apply_backdates(infos, terms))

    def _apply_backdates(self, infos: Sequence[Info], terms: Terms) -> Flow[list[Info]]:
        backdates = yield from self._read_backdates(terms)
        return [_apply_backdate(info, backdates.get(Ref(info.service, info.name))) for info in infos]

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        if self._keeps_versions:
            yield from self._archive_replaced(ref.service, {ref.name: value}, terms)
        yield from self._store.set(ref, value, terms, options._replace(expires=None))
        yield from self._update_dates(ref.service, (ref.name,), options.expires, terms)

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        deleted = yield from self._store.delete(ref, terms)
        yield from self._forget(ref.service, (ref.name,), terms)
        return deleted

    def _set_many(self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options) -> Flow[Any]:
        if self._keeps_versions:
            yield from self._archive_replaced(service, values, terms)
        yield from self._untyped_store.set_many(service, values, terms, options._replace(expires=None))
        yield from self._update_dates(service, tuple(values), options.expires, terms)

    def _set_each(self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options) -> Flow[Any]:
        if self._keeps_versions:
            yield from self._archive_replaced(service, values, terms)
        outcomes = yield from self._untyped_store.set_each(service, values, terms, options._replace(expires=None))
        stored = tuple(name for name, error in outcomes.items() if error is None)
        yield from self._update_dates(service, stored, options.expires, terms)
        return outcomes

    def _delete_many(self, service: str, names: Sequence[str], terms: Terms) -> Flow[None]:
        yield from self._untyped_store.delete_many(service, names, terms)
        yield from self._forget(service, names, terms)

    # --- versions -----------------------------------------------------------------------------

    def versions(self, ref: Ref, terms: Terms) -> Flow[list[Version]]:
        """The versions, oldest first; none is current if another program has deleted or emptied the entry."""
        history = yield from self._archive.read_history(ref, terms)
        versions = list(history.versions)
        try:
            try:
                value = yield from self._store.get(ref, terms)
            except CorruptError:
                if not versions:
                    raise
                value = None
            if value is None:
                return versions
            info = yield from self._info(ref, terms)
            if versions and versions[0].written is None and info is not None:
                versions[0] = versions[0]._replace(written=info.created)  # the first value is older than the history
            if value == history.latest:  # it was to be replaced, and was not
                last = versions.pop()
                versions.append(last._replace(current=True))
            else:
                written = (info and info.modified) or history.replaced
                kind = VersionAfterGap if history.has_gap_before(value) else Version
                versions.append(kind(versions[-1].number + 1 if versions else 1, written, True))
            value.wipe()
        finally:
            if history.latest is not None:
                history.latest.wipe()
        return versions

    def get_version(self, ref: Ref, number: int, terms: Terms) -> Flow[Secret | None]:
        previous = yield from self._archive.get(ref, number, terms)
        if previous is not None:
            return previous
        versions = yield from self.versions(ref, terms)
        if any(version.current and version.number == number for version in versions):
            return (yield from self._store.get(ref, terms))
        return None

    def former(self, service: str, names: Sequence[str], terms: Terms) -> Flow[PreviousVersionRows]:
        """See `HasFormer`.  The present value may be among them: it was to be replaced, and was not."""
        return self._archive.former(service, names, terms)

    def restore(self, ref: Ref, number: int, terms: Terms) -> Flow[None]:
        value = yield from self.get_version(ref, number, terms)
        if value is None:
            raise no_version(self.name, ref, number)
        try:
            info = yield from self._info(ref, terms)
            yield from self._archive_replaced(ref.service, {ref.name: value}, terms)
            yield from self._store.set(ref, value, terms, Options())
            yield from self._update_dates(ref.service, (ref.name,), info and info.expires, terms)
        finally:
            value.wipe()

    def inherit(self, ref: Ref, former: Sequence[Former], since: datetime.datetime | None, terms: Terms) -> Flow[None]:
        """See `TakesHistory`. Existing previous versions are carried over even if history is turned off."""
        if former:
            yield from self._archive.inherit(ref, former, terms)

    def arrange(self, ref: Ref, former: Sequence[Former], terms: Terms) -> Flow[None]:
        """Replace an entry's previous versions with exactly these, oldest first."""
        return self._archive.arrange(ref, former, terms)

    def backdate(self, ref: Ref, written: datetime.datetime, terms: Terms) -> Flow[None]:
        """Have lists and versions report this as the date of an entry's present value, until that is replaced."""
        return self._archive.backdate(ref.service, (ref.name,), written, terms)

    def close(self) -> None:
        """Close the archive; the store belongs to the code that opened it."""
        if "_archive" in vars(self):
            self._archive.close()

    # --- internals ----------------------------------------------------------------------------

    @property
    def _untyped_store(self) -> Any:
        """The store without its type, for capabilities that were checked earlier."""
        return self._store

    @cached_property
    def _archive(self) -> HistoryArchive:
        return HistoryArchive(records_directory(RECORD_KIND, self.name), self._store)

    def _archive_replaced(self, service: str, values: Mapping[str, Secret], terms: Terms) -> Flow[None]:
        """Keep the values that these replace, unless they are the same."""
        if is_reserved(service):
            return
        current = yield from self._read_current(service, list(values), terms)
        changed: dict[str, Secret] = {}
        try:
            changed = {name: value for name, value in current.items() if value != values[name]}
            if changed:
                yield from self._archive.keep(service, changed, terms, successors=values)
        except (StoreError, ImportError, OSError) as error:
            subject = Ref(service, next(iter(changed))) if len(changed) == 1 else f"{len(changed)} secrets in {service}"
            warn(f"could not save the previous version of {subject}: {understood(error)}", HistoryWarning)
            if self.on_unsaved is not None:
                self.on_unsaved(error)
        finally:
            for value in current.values():
                value.wipe()

    def _read_current(self, service: str, names: Sequence[str], terms: Terms) -> Flow[Mapping[str, Secret]]:
        if len(names) > 1 and hasattr(self._store, "get_many"):
            values: Mapping[str, Secret] = yield from self._untyped_store.get_many(service, names, terms)
            return values
        read: dict[str, Secret] = {}
        for name in names:
            try:
                value = yield from self._store.get(Ref(service, name), terms)
            except _UNREADABLE:
                continue
            if value is not None:
                read[name] = value
        return read

    def _forget(self, service: str, names: Sequence[str], terms: Terms) -> Flow[None]:
        """Remove the history of entries that are deleted, if there is any."""
        if is_reserved(service) or not self._has_archive():
            return
        try:
            yield from self._archive.forget(service, names, terms)
        except (StoreError, ImportError, OSError) as error:
            what = Ref(service, names[0]) if len(names) == 1 else f"{len(names)} secrets in {service}"
            warn(f"could not remove the previous versions of {what}: {understood(error)}", HistoryWarning)

    def _update_dates(
        self, service: str, names: Sequence[str], expires: datetime.datetime | None, terms: Terms
    ) -> Flow[None]:
        """Update the dates of entries that were just written."""
        if service == VAULT_KEYS_SERVICE:  # they have none, and a restore may be about to write the archive's own key
            return
        file = get_expiry_marker_path(self.name)
        if names and has_backdated(file) and (service == TEAM_KEYS_SERVICE or not is_reserved(service)):
            with suppress(StoreError, ImportError, OSError):  # the store's own date outdates the record a second later
                yield from self._archive.backdate(service, names, None, terms)
        if names and (expires is not None or read_earliest_expiry(file) is not None):
            yield from self._save_expiry(service, names, expires, terms)

    def _read_backdates(self, terms: Terms) -> Flow[Mapping[Ref, Backdate]]:
        if not has_backdated(get_expiry_marker_path(self.name)):
            return {}
        try:
            return (yield from self._archive.read_backdates(terms))
        except (StoreError, ImportError, OSError) as error:
            warn(f"cannot read the original dates of restored secrets: {understood(error)}", HistoryWarning)
            return {}

    def _save_expiry(
        self, service: str, names: Sequence[str], expires: datetime.datetime | None, terms: Terms
    ) -> Flow[None]:
        """Keep the expiry date of entries that were written, or remove it if they have none.

        Raises:
            StoreError: it cannot be kept.  A user who sets a date relies on the warning.
        """
        try:
            yield from self._archive.set_expiry(service, names, expires, terms)
        except (StoreError, ImportError, OSError) as error:
            reason = understood(error)
            if expires is not None:
                raise PlatformError(
                    f"the value was stored, but its expiry date could not be saved: {reason}",
                    hint=getattr(reason, "hint", None),
                ) from None
            what = Ref(service, names[0]) if len(names) == 1 else f"{len(names)} secrets in {service}"
            warn(f"could not remove the old expiry date of {what}: {reason}", HistoryWarning)

    def _apply_expiries(self, service: str, values: Mapping[str, Secret], terms: Terms) -> Flow[None]:
        """Give values that were read the dates on which they expired."""
        now = datetime.datetime.now(datetime.UTC)
        dates = yield from self._read_expiries(terms)
        if any((date := dates.get(Ref(service, name))) is not None and date.expires <= now for name in values):
            expires = {info.name: info.expires for info in (yield from self._list(service, terms))}
            for name, value in values.items():
                value.expires = expires.get(name)

    def _read_expiries(self, terms: Terms) -> Flow[Mapping[Ref, ExpiryRecord]]:
        if read_earliest_expiry(get_expiry_marker_path(self.name)) is None:
            return {}
        try:
            return (yield from self._archive.read_expiries(terms))
        except (StoreError, ImportError, OSError) as error:
            warn(f"cannot read the expiry dates for {describe_store(self.name)}: {understood(error)}", HistoryWarning)
            return {}

    def _has_archive(self) -> bool:
        """Whether there is an archive.  Opening it would take as long as opening the vault."""
        file = get_expiry_marker_path(self.name)
        return bool(file) and os.path.exists(f"{os.path.dirname(file)}{os.sep}vault.header")

    def _info(self, ref: Ref, terms: Terms) -> Flow[Info | None]:
        """The `Info` of the entry, if the store lists entries."""
        if not hasattr(self._store, "list"):
            return None
        infos = yield from self._list(ref.service, terms)
        return next((info for info in infos if info.name == ref.name), None)


def _apply_backdate(info: Info, date: Backdate | None) -> Info:
    """The entry with the original date of its value, unless another program has written it since it was restored."""
    if date is None or info.modified is None or info.modified > date.since:
        return info
    return info._replace(modified=date.written, created=info.created and min(info.created, date.written))


def _expiry(info: Info, date: ExpiryRecord | None) -> datetime.datetime | None:
    """The date, if it belongs to the present value."""
    if date is None or (
        info.modified is not None and (info.modified - date.since).total_seconds() > _TIMESTAMP_TOLERANCE
    ):
        return None
    return date.expires
