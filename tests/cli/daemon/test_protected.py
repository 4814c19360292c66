"""The daemon never unlocks a protected secret."""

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
        fresh.plain.fw("set", name, stdin="made-up-value")
    fresh.plain.fw("protect KEY --yes --passphrase-file", str(phrase))
    fresh.start()
    assert fresh.served.fw("get PLAIN").out == b"made-up-value\n"
    fresh.served.fw("run --only PLAIN -- true")
    for line in ("get KEY", "run -- env"):
        done = fresh.refused.fw(line, env={"FACTORYWAGER_INTERACTIVE": "0"}, status=LockedError.exit_status)
        assert done.out == b""
