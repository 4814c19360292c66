"""Find the other entries that contain a password which is being rotated."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ...errors import CorruptError, StoreError
from ...matching.logins import contains_secret, list_contained_secrets
from ...model import Ref, Secret

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ...detection.login import Login
    from ...flow import Flow
    from ...operations import Operations


class Copies(NamedTuple):
    """Other entries than the rotated ones: those with the password that stops working, and with its replacement."""

    stale: set[Ref]
    updated: set[Ref]


def find_password_copies(
    stores: Iterable[Operations], refs: Sequence[Ref], old_values: Mapping[Ref, Secret], *, is_replaced: bool
) -> Flow[Copies]:
    """Search these stores without a prompt.

    Args:
        is_replaced: whether the old values stop working, and not the stored ones.
    """
    texts: list[tuple[Ref, str]] = []
    for store in stores:
        with suppress(StoreError):  # not every store can show all of its entries
            operations = store.internally(f"searched for copies of {refs[0].name}")
            found = yield from read_text_values(operations, refs[0].service, everywhere=store.name == "vault")
            texts += found.items()
    stored = [secret for ref, text in texts if ref == refs[0] for secret in list_contained_secrets(text)]
    old: list[Login] = []
    if refs[0] in old_values:
        with suppress(CorruptError):  # it is no text
            old = list_contained_secrets(Secret(old_values[refs[0]].bytes).reveal())
    others = [(ref, text) for ref, text in texts if ref not in refs]

    def find_entries(secrets: Sequence[Login]) -> set[Ref]:
        return {ref for ref, text in others if secrets and contains_secret(text, secrets)}

    if not is_replaced:
        return Copies(find_entries(stored), set())
    ending = [secret for secret in old if secret not in stored]
    return Copies(find_entries(ending), find_entries([secret for secret in stored if secret not in old]))


def strip_profile(service: str) -> str:
    """Return the service that this one would be a profile of, whether or not this checkout has that profile."""
    return service.rpartition("/")[0]


def read_text_values(operations: Operations, service: str, *, everywhere: bool) -> Flow[dict[Ref, str]]:
    """The values of a service's entries, or of all services' entries, that are text. Never prompts."""
    services = {service}
    if everywhere:
        services |= {info.service for info in (yield from operations.list(None))}
    texts = {}
    for each in sorted(services):
        stored = yield from operations.unprompted().get_readable(each)
        for name, value in stored.items():
            with suppress(CorruptError):
                texts[Ref(each, name)] = value.reveal()
            value.wipe()
    return texts
