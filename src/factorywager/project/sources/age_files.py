"""Decrypt age files (https://age-encryption.org/v1) with the ``age`` program."""

from collections.abc import Mapping
from typing import Final

from factorywager.errors import AuthenticationError, PlatformError
from factorywager.flow import Deadline, Flow
from factorywager.model import Secret
from factorywager.system.processes import Command, ProcessResult, RunProcess, find_program

AGE_HEADERS: Final = (b"age-encryption.org/v1", b"-----BEGIN AGE ENCRYPTED FILE-----")

# age looks for its plugins in PATH, and they look for their files in both.
_PASSED_VARIABLES: Final = frozenset({"PATH", "HOME"})


def decrypt_age_file(
    path: str, identity: Secret, environment: Mapping[str, str], deadline: Deadline, max_bytes: int
) -> Flow[bytes]:
    """Return the plaintext of an age-encrypted file.

    Args:
        path: absolute.
        identity: the file that age-keygen writes, or a private key of OpenSSH.
        max_bytes: the size limit of the plaintext.

    Raises:
        PlatformError: age is not installed.
        AuthenticationError: the identity does not open the file.
        DeadlineError: it takes too long.
    """
    try:
        program = find_program("age", environment)
    except PlatformError as error:
        raise PlatformError(f"cannot decrypt {path}: {error.message}", hint=error.hint) from None

    with identity.bytes as view:
        stdin = bytes(view) + b"\n"
    passed = {name: text for name, text in environment.items() if name in _PASSED_VARIABLES}
    finished: ProcessResult = yield RunProcess(
        Command([program, "--decrypt", "--identity", "-", path], passed),
        deadline,
        stdin_data=stdin,
        max_output=max_bytes,
    )

    if finished.status:  # age's own message may quote the identity
        raise AuthenticationError(
            f"cannot decrypt {path} with the stored age identity",
            hint=f"run `age --decrypt --identity KEY_FILE {path}` to see why",
        )
    return finished.output
