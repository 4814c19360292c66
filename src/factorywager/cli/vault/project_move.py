"""`ProjectMove`: move services from the keyring into the vault, or back (see `SplitKeyring`).

A service is copied, read back and switched before its originals are deleted, so an interrupted move can be repeated.
Values are moved in their stored form and keep their dates. Previous versions stay where they are, with the keyring's.
"""

from collections.abc import Mapping
from contextlib import closing, suppress
from typing import Any

from factorywager.errors import (
    AccessDeniedError,
    ConflictError,
    InteractionNotAllowedError,
    NotFoundError,
    PlatformError,
    TooLongError,
)
from factorywager.flow import Flow
from factorywager.middleware.history.store import HistoryStore
from factorywager.model import Info, Ref, Secret
from factorywager.model.operation import Verb
from factorywager.model.shell import quote_argument
from factorywager.operations import Operations
from factorywager.stores.abilities import Former
from factorywager.stores.full_entry import FullEntry
from factorywager.stores.keychain.translate import format_delete_command
from factorywager.stores.limits import check_limits
from factorywager.stores.saving import wait_until_saved
from factorywager.stores.split import SplitKeyring
from factorywager.stores.store import Options


class ProjectMove:
    """Moves services between the keyring and the vault, in one direction.

    Args:
        operations: the `Operations` that wrap ``store``.

    Attributes:
        undeleted_refs: the originals that were not deleted. Nothing reads them any more.
    """

    def __init__(self, store: SplitKeyring, operations: Operations, *, to_vault: bool) -> None:
        self.undeleted_refs: list[Ref] = []
        self._store = store
        self._operations = operations
        self._terms = operations.terms  # each step has the whole timeout
        self._to_vault = to_vault
        self._source: Any = store.keyring if to_vault else store.vault
        self._target: Any = store.vault if to_vault else store.keyring

    def is_switched(self, service: str) -> bool:
        return self._store.is_moved(service) == self._to_vault

    def move(self, service: str) -> Flow[None]:
        """Move one service, or finish an earlier move of it.

        Raises:
            ConflictError: the target has other entries in this service; it was not switched.
        """
        return self._operations.administer(Verb.INIT, lambda *_: self._move(service), service)

    def _move(self, service: str) -> Flow[None]:
        infos = yield from self._list(self._source, service)
        values: dict[Ref, Secret] = {}
        try:
            for ref in infos:
                if (value := (yield from self._source.get(ref, self._terms()))) is not None:
                    values[ref] = value

            if not self.is_switched(service):
                if values or not self._to_vault:  # otherwise the project was in the vault all along
                    yield from self._check_target(service, values)
                    yield from self._copy(service, values, infos)
                    yield from wait_until_saved(self._target, self._terms())
                if (yield from self._list(self._source, service)) != infos:
                    raise ConflictError("another program changed a secret during the move", hint="try again")
                self._store.switch(service, to_vault=self._to_vault)

            yield from self._delete_originals(service, values, infos)
        finally:
            for value in values.values():
                value.wipe()

    def _list(self, store: Any, service: str) -> Flow[dict[Ref, Info]]:
        return {Ref(service, info.name): info for info in (yield from store.list(service, self._terms()))}

    def _has(self, store: Any, ref: Ref, value: Secret | None, *, may_prompt: bool = True) -> Flow[bool]:
        terms = self._terms()
        stored_value = yield from store.get(ref, terms._replace(interactive=terms.interactive and may_prompt))
        if stored_value is None:
            return False
        try:
            return bool(stored_value == value)
        finally:
            stored_value.wipe()

    def _check_target(self, service: str, values: Mapping[Ref, Secret]) -> Flow[None]:
        for ref in (yield from self._list(self._target, service)):
            if not (yield from self._has(self._target, ref, values.get(ref))):
                place = "vault" if self._to_vault else "keyring"
                raise ConflictError(
                    f"the {place} has its own value of {ref}, which is not in use, so {service} was not moved",
                    hint=f"if you do not need that value, {describe_deletion(self._target.name, ref)}; then try again",
                )

    def _copy(self, service: str, values: Mapping[Ref, Secret], infos: Mapping[Ref, Info]) -> Flow[None]:
        if self._to_vault:
            full_entries = [
                FullEntry(ref, Former(value, infos[ref].modified), created=infos[ref].created)
                for ref, value in values.items()
            ]
            yield from self._target.merge_entries(
                full_entries, lambda old, new: new if old is None else None, self._terms()
            )
        else:  # a keyring dates each write itself, so its history has to keep the real dates
            self._check_keyring_limits(values)
            with closing(HistoryStore(self._store, keeps_versions=False)) as history_store:
                dated = yield from self._list(history_store, service)
            with closing(HistoryStore(self._target, keeps_versions=False)) as target:
                for ref, value in values.items():
                    yield from target.set(ref, value, self._terms(), Options(dated[ref].expires))
                    if (written := dated[ref].modified) is not None:
                        yield from target.backdate(ref, written, self._terms())

        for ref, value in values.items():
            if not (yield from self._has(self._target, ref, value)):
                raise PlatformError(f"the copy of {ref} differs from the original, so {service} was not moved")

    def _check_keyring_limits(self, values: Mapping[Ref, Secret]) -> None:
        for ref, value in values.items():
            try:
                check_limits(self._target, ref, value)
            except TooLongError as error:
                raise TooLongError(
                    f"{ref.service} stays in the vault, because the keyring cannot hold {ref.name}: {error.message}",
                    hint="leave it there, or delete that secret and try again",
                ) from None

    def _delete_originals(self, service: str, values: Mapping[Ref, Secret], infos: Mapping[Ref, Info]) -> Flow[None]:
        """Delete each original that is unchanged, and whose value the target has."""
        for ref, info in (yield from self._list(self._source, service)).items():
            is_copied = info == infos.get(ref) and (yield from self._has(self._target, ref, values.get(ref)))
            if not self._to_vault:  # `--store vault` has added versions that the keyring's history lacks
                is_copied = is_copied and len((yield from self._source.versions(ref, self._terms()))) == 1
            with suppress(InteractionNotAllowedError):  # dates are whole seconds, but this is not worth a second dialog
                is_copied = is_copied and (yield from self._has(self._source, ref, values[ref], may_prompt=False))
            with suppress(AccessDeniedError, NotFoundError):  # macOS: another application created it
                if is_copied:
                    yield from self._source.delete(ref, self._terms())
                    continue
            self.undeleted_refs.append(ref)


def describe_deletion(store: str, ref: Ref) -> str:
    """Return how to delete an entry that is not in use, which a plain `fw delete` does not reach."""
    service, name = map(quote_argument, ref)
    if store == "vault":
        return f"run `fw delete --store vault --service {service} {name}`"
    if store == "keychain":
        return f"run `{format_delete_command(ref)}`"
    return "delete it in your keyring's app"
