"""`Checklist`: the secrets to replace after an incident, and the progress of each.

Starting a checklist records every value as leaked. Progress is then read from the leak records, so `fw set`,
`fw rotate` and `fw secret revoke` count too, and a killed command loses none of it.
"""

import json
from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING, Final, Literal

from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.reference import holds_reference
from factorywager.model.stored_format import StoredFormat
from factorywager.operations import leaks

if TYPE_CHECKING:
    from factorywager.operations import Operations

FORMAT: Final = StoredFormat("the incident checklist", 1)
_WHERE: Final = "an incident on this machine"

Step = Literal["replace", "revoke", "done", "ignored"]
# "unrecorded": the value could not be read yet, so its leak is not recorded.
_Mark = Literal["unrecorded", "recorded", "done", "ignored"]


class Checklist:
    """One store's checklist. It holds names only, and is kept with the leak records."""

    def __init__(self, operations: Operations, marks: dict[Ref, _Mark] | None = None) -> None:
        self._operations = operations
        self._marks = marks or {}

    @classmethod
    def load(cls, operations: Operations) -> Flow[Checklist]:
        """Return the latest checklist, or an empty one."""
        record = yield from leaks.read_checklist(operations)
        if record is None:
            return cls(operations)
        document = json.loads(record.reveal())
        FORMAT.check_version(document.get("format"))
        return cls(operations, {Ref(service, name): mark for service, name, mark in document["secrets"]})

    def find_new(self, service: str | None) -> Flow[list[Ref]]:
        """Return the secrets that the checklist lacks, in one service or in all. A reference is not a secret."""
        known = {ref.service for ref in self._marks}  # whatever was added to these since is a new value
        infos = yield from self._operations.list(service)
        refs = sorted(Ref(info.service, info.name) for info in infos if info.service not in known)
        references = yield from self._read(refs)
        return [ref for ref in refs if not references.get(ref)]

    def add(self, refs: Iterable[Ref]) -> Flow[None]:
        """Add secrets; `record_leaks` does the rest."""
        self._marks |= dict.fromkeys(refs, "unrecorded")
        yield from self._save()

    def record_leaks(self, now: int) -> Flow[None]:
        """Record the current values of the added secrets as leaked, if they can be read."""
        readable = yield from self._read([ref for ref, mark in self._marks.items() if mark == "unrecorded"])
        if readable:
            yield from leaks.record_leaks(self._operations, dict.fromkeys(readable, _WHERE), now)
            self._marks |= dict.fromkeys(readable, "recorded")
            yield from self._save()

    def read_steps(self) -> Flow[dict[Ref, Step]]:
        """Return the next step for each secret."""
        all_leaks = yield from leaks.list_leaks(self._operations)
        leaks_by_ref: dict[Ref, list[leaks.Leak]] = {}
        for leak in all_leaks:
            leaks_by_ref.setdefault(leak.ref, []).append(leak)

        steps: dict[Ref, Step] = {}
        for ref, mark in sorted(self._marks.items()):
            steps[ref] = yield from self._read_step(ref, mark, leaks_by_ref.get(ref, []))
        return steps

    def _read_step(self, ref: Ref, mark: _Mark, recorded: Collection[leaks.Leak]) -> Flow[Step]:
        if mark == "done" or mark == "ignored":  # noqa: PLR1714 - mypy narrows only this form
            return mark

        # No record shows the progress if the value could not be read, or if `fw secret purge` has removed the records.
        if mark == "unrecorded" or not recorded:
            is_stored = yield from self._operations.exists(ref)
            return "replace" if is_stored else "revoke"

        unrevoked = [leak for leak in recorded if not leak.is_revoked]
        if not unrevoked:
            return "done"
        is_still_stored = any(leak.is_current for leak in unrevoked)
        return "replace" if is_still_stored else "revoke"

    def finish(self, refs: Collection[Ref]) -> Flow[None]:
        """Tick secrets off for good, so that a later leak of one does not reopen this checklist."""
        if any(self._marks[ref] != "done" for ref in refs):
            self._marks |= dict.fromkeys(refs, "done")
            yield from self._save()

    def ignore(self, ref: Ref) -> Flow[None]:
        """Tick off a value that is not a secret."""
        self._marks[ref] = "ignored"
        yield from self._save()
        yield from leaks.delete_leak_records(self._operations, ref)

    def _read(self, refs: Collection[Ref]) -> Flow[dict[Ref, bool]]:
        """Return whether each readable value is a reference."""
        names: dict[str, list[str]] = {}
        for ref in refs:
            names.setdefault(ref.service, []).append(ref.name)

        is_reference = {}
        for service, service_names in names.items():
            for name, value in (yield from self._operations.stored().get_readable(service, service_names)).items():
                is_reference[Ref(service, name)] = holds_reference(value)
                value.wipe()
        return is_reference

    def _save(self) -> Flow[None]:
        document = {"format": FORMAT.number, "secrets": [[*ref, mark] for ref, mark in self._marks.items()]}
        return leaks.write_checklist(self._operations, Secret(json.dumps(document)))
