"""Decrypt age files (https://age-encryption.org/v1) with the ``age`` program."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ...errors import AuthenticationError, PlatformError
from ...flow import Deadline, Flow
from ...model import Secret
from ...transports.processes import Command, Finished, Run, find

BEGINS: Final = (b"age-encryption.org/v1", b"-----BEGIN AGE ENCRYPTED FILE-----")

_HEEDED: Final = frozenset({"PATH", "HOME"})  # age looks for its plugins in the one, and they for their files in both


def opened(
    path: str, identity: Secret, environment: Mapping[str, str], deadline: Deadline, longest: int
) -> Flow[bytes]:
    """Return the plaintext of an age-encrypted file.

    Args:
        path: absolute.
        identity: the file that age-keygen writes, or a private key of OpenSSH.
        max_bytes: the most bytes.

    Raises:
        PlatformError: age is not installed.
        AuthenticationError: the identity does not open the file.
        DeadlineError: it takes too long.
    """
    try:
        program = find("age", environment)
    except PlatformError as error:
        raise PlatformError(f"cannot decrypt {path}: {error.message}", hint=error.hint) from None
    with identity.bytes as view:
        given = bytes(view) + b"\n"
    heeded = {name: text for name, text in environment.items() if name in _HEEDED}
    finished: Finished = yield Run(
        Command([program, "--decrypt", "--identity", "-", path], heeded), deadline, given=given, longest=longest
    )
    if finished.status:  # age's own message may quote the identity
        raise AuthenticationError(
            f"cannot decrypt {path} with the stored age identity",
            hint=f"run `age --decrypt --identity KEY_FILE {path}` to see why",
        )
    return finished.output
