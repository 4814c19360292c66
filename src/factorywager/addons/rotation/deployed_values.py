"""Find the variables of a push target that may still have an entry's old value. No host is contacted."""

from typing import TYPE_CHECKING, NamedTuple

from factorywager.errors import NotFoundError
from factorywager.model import Ref
from factorywager.model.ref import variable_to_entry_name
from factorywager.project.deployment.local_values import list_input_entries, read_local_values
from factorywager.project.deployment.pushed_copies import format_forget_command, format_push_command, list_from_shell
from factorywager.project.outcome import wipe_outcomes
from factorywager.records import keys

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from factorywager.flow import Flow
    from factorywager.model import Secret
    from factorywager.project.deployment.local_values import LocalValue
    from factorywager.project.resolver import Resolver
    from factorywager.records.pushes import PushedSecret, PushRecord


class DeployedValue(NamedTuple):
    """A variable on a host that is made of certain entries, or has the value of one.

    Attributes:
        inputs: those of the entries that it may have been made of.
        same: those whose given value is exactly what the host has.
        local: what a push would find now; ``None`` if that is not made of the entries in this checkout.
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

    wanted = set(refs)
    deployed = record.deployed
    try:
        current = {name: list_input_entries(resolver, name, pushed.origin) for name, pushed in deployed.items()}
        names = [name for name in deployed if current[name] & wanted]
        local = yield from read_local_values(resolver, names, key, list_from_shell(record))
        wipe_outcomes({name: local_value.outcome for name, local_value in local.items()})
        fingerprints = {ref: key.compute_for_value(value) for ref, value in values.items()}
    finally:
        key.wipe()

    variables = []
    for name, pushed in deployed.items():
        same = {ref for ref, fingerprint in fingerprints.items() if fingerprint == pushed.fingerprint}
        inputs = wanted & {*current[name], *record.entries.get(name, ())}
        if not (name in record.entries or name in resolver.manifest.declarations or current[name]):
            # 1.5.0 wrote the record, so it may have been built from any secret of the profile.
            service = resolver.manifest.select_service(resolver.manifest.service)
            inputs = {ref for ref in wanted if ref.service == service}
            inputs |= wanted & guess_entries(resolver, name)
        if inputs or same:
            variables.append(DeployedValue(name, pushed, inputs, same, local.get(name)))
    return variables


def advise_skipped(resolver: Resolver, record: PushRecord, names: Collection[str]) -> str:
    """Return a clause on how to release the variables that a push has left on the host."""
    only = [word for name in names for word in ("--only", name)]
    push = format_push_command(resolver, record.target, "--force", *only)
    forget = format_forget_command(resolver, record, *only)
    return (
        f"your push skipped {', '.join(names)} there, so run `{push}`, "
        f"or update it on the host yourself and run `{forget}`"
    )


def guess_entries(resolver: Resolver, name: str) -> set[Ref]:
    """Return the usual entries of a variable that is no longer declared."""
    spellings = (name, variable_to_entry_name(name))
    return {Ref(service, spelling) for service in resolver.manifest.services for spelling in spellings}
