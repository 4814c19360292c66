"""Quick tests cannot reach Credential Manager. platforms/test_quick_tests.py shows that under Wine."""

from __future__ import annotations

import sys
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from factorywager.stores.credential_manager import advapi
from harness.plugin import user_keyring


@pytest.mark.parametrize("function", advapi._SIGNATURES)
def test_a_quick_test_cannot_look_up_a_function_of_credential_manager(function: str) -> None:
    with pytest.raises(AttributeError, match="only a test with the mark `external`"):
        sys.audit("ctypes.dlsym", None, function)


def test_credential_managers_library_is_forgotten_before_a_quick_test_on_windows(
    request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch
) -> None:
    library = Mock()
    monkeypatch.setattr(user_keyring, "advapi", SimpleNamespace(_advapi=library))
    monkeypatch.setattr(user_keyring, "sys", SimpleNamespace(platform="win32"))
    for _ in user_keyring.pytest_runtest_protocol(request.node):
        library.cache_clear.assert_called_once_with()
