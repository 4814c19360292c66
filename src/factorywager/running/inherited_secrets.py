"""Real values that a command behind the broker would otherwise inherit from its caller."""

from __future__ import annotations

import os
from collections.abc import Collection, Mapping
from typing import Final

from ..model.settings import HOOK_STATE
from .environment import spelled

_SHORTEST: Final = 16  # bytes; a shorter value, such as the password "postgres", may be in other variables by chance


def unload_hook(parent: Mapping[bytes, bytes], keep: Collection[str]) -> Mapping[bytes, bytes]:
    """Return the caller's environment as it was before the shell hook loaded any variable.

    They may be another project's: after ``cd ../other && fw run``, the hook has not run yet.

    Args:
        keep: variables that stay as they are.
    """
    if HOOK_STATE not in os.environ:
        return parent
    from .hook_state import HookState, hook_key

    state, key = HookState.read(os.environ[HOOK_STATE]), hook_key()
    made, former = dict(parent), state.former(key)
    for name in state.still_set(os.environ, key):
        if name not in keep:
            made.pop(spelled(name), None)
            if name in former:
                made[spelled(name)] = os.fsencode(former[name])
    return made


def replace_copies(variables: Mapping[bytes, bytes], placeholders: Mapping[bytes, bytes]) -> dict[bytes, bytes]:
    """Return those of the variables that contain a real value, with its placeholder instead.

    Args:
        placeholders: by real value.
    """
    changed: dict[bytes, bytes] = {}
    for real in sorted(placeholders, key=len, reverse=True):  # a URL before the password in it
        for name, value in {**variables, **changed}.items():
            if len(real) >= _SHORTEST and real in value:
                changed[name] = value.replace(real, placeholders[real])
    return changed
