"""`SplitKeyring`: the system keyring, with the services that ``fw store init --move-projects`` has put into the vault.

It has the keyring's name, so history, undo data and timers that were made before the move still belong to it.

Each moved service has one file in a directory (`registry.locate_moved_services`). Creating or deleting that file
switches the service. A service is in exactly one of the two places: the other is never searched.
"""

import builtins
import os
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import cached_property
from hashlib import blake2b
from typing import TYPE_CHECKING, Any, cast

from factorywager.flow import Deadline, Flow
from factorywager.model import Ref, Secret
from factorywager.model.ref import DEMO_SERVICE, HELPERS_SERVICE, is_reserved
from factorywager.model.secret import is_protected
from factorywager.model.standard_names import SERVICE
lazy from factorywager.system.files.private import make_private_directory, remove
lazy from factorywager.system.files.writing import create_atomically

from .limits import check_limits
from .store import Options, Store, Terms
lazy from .abilities import Diagnosis, Former
lazy from .full_entry import FullEntry
lazy from .snapshots import SnapshotWatch
lazy from .vault.wire import Mode

if TYPE_CHECKING:
    from factorywager.errors import StoreError
    from factorywager.model import Info

    from .abilities import Watch
    from .snapshots import Snapshot
    from .vault.store import VaultStore


def can_move(service: str) -> bool:
    """Whether a service may leave the keyring, even if a manifest names it: Bun and our own keys rely on the others."""
    return not (service in (SERVICE, HELPERS_SERVICE) or is_reserved(service) or service.startswith(DEMO_SERVICE))


