"""`import`, `migrate` and their undo stop where a value would be lost or changed."""

import json
from pathlib import Path

import pytest

from factorywager.migration.mcp import planning
from factorywager.stores.vault.store import VaultStore
from harness.protection import protect, reveal

pytestmark = pytest.mark.external

VALUE = "Xk29fjq8ZmRk3vQ9xLm2"
OTHER = "Vx8Rm2Kq9TzLw4Bn7Hc5"
MCP_CONFIG = json.dumps({"mcpServers": {"db": {"command": "db", "env": {"API_KEY": VALUE}}}})


@pytest.fixture
def imported(ada):
    start_repository(ada, f"API_KEY={VALUE}\n")
    ada.fw("import --yes --service shop")


def start_repository(user, dotenv):
    user.directory = user.home / "shop"
    user.shell("git init -q")
    Path(".env").write_text(dotenv)


def read_files():
    return {path: path.read_bytes() for path in Path().iterdir() if path.is_file()}


def assert_rejected(user, line, message, status=12):
    """The command fails with this message, and leaves the project's files as they were."""
    before = read_files()
    done = user.fw(line, status=status)
    assert message in done.err
    assert read_files() == before


@pytest.mark.usefixtures("imported")
@pytest.mark.parametrize("line", ["import --yes", "secret migrate .env.local --all --blank --declare"])
def test_values_do_not_move_to_a_service_that_the_project_does_not_read(ada, line):
    Path(".env.local").write_text(f"DB_PASSWORD={OTHER}\n")
    assert_rejected(ada, f"{line} --service blog", "this project uses the service shop, not blog")


@pytest.mark.usefixtures("imported")
def test_import_of_env_local_fails_if_it_sets_a_variable_whose_secret_is_protected(ada):
    protect(VaultStore(), "shop", "api-key", VALUE)
    Path(".env.local").write_text(f"API_KEY={OTHER}\n")
    assert_rejected(ada, "import --yes --force", "API_KEY is protected, and .env.local sets it too")
    assert reveal(VaultStore(), "shop", "api-key") == VALUE


@pytest.mark.usefixtures("imported")
def test_undo_of_one_variable_deletes_nothing_in_another_service(ada):
    ada.fw("set api-key --service shared", stdin=VALUE)
    with Path("factorywager.toml").open("a") as manifest:
        manifest.write(
            '[sources.shared]\nkind = "store"\nservice = "shared"\n[defaults]\nchain = ["store", "shared"]\n'
        )
    ada.fw("allow")
    assert_rejected(ada, "import --undo --only API_KEY", "a value outside this project's part of your store")
    assert reveal(VaultStore(), "shared", "api-key") == VALUE


def test_an_import_does_not_change_a_setting_that_refers_to_a_later_line(ada):
    start_repository(ada, f"LABEL=a${{API_KEY}}\nAPI_KEY={VALUE}\n")
    assert_rejected(ada, "import --yes --only API_KEY", "would change the value of LABEL")


def test_a_faulty_rewrite_of_an_mcp_server_is_not_saved(ada, monkeypatch):
    replace_suffix = planning.replace_suffix

    def omit_reference(config, path, value, reference):
        return replace_suffix(config, path, value, "")

    monkeypatch.setattr(planning, "replace_suffix", omit_reference)
    start_repository(ada, "")
    Path(".mcp.json").write_text(MCP_CONFIG)
    assert_rejected(ada, "import .mcp.json --yes", "cannot rewrite the server db")
