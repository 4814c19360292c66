"""The everyday commands from start to end, on the default store."""

from __future__ import annotations

import pytest

from harness.printenv import PRINTENV

pytestmark = pytest.mark.everyday

OLD, NEW = "made_up_7Qb2aZ93kLm4", "made_up_8Rc3bY04nPq5"
DOTENV = f"PORT=3000\nAPI_TOKEN={OLD}\n"


@pytest.fixture
def fw(command):
    """Runs a command that must succeed, and returns its output."""

    def run(line, stdin="", **env):
        words = [part for word in line.split() for part in (PRINTENV if word == "printenv" else [word])]
        done = command.fw(*words, stdin=stdin, env=env)
        return done.text.removesuffix("\n")

    (command.directory / ".env").write_text(DOTENV)
    return run


def test_run_passes_the_imported_value_and_after_set_passes_the_new_value(fw, tmp_path):
    fw("import")
    assert OLD not in (tmp_path / ".env").read_text()
    assert fw("run -- printenv API_TOKEN PORT") == f"{OLD}\n3000"
    fw("set API_TOKEN", NEW)
    assert fw("get API_TOKEN") == fw("run -- printenv API_TOKEN") == NEW


def test_import_undo_restores_the_original_dotenv_file(fw, tmp_path):
    fw("import")
    fw("import --undo")
    assert (tmp_path / ".env").read_text() == DOTENV


def test_a_teammate_reads_a_shared_value_only_while_a_member(fw, command, tmp_path_factory):
    bob = {"FACTORYWAGER_HOME": str(tmp_path_factory.mktemp("bob") / "factorywager")}
    fw("import")
    fw("team init alice")
    fw("team push API_TOKEN --yes")
    fw(f"team add bob {fw('team key', **bob)}")
    assert fw("run -- printenv API_TOKEN", **bob) == OLD
    fw("team remove bob")
    denied = command.fw("run --", *PRINTENV, "API_TOKEN", env=bob, status=4)
    assert denied.out == b""


def test_token_db_and_jwt_commands_return_the_stored_values(fw):
    fw("store-token", OLD)
    assert fw("get-token") == OLD
    fw("store-db localhost 5432 app - shop", NEW)
    assert fw("get-db --url") == f"postgresql://app:{NEW}@localhost:5432/shop"
    assert fw("generate-jwt --show") == fw("get jwt-signing-key")


def test_import_records_in_the_manifest_that_the_app_calls_dotenv_parse(fw, tmp_path):
    (tmp_path / "package.json").write_text('{"dependencies": {"dotenv": "17"}}')
    (tmp_path / "a.js").write_text("require('dotenv').parse(fs.readFileSync('.env')).API_TOKEN\n")
    fw("import")
    assert 'loaders = ["dotenv-parse"]' in (tmp_path / "factorywager.toml").read_text()
