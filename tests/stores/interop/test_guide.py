"""The guide's nine commands, run here, leave what a Bun script reads; and what Bun stored they show."""

import json
import re
import subprocess
import sys
import tomllib
from collections.abc import Sequence
from pathlib import Path

import pytest

from harness.bun import Bun
from harness.command_line import CommandLine
from harness.parts import require
from harness.runner import Result, git
from harness.servers.gnome_keyring import GnomeKeyring

pytestmark = pytest.mark.external

SERVICE = "com.factorywager.cli"
GUIDES = Path(__file__).parents[3] / "docs/guides"

ENV_FILE = """\
# a developer's real file has comments, quotes and exports
export TIER_API_TOKEN="made-up-token"
DATABASE_HOST=db.example
DATABASE_PORT=6543
DATABASE_USER='tier user'
DATABASE_PASSWORD="pa ss/wörd#1"
DATABASE_NAME=tier
JWT_SECRET=0123abcd
"""


class Desktop(CommandLine):
    """A user who has only the variables of the keyring's bus."""

    def __init__(self, directory: Path, daemon: GnomeKeyring) -> None:
        super().__init__(directory)
        self.env = {**daemon.bus.env, "FACTORYWAGER_STORE": "secret-service"}

    def check_output(self, arguments: Sequence[str], result: Result) -> None:
        assert "Traceback" not in result.err


@pytest.fixture
def desktop(daemon: GnomeKeyring, tmp_path: Path) -> Desktop:
    return Desktop(tmp_path, daemon)


def _read_examples(page: str) -> list[str]:
    return re.findall(r"^```js\n(.*?)^```", (GUIDES / page).read_text(), re.M | re.S)


