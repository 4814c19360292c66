"""`AuditEvent`: an audit record with its decrypted names and its process, as exported to log collectors."""

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from factorywager.model import Ref
from factorywager.model.plurals import join_first

from .record import LogRecord

_MAX_SHOWN: Final = 3  # names of one event
_SUCCESS_OUTCOMES: Final = frozenset({"ok", "missing", "begun", "cached"})


class AuditEvent(NamedTuple):
    """A log record together with its log and its process.

    Attributes:
        log: the log's ID. With the record's number, it identifies the event globally.
        who: the log's description of the process.
    """

    log: str
    record: LogRecord
    who: Mapping[str, Any]

    @property
    def outcome(self) -> str:
        """The outcome; empty for operations on the log itself."""
        return str(self.record.members.get("end", ""))

    @property
    def failed(self) -> bool:
        return bool(self.outcome) and self.outcome not in _SUCCESS_OUTCOMES

    @property
    def service(self) -> str:
        """The service of the entries; empty if they are of several."""
        reads = {service for service, _, _ in self._subject.get("reads", ())}
        return str(self._subject.get("service") or (reads.pop() if len(reads) == 1 else ""))

    @property
    def names(self) -> list[str]:
        """The entries."""
        return [*self._direct_names, *(name for _, name, _ in self._subject.get("reads", ()))]

    @property
    def refs(self) -> list[Ref]:
        """The entries, each with its service: reads that the cache has answered may be of several."""
        reads = [Ref(service, name) for service, name, _ in self._subject.get("reads", ())]
        return [*(Ref(self.service, name) for name in self._direct_names), *reads]

    @property
    def entries_label(self) -> str:
        """The service and the entries, as people read them; of many, the first."""
        return "/".join(part for part in (self.service, join_first(self.names, _MAX_SHOWN)) if part)

    @property
    def purpose(self) -> str:
        return str(self._subject.get("for", ""))

    @property
    def reason(self) -> str:
        return str(self._subject.get("reason", ""))

    @property
    def program(self) -> str:
        """The program's name, with the command line's command."""
        program = str(self.who.get("program", "")).rpartition("/")[2]
        return f"{program} {self.record.members.get('by', '')}".strip()

    @property
    def seconds(self) -> float:
        """The duration; 0 if it is not known."""
        return float(self.record.members.get("us", 0)) / 1e6

    @property
    def _direct_names(self) -> list[str]:
        """The entries that were not read from the cache. For a restore, 1.4 and 1.5.0 wrote lists in their place."""
        return [name for name in self._subject.get("names", ()) if isinstance(name, str)]

    @property
    def _subject(self) -> Mapping[str, Any]:
        return self.record.members.get("of") or {}
