"""What each kind of operation (a *verb*) does with a store. Most are in `entries`.

A module is imported when one of its verbs is first used: all together would add 4 % to a `get`.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from . import entries, making, reading

__all__ = ["entries", "making", "reading"]


def __getattr__(name: str) -> Any:
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return import_module(f".{name}", __name__)  # which also makes it an attribute: this runs once for each
