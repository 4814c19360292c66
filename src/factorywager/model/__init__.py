"""The core data types: `Ref`, `Secret`, `Info`, `Foreign`, `Version` and `Change`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .ref import Ref
from .secret import Secret

if TYPE_CHECKING:
    from .info import Change, ChangeKind, Foreign, Info, Version

__all__ = ["Change", "ChangeKind", "Foreign", "Info", "Ref", "Secret", "Version"]


def __getattr__(name: str) -> Any:
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from . import info  # not needed to read a secret

    value = globals()[name] = getattr(info, name)
    return value
