"""A warning names a variable that the command line uses, if `fw run` has left it to a loader."""

import json

import pytest

from ..checkout import NEXT, PYTHON, REFERENCE, TEST_FILE, Checkout

_WARNING = "warning: KEY is not set for this command line*`--only NAME`"


@pytest.mark.parametrize(
    "command",
    [
        "sh -c echo $KEY",
        "sh -c echo ${KEY}",
        "cmd /c echo %KEY%",
        "pwsh -c echo $env:KEY",
        "docker run -e KEY image",
        "podman build --build-arg=KEY .",
        "docker build --secret id=key,env=KEY .",
        "npm run call",
        "npm run later",
    ],
)
def test_run_warns_if_the_command_line_uses_a_secret_that_only_the_dotenv_loader_will_set(
    shop: Checkout, command: str
) -> None:
    scripts = {"call": "curl -u $KEY", "later": "true", "prelater": "echo $KEY"}
    shop.add(REFERENCE | TEST_FILE | {"package.json": json.dumps({"scripts": scripts})}, PYTHON)
    shop.deliver(command).assert_messages(_WARNING)

    as_advised = shop.deliver(command, only=["KEY"])
    assert as_advised.variables["KEY"] == "dev"
    as_advised.assert_messages()


@pytest.mark.parametrize(
    "command",
    [
        "python app.py KEY",
        "sh -c echo $KEY_FILE",
        "sh -c echo ${KEY:-none}",
        "sh -c KEY=1; echo $KEY",
        "sh -c . ./.env; echo $KEY",
        "dotenv run sh -c echo $KEY",
        "docker compose run -e KEY app",
        "docker run -e KEY=1 image",
        "grep -e KEY app.py",
        "KEY=mine sh -c echo $KEY",
    ],
)
def test_run_does_not_warn_if_the_command_line_gets_the_variable_or_does_not_need_it(
    shop: Checkout, command: str
) -> None:
    shop.add(REFERENCE | TEST_FILE, PYTHON)
    shop.deliver(command).assert_messages()


def test_run_does_not_warn_if_the_command_line_uses_a_secret_that_the_user_excluded(shop: Checkout) -> None:
    shop.add(REFERENCE | TEST_FILE, PYTHON)
    shop.deliver("sh -c echo $KEY", excluded=["KEY"]).assert_messages()


def test_run_warns_if_the_command_line_uses_a_setting_that_only_the_dotenv_loader_will_set(shop: Checkout) -> None:
    shop.add({".env": "KEY=1", **TEST_FILE}, PYTHON)
    shop.deliver("sh -c echo $KEY").assert_messages(_WARNING)


def test_run_at_a_monorepo_root_warns_if_the_command_line_uses_an_app_s_unset_secret(shop: Checkout) -> None:
    shop.add({}, members=["web"])
    shop.add(REFERENCE, NEXT, folder="web")
    shop.deliver("sh -c echo $KEY").assert_messages(_WARNING)
    assert shop.deliver("sh -c echo $KEY", only=["KEY"]).variables["KEY"] == "dev"
