"""Whether the shell that started `fw` has the shell hook, which the hook for Node needs."""

import os

import pytest

from factorywager.project.start_hooks.node_hook import has_shell_hook


def test_has_shell_hook_is_true_if_factorywager_powershell_is_set(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("FACTORYWAGER_POWERSHELL", raising=False)
    assert not has_shell_hook(os.getpid())
    monkeypatch.setenv("FACTORYWAGER_POWERSHELL", "4242")  # on Windows, the parent is a launcher with another PID
    assert has_shell_hook(os.getpid())
