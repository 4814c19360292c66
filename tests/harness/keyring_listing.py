"""Runs `fw` as if any keyring were large, and logs its lookups: ``keyring_listing complete|partial LOG WORD...``.

With ``complete``, the keyring offers no partial listings of the whole store.
"""

import runpy
import sys
from collections.abc import Callable
from functools import partial
from typing import TextIO

from factorywager.stores.secret_service import listing, messages
from factorywager.stores.secret_service.store import SecretServiceStore


def _log_call(log: TextIO, function: Callable[[object], object], argument: object) -> object:
    print(function.__name__, file=log, flush=True)
    return function(argument)


def main() -> None:
    listing._FEW_ITEMS = 0
    if sys.argv.pop(1) == "complete":
        del SecretServiceStore.list_selected, SecretServiceStore.list_undated
    with open(sys.argv.pop(1), "w") as log:
        for name in ("item_properties", "item_attributes", "search"):
            setattr(messages, name, partial(_log_call, log, getattr(messages, name)))
        runpy.run_module("factorywager", run_name="__main__")


if __name__ == "__main__":
    main()
