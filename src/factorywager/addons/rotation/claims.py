"""A lock in a shared store, so that only one machine at a time rotates a secret.

The journal's lock covers this machine only. So a rotation first claims the secret in the store itself, with an entry
that only one machine can create. The claim stays until the rotation has ended, and is checked before each step that
others would notice: a machine whose claim was taken over, because it seemed to be gone, stops. Claims never expire.
"""

import json
from typing import TYPE_CHECKING, Any, Final
lazy from platform import node

from factorywager.errors import ConflictError, UnavailableError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.ref import ROTATIONS_SERVICE
from factorywager.model.stored_format import StoredFormat

if TYPE_CHECKING:
    from factorywager.operations import Operations
    from factorywager.records.journal import Journal
    from factorywager.records.writer import JournalWriter

    from .record import RotationRecord

FORMAT: Final = StoredFormat("the rotation lock", 1)

# Each machine has its own copy of a team file until git merges them, so nothing can be claimed there.
_SHARED_STORES: Final = frozenset(
    {"openbao", "aws", "ssm", "gcp", "azure", "onepassword", "k8s", "doppler", "infisical"}
)


class RotationClaims:
    """The claims of one rotation to its entries; it needs none in a store that only this machine uses.

    Args:
        force: take them over from another machine.
    """

    def __init__(
        self,
        operations: Operations,
        writer: JournalWriter[RotationRecord],
        journal: Journal[RotationRecord],
        *,
        force: bool,
    ) -> None:
        self._operations = operations.internally("a rotation's claim").declared()
        self._writer = writer
        self._identity = journal.identity
        self._force = force
        shared = journal.items[0].refs if operations.name in _SHARED_STORES else ()
        self._refs = [Ref(ROTATIONS_SERVICE, f"{service}/{name}") for service, name in shared]

    def take(self) -> Flow[None]:
        """Claim the entries, unless this rotation has already claimed them.

        Raises:
            ConflictError: another machine has one of them.
        """
        for ref in self._refs:
            claim = _parse_claim((yield from self._operations.get_or_create(ref, self._build_claim)))
            if not self._is_own(claim) and (self._force or (yield from self._is_stale(claim))):
                yield from self._operations.set(ref, self._build_claim())
            elif not self._is_own(claim):
                raise ConflictError(
                    f"this secret is being rotated on {claim.get('machine', 'another machine')}; nothing was changed",
                    hint=f"wait for that rotation to finish, or, if the machine is gone, remove its lock with `fw "
                    f"delete --internal --service {ref.service} {ref.name}`",
                )

    def check(self) -> Flow[None]:
        """Check the claims, before a step that others would notice.

        Raises:
            ConflictError: a claim no longer belongs to this rotation.
        """
        for ref in self._refs:
            stored = yield from self._operations.get(ref)
            if stored is not None and self._is_own(_parse_claim(stored)):
                continue
            if not self._force:
                raise ConflictError(
                    "another machine has taken over the rotation of this secret, so this rotation was stopped",
                    hint="check the secret's current value, or continue anyway (force=True)",
                )
            yield from self._operations.set(ref, self._build_claim())

    def release(self) -> Flow[None]:
        """Delete the claims that still belong to this rotation."""
        for ref in self._refs:
            stored = yield from self._operations.get(ref)
            if stored is not None and self._is_own(_parse_claim(stored)):
                yield from self._operations.delete(ref)

    def _is_own(self, claim: dict[str, Any]) -> bool:
        return claim.get("rotation") == self._identity

    def _is_stale(self, claim: dict[str, Any]) -> Flow[bool]:
        """Whether a claim is left from a rotation of this machine that was killed at its very end."""
        if claim.get("ledger") != self._machine_id:
            return False
        unfinished = {journal.identity for journal in (yield from self._writer.journals()) if journal.is_unfinished}
        return claim.get("rotation") not in unfinished

    @property
    def _machine_id(self) -> str:
        """This machine's ID, derived from its journal key, which no other machine has."""
        return self._writer.fingerprints.compute("claim", b"")

    def _build_claim(self) -> Secret:
        return Secret(
            json.dumps(
                {
                    "format": FORMAT.number,
                    "rotation": self._identity,
                    "machine": node() or "another machine",
                    "ledger": self._machine_id,
                }
            )
        )


def _parse_claim(value: Secret) -> dict[str, Any]:
    """The contents of a claim; empty if it is damaged.

    Raises:
        ConflictError: a later version of the program wrote the claim, so it is another machine's.
    """
    try:
        claim = json.loads(value.reveal())
    except ValueError:
        return {}
    if not isinstance(claim, dict):
        return {}
    try:
        FORMAT.check_version(claim.get("format"))
    except UnavailableError as error:
        raise ConflictError(error.message, hint=error.hint) from None
    return claim