def _run_script(runtime: str, text: str, folder: Path, daemon: GnomeKeyring) -> str:
    """The output of a script that is started without `fw run`."""
    (folder / "app.mjs").write_text(text)
    words = [*require(runtime), "app.mjs"]
    done = subprocess.run(
        words, cwd=folder, env=daemon.bus.env, capture_output=True, text=True, timeout=60, check=False
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


def _everything(bun: Bun) -> dict[str, str | None]:
    names = ["tier-api-token", "db-host", "db-port", "db-user", "db-password", "db-database", "jwt-signing-key"]
    results = bun.run([{"verb": "get", "args": [{"service": SERVICE, "name": name}]} for name in names])
    return {name: result["value"] for name, result in zip(names, results, strict=True)}


@pytest.mark.long
def test_store_token_writes_a_token_that_bun_and_get_token_read(bun: Bun, desktop: Desktop) -> None:
    desktop.fw("store-token made-up-token")
    assert bun.get(SERVICE, "tier-api-token") == "made-up-token"
    assert desktop.fw("get-token").text.removesuffix("\n") == "made-up-token"
    desktop.fw("store-token -", stdin="from a pipe")
    assert bun.get(SERVICE, "tier-api-token") == "from a pipe"


def test_get_token_shows_what_bun_stored(bun: Bun, desktop: Desktop) -> None:
    bun.set(SERVICE, "tier-api-token", "密码🔒 from bun")
    assert desktop.fw("get-token").text.removesuffix("\n") == "密码🔒 from bun"


@pytest.mark.long
def test_store_db_writes_fields_that_bun_and_get_db_read(bun: Bun, desktop: Desktop) -> None:
    desktop.fw("store-db localhost 5432 factorywager", "pass word", "mydb")
    stored = _everything(bun)
    assert [stored[f"db-{field}"] for field in ("host", "port", "user", "password", "database")] == [
        "localhost",
        "5432",
        "factorywager",
        "pass word",
        "mydb",
    ]
    shown = desktop.fw("get-db --json").json()
    assert "pass word" in json.dumps(shown)
    assert desktop.fw("get-db --url").text.strip() == "postgresql://factorywager:pass%20word@localhost:5432/mydb"


def test_generate_jwt_stores_a_hex_key_that_bun_reads(bun: Bun, desktop: Desktop) -> None:
    desktop.fw("generate-jwt")
    assert re.fullmatch(r"[0-9a-f]{64}", bun.get(SERVICE, "jwt-signing-key"))


@pytest.mark.long
def test_bun_reads_the_secrets_migrated_by_the_quick_start(
    bun: Bun, daemon: GnomeKeyring, desktop: Desktop, tmp_path: Path
) -> None:
    """Clone, change into a subfolder, migrate without options, and read the values with Bun."""
    clone, folder = tmp_path / "clone", tmp_path / "clone/.factory-wager"
    folder.mkdir(parents=True)
    git(clone, "init --quiet")
    git(clone, "remote add origin https://example.com/acme/analysis.git")
    (folder / "package.json").write_text('{"name": "analysis"}')
    (folder / ".env").write_text(ENV_FILE)
    Desktop(folder, daemon).fw("migrate")
    assert desktop.fw("get-token").text == "made-up-token\n"  # from another folder
    (example,) = _read_examples("migrate.md")
    assert _run_script("bun", f"{example}console.log(password)", tmp_path, daemon) == "pa ss/wörd#1\n"
    assert _everything(bun) == {
        "tier-api-token": "made-up-token",
        "db-host": "db.example",
        "db-port": "6543",
        "db-user": "tier user",
        "db-password": "pa ss/wörd#1",
        "db-database": "tier",
        "jwt-signing-key": "0123abcd",
    }


@pytest.mark.long
def test_javascript_reads_an_imported_projects_secrets(daemon: GnomeKeyring, desktop: Desktop, tmp_path: Path) -> None:
    shop, key = tmp_path / "shop", "made-up-key-7Qb2aZ93"
    shop.mkdir()
    (shop / ".env").write_text(f"STRIPE_SECRET_KEY={key}\nPORT=3000\n")
    desktop.directory = shop
    desktop.fw("import")
    from_environment, from_keyring = _read_examples("frameworks.md")
    service = tomllib.loads((shop / "factorywager.toml").read_text())["project"]["service"]
    assert f'service: "{service}"' in from_keyring
    assert _run_script("bun", f"{from_keyring}console.log(key)", shop, daemon) == f"{key}\n"
    for runtime in ("bun", "node"):
        assert key not in _run_script(runtime, f"{from_environment}console.log(key)", shop, daemon)
        assert desktop.fw("run --", *require(runtime), "app.mjs").text == f"{key}\n"


@pytest.mark.long
def test_bun_reads_the_secrets_stored_by_the_examples_in_docs_bun_md(
    bun: Bun, daemon: GnomeKeyring, tmp_path: Path
) -> None:
    (tmp_path / ".env").write_text("TIER_API_TOKEN=made-up-token\n")
    env = {**daemon.bus.env, "PATH": str(Path(sys.executable).parent), "FACTORYWAGER_READY": "0"}
    blocks = re.findall(r"^```(python|sh)\n(.*?)^```", (GUIDES.parent / "bun.md").read_text(), re.M | re.S)
    for code in (code for language, code in blocks if language == "sh"):
        subprocess.run(
            ["/bin/sh", "-ec", code], env=env, cwd=tmp_path, stdin=subprocess.DEVNULL, check=True, timeout=120
        )
    assert bun.get(SERVICE, "db-database") == "mydb"
    for code in (code for language, code in blocks if language == "python"):
        subprocess.run([sys.executable, "-W", "error", "-c", code], env=env, cwd=tmp_path, check=True, timeout=60)
    assert bun.get(SERVICE, "tier-api-token") == "your-api-token-here"
    assert bun.get(SERVICE, "db-password") == "secure-password"


@pytest.mark.long
def test_list_and_delete_work_on_entries_written_by_bun(bun: Bun, desktop: Desktop) -> None:
    bun.set(SERVICE, "tier-api-token", "never-shown")
    listed = desktop.fw("list").text
    assert "tier-api-token" in listed
    assert "never-shown" not in listed
    desktop.fw("delete tier-api-token")
    assert bun.get(SERVICE, "tier-api-token") is None


@pytest.mark.long
@pytest.mark.smoke
def test_fw_demo_neither_prints_nor_changes_entries_written_by_bun(bun: Bun, desktop: Desktop) -> None:
    bun.set(SERVICE, "tier-api-token", "never-shown")
    before = _everything(bun)
    assert "never-shown" not in desktop.fw("demo").text
    assert _everything(bun) == before
