"""The daemon never unlocks a protected secret."""

from __future__ import annotations

import pytest

from factorywager.errors import LockedError

from .conftest import Ready

pytestmark = pytest.mark.long


def test_get_and_run_bypass_the_daemon_for_a_passphrase_protected_secret(fresh: Ready) -> None:
    (fresh.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets.KEY]\n[secrets.PLAIN]\n')
    phrase = fresh.home / "phrase"
    phrase.touch(0o600)
    phrase.write_text("made up of several words\n")
    for name in ("KEY", "PLAIN"):
        assert fresh.plain("set", name, stdin=b"made-up-value").status == 0
    assert fresh.plain("protect", "KEY", "--yes", "--passphrase-file", str(phrase)).status == 0
    fresh.start()
    assert fresh.served("get", "PLAIN").out == b"made-up-value\n"
    assert fresh.served("run", "--only", "PLAIN", "--", "true").status == 0
    for words in (("get", "KEY"), ("run", "--", "env")):
        assert fresh.refused(*words, env={"FACTORYWAGER_INTERACTIVE": "0"})[:2] == (LockedError.exit_status, b"")
