"""Whether the shell that started `fw` has the shell hook, which the hook for Node needs."""

from __future__ import annotations

import os

import pytest

from factorywager.project.start_hooks.node_hook import has_shell_hook


def test_powershells_hook_is_seen_before_the_node_hook_is_on(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("FACTORYWAGER_POWERSHELL", raising=False)
    assert not has_shell_hook(os.getpid())
    monkeypatch.setenv("FACTORYWAGER_POWERSHELL", "4242")  # on Windows, the parent is a launcher with another PID
    assert has_shell_hook(os.getpid())
