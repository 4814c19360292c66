"""`import` and its undo find values where `run` does: in the team file, in other profiles, and behind protection."""

import shutil
from pathlib import Path

import pytest

from harness.command_line import CommandLine

from .workshop import OTHER, SECRET, find_reference, import_files, read, run_env, write

pytestmark = pytest.mark.external

PYTHON = {"requirements.txt": "python-dotenv\n", "app.py": "from dotenv import load_dotenv\nload_dotenv()\n"}
ENV = f"API_TOKEN={SECRET}\nPORT=3000\n"
LATEST = "Zr5Tb8Kc1Vm6Hx3Qd9Fw"


@pytest.fixture
def shop(tmp_path: Path) -> CommandLine:
    (tmp_path / "shop/.git").mkdir(parents=True)
    return CommandLine(tmp_path / "shop")


@pytest.fixture
def clone(shop: CommandLine, tmp_path: Path) -> CommandLine:
    """A checkout without the import's record, whose secret is only in the team file."""
    shop.fw("team init alice")
    import_files(shop, {**PYTHON, ".env": ENV}, "--store", "team")
    shutil.copytree(shop.directory, tmp_path / "clone")
    return CommandLine(tmp_path / "clone")


def test_a_team_s_secret_gets_a_reference_and_no_personal_copy(clone: CommandLine) -> None:
    import_files(clone, {".env.test": "API_TOKEN=test\n"})
    assert run_env(clone)[find_reference(clone, ".env", "API_TOKEN")] == SECRET
    assert "local.shop" not in clone.fw("list --all --store vault").unwrapped
    clone.fw("import --undo")
    assert "\n# API_TOKEN=fw://" in read(clone, ".env")


@pytest.mark.parametrize("has_reference", [True, False])
def test_undo_all_writes_the_team_s_value_in_a_clone(clone: CommandLine, *, has_reference: bool) -> None:
    if has_reference:
        import_files(clone, {".env.test": "API_TOKEN=test\n"})
    write(clone, {".env": read(clone, ".env").replace("team@", "")})  # as `fw setup` writes it
    clone.fw("import --undo --all", env={"API_TOKEN": OTHER})
    assert read(clone, ".env") == ENV


def test_undo_all_fails_for_a_value_that_it_cannot_read(clone: CommandLine) -> None:
    write(clone, {"factorywager.team": "damaged\n"})
    before = read(clone, ".env")
    done = clone.fw("import --undo --all", status=20)
    assert b"Could not write API_TOKEN" in done.out
    assert read(clone, ".env") == before


def test_undo_all_writes_a_team_s_secret_that_has_no_line(clone: CommandLine) -> None:
    clone.fw("set NEW_TOKEN --store team", stdin=OTHER)
    clone.fw("import --undo --all")
    assert read(clone, ".env") == f"{ENV}NEW_TOKEN={OTHER}\n"


@pytest.mark.parametrize("every", [True, False])
def test_undo_restores_the_old_value_and_undo_all_the_teammate_s_new_one(shop: CommandLine, *, every: bool) -> None:
    import_files(shop, {**PYTHON, ".env": ENV})
    for line in ("team init alice", "allow", "sync apply"):
        shop.fw(line)
    teammate = {"XDG_STATE_HOME": str(shop.directory / "state"), "FACTORYWAGER_STORE": "team"}
    shop.fw("set api-token --service local.shop", stdin=OTHER, env=teammate)
    assert run_env(shop)["API_TOKEN"] == OTHER
    said = shop.fw("import --undo", *["--all"] * every).unwrapped
    assert read(shop, ".env") == (ENV.replace(SECRET, OTHER) if every else ENV)
    assert ("the OLD value" in said) is not every


def test_undo_all_writes_the_current_values_of_modes_and_members(shop: CommandLine) -> None:
    files = {".env": ENV, ".env.production": f"API_TOKEN='{OTHER}'\n", "apps/api/.env": f'DB_PASSWORD="{OTHER}"\n'}
    import_files(shop, {**PYTHON, **files, "apps/api/package.json": "{}"}, *files)
    shop.fw("set API_TOKEN", stdin=LATEST, env={"FACTORYWAGER_PROFILE": "production"})
    CommandLine(shop.directory / "apps/api").fw("set DB_PASSWORD", stdin=SECRET)
    done = shop.fw("import --undo --all --json")
    assert sorted(done.json()["written"]) == ["API_TOKEN", "DB_PASSWORD"]
    assert [read(shop, name) for name in files] == [ENV, f"API_TOKEN={LATEST}\n", f"DB_PASSWORD={SECRET}\n"]
