"""The everyday commands from start to end, on the default store."""

import pytest

from harness.printenv import PRINTENV

pytestmark = pytest.mark.everyday

OLD, NEW = "made_up_7Qb2aZ93kLm4", "made_up_8Rc3bY04nPq5"
DOTENV = f"PORT=3000\nAPI_TOKEN={OLD}\n"


@pytest.fixture
def project(command):
    (command.directory / ".env").write_text(DOTENV)
    return command


def read_variables(project, *names, env=None):
    """Return the values that `fw run` passes to a program."""
    return project.fw("run --", *PRINTENV, *names, env=env).text.splitlines()


def test_run_passes_the_imported_value_and_after_set_passes_the_new_value(project, tmp_path):
    project.fw("import")
    assert OLD not in (tmp_path / ".env").read_text()
    assert read_variables(project, "API_TOKEN", "PORT") == [OLD, "3000"]
    project.fw("set API_TOKEN", stdin=NEW)
    assert project.fw("get API_TOKEN").text == f"{NEW}\n"
    assert read_variables(project, "API_TOKEN") == [NEW]


def test_import_undo_restores_the_original_dotenv_file(project, tmp_path):
    project.fw("import")
    project.fw("import --undo")
    assert (tmp_path / ".env").read_text() == DOTENV


def test_a_teammate_reads_a_shared_value_only_while_a_member(project, tmp_path_factory):
    bob = {"FACTORYWAGER_HOME": str(tmp_path_factory.mktemp("bob") / "factorywager")}
    project.fw("import")
    project.fw("team init alice")
    project.fw("team push API_TOKEN --yes")
    project.fw("team add bob", project.fw("team key", env=bob).text.strip())
    assert read_variables(project, "API_TOKEN", env=bob) == [OLD]
    project.fw("team remove bob")
    denied = project.fw("run --", *PRINTENV, "API_TOKEN", env=bob, status=4)
    assert denied.out == b""


def test_token_db_and_jwt_commands_return_the_stored_values(project):
    project.fw("store-token", stdin=OLD)
    assert project.fw("get-token").text == f"{OLD}\n"
    project.fw("store-db localhost 5432 app - shop", stdin=NEW)
    assert project.fw("get-db --url").text == f"postgresql://app:{NEW}@localhost:5432/shop\n"
    assert project.fw("generate-jwt --show").text == project.fw("get jwt-signing-key").text


def test_import_records_in_the_manifest_that_the_app_calls_dotenv_parse(project, tmp_path):
    (tmp_path / "package.json").write_text('{"dependencies": {"dotenv": "17"}}')
    (tmp_path / "a.js").write_text("require('dotenv').parse(fs.readFileSync('.env')).API_TOKEN\n")
    project.fw("import")
    assert 'loaders = ["dotenv-parse"]' in (tmp_path / "factorywager.toml").read_text()
