"""Find the variables of a push target that may still have an entry's old value. No host is contacted."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ...errors import NotFoundError
from ...model import Ref
from ...model.ref import variable_to_entry_name
from ...project.local_values import list_secret_inputs, read_local_values
from ...project.outcome import wipe_outcomes
from ...project.pushed_copies import list_from_shell
from ...records import keys
from ...stores.team.file import STORE

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ...flow import Flow
    from ...model import Secret
    from ...project.local_values import LocalValue
    from ...project.resolver import Resolver
    from ...records.pushes import PushedSecret, PushRecord


class DeployedValue(NamedTuple):
    """A variable on a host that is made of certain entries, or has the value of one.

    Attributes:
        inputs: those of the entries that it may have been made of.
        same: those whose given value is exactly what the host has.
        local: what a push would find now; ``None`` if that is not made of the entries.
    """

    name: str
    pushed: PushedSecret
    inputs: set[Ref]
    same: set[Ref]
    local: LocalValue | None

    @property
    def is_changed(self) -> bool:
        """Whether the host is not known to have the local value, also after a push that was not confirmed."""
        return self.local is not None and self.local.fingerprint != self.pushed.fingerprint

    @property
    def may_send(self) -> bool:
        """A value from the shell is never sent, and an inherited one only if the user has sent one before."""
        local = self.local
        if local is None or local.fingerprint is None:
            return False
        return local.origin == "profile" or local.origin == self.pushed.origin == "inherited"


def find_deployed_values(
    resolver: Resolver, record: PushRecord, refs: Collection[Ref], values: Mapping[Ref, Secret]
) -> Flow[list[DeployedValue]]:
    """Compare a target's record with these entries, and with these values of theirs. Nothing is unlocked.

    Args:
        resolver: that of the target's folder and profile.
    """
    if (key := (yield from keys.find(resolver.operations))) is None:
        raise NotFoundError("the store has no fingerprint key")
    try:
        wanted = set(refs)
        inputs = {name: list_pushed_entries(resolver, name, pushed) & wanted for name, pushed in record.secrets.items()}
        local = yield from read_local_values(
            resolver, [name for name in inputs if inputs[name]], key, list_from_shell(record)
        )
        wipe_outcomes({name: each.outcome for name, each in local.items()})
        fingerprints = {ref: key.compute_for_value(value) for ref, value in values.items()}
    finally:
        key.wipe()
    found = []
    for name, pushed in record.secrets.items():
        same = {ref for ref, fingerprint in fingerprints.items() if fingerprint == pushed.fingerprint}
        if name not in resolver.manifest.declarations and not inputs[name]:
            inputs[name] = guess_entries(resolver, name) & wanted
        if inputs[name] or same:
            found.append(DeployedValue(name, pushed, inputs[name], same, local.get(name)))
    return found


def list_pushed_entries(resolver: Resolver, name: str, pushed: PushedSecret) -> set[Ref]:
    """Return the entries that a pushed variable may have been made of."""
    manifest = resolver.manifest
    refs = {
        ref
        for declaration in map(manifest.declarations.__getitem__, list_secret_inputs(resolver, name))
        for item in declaration.chain
        if manifest.sources[item.source]["kind"] in ("store", STORE)
        for ref in manifest.list_refs(declaration, item.source, manifest.sources[item.source].get("service"))
    }
    return {ref for ref in refs if pushed.origin != "profile" or manifest.select_service(ref.service) == ref.service}


def guess_entries(resolver: Resolver, name: str) -> set[Ref]:
    """Return the usual entries of a variable that is no longer declared."""
    spellings = (name, variable_to_entry_name(name))
    return {Ref(service, spelling) for service in resolver.manifest.services for spelling in spellings}
