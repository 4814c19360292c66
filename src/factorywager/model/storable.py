"""`require_storable`: reject values that a user may not store."""

import os
from typing import TYPE_CHECKING

from factorywager.errors import ArgumentValueError

from .ref import NUL_MESSAGE
from .utf8 import is_utf8

if TYPE_CHECKING:
    from .secret import Secret


class EmptyValueError(ArgumentValueError):
    """A value to store is empty."""


def require_storable(raw: Secret) -> Secret:
    """Return ``raw`` if every program that shares the store can read it; otherwise wipe it and raise.

    An empty value deletes in Bun's interface.  Here it is a mistake: the program at the other end of the pipe has
    probably failed.
    """
    problem: ArgumentValueError | None = None
    with raw.bytes as view:
        if not view:
            problem = EmptyValueError(
                "the value is empty; nothing was stored", hint="to delete a secret, run `fw delete NAME`"
            )
        elif not is_utf8(view):
            hint = (
                'encode binary data as base64 first; with `encoding = "base64"` in factorywager.toml, '
                "your app gets the original bytes"
            )
            if sorted(view[:2]) == [0xFE, 0xFF]:  # the byte-order mark
                how = "by saving it as UTF-8 in Notepad" if os.name == "nt" else "with `iconv -f UTF-16 -t UTF-8`"
                hint = f"convert it from UTF-16, for example {how}"
            problem = ArgumentValueError("the value is not valid UTF-8; nothing was stored", hint=hint)
        elif 0 in view:
            problem = ArgumentValueError(NUL_MESSAGE)

    if problem is not None:
        raw.wipe()
        raise problem
    return raw
