"""The daemon serves `fw run` in a project that `fw import` made, and follows its dotenv files."""

import json
import re

import pytest

from factorywager.project.dotenv.node_shim import SHIMS
from factorywager.project.dotenv.preload import build_node_options
from harness.parts import node_home
from harness.runner import Result

from .conftest import Ready

pytestmark = pytest.mark.long

_URL = "postgresql://app:made-up-Zq81xKv3@localhost:5432/shop?sslmode=prefer"
_SECRET = "made-up-9f8Qz7Lk2Xw4Vb6N"


@pytest.fixture
def shop(fresh: Ready) -> Ready:
    """A Next.js project, in which `.env.test` makes a reference of DATABASE_URL."""
    package = {"name": "shop", "scripts": {"dev": "next dev"}, "dependencies": {"next": "15.1.0"}}
    (fresh.directory / "package.json").write_text(json.dumps(package))
    (fresh.directory / ".env").write_text(f'# Shop\nPORT=3000\nDATABASE_URL="{_URL}"\nSESSION_SECRET={_SECRET}\n')
    (fresh.directory / ".env.test").write_text("DATABASE_URL=postgresql://localhost:5432/shop_test\n")
    fresh.plain.fw("import")
    fresh.plain.fw("run true")  # caches the manifest, which a worker may not do
    fresh.start()
    return fresh


def _run(shop: Ready, *, served: bool, env: dict[str, str] | None = None) -> Result:
    """Run with the daemon first, so that it is the first to see a change, and compare with the plain program."""
    words = ("run", "--", "env", "-u", "FACTORYWAGER_READY")
    done = (shop.served if served else shop.refused).fw(*words, env=env)
    assert done == shop.plain.fw(*words, env=env)
    return done


def _parse(done: Result) -> dict[str, str]:
    return dict(line.split("=", 1) for line in done.out.decode().splitlines())


def test_run_resolves_commented_and_interpolated_dotenv_references(shop: Ready) -> None:
    text = (shop.directory / ".env").read_text()
    assert "# SESSION_SECRET=fw://" in text
    (reference,) = re.findall(r"^DATABASE_URL=.*\$\{(\w+)\}", text, re.M)
    given = _parse(_run(shop, served=True))
    assert (given["SESSION_SECRET"], given[reference]) == (_SECRET, _URL)
    assert "DATABASE_URL" not in given
    assert _parse(_run(shop, served=True, env={"SESSION_SECRET": "own"}))["SESSION_SECRET"] == "own"


def test_run_puts_the_node_shim_first_in_the_client_s_path(shop: Ready) -> None:
    path = f"{shop.served.env['PATH']}:{node_home() / 'bin'}"
    given = _parse(_run(shop, served=True, env={"PATH": path, "NODE_OPTIONS": build_node_options({})}))
    assert given["PATH"] == f"{SHIMS}:{path}"


def test_run_notices_a_dotenv_file_being_added_changed_and_removed(shop: Ready) -> None:
    first, local = _run(shop, served=True), shop.directory / ".env.development"
    local.write_text("LOG_LEVEL=debug\n")
    assert _run(shop, served=True) == first
    local.write_text("LOG_LEVEL=debug\nSESSION_SECRET=development\n")
    done = shop.refused.fw("run -- env")  # a worker writes no file
    assert ".env was updated" in done.err
    assert "SESSION_SECRET" not in _parse(done)
    assert _run(shop, served=True).out.count(_SECRET.encode()) == 1
    local.unlink()
    assert _parse(_run(shop, served=True))["SESSION_SECRET"] == _SECRET


def test_run_stops_passing_a_secret_whose_reference_was_removed(shop: Ready) -> None:
    file = shop.directory / ".env"
    (reference,) = re.findall(r"\$\{(\w+)\}", file.read_text())
    assert reference in _parse(_run(shop, served=True))
    file.write_text(re.sub(r"(?m)^DATABASE_URL=.*$", "DATABASE_URL=postgresql://localhost:5432/shop", file.read_text()))
    done = shop.refused.fw("run -- env")  # `run` has a note to print
    assert "DATABASE_URL" in done.err
    assert _URL not in _parse(done).values()


def test_daemon_gives_a_start_hook_values_unless_it_is_nested_in_run(shop: Ready) -> None:
    (shop.home / ".local/share/factorywager/start-hooks").mkdir(0o700)
    words = ("run", "--changes", "--", "node", "app.js")
    stale = {"DATABASE_URL": "", "PORT": "3000"}  # as after a loader that read .env without the secrets
    plain = shop.plain.fw(*words, env=stale)  # creates the hooks' key, which a worker may not do
    done = shop.served.fw(*words, env=stale)
    assert f"DATABASE_URL={_URL}\0".encode() in done.out
    assert done == plain
    outer = ("env", "TURBO_FW_STARTED=off", "sh", "-c", 'env -u TURBO_FW_STARTED "$@"; exit $?', "sh")
    assert shop.served.run_program(*outer, "fw", *words, status=1).output == ""
