"""`ProjectReader`: reads a project's rules and values again while its program runs, and records their use."""

import os
import sys
import threading
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any, Final

from factorywager.errors import FactoryWagerError
from factorywager.flow.blocking import run
from factorywager.model import Ref, __version__
from factorywager.model.operation import Caller
from factorywager.model.settings import Settings
from factorywager.operations import Operations, make_offline_middleware
from factorywager.project.manifest.compiled import Manifest
from factorywager.project.outcome import ValueStatus, wipe_outcomes
from factorywager.project.project import Project, load_project, open_manifest
from factorywager.project.resolver import Resolver
from factorywager.project.trust import Trust
from factorywager.stores.registry import PROVIDERS

from .usage_log import RuleUsageLog
from .use_records import UseRecorder

_MIN_WRITE_INTERVAL: Final = 1.0  # seconds; one use takes as long to record as its whole request
_MISSING: Final = (ValueStatus.MISSING_REQUIRED, ValueStatus.MISSING_OPTIONAL)


class ProjectReader:
    """The project and the store of one run.

    Args:
        handover: the project as its user has allowed it, and the options for reading its values again.
    """

    def __init__(self, handover: Mapping[str, Any]) -> None:
        sys.argv[:1] = [handover["program"]]  # so the audit log names this process
        self._profiles: Sequence[str] = handover["profiles"]
        self._directory: str = handover["directory"]
        manifest = open_manifest(handover["manifest"], self._directory)
        self._project = Project(handover["root"], manifest, handover["digest"], ())
        self._is_sandboxed = bool(handover.get("contained"))
        # As of the start of the run. This object is made later, perhaps because the user has just allowed a change.
        self._allowed_at, self._known_digests = handover["history"]
        self._checked_at: int = self._allowed_at  # the latest `fw allow` after which the manifest could be read

        self._settings = Settings.current(**handover["flags"])
        seconds = self._settings.offline
        self.operations = Operations(
            PROVIDERS.select_store(self._settings),
            timeout=handover["timeout"],
            offline=None if seconds is None else make_offline_middleware(seconds, is_enabled=True),
            caller=Caller("factorywager", "run", self._settings.reason, handover["purpose"]),
        )

        self._uses = RuleUsageLog(self._project.root)
        self._lock = threading.Lock()
        self._unwritten: Counter[tuple[str, str]] = Counter()  # uses, by name and request
        self._callers_first = bool(handover.get("callers_first"))
        self._written_at = float("-inf")
        self.records = UseRecorder(handover["store"], handover["purpose"])

    @property
    def manifest(self) -> Manifest:
        return self._project.manifest

    def reload(self) -> bool:
        """Reload the project if the user has allowed its current state. Returns whether it changed.

        Raises:
            FactoryWagerError, OSError: the user may have allowed other rules, and they cannot be read.
        """
        allowed_at, digests = Trust().read_history(self._project)
        try:
            project = load_project(self._directory, self._profiles, os.environ, __version__)
        except FactoryWagerError, OSError:
            if allowed_at == self._checked_at:  # an unfinished edit or another branch, which nobody has allowed
                return False
            raise
        self._checked_at = allowed_at

        if project.digest == self._project.digest or not Trust().is_allowed(project):
            return False
        # A sandboxed command can edit the manifest, and so bring back rules that the user allowed and then removed.
        if self._is_sandboxed and not self._is_newly_allowed(project, allowed_at, digests):
            return False

        self._allowed_at, self._known_digests = allowed_at, digests
        self._project = project
        return True

    def _is_newly_allowed(self, project: Project, allowed_at: int, digests: Sequence[str]) -> bool:
        """Whether the user has allowed this state since the current rules took effect."""
        if allowed_at == self._allowed_at or project.digest not in digests:
            return False
        if self._known_digests is None:  # the record was unreadable, so any earlier state may have a removed rule
            return project.digest == digests[-1]
        return project.digest == digests[-1] or project.digest not in self._known_digests

    def read_values(self, names: Sequence[str]) -> Mapping[str, bytes | None]:
        """The values as they are now, ``None`` for one that is not stored; without those that cannot be read now."""
        declared = self.manifest.declarations
        resolver = Resolver(
            self._project,
            self.operations,
            environment=os.environ,
            timeout=self.operations.timeout,
            allowed=lambda: Trust().is_allowed(self._project),
            settings=self._settings,
        )

        known = [name for name in names if name in declared]
        outcomes = run(resolver.resolve_all(known, callers_first=self._callers_first, files_first=True))
        try:
            values: dict[str, bytes | None] = {}
            for name, outcome in outcomes.items():
                if outcome.value is not None:
                    with outcome.value.lease() as view:
                        values[name] = bytes(view)
                elif outcome.status in _MISSING:
                    values[name] = None
            return values
        finally:
            wipe_outcomes(outcomes)
            resolver.close()

    def record_use(self, outcome: str, name: str, request: str) -> None:
        if outcome == "untrusted":
            self._uses.record("untrusted", name, request)
            return
        declaration = self.manifest.declarations.get(name)
        if outcome != "used":
            self._uses.record("refused", name, request, () if declaration is None else declaration.requests)
            return
        if declaration is not None:
            entry = Ref(self.manifest.find_home_service(name), declaration.entry)
            self.records.count(entry, request.rpartition(" ")[2].partition("/")[0].partition("?")[0])
        with self._lock:
            self._unwritten[name, request] += 1
        if time.monotonic() - self._written_at >= _MIN_WRITE_INTERVAL:
            self._write()

    def flush_records(self) -> None:
        """Write the pending usage records."""
        self._write()
        self.records.flush()

    def close(self) -> None:
        self.flush_records()
        self.operations.close()

    def _write(self) -> None:
        with self._lock:
            uses, self._unwritten, self._written_at = self._unwritten, Counter(), time.monotonic()
        for (name, request), times in uses.items():
            declaration = self.manifest.declarations.get(name)
            rules = () if declaration is None else declaration.requests
            self._uses.record("used", name, request, rules, times=times)
