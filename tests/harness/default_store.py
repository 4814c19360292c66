"""Tests name no store, as users do. Without a keyring they get the vault, and these functions keep that quiet."""

import os
import sys
from collections.abc import Mapping
from pathlib import Path
from unittest.mock import patch

from factorywager.cli.output import is_new_notice
from factorywager.model.settings import Settings
from factorywager.stores.credential_manager.translate import translate
from factorywager.stores.default_store import describe_fallback

# Why a quick test has none: see plugin/user_keyring.py.
_REASONS = {"darwin": "cannot load the macOS Keychain libraries", "win32": translate(127).message}
_NO_KEYRING = _REASONS.get(sys.platform, "no D-Bus session bus found")


def dismiss_fallback_notice(env: Mapping[str, str]) -> None:
    """Make the user of this environment one who has already seen the notice that there is no keyring."""
    with patch.dict(os.environ, env, clear=True):
        is_new_notice(describe_fallback(_NO_KEYRING, Settings.current()), mark_seen=True)


def remember_vault(home: Path) -> None:
    """Make the vault in this directory the default store, also where there is a keyring."""
    home.mkdir(0o700, parents=True, exist_ok=True)
    (home / "default-store").touch(0o600)
    (home / "default-store").write_text("vault\n")