class SplitKeyring:
    """Routes each service to the system keyring or, if it was moved, to the vault.

    Args:
        open_vault: called when a moved service is first used.
        directory: lists the moved services.
    """

    lasting = True

    def __init__(self, keyring: Store, open_vault: Callable[[], Store], directory: str) -> None:
        self.name = keyring.name
        self.keyring: Any = keyring
        self.directory = directory
        self._open_vault = open_vault
        self._planned_services: set[str] = set()
        self._offer_capabilities(keyring)

    def _offer_capabilities(self, keyring: Any) -> None:
        """Capabilities are detected by attribute, so this store has each only if the keyring does."""
        self.options = getattr(keyring, "options", ())
        self.reach = keyring.reach
        if hasattr(keyring, "wait_until_saved"):
            self.wait_until_saved = keyring.wait_until_saved
        if hasattr(keyring, "list_foreign"):
            self.list_foreign = keyring.list_foreign
            self.get_foreign = keyring.get_foreign
            self.delete_foreign = keyring.delete_foreign
        if hasattr(keyring, "create"):
            self.create = self._create
        if hasattr(keyring, "get_many"):
            self.get_many = self._get_many
        if hasattr(keyring, "set_each"):
            self.set_each = self._set_each
        if hasattr(keyring, "delete_many"):
            self.delete_many = self._delete_many
        if hasattr(keyring, "list_matching"):
            self.list_matching = self._list_matching
            self.list_modified = self._list_modified
            self.list_named = self._list_named
        if hasattr(keyring, "list_undated"):
            self.list_undated = self._list_undated
            self.list_selected = self._list_selected
        if hasattr(keyring, "check_writable"):
            self.check_writable = self._check_writable
        if hasattr(keyring, "watch"):
            self.watch = self._watch

    @cached_property
    def vault(self) -> VaultStore:
        return cast("VaultStore", self._open_vault())

    def close(self) -> None:
        self.keyring.close()
        if "vault" in vars(self):
            self.vault.close()

    # --- where a service is -------------------------------------------------------------------

    def is_moved(self, service: str) -> bool:
        try:
            os.stat(self._locate_mark(service))
        except FileNotFoundError:
            return False
        return True

    def switch(self, service: str, *, to_vault: bool) -> None:
        """Use the vault or the keyring for a service from now on. Its entries must be there already."""
        if to_vault:
            make_private_directory(self.directory)
            create_atomically(self._locate_mark(service), f"{service}\n".encode())
        else:
            remove(self._locate_mark(service))

    def claim_service(
        self, service: str, is_project: Callable[[str], bool], terms: Terms, *, dry_run: bool = False
    ) -> Flow[None]:
        """Use the vault for a service that has no entries yet, if it is a project's.

        Args:
            dry_run: do not switch the service, but check its writes as if it were switched.
        """
        self._planned_services.discard(service)
        if self.is_moved(service) or not (can_move(service) and os.path.isdir(self.directory) and is_project(service)):
            return
        if (yield from self.keyring.list(service, terms)) or (yield from self.vault.list(service, terms)):
            return
        if dry_run:
            self._planned_services.add(service)
        else:
            self.switch(service, to_vault=True)

    def _locate_mark(self, service: str) -> str:
        return f"{self.directory}{os.sep}{blake2b(service.encode(), digest_size=16).hexdigest()}"

    def _select_store(self, service: str) -> Any:
        return self.vault if self.is_moved(service) else self.keyring

    def _select_planned_store(self, service: str) -> Any:
        return self.vault if service in self._planned_services else self._select_store(service)

    # --- reading ------------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        return cast("Flow[Secret | None]", self._select_store(ref.service).get(ref, terms))

    def exists(self, ref: Ref, terms: Terms) -> Flow[bool]:
        return cast("Flow[bool]", self._select_store(ref.service).exists(ref, terms))

    def _get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Any:
        return self._select_store(service).get_many(service, names, terms)

    def list(self, service: str | None, terms: Terms) -> Flow[builtins.list[Info]]:
        if service is not None:
            return cast("builtins.list[Info]", (yield from self._select_store(service).list(service, terms)))
        return (yield from self._add_moved(self.keyring.list(None, terms), terms))

    def _list_undated(self, terms: Terms) -> Flow[builtins.list[Info]]:
        return self._add_moved(self.keyring.list_undated(terms), terms)

    def _list_selected(self, accepts: Callable[[str], bool], names: Collection[str], terms: Terms) -> Flow[Any]:
        return self._add_moved(self.keyring.list_selected(accepts, names, terms), terms)

    def _add_moved(self, listing: Flow[builtins.list[Info]], terms: Terms) -> Flow[builtins.list[Info]]:
        stayed = [info for info in (yield from listing) if not self.is_moved(info.service)]
        moved = [info for info in (yield from self.vault.list(None, terms)) if self.is_moved(info.service)]
        return sorted(stayed + moved, key=lambda info: (info.service, info.name))

    def _list_matching(self, service: str, accepts: Callable[[str], bool], terms: Terms) -> Flow[Any]:
        if not self.is_moved(service):
            return (yield from self.keyring.list_matching(service, accepts, terms))
        return [info for info in (yield from self.vault.list(service, terms)) if accepts(info.name)]

    def _list_modified(self, service: str, terms: Terms) -> Flow[Any]:
        if not self.is_moved(service):
            return (yield from self.keyring.list_modified(service, terms))
        return (yield from self.vault.list(service, terms))

    def _list_named(self, service: str, names: Collection[str], terms: Terms) -> Flow[Any]:
        if not self.is_moved(service):
            return (yield from self.keyring.list_named(service, names, terms))
        return [info for info in (yield from self.vault.list(service, terms)) if info.name in names]

    def _watch(self, service: str | None, terms: Terms) -> Flow[Watch]:
        if service is not None:
            return cast("Watch", (yield from self._select_store(service).watch(service, terms)))

        def take_snapshot() -> Flow[Snapshot]:
            infos = yield from self.list(None, Terms(Deadline(terms.deadline.seconds), terms.interactive))
            return {Ref(info.service, info.name): hash(info.modified) for info in infos}

        watch = SnapshotWatch(self.name, take_snapshot)
        yield from watch.start()
        return watch

    def examine(self, terms: Terms) -> Flow[builtins.list[Diagnosis]]:
        findings = [
            finding._replace(state="ok", hint=None) if "--move-projects" in (finding.hint or "") else finding
            for finding in (yield from self.keyring.examine(terms))
        ]
        return [*findings, Diagnosis("ok", "projects", "their secrets are in the vault")]

    # --- writing ------------------------------------------------------------------------------

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        if self.is_moved(ref.service):
            yield from self._write_to_vault(ref.service, {ref.name: value}, terms)
        else:
            yield from self.keyring.set(ref, value, terms, options)

    def _set_each(
        self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options
    ) -> Flow[Mapping[str, StoreError | None]]:
        if not self.is_moved(service):
            return dict((yield from self.keyring.set_each(service, values, terms, options)))
        yield from self._write_to_vault(service, values, terms)
        return dict.fromkeys(values)

    def _create(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[bool]:
        if self.is_moved(ref.service):
            yield from self._ensure_vault(terms)
        return bool((yield from self._select_store(ref.service).create(ref, value, terms, options)))

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        return cast("Flow[bool]", self._select_store(ref.service).delete(ref, terms))

    def _delete_many(self, service: str, names: Sequence[str], terms: Terms) -> Any:
        return self._select_store(service).delete_many(service, names, terms)

    def check_limits(self, ref: Ref, value: Secret) -> None:
        check_limits(self._select_planned_store(ref.service), ref, value)

    def _check_writable(self, service: str, values: Mapping[str, Secret], terms: Terms) -> Any:
        return self._select_planned_store(service).check_writable(service, values, terms)

    def _write_to_vault(self, service: str, values: Mapping[str, Secret], terms: Terms) -> Flow[None]:
        """Add no version to the vault's own history: `protect` and `purge` clean only the keyring's."""

        def replace(old: FullEntry | None, new: FullEntry) -> FullEntry:
            assert new.current is not None
            if old is None:
                return new
            return new._replace(created=old.created, former=() if is_protected(new.current.value) else old.former)

        yield from self._ensure_vault(terms)
        entries = [FullEntry(Ref(service, name), Former(value, None)) for name, value in values.items()]
        yield from self.vault.merge_entries(entries, replace, terms)

    def _ensure_vault(self, terms: Terms) -> Flow[None]:
        """If the vault was removed, do not let a write create one whose key is in a file."""
        return self.vault.admin.ensure(Mode.SEALED, terms)
