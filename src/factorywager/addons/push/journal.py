"""`PushJournal`: keep the records true while a push writes, also if it fails or is killed."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...records.pushes import UNKNOWN, PushedSecret

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...project.local_values import LocalValue
    from ...records.pushes import PushRecord, PushRecords
    from .hosts.host import Listing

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

    def adopt_sibling_writes(self, variables: Mapping[str, LocalValue], listing: Listing | None) -> None:
        """Count a sibling's write as this target's own if it is of the same variable, or has the same value."""
        for sibling in self._siblings:
            for name, pushed in sibling.secrets.items():
                is_current = listing is not None and name in listing and listing[name] == pushed.stamp
                if name not in variables or not is_current:
                    continue
                if self._is_same_folder(sibling) or pushed.fingerprint == variables[name].fingerprint:
                    self.secrets[name] = pushed

    def save(self, changes: Mapping[str, PushedSecret | None]) -> None:
        """Replace what earlier calls saved by `secrets` with these changes. ``None`` removes a secret."""
        for sibling in self._siblings:
            shared = [name for name in changes if name in sibling.secrets]
            mirrored = {name: self._mirror_change(sibling, name, changes[name]) for name in shared}
            self._records.save(sibling._replace(secrets=_apply_changes(sibling.secrets, mirrored)))
        self._records.save(self._record._replace(secrets=_apply_changes(self.secrets, changes)))

    def _mirror_change(self, sibling: PushRecord, name: str, change: PushedSecret | None) -> PushedSecret | None:
        """Return what a sibling knows of a secret afterwards. Another app must not silently write its value back."""
        before = sibling.secrets[name]
        if self._is_same_folder(sibling) or (change is not None and change.fingerprint == before.fingerprint):
            return change
        return before._replace(fingerprint=UNKNOWN, stamp=_OVERWRITTEN)

    def _is_same_folder(self, sibling: PushRecord) -> bool:
        return sibling.target.folder == self._record.target.folder


def _apply_changes(
    secrets: Mapping[str, PushedSecret], changes: Mapping[str, PushedSecret | None]
) -> dict[str, PushedSecret]:
    return {name: pushed for name, pushed in {**secrets, **changes}.items() if pushed is not None}
