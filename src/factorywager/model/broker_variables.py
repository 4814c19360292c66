"""The format of `BROKER_ENV`, in which `fw agent run` lists the variables that it has given to its command."""

import json
import os
import zlib
from collections.abc import Collection, Mapping
from typing import Final

from factorywager.errors import CorruptError

from .named_tuple import NamedTuple
from .settings import BROKER_ENV

_MAX_VALUE_BYTES: Final = 2048  # bytes; Windows limits a variable to 32,767 characters


class BrokerVariables(NamedTuple):
    """The arguments of `pack_variables`. A value that is too long is only among the names."""

    values: dict[str, str]
    names: list[str]
    dummies: list[str]


def pack_variables(public: Mapping[bytes, bytes], others: Collection[bytes], dummies: Collection[bytes] = ()) -> bytes:
    """The value of `BROKER_ENV`.  It is hexadecimal, so that no agent mistakes it for a token.

    Args:
        public: variables that hold no secret.
        others: the names of the other variables that the command was given.
        dummies: the variables that stand for no value that the broker has.
    """
    values = {os.fsdecode(name): os.fsdecode(value) for name, value in public.items() if len(value) <= _MAX_VALUE_BYTES}
    names = sorted({*map(os.fsdecode, (*public, *others))} - values.keys())
    document = {"values": values, "names": names, "dummies": sorted(map(os.fsdecode, dummies))}
    return zlib.compress(json.dumps(document).encode()).hex().encode()


def unpack_variables(text: str | None) -> BrokerVariables:
    """Read a result of `pack_variables`.

    Raises:
        CorruptError: the text is not one.
    """
    if not text:
        return BrokerVariables({}, [], [])
    try:
        document = json.loads(zlib.decompress(bytes.fromhex(text)))
        # An agent that 2.0.0 has started may outlive the upgrade, and has no "dummies".
        return BrokerVariables(dict(document["values"]), list(document["names"]), list(document.get("dummies", ())))
    except ValueError, KeyError, TypeError, zlib.error:
        raise CorruptError(f"invalid value for {BROKER_ENV}", hint="unset it; only `fw agent run` sets it") from None


def list_dummy_variables(environment: Mapping[str, str]) -> list[str]:
    """Return the variables that still hold a dummy value. One that the caller has changed is the caller's own."""
    try:
        values, _, dummies = unpack_variables(environment.get(BROKER_ENV))
    except CorruptError:  # `fw agent run` has not set it, and so no dummy value either
        return []
    # The path of a value's file is chosen later, so it is not among the values.
    return [name for name in dummies if name in environment and values.get(name) in (None, environment[name])]
