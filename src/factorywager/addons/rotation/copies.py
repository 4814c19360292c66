"""Find the other entries that contain a password which is being rotated."""

from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from factorywager.errors import CorruptError, StoreError
from factorywager.matching.logins import contains_secret, list_contained_secrets
from factorywager.model import Ref, Secret

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from factorywager.detection.login import Login
    from factorywager.flow import Flow
    from factorywager.operations import Operations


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
    rotated = refs[0]  # the entry whose value the driver knows
    texts = yield from _read_stores(stores, rotated)
    others = [(ref, text) for ref, text in texts if ref not in refs]

    stored = [secret for ref, text in texts if ref == rotated for secret in list_contained_secrets(text)]
    old: list[Login] = []
    if rotated in old_values:
        with suppress(CorruptError):  # the value is not text
            old = list_contained_secrets(Secret(old_values[rotated].bytes).reveal())

    if not is_replaced:
        return Copies(stale=_select_containing(others, stored), updated=set())

    # A secret that both values have, such as a document's second password, is not being rotated.
    removed = [secret for secret in old if secret not in stored]
    added = [secret for secret in stored if secret not in old]
    return Copies(stale=_select_containing(others, removed), updated=_select_containing(others, added))


def _read_stores(stores: Iterable[Operations], rotated: Ref) -> Flow[list[tuple[Ref, str]]]:
    """Return the values in the rotated entry's service, and all those in the vault."""
    texts: list[tuple[Ref, str]] = []
    for store in stores:
        with suppress(StoreError):  # not every store can show all of its entries
            operations = store.internally(f"searched for copies of {rotated.name}")
            values = yield from read_text_values(operations, rotated.service, everywhere=store.name == "vault")
            texts += values.items()
    return texts


def _select_containing(texts: Iterable[tuple[Ref, str]], secrets: Sequence[Login]) -> set[Ref]:
    """Return the entries that contain one of these secrets."""
    if not secrets:
        return set()
    return {ref for ref, text in texts if contains_secret(text, secrets)}


def strip_profile(service: str) -> str:
    """Return the service that this one would be a profile of, whether or not this checkout has that profile."""
    return service.rpartition("/")[0]


def group_by_service(refs: Iterable[Ref]) -> dict[str, list[str]]:
    """Return the names of these entries, because a store reads and writes one service at a time."""
    names: dict[str, list[str]] = {}
    for ref in refs:
        names.setdefault(ref.service, []).append(ref.name)
    return names


def read_stored(operations: Operations, refs: Iterable[Ref]) -> Flow[dict[Ref, Secret]]:
    """Return the values of those entries that exist."""
    stored: dict[Ref, Secret] = {}
    for service, names in group_by_service(refs).items():
        values = yield from operations.get_many(service, names)
        stored |= {Ref(service, name): value for name, value in values.items()}
    return stored


def list_protected(operations: Operations, refs: Iterable[Ref]) -> Flow[list[Ref]]:
    """Return those of the entries that are protected."""
    protected = []
    for service, names in group_by_service(refs).items():
        protected += [Ref(service, name) for name in (yield from operations.find_protected(service, names))]
    return protected


def read_text_values(operations: Operations, service: str, *, everywhere: bool) -> Flow[dict[Ref, str]]:
    """The values of a service's entries, or of all services' entries, that are text. Never prompts."""
    services = {service}
    if everywhere:
        services |= {info.service for info in (yield from operations.list(None))}
    texts = {}
    for service_name in sorted(services):
        stored = yield from operations.unprompted().get_readable(service_name)
        for name, value in stored.items():
            with suppress(CorruptError):
                texts[Ref(service_name, name)] = value.reveal()
            value.wipe()
    return texts
