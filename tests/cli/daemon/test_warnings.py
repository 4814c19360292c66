"""`fw run` prints a warning once, before the program starts, with the daemon as without it."""

import os
import shutil
from pathlib import Path

import pytest

from harness.process import eventually

from .conftest import Ready

pytestmark = pytest.mark.external

_MANIFEST = '[project]\nname = "com.example.shop"\n[secrets.API_TOKEN]\n'
_SCRIPT = 'echo "$API_TOKEN"; echo started >&2; exit 3\n'


@pytest.fixture(scope="module")
def shop(ready: Ready) -> Ready:
    (ready.directory / "factorywager.toml").write_text(_MANIFEST)
    ready.plain.fw("set API_TOKEN", stdin="made-up-token")
    return ready


def write_program(shop: Ready, name: str, text: str) -> str:
    """Return the command for a new program. `fw run` warns of one that is named sudo."""
    path = shop.directory / name
    path.write_text(text)
    path.chmod(0o755)
    return f"run -- ./{name} true"


def test_run_with_a_warning_is_served_and_prints_it_once_before_the_program_starts(shop: Ready) -> None:
    line = write_program(shop, "sudo", f"#!/bin/sh\n{_SCRIPT}")
    done = shop.plain.fw(line, status=3)
    assert shop.served.fw(line, status=3) == done
    assert done.out == b"made-up-token\n"
    assert done.err.count("warning") == 1
    assert done.err.endswith("\nstarted\n")


def test_warning_is_printed_once_for_a_script_without_a_shebang(shop: Ready) -> None:
    line = write_program(shop, "sudo", _SCRIPT)
    plain = shop.plain.fw(line, status=None)
    assert shop.fw(line, status=plain.status) == plain
    assert plain.err.count("warning") == 1


def test_warning_is_printed_once_for_a_script_whose_interpreter_is_missing(shop: Ready) -> None:
    line = write_program(shop, "sudo", f"#!/bin/sh\r\n{_SCRIPT}")  # as Git checks it out with core.autocrlf
    plain = shop.plain.fw(line, status=None)
    assert shop.fw(line, status=plain.status) == plain
    assert plain.err.count("warning") == 1


@pytest.mark.long
def test_run_with_a_warning_starts_a_program_that_the_user_may_not_read(fresh: Ready) -> None:
    """Fedora installs sudo with mode 4111."""
    (fresh.directory / "factorywager.toml").write_text(_MANIFEST)
    fresh.plain.fw("set API_TOKEN", stdin="made-up-token")
    program = Path(shutil.copy("/bin/sh", fresh.directory / "sudo"))
    as_user = ("setpriv", "--bounding-set=-dac_override,-dac_read_search") if os.geteuid() == 0 else ()
    argv = (*as_user, "fw", "run", "--", "./sudo", "-c", _SCRIPT)
    expected = fresh.run_program(*argv, status=3)
    eventually(lambda: fresh.servers, "a server")
    assert fresh.served.run_program(*argv, status=3) == expected
    program.chmod(0o111)
    assert fresh.run_program(*argv, status=3) == expected


def test_value_that_differs_from_the_teams_is_noticed_after_runs_with_equal_values(fresh: Ready) -> None:
    (fresh.directory / "factorywager.toml").write_text(f"{_MANIFEST}[secrets.DB_URL]\n")
    for name in ("API_TOKEN", "DB_URL"):
        fresh.plain.fw("set", name, stdin="made-up-shared")
    fresh.plain.fw("team init ada")
    fresh.plain.fw("team push API_TOKEN DB_URL")
    line = "run -- printenv API_TOKEN"
    expected = fresh.plain.fw(line)
    fresh.start()
    assert fresh.served.fw(line) == expected
    assert expected.err == ""

    fresh.plain.fw("set DB_URL", stdin="made-up-own")
    done = fresh.fw(line)
    assert "DB_URL" in done.err
    assert "API_TOKEN" not in done.err

    fresh.plain.fw("set API_TOKEN --store team", stdin="made-up-new")
    assert fresh.fw(line).out == fresh.plain.fw(line).out == b"made-up-new\n"
