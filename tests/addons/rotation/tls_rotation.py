"""Checks a rotation against a server whose certificate may be rejected."""

from addons.rotation.campaign import SERVICE, store, stored
from factorywager.errors import ArgumentValueError, PlatformError
from harness.in_process import fw

_FAILURES = (ArgumentValueError.exit_status, PlatformError.exit_status)  # a bad option, or a failed handshake


def check_rotation(value: str, error: str, *options: str) -> None:
    """Rotation succeeds if ``error`` is empty, and otherwise fails with it and changes nothing."""
    ref = store("url", value)
    said = fw("--store vault rotate url --service", SERVICE, *options, status=_FAILURES if error else 0).err
    assert (stored(ref) == value) == bool(error), said
    assert error in said, said
