"""A required secret without a rule has a placeholder that opens nothing, so that the app can start."""

import sys

import pytest

from harness.brokered import TOKEN, BrokerProject
from harness.command_line import CommandLine
from harness.printenv import ENV
from migration.importing.workshop import DJANGO, NEXT, OTHER, SECRET, import_files, read, write

pytestmark = pytest.mark.external

_SEND = """\
import os, urllib.error, urllib.request
request = urllib.request.Request("https://api.example.test/user")
request.add_header("Authorization", "Bearer " + os.environ["COPY"])
try:
    urllib.request.urlopen(request)
except urllib.error.HTTPError as error:
    print(error.code, os.environ["COPY"])
"""
_LOAD = "import factorywager, os; factorywager.load(); print(os.environ['API_KEY'])"
_FW = (sys.executable, "-m", "factorywager")


def test_only_the_secrets_that_the_app_needs_get_a_placeholder(command: CommandLine) -> None:
    names = ["SECRET_KEY", "OPTIONAL_KEY", "OWN_KEY", "OFF_KEY", "GITHUB_TOKEN", "ANTHROPIC_API_KEY"]
    import_files(command, DJANGO | {".env": "".join(f"{name}={SECRET}\n" for name in names)})
    manifest = read(command, "factorywager.toml").replace("OPTIONAL_KEY = {}", "OPTIONAL_KEY = { required = false }")
    lines = [line for line in read(command, ".env").splitlines() if "OWN_KEY" not in line and "OFF_KEY" not in line]
    write(command, {"factorywager.toml": manifest, ".env": "\n".join([*lines, "OWN_KEY=mine", "OFF_KEY="])})

    done = command.fw("agent run --", *ENV, env={"SECRET_KEY": OTHER})
    variables = dict(line.partition("=")[::2] for line in done.text.splitlines())
    assert [name for name in names if name in variables] == ["SECRET_KEY"]
    assert variables["SECRET_KEY"].startswith("fw_withheld_secret_key_")
    assert SECRET not in done.text
    assert OTHER not in done.text
    assert "gets a dummy value for SECRET_KEY" in done.unwrapped


def test_the_broker_sends_the_placeholder_as_it_is(shop: BrokerProject) -> None:
    manifest = shop.directory / "factorywager.toml"
    manifest.write_text(f"{manifest.read_text()}[secrets.COPY]\n")
    shop.fw("set COPY", stdin=TOKEN)
    shop.fw("allow")
    shop.services.seen.clear()
    assert shop.behind(sys.executable, "-c", _SEND).text.startswith("401 fw_withheld_copy_")
    assert shop.services.seen == []


@pytest.mark.long
@pytest.mark.parametrize("others", [{}, {".env.production": f"API_KEY={OTHER}\n"}], ids=["comment", "reference"])
def test_a_nested_run_and_load_keep_the_placeholder(command: CommandLine, others: dict[str, str]) -> None:
    files = {".env": f"API_KEY={SECRET}\n", **others}
    import_files(command, NEXT | files, *files)
    nested = (*_FW, "run", "--")
    assert command.fw("agent run --", *nested, sys.executable, "-c", _LOAD).text.startswith("fw_withheld_api_key_")


def declare(command: CommandLine, declaration: str) -> None:
    write(command, {"factorywager.toml": f'[project]\nservice = "com.example.shop"\n[secrets.API_KEY]\n{declaration}'})
    command.fw("allow")


@pytest.mark.parametrize(
    "declaration", ["", 'type = "int"', 'requests = ["GET api.example.test/user"]', 'as = { file = "api.key" }']
)
def test_check_reports_a_secret_that_has_only_a_dummy_value(command: CommandLine, declaration: str) -> None:
    declare(command, declaration)
    assert "API_KEY is missing" in command.fw("agent run --", *_FW, "check", status=3).output


def test_setup_generates_a_secret_that_has_only_a_dummy_value(command: CommandLine) -> None:
    declare(command, 'generate = { kind = "password" }')
    command.fw("agent run --", *_FW, "setup", "API_KEY")
    assert "fw_withheld" not in command.fw("get API_KEY").text


@pytest.mark.posix("env")
def test_check_accepts_a_variable_that_the_agent_has_set_itself(command: CommandLine) -> None:
    declare(command, "")
    command.fw("agent run -- env API_KEY=made-up", *_FW, "check")


def test_a_nested_run_passes_the_dummy_value_on(command: CommandLine) -> None:
    declare(command, "")
    assert "API_KEY=fw_withheld_api_key_" in command.fw("agent run --", *_FW, "run", "--", *ENV).text
