"""Checks a rotation against a server whose certificate may be rejected."""

from __future__ import annotations

import pytest

from addons.rotation.campaign import SERVICE, store, stored
from factorywager.cli.main import main


def check_rotation(value: str, error: str, capfd: pytest.CaptureFixture[str], *options: str) -> None:
    """Rotation succeeds if ``error`` is empty, and otherwise fails with it and changes nothing."""
    ref = store("url", value)
    status = main(["--store", "vault", "rotate", "url", "--service", SERVICE, *options])
    said = capfd.readouterr().err
    assert (status != 0) == bool(error), said
    assert (stored(ref) == value) == bool(error), said
    assert error in said, said
