"""`fw store init --move-projects` moves secrets only with consent, and only into a sealed vault."""

from pathlib import Path

import pytest

from factorywager.errors import ArgumentValueError, ConflictError
from harness.in_process import fw

pytestmark = pytest.mark.external

MOVE = "store init --move-projects"


def count_moved():
    return int(fw("list --store vault --service shop --count").out)


@pytest.fixture(autouse=True)
def project(keyring, tmp_path, monkeypatch):
    keyring.start()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FACTORYWAGER_STORE", "secret-service")
    Path("factorywager.toml").write_text('[project]\nname = "shop"\n[secrets.API_TOKEN]\n')
    fw("set API_TOKEN", stdin="example")


def test_move_projects_moves_secrets_only_with_yes_flag_and_without_dry_run_flag():
    fw(MOVE, status=ArgumentValueError.exit_status)
    assert count_moved() == 0
    fw(f"{MOVE} --yes --dry-run")
    assert count_moved() == 0
    fw(f"{MOVE} --yes")
    assert count_moved() == 1


def test_move_projects_fails_with_a_conflict_if_the_existing_vault_uses_a_key_file():
    fw("store init --mode key-file")
    fw(f"{MOVE} --yes", status=ConflictError.exit_status)
    assert count_moved() == 0
