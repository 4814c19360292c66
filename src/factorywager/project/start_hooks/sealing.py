"""Carry a changed value past a launcher, which must not read it, to the program below.

A start hook drops the secrets that `fw` delivered when it starts a launcher, and the program below asks again. That
would lose a value that was changed on the way, such as a test database's URL. It may be built from a secret, so the
hook encrypts it, and `fw` decrypts it for the program that asks.

A value's *tag* is the start of ``SHA-256(key + value)``. The mark has the tags of the delivered values, by which a hook
tells them from changed ones. A sealed value is ``${FW_SEALED_HEX}``: its tag, then the value XOR
``PBKDF2-HMAC-SHA-256(key, tag)``. That is the SIV construction, from what the standard libraries of both runtimes have.
start.cjs and factorywager_start.py have the other half.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from typing import Final

from ...errors import CorruptError
from ...model.digests import sha256
from ...model.home import start_hooks_directory
from ...model.settings import SEALED_PREFIX
from ..delivery_record import read_key

_TAG_BYTES: Final = 12


def load_sealing_key() -> bytes:
    """Return the key that the hooks read from ``hook/key`` in their directory. The first call creates it.

    Raises:
        AccessDeniedError, StorageFullError, PlatformError: the key cannot be read or created.
    """
    key = read_key(start_hooks_directory(), create=True)
    assert key is not None
    return key


def compute_tag(key: bytes, value: bytes) -> bytes:
    return sha256(key + value).digest()[:_TAG_BYTES]


def list_sealed(environment: Mapping[str, str]) -> list[str]:
    return [name for name, text in environment.items() if SEALED_PREFIX in text]


def unseal_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the values of the sealed variables.

    Raises:
        CorruptError: one was damaged, or sealed with another key.
    """
    return {name: _unseal_text(name, environment[name]) for name in list_sealed(environment)}


def _unseal_text(name: str, text: str) -> str:
    """A script below the launcher may have put the sealed value into a longer one."""
    from hashlib import pbkdf2_hmac

    key = load_sealing_key()
    start, *parts = text.split(SEALED_PREFIX)
    pieces = [start]
    for part in parts:
        match = re.match(r"((?:[0-9a-f]{2})+)\}", part)
        sealed = bytes.fromhex(match[1]) if match else b""
        tag = sealed[:_TAG_BYTES]
        encrypted = sealed[_TAG_BYTES:]
        stream = pbkdf2_hmac("sha256", key, tag, 1, len(encrypted) + 1)  # the length must not be 0
        value = bytes(byte ^ mask for byte, mask in zip(encrypted, stream, strict=False))
        if match is None or compute_tag(key, value) != tag:
            raise CorruptError(
                f"cannot decrypt the value of {name} that a start hook passed on",
                hint="start the outermost command again, or put `fw run --` before it",
            )
        pieces += [os.fsdecode(value), part[match.end() :]]
    return "".join(pieces)
