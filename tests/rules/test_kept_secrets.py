"""`import --except` leaves a value in its file, and does nothing more."""

import re
import sys

import pytest

from harness.terminal import at_terminal

LOCAL = "postgres://app:dev-7Qx2Lm9Kp4@localhost/shop"
LIVE = "postgres://app:live-3Rt8Zw5Nc1@db.example.com/shop"


@pytest.fixture(autouse=True)
def kept(command, tmp_path):
    (tmp_path / ".env").write_text(f"DATABASE_URL={LOCAL}\nAPI_TOKEN=dev-5Hd1cV82nPq6\n")
    terminal = at_terminal(command, "import", "--except", "DATABASE_URL")
    terminal.expect("[Y/n/choose]")
    terminal.type("y\n")
    assert terminal.end() == 0
    assert "in plaintext" not in terminal.screen


def test_an_excepted_secret_stays_in_its_file_but_is_masked_and_not_exported(command, tmp_path):
    assert command.fw("run --mask -- printenv DATABASE_URL").out == b"[masked:DATABASE_URL]\n"
    assert b"7Qx2Lm9Kp4" not in command.fw("export").out
    assert "warning" not in command.fw("import").err
    assert LOCAL in (tmp_path / ".env").read_text()


def test_import_warns_of_production_s_value_for_an_excepted_name(command, tmp_path):
    (tmp_path / ".env.production").write_text(f"DATABASE_URL={LIVE}\nAPI_TOKEN=live-9Sd4cX15kLm4\n")
    done = command.fw("import .env.production")
    assert LIVE in (tmp_path / ".env.production").read_text()
    advice = re.search(r"keeps DATABASE_URL in plaintext.*`fw (.*)`", done.err)[1]
    command.fw(advice)
    assert LIVE not in (tmp_path / ".env.production").read_text()
    assert LOCAL in (tmp_path / ".env").read_text()
    for profile, value in {"default": LOCAL, "production": LIVE}.items():
        result = command.fw("run --profile", profile, "--", "printenv", "DATABASE_URL")
        assert (result.out, result.err) == (f"{value}\n".encode(), "")


def test_an_excepted_secret_is_masked_even_if_only_the_loader_reads_it(command, tmp_path):
    (tmp_path / ".env.production").write_text(f'DATABASE_URL="{LIVE}" # live\nAPI_TOKEN=live-9Sd4cX15kLm4\n')
    (tmp_path / ".env").write_text((tmp_path / ".env").read_text().replace(LOCAL, f"{LOCAL} # mine"))
    command.fw("import .env.production")
    assert command.fw("run --mask -- echo", LOCAL, LIVE).out == b"[masked:DATABASE_URL] [masked:DATABASE_URL]\n"
    code = f"import logging; from factorywager.contrib.logging import guard; guard(); logging.warning({LOCAL!r})"
    assert "[masked:DATABASE_URL]" in command.shell(f'{sys.executable} -c "{code}"').err
