"""`PushJournal`: keep the records true while a push writes, also if it fails or is killed."""

from typing import TYPE_CHECKING, Final

from factorywager.records.pushes import UNKNOWN, PushedSecret

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from factorywager.model import Ref
    from factorywager.project.deployment.local_values import LocalValue
    from factorywager.records.pushes import PushRecord, PushRecords

    from .hosts.host import Listing
    from .plan import PushStep

_OVERWRITTEN: Final = "overwritten"  # a stamp that no host reports


class PushJournal:
    """The record of one target, and those of its siblings: the other targets with the same destination and profile.

    A sibling is either the same folder with other arguments, or another app of a monorepo.

    Attributes:
        secrets: what the destination had from this target before the push.
    """

    def __init__(self, records: PushRecords, record: PushRecord, siblings: Sequence[PushRecord]) -> None:
        self.secrets = dict(record.secrets)
        self._records = records
        self._record = record
        self._siblings = siblings
        self._entries: Mapping[str, Collection[Ref]] = {}

    def adopt_sibling_writes(self, variables: Mapping[str, LocalValue], listing: Listing | None) -> None:
        """Count a sibling's write as this target's own if it is of the same variable, or has the same value."""
        for sibling in self._siblings:
            for name, pushed in sibling.secrets.items():
                is_current = listing is not None and name in listing and listing[name] == pushed.stamp
                if name not in variables or not is_current:
                    continue
                if self._is_same_folder(sibling) or pushed.fingerprint == variables[name].fingerprint:
                    self.secrets[name] = pushed

    def note_plan(
        self,
        steps: Sequence[PushStep],
        variables: Mapping[str, LocalValue],
        entries: Mapping[str, Collection[Ref]],
        listing: Listing | None,
    ) -> None:
        """Have `save` record what a rotation needs: what each value is made of, and which ones the host keeps."""
        self._entries = entries
        on_host = listing or {}
        host_entries = dict(self._record.entries)
        # A rotation need not wait for a skipped secret that is gone from the host.
        skipped = {name: origin for name, origin in self._record.skipped.items() if name in on_host}

        for step in steps:
            name = step.name
            if name not in variables:
                continue

            if step.action == "unchanged":
                # The host has exactly the local value.
                host_entries[name] = entries[name]
                skipped.pop(name, None)
            elif step.action == "skip" and name in on_host:
                is_set_by_others = step.reason == "changed" or name not in self.secrets
                is_meant_for_host = step.is_outdated or variables[name].is_own
                if is_set_by_others and is_meant_for_host:
                    # The host's value is unknown, so it may be made of the earlier entries or of the current ones.
                    host_entries[name] = {*host_entries.get(name, ()), *entries[name]}
                    skipped[name] = variables[name].origin

        self._record = self._record._replace(entries=host_entries, skipped=skipped)

    def save(self, changes: Mapping[str, PushedSecret | None]) -> None:
        """Replace what earlier calls saved by `secrets` with these changes. ``None`` removes a secret."""
        for sibling in self._siblings:
            shared = [name for name in changes if name in sibling.secrets]
            mirrored = {name: self._mirror_change(sibling, name, changes[name]) for name in shared}
            self._save_record(sibling._replace(secrets=_apply_changes(sibling.secrets, mirrored)), changes)
        self._save_record(self._record._replace(secrets=_apply_changes(self.secrets, changes)), changes)

    def _save_record(self, record: PushRecord, changes: Mapping[str, PushedSecret | None]) -> None:
        entries = dict(record.entries)
        skipped = dict(record.skipped)
        for name, change in changes.items():
            is_certain = change is None or change.fingerprint != UNKNOWN
            if is_certain:
                skipped.pop(name, None)
            if name in self._entries:
                earlier = () if is_certain else entries.get(name, ())
                entries[name] = {*earlier, *self._entries[name]}
        self._records.save(record._replace(entries=entries, skipped=skipped))

    def _mirror_change(self, sibling: PushRecord, name: str, change: PushedSecret | None) -> PushedSecret | None:
        """Return what a sibling knows of a secret afterwards. Another app must not silently write its value back."""
        before = sibling.secrets[name]
        if self._is_same_folder(sibling) or (change is not None and change.fingerprint == before.fingerprint):
            return change
        return before._replace(fingerprint=UNKNOWN, stamp=_OVERWRITTEN)

    def _is_same_folder(self, sibling: PushRecord) -> bool:
        return sibling.target.folder == self._record.target.folder


def doubt_rival_writes(secrets: Mapping[str, PushedSecret], rival: PushRecord) -> dict[str, PushedSecret]:
    """Count a secret as unconfirmed if another profile has sent another value, to a host that cannot list its own."""
    doubted = dict(secrets)
    for name in rival.secrets.keys() & secrets.keys():
        if rival.secrets[name].fingerprint != secrets[name].fingerprint:
            doubted[name] = secrets[name]._replace(fingerprint=UNKNOWN)
    return doubted


def _apply_changes(
    secrets: Mapping[str, PushedSecret], changes: Mapping[str, PushedSecret | None]
) -> dict[str, PushedSecret]:
    return {name: pushed for name, pushed in {**secrets, **changes}.items() if pushed is not None}
