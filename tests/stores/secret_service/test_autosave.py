"""ksecretd 6.29 and later cannot be told to save, so the only other copy of a value stays until it has saved by itself.

The real kwalletd5, which has the same timer, stands in for it: its own interface is looked for at a wrong path.
"""

import sys
from pathlib import Path

import pytest

from factorywager.errors import PlatformError
from factorywager.flow import Pause
from factorywager.stores.secret_service import kwallet
from harness.in_process import fw

pytestmark = pytest.mark.external

TOKEN = "made-up-secret-17_aZ93kQ"


@pytest.fixture(autouse=True)
def project(wallet, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path(".env").write_text(f"API_TOKEN={TOKEN}\n")


@pytest.fixture
def run_with_a_kill(wallet, monkeypatch):
    """Runs a command, and kills the daemon when the wait begins."""

    def run(line):
        with monkeypatch.context() as patch:
            patch.setattr(kwallet, "_PATHS", ("/nowhere",))
            patch.setattr(kwallet, "_AUTOSAVE_DELAY", 1)
            patch.setattr(kwallet, "Pause", lambda seconds: wallet.restart() or Pause(0))
            done = fw(line, status=PlatformError.exit_status)
        assert "KWallet stopped" in done.err, done.err

    return run


def test_imported_secret_survives_a_wallet_kill_right_after_the_import(wallet, monkeypatch):
    monkeypatch.setattr(kwallet, "_PATHS", ("/nowhere",))
    fw("import --yes")
    wallet.restart()
    assert TOKEN not in Path(".env").read_text()
    assert fw("get API_TOKEN").text.strip() == TOKEN
    fw("import --undo")
    assert TOKEN in Path(".env").read_text()


def test_import_does_not_wait_for_autosave_if_kwallet_supports_an_explicit_save(monkeypatch):
    monkeypatch.setattr(kwallet, "Pause", lambda seconds: pytest.fail("it waits"))
    fw("import --yes")


def test_import_keeps_the_dotenv_file_and_can_be_rerun_if_kwallet_dies_before_saving(run_with_a_kill):
    run_with_a_kill("import --yes")
    assert TOKEN in Path(".env").read_text()
    fw("import --yes")
    assert fw("get API_TOKEN").text.strip() == TOKEN


def test_secret_move_keeps_the_source_entry_if_kwallet_dies_before_saving(run_with_a_kill):
    fw("set token --store vault", stdin=TOKEN)
    run_with_a_kill("secret move token --store vault --to-store secret-service")
    assert fw("get token --store vault").text.strip() == TOKEN


def test_sealed_vault_still_opens_if_the_wallet_is_killed_during_a_rekey(run_with_a_kill):
    fw("store init --mode sealed")
    fw("set token --store vault", stdin=TOKEN)
    run_with_a_kill("store rekey")
    assert fw("get token --store vault").text.strip() == TOKEN


def test_secrets_survive_a_wallet_kill_during_move_projects_undo(run_with_a_kill):
    fw("store init --move-projects --yes")
    fw("import --yes")
    run_with_a_kill("store init --move-projects --undo --yes")
    assert fw("get API_TOKEN").text.strip() == TOKEN


def test_integrate_keeps_the_credentials_file_if_the_wallet_is_killed(run_with_a_kill, monkeypatch):
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=":")
    monkeypatch.delenv("CARGO_HOME", raising=False)
    settings = Path.home() / ".cargo/credentials.toml"
    settings.parent.mkdir()
    settings.write_text(f'[registry]\ntoken = "{TOKEN}"\n')
    run_with_a_kill("integrate cargo")
    assert TOKEN in settings.read_text()
