"""One unreadable entry of the user's keyring does not stop the push of another."""

import pytest

from harness.servers.raw_service import bun_attributes
from rules.user import User

pytestmark = pytest.mark.external


def test_team_push_shares_a_secret_beside_an_emptied_keyring_entry(keyring, tmp_path):
    ada = User(tmp_path / "ada", keyring.start().bus)
    ada.directory = ada.home / "shop"
    ada.directory.mkdir()
    for line in ("init", "team init ada"):
        ada.fw(line)
    for name in ("API_KEY", "OTHER_KEY"):
        ada.fw(f"set {name}", stdin="made-up-48213")
    with keyring.raw() as raw:
        raw.create(bun_attributes("local.shop", "other-key"), b"")

    ada.fw("team push API_KEY")
    assert ada.fw("get API_KEY --store team").text == "made-up-48213\n"
    assert "empty or unreadable" in ada.fw("team push OTHER_KEY", status=22).output
