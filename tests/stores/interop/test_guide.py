"""The guide's nine commands, run here, leave what a Bun script reads; and what Bun stored they show."""

from __future__ import annotations

import json
import re
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from harness.bun import Bun
from harness.parts import require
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


@pytest.fixture
def factorywager(daemon: GnomeKeyring, tmp_path: Path):
    def run(*args: str, stdin: str | None = None, cwd: Path = tmp_path) -> str:
        done = subprocess.run(
            [sys.executable, "-m", "factorywager", *args],
            env={**daemon.bus.env, "FACTORYWAGER_STORE": "secret-service"},
            cwd=cwd,
            input=stdin,
            stdin=subprocess.DEVNULL if stdin is None else None,
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        assert "Traceback" not in done.stderr
        return done.stdout

    return run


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
def test_store_token_writes_a_token_that_bun_and_get_token_read(bun: Bun, factorywager) -> None:
    factorywager("store-token", "made-up-token")
    assert bun.get(SERVICE, "tier-api-token") == "made-up-token"
    assert factorywager("get-token").removesuffix("\n") == "made-up-token"
    factorywager("store-token", "-", stdin="from a pipe")
    assert bun.get(SERVICE, "tier-api-token") == "from a pipe"


def test_get_token_shows_what_bun_stored(bun: Bun, factorywager) -> None:
    bun.set(SERVICE, "tier-api-token", "密码🔒 from bun")
    assert factorywager("get-token").removesuffix("\n") == "密码🔒 from bun"


@pytest.mark.long
def test_store_db_writes_fields_that_bun_and_get_db_read(bun: Bun, factorywager) -> None:
    factorywager("store-db", "localhost", "5432", "factorywager", "pass word", "mydb")
    stored = _everything(bun)
    assert [stored[f"db-{field}"] for field in ("host", "port", "user", "password", "database")] == [
        "localhost",
        "5432",
        "factorywager",
        "pass word",
        "mydb",
    ]
    shown = json.loads(factorywager("get-db", "--json"))
    assert "pass word" in json.dumps(shown)
    assert factorywager("get-db", "--url").strip() == "postgresql://factorywager:pass%20word@localhost:5432/mydb"


def test_generate_jwt_stores_a_hex_key_that_bun_reads(bun: Bun, factorywager) -> None:
    factorywager("generate-jwt")
    assert re.fullmatch(r"[0-9a-f]{64}", bun.get(SERVICE, "jwt-signing-key"))


@pytest.mark.long
def test_bun_reads_the_secrets_migrated_by_the_quick_start(
    bun: Bun, daemon: GnomeKeyring, factorywager, tmp_path: Path
) -> None:
    """Clone, change into a subfolder, migrate without options, and read the values with Bun."""
    (git,) = require("git")
    clone, folder = tmp_path / "clone", tmp_path / "clone/.factory-wager"
    folder.mkdir(parents=True)
    for words in (["init", "--quiet"], ["remote", "add", "origin", "https://example.com/acme/analysis.git"]):
        subprocess.run([git, *words], cwd=clone, check=True, timeout=60)
    (folder / "package.json").write_text('{"name": "analysis"}')
    (folder / ".env").write_text(ENV_FILE)
    factorywager("migrate", cwd=folder)
    assert factorywager("get-token") == "made-up-token\n"  # from another folder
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
def test_javascript_reads_an_imported_projects_secrets(daemon: GnomeKeyring, factorywager, tmp_path: Path) -> None:
    shop, key = tmp_path / "shop", "made-up-key-7Qb2aZ93"
    shop.mkdir()
    (shop / ".env").write_text(f"STRIPE_SECRET_KEY={key}\nPORT=3000\n")
    factorywager("import", cwd=shop)
    from_environment, from_keyring = _read_examples("frameworks.md")
    service = tomllib.loads((shop / "factorywager.toml").read_text())["project"]["service"]
    assert f'service: "{service}"' in from_keyring
    assert _run_script("bun", f"{from_keyring}console.log(key)", shop, daemon) == f"{key}\n"
    for runtime in ("bun", "node"):
        assert key not in _run_script(runtime, f"{from_environment}console.log(key)", shop, daemon)
        assert factorywager("run", "--", *require(runtime), "app.mjs", cwd=shop) == f"{key}\n"


@pytest.mark.long
@pytest.mark.smoke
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
def test_list_and_delete_work_on_entries_written_by_bun(bun: Bun, factorywager) -> None:
    bun.set(SERVICE, "tier-api-token", "never-shown")
    listed = factorywager("list")
    assert "tier-api-token" in listed
    assert "never-shown" not in listed
    factorywager("delete", "tier-api-token")
    assert bun.get(SERVICE, "tier-api-token") is None


@pytest.mark.long
@pytest.mark.smoke
def test_fw_demo_neither_prints_nor_changes_entries_written_by_bun(bun: Bun, factorywager) -> None:
    bun.set(SERVICE, "tier-api-token", "never-shown")
    before = _everything(bun)
    assert "never-shown" not in factorywager("demo")
    assert _everything(bun) == before
