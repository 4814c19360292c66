"""Everyday commands in the Darwin-like setting, with the mock Keychain as the store."""

import re
from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess

import pytest

pytestmark = pytest.mark.long

Mac = Callable[..., CompletedProcess[str]]


def test_otp_prints_a_code(mac: Mac) -> None:
    mac("fw", "set", "account", stdin="JBSWY3DPEHPK3PXP")
    assert re.fullmatch(r"[0-9]{6}\n?", mac("fw", "otp", "account").stdout)


def test_diff_names_the_json_field_that_changed_between_versions(mac: Mac) -> None:
    for password in ("made-up-one", "made-up-two"):
        mac("fw", "set", "database", stdin=f'{{"user": "ada", "password": "{password}"}}')
    assert re.search(r"/password +changed", mac("fw", "diff", "database").stdout)


def test_run_passes_a_secret_that_init_declared_from_env_example(mac: Mac, tmp_path: Path) -> None:
    (tmp_path / "shop" / ".env.example").write_text("API_KEY=\n")
    assert mac("fw", "init").returncode == 0
    mac("fw", "set", "API_KEY", stdin="made-up-value")
    assert mac("fw", "run", "--", "printenv", "API_KEY").stdout == "made-up-value\n"
