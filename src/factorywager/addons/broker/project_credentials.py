"""The credentials and host policy of a project, for the broker of one run."""

import os
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cached_property
from typing import Any, Final

from factorywager.errors import FactoryWagerError
from factorywager.model.home import state_directory
from factorywager.project.location import MANIFEST_NAME
from factorywager.project.manifest.compiled import Manifest
from factorywager.project.manifest.requests import AllowedRequest

from .credential import BrokerCredential
from .hosts import HostPolicy, is_allowed, is_listed, list_allowed_hosts
lazy from .blocked_hosts import BlockedHosts
lazy from .project_reader import ProjectReader

# Seconds: a program may repeat a request that no rule allows, and the store need not be asked each time.
_MIN_READ_INTERVAL: Final = 2.0


class ProjectCredentials(HostPolicy):
    """A `CredentialSource` and `HostPolicy` that follows the project's manifest and store.

    Rules count if the project is allowed as it is now.  Until its user allows a change, the earlier state decides:
    which requests may carry a value, and which entry has it.

    With ``public_only`` in the handover, every public server passes.  Any other one must be in the project's
    ``hosts`` or in the document's ``extra_hosts``, which has the same form.

    Args:
        report: see `BlockedHosts`.
    """

    def __init__(self, report: int | None = None) -> None:
        self._report = report
        self._blocked: BlockedHosts | None = None
        self._blocked_lock = threading.Lock()

        self._watched: Sequence[str] = ()
        self._stamp: Sequence[int] = ()
        self._record_inode = 0
        self._first_manifest_time = 0

        self._lock = threading.Lock()
        self._store_lock = threading.Lock()  # separate, so that a store that hangs cannot keep a removed rule in effect
        self._read_at = float("-inf")
        self._are_values_outdated = False
        self._failures: dict[str, str] = {}  # by the step of `reload`
        self._cached: Sequence[BrokerCredential] = ()
        self._handover: Mapping[str, Any] = {}
        self._manifest = Manifest({})

    def receive(self, handover: Mapping[str, Any]) -> None:
        """Accept the handover from `run`: everything at first, and later updates such as a new lease's values."""
        with self._store_lock, self._lock:
            if not self._handover:
                self._handover = handover
                self._manifest = Manifest(handover["manifest"])
                allowed = os.path.join(state_directory() or "", "allowed")  # `Trust` renames its records into this
                self._watched = [allowed, os.path.join(handover["root"], MANIFEST_NAME)]
                self.has_changed()
                _, self._first_manifest_time = self._stamp
            self._cached = [
                BrokerCredential(name, mark, None if value is None else value.encode("latin-1"), self._get_rules(name))
                for name, (mark, value) in handover["credentials"].items()
            ]

    def get_cached(self) -> Sequence[BrokerCredential]:
        return self._cached

    def reload(self, *, only_if_changed: bool = False) -> Sequence[BrokerCredential]:
        with self._lock, self._note_failure("rules"):
            self._reload_rules()
        with self._store_lock:
            if self._should_read_values(only_if_changed=only_if_changed):
                with self._note_failure("values"):
                    self._reload_values()
        return self._cached

    @property
    def reload_failure(self) -> str:
        return self._failures.get("rules") or self._failures.get("values", "")

    def may_have_other_rules(self) -> bool:
        allowed_at, digests = self._handover["history"]
        try:
            if os.stat(self._handover.get("record") or "").st_mtime_ns != allowed_at:
                return True
        except OSError:
            return True
        if digests == [self._handover["digest"]]:  # no other state of the manifest could take effect
            return False
        # Another branch may have a manifest that the user allowed earlier.
        _, manifest_time = self._stamp
        return manifest_time != self._first_manifest_time

    @contextmanager
    def _note_failure(self, step: str) -> Iterator[None]:
        """Keep why a step failed until it succeeds. The error's own text could quote a file or a value."""
        try:
            yield
        except FactoryWagerError, OSError:
            self._failures[step] = "the manifest or its `fw allow` record cannot be read"
        except Exception as error:  # noqa: BLE001 - after an upgrade, late imports mix two versions and fail in any way
            self._failures[step] = f"{type(error).__name__}, perhaps after an upgrade"
        else:
            self._failures.pop(step, None)

    def _reload_rules(self) -> None:
        if not self._reader.reload():
            return
        self._manifest = self._reader.manifest
        self._cached = [credential._replace(requests=self._get_rules(credential.name)) for credential in self._cached]
        self._are_values_outdated = True  # a variable may have another entry now
        if self._blocked is not None:
            self._blocked.forget_allowed()

    def _should_read_values(self, *, only_if_changed: bool) -> bool:
        if self._are_values_outdated or "values" in self._failures:
            return True
        if only_if_changed:
            return False
        if any(credential.value is None for credential in self._cached):  # the user may have just stored it
            return True
        return time.monotonic() - self._read_at >= _MIN_READ_INTERVAL

    def _reload_values(self) -> None:
        self._are_values_outdated = False
        self._read_at = time.monotonic()
        try:
            values = self._reader.read_values([credential.name for credential in self._cached])
        except FactoryWagerError, OSError:  # a locked or unreachable store leaves the values as they were
            return
        with self._lock:
            self._cached = [old._replace(value=values.get(old.name, old.value)) for old in self._cached]

    def record_use(self, outcome: str, name: str, request: str) -> None:
        self._reader.record_use(outcome, name, request)

    def allows(self, host: str, port: int) -> bool:
        """Whether the project lets its programs reach a server that no rule names."""
        is_open = self._manifest.agents.get("others") != "refuse" and not self._handover["contained"]
        return is_open or self._handover.get("public_only") or is_listed(self.list_hosts(), host, port)

    def must_be_public(self, host: str, port: int) -> bool:
        return bool(self._handover.get("public_only")) and not is_listed(self.list_hosts(), host, port)

    def list_hosts(self) -> Sequence[str]:
        return list_allowed_hosts(self._manifest, self._handover)

    def has_changed(self) -> bool:
        before = (self._stamp, self._record_inode)
        self._stamp = [*map(_read_change_time, self._watched)]
        # The folder keeps its time if a record is replaced within the same tick of the file system's clock.
        self._record_inode = _read_inode(self._handover.get("record") or "")
        return before != (self._stamp, self._record_inode)

    def refresh(self) -> None:
        self.reload(only_if_changed=True)

    def record_blocked(self, host: str, port: int) -> str:
        values = [credential.value.decode("latin-1") for credential in self._cached if credential.value]
        return self._open_blocked().record(
            host, port, [*values, *(credential.placeholder for credential in self._cached)]
        )

    def report_closed_ports(self, ports: Sequence[int]) -> None:
        if ports:
            self._open_blocked().report_closed_ports(ports)

    def _open_blocked(self) -> BlockedHosts:
        with self._blocked_lock:
            self._blocked = self._blocked or BlockedHosts(self._handover["root"], self._report, self._is_allowed)
            return self._blocked

    def _is_allowed(self, host: str, port: int) -> bool:
        return is_allowed(
            self.list_hosts(), [rule for credential in self._cached for rule in credential.requests], host, port
        )

    def flush_records(self) -> None:
        """Write the pending records."""
        if "_reader" in self.__dict__:
            self._reader.flush_records()

    def close(self) -> None:
        if "_reader" in self.__dict__:
            self._reader.close()

    @cached_property
    def _reader(self) -> ProjectReader:
        """Made when it is first needed, so that the command need not wait for its imports."""
        return ProjectReader(self._handover)

    def _get_rules(self, name: str) -> Sequence[AllowedRequest]:
        declaration = self._manifest.declarations.get(name)
        return () if declaration is None else declaration.requests


def _read_change_time(path: str) -> int:
    try:
        return os.stat(path).st_mtime_ns
    except OSError:
        return 0


def _read_inode(path: str) -> int:
    try:
        return os.stat(path).st_ino
    except OSError:
        return 0
