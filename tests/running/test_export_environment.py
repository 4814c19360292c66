"""An export replaces what an earlier `fw` has set for the project, and keeps what the caller has set."""

import os
import re
from pathlib import Path

import pytest

from factorywager.project.nested_runs.delivery_record import (
    KIND_DECLARED,
    KIND_EXPLICIT,
    KIND_SETTING,
    encode_delivery_record,
)
from factorywager.running.export_environment import list_callers_settings, list_earlier_variables
from factorywager.running.selection import VariableSelection
from harness.command_line import CommandLine
from migration.importing.workshop import OTHER, SECRET, import_files
from project.dotenv.checkout import PYTHON, Checkout

# The kind and the service of each variable that an earlier `fw` has set.
_EARLIER = {
    "KEY": (KIND_DECLARED, "shop"),
    "LEVEL": (KIND_DECLARED, "shop"),
    "PORT": (KIND_SETTING, "blog"),
    "LIVE_KEY": (KIND_DECLARED, "shop"),
    "REGION": (KIND_SETTING, "shop"),
    "TLS_KEY": (KIND_DECLARED, "shop"),
    "HOST": (KIND_EXPLICIT, ""),
    "BLOG_KEY": (KIND_DECLARED, "blog"),
}


@pytest.fixture
def shop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Checkout:
    monkeypatch.chdir(tmp_path)
    shop = Checkout(tmp_path)
    declare = {"LEVEL": "secret = false", "TLS_KEY": 'as = { file = "key.pem" }'}
    shop.add({".env": "KEY=dev # comment\nPORT=80\nHOST=local"}, PYTHON, declare=declare)
    return shop


@pytest.mark.parametrize(
    ("caller", "kept"), [({"KEY": "mine", "LEVEL": "1", "PORT": "1"}, ["LEVEL", "PORT"]), ({"OTHER": "1"}, [])]
)
def test_list_callers_settings_returns_the_caller_s_non_secret_variables_only(
    shop: Checkout, caller: dict[str, str], kept: list[str]
) -> None:
    resolver = shop.open(caller)
    assert list_callers_settings(resolver, VariableSelection(resolver, None, (), ())) == kept


@pytest.mark.parametrize(
    ("only", "excluded", "with_secrets", "replaced"),
    [
        ("", "", True, "KEY LEVEL LIVE_KEY PORT REGION"),
        ("", "", False, "LEVEL PORT REGION"),
        ("KEY PORT", "", True, "KEY PORT"),
        ("", "KEY", True, "LEVEL LIVE_KEY PORT REGION"),
    ],
)
def test_list_earlier_variables_returns_only_this_project_s_variables_in_the_selection(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch, only: str, excluded: str, with_secrets: bool, replaced: str
) -> None:
    origins = {name.encode(): (kind, service, "", 0) for name, (kind, service) in _EARLIER.items()}
    origins[b"CHOSEN_KEY"] = (KIND_DECLARED, "shop", "store=team", 0)  # that choice still applies
    variables = dict.fromkeys(origins, b"earlier")
    for name, value in (variables | encode_delivery_record(variables, origins)).items():
        monkeypatch.setenv(name.decode(), value.decode())
    resolver = shop.open(os.environ)
    selection = VariableSelection(resolver, None, only.split(), excluded.split())
    assert list_earlier_variables(resolver, selection, with_secrets=with_secrets) == replaced.split()


def test_second_export_removes_the_other_profiles_secret(command: CommandLine) -> None:
    files = {".env": f"API_TOKEN={SECRET}\nPORT=80\n", ".env.production": f"LIVE_TOKEN={OTHER}\n"}
    import_files(command, files, *files)
    first = command.fw("export --secrets --profile default,production", env={"PORT": "1"}).text
    exported = dict(re.findall(r"export (\w+)='?([^'\n]*)", first))
    assert "PORT" not in exported
    assert exported["LIVE_TOKEN"] == OTHER
    assert re.search(r"unset .*LIVE_TOKEN", command.fw("export --secrets", env=exported).text)
