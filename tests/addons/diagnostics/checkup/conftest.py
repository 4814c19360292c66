"""Longer timeouts for a checkup that runs in the test's own process."""

import pytest

from factorywager.addons.diagnostics.checkup import clones, search
from factorywager.testing.waiting import WAIT_TIMEOUT


@pytest.fixture(autouse=True)
def long_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    """A busy machine must not look like a dead mount or a git that hangs."""
    monkeypatch.setattr(search, "_STALL_SECONDS", WAIT_TIMEOUT)
    monkeypatch.setattr(clones, "_GIT_TIMEOUT", WAIT_TIMEOUT)
