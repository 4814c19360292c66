"""Read several secrets of one service: in one call if the store supports it, else one by one.

This is separate from ``entries.py``, whose import of the capability protocols takes as long as reading fifty secrets.
"""

from collections.abc import Sequence
lazy import datetime

from factorywager.errors import ConflictError, CorruptError, ExpiredWarning, warn
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.partial_values import PartialValues
from factorywager.model.ref import format_ref_arguments
from factorywager.stores.store import Store, Terms

from . import list_entries

PER_SECRET_ERRORS = (ConflictError, CorruptError)  # errors that do not affect the other entries


def read_many(store: Store, terms: Terms, service: str, names: Sequence[str] | None) -> Flow[PartialValues[Secret]]:
    if hasattr(store, "get_many"):  # not isinstance of `ability.ReadsMany`, which takes as long as five secrets
        values: PartialValues[Secret] = PartialValues.of((yield from store.get_many(service, names, terms)))
    else:
        values = yield from _read_each(store, terms, service, names)
    for name, error in values.unreadable.items():
        error.store, error.service, error.name = store.name, service, name
    for name, value in values.items():
        if value.expires is not None:
            warn_if_expired(Ref(service, name), value.expires)
    return values


def _read_each(store: Store, terms: Terms, service: str, names: Sequence[str] | None) -> Flow[PartialValues[Secret]]:
    if names is None:
        names = [info.name for info in (yield from list_entries(store, terms, service))]
    values: PartialValues[Secret] = PartialValues()
    for name in names:
        try:
            value = yield from store.get(Ref(service, name), terms)
        except PER_SECRET_ERRORS as error:
            values.unreadable[name] = error
            continue
        if value is not None:
            values[name] = value
    return values


def warn_if_expired(ref: Ref, expires: datetime.datetime) -> None:
    if expires <= datetime.datetime.now(datetime.UTC):
        when = expires.isoformat(" ", "minutes").partition("+")[0]
        warn(
            f"{ref} expired on {when} UTC; store a new value with `fw set {format_ref_arguments(ref)}`", ExpiredWarning
        )
