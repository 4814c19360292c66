"""Find this machine's local store while a forwarded store is active.

The forwarded store replaces it for the user's secrets only. FactoryWager's own keys and undo data, and the credentials
that this machine already has, stay in this machine's store.
"""

import os

from factorywager.model.settings import FORWARDED_STORE, STORE, Settings
from factorywager.stores.default_store import list_used_stores
from factorywager.stores.provider import AUTO


def find_local_store(settings: Settings, *, create: bool = False) -> str | None:
    """Return the value of ``--store`` for this machine's store, if the socket hides one. Opens no store.

    Args:
        create: whether a machine that has never used a store gets its default one.
    """
    if settings.find(STORE) != (FORWARDED_STORE, "environment"):
        return None
    named = os.environ.get(STORE.variable, AUTO)
    if named not in ("", AUTO, FORWARDED_STORE):
        return named
    return AUTO if create or list_used_stores(settings) else None
