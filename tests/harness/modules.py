"""`import_all`: load every module, before a test becomes a user who may not read where they are installed."""

import importlib
import pkgutil
from contextlib import suppress

import factorywager


def import_all() -> None:
    for module in pkgutil.walk_packages(factorywager.__path__, "factorywager."):
        if ".bench" not in module.name and ".testing" not in module.name and "__main__" not in module.name:
            with suppress(ImportError, AttributeError, OSError):  # another platform's
                importlib.import_module(module.name)
