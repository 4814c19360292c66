"""The warnings about a dotenv file that something has read without the secrets."""

import re
from collections.abc import Iterable
from pathlib import Path

import pytest

from factorywager.model.settings import DELIVERED_VARIABLE
from factorywager.project.resolver import Resolver
from factorywager.running.empty_variables import describe_ignored_variables, describe_script_readers
from project.dotenv.checkout import PYTHON, Checkout

_FILE = "KEY=dev # reference\nTOKEN=t # comment\nPORT=80\nHOST=local"
_READ = "KEY= PORT=80 HOST=local"


@pytest.fixture
def shop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Checkout:
    monkeypatch.chdir(tmp_path)
    return Checkout(tmp_path)


def open_resolver(shop: Checkout, loader: str, caller: str) -> Resolver:
    shop.add({".env": _FILE, "Makefile": "URL = db://$(KEY)"}, loader)
    return shop.open(dict(word.split("=") for word in caller.split()))


def list_names(warnings: Iterable[str]) -> list[str]:
    return [" ".join(re.findall("KEY|TOKEN|PORT|HOST", warning)) for warning in warnings]


@pytest.mark.parametrize(
    ("caller", "named"), [("KEY= PORT=81", ["KEY"]), (_READ, []), ("KEY=", []), ("TOKEN= CI=1", []), ("PORT= CI=1", [])]
)
def test_empty_variable_is_warned_of_if_it_is_unclear_whether_the_caller_or_dotenv_set_it(
    shop: Checkout, caller: str, named: list[str]
) -> None:
    assert list_names(describe_ignored_variables(open_resolver(shop, PYTHON, caller))) == named


@pytest.mark.parametrize(
    ("loader", "caller", "outer", "named"),
    [
        ("shell", _READ, "bash", ["KEY TOKEN"]),
        ("shell", "KEY= PORT=", "bash", ["KEY"]),
        ("shell", f"{_READ} TOKEN=mine", "bash", ["KEY"]),
        ("shell", f"{_READ} TOKEN=mine TURBO_FW_LOADED=KEY", "bash", []),
        ("shell", "KEY=mine", "bash", []),
        (PYTHON, _READ, "bash", []),
        ("make", f"{_READ} MAKELEVEL=1 VSCODE_PID=1", "make", ["KEY"]),
        *(("shell", f"{_READ} {name}=1", "bash", []) for name in ("UV_ENV_FILE", "VSCODE_PID", "PYCHARM_HOSTED")),
        *(("shell", _READ, outer, []) for outer in ("node --env-file=.env", "python debugpy/launcher")),
    ],
)
def test_a_warning_lists_secrets_that_a_script_read_without_their_values(
    shop: Checkout, loader: str, caller: str, outer: str, named: list[str]
) -> None:
    commands = [b"\0sh", f" {outer}".replace(" ", "\0").encode()]
    assert list_names(describe_script_readers(open_resolver(shop, loader, caller), lambda: commands)) == named


def test_the_warning_omits_a_commented_secret_that_an_outer_loader_skipped(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(DELIVERED_VARIABLE, "1")
    assert list_names(describe_script_readers(open_resolver(shop, "shell", _READ), list)) == ["KEY"]
