"""The hints for Windows' error codes."""

from factorywager.stores.credential_manager.translate import translate


def test_a_full_credential_manager_offers_the_vault():
    assert "fw store init --move-projects" in translate(8).hint


def test_a_full_disk_asks_for_space():
    assert translate(112).hint.startswith("free up disk space")
