"""A start hook replaces the variables that a reader has made of a dotenv file without the secrets, and no others."""

import re

import pytest

from ..checkout import PRODUCTION, PYTHON, Checkout, Delivered

_BASE = "KEY=dev # reference\nPORT=80\nHOST=local"
_BUILT = f"{_BASE}\nURL=db://${{KEY}}@${{HOST}}\nREPLICA=${{URL}}/2\nLD_PRELOAD=/lib/${{KEY}}"


def deliver(shop: Checkout, command: str, **options: str) -> Delivered:
    """In the command, ``<.env:KEY>`` stands for the unexpanded reference on that line."""
    return shop.deliver(
        re.sub("<(.*?)>", lambda label: f"${{{shop.find_variable(label[1])}}}", command), is_for_hook=True, **options
    )


@pytest.mark.parametrize(
    ("test_file", "line", "expected"),
    [
        ("PORT=81", "KEY=<.env:KEY> python", "dev"),
        ("PORT=81", "KEY=<.env.test:KEY> python", "test"),
        ("PORT=81", "KEY=mine PORT=81 python", "mine"),
        ("PORT=81", "KEY= PORT=81 python", "test"),
        ("PORT=81", "KEY= PORT=80 python", "dev"),
        ("PORT=81\nDEBUG=1", "KEY= PORT=81 python", "dev"),
        ("PORT=81\nTOKEN=t # comment\nNAME=${PORT}", "KEY= PORT=81 NAME=81 python", "test"),
        ("PORT=81\nNAME=${PORT}", "KEY= PORT=81 python", "dev"),
        ("PORT=81\nexport NAME=a", "KEY= PORT=81 NAME=b python", "test"),
        ("PORT=80", "KEY= PORT=80 python", "dev"),
        ("DEBUG=1", "KEY= DEBUG=1 python", "dev"),
        ("PORT=80", "KEY= PORT=80 pytest", "test"),
    ],
)
def test_start_hook_replaces_an_unresolved_variable_with_the_secret_of_its_dotenv_file(
    shop: Checkout, test_file: str, line: str, expected: str
) -> None:
    shop.add({".env": _BASE, ".env.test": f"KEY=test # reference\n{test_file}"}, PYTHON)
    delivered = deliver(shop, line)
    assert delivered.environment["KEY"] == expected
    assert delivered.delivery.unset == []


def test_start_hook_leaves_an_unset_variable_for_the_dotenv_loader_to_set(shop: Checkout) -> None:
    shop.add({".env": _BASE, ".env.test": "KEY=test # reference"}, PYTHON)
    assert "KEY" not in deliver(shop, "python").environment


def test_start_hook_fills_an_empty_variable_from_env_local_rather_than_env(shop: Checkout) -> None:
    shop.add({".env": "KEY=dev # shadowed reference\nPORT=80", ".env.local": "KEY=mine # reference\nA=1"}, PYTHON)
    assert deliver(shop, "KEY= PORT=80 python").environment["KEY"] == "mine"


def test_start_hook_does_not_rebuild_a_variable_declared_with_deliver_never(shop: Checkout) -> None:
    shop.add({".env": _BUILT}, PYTHON, declare={"URL": 'deliver = "never"'})
    assert "URL" not in deliver(shop, "KEY= URL=db://@local PORT=80 python").variables


def test_start_hook_prefers_the_selected_profile_s_secret_to_that_of_the_loaded_dotenv_file(shop: Checkout) -> None:
    shop.add({".env": _BASE, ".env.test": "KEY=test # reference\nPORT=81"}, PYTHON, toml=PRODUCTION)
    shop.store("shop/production/key", "live")
    assert deliver(shop, "KEY= PORT=81 python", profiles="production").environment["KEY"] == "live"


@pytest.mark.parametrize(
    ("caller", "name", "expected"),
    [
        ("KEY= URL=db://@local HOST=mine", "URL", "db://dev@mine"),
        ("KEY=<.env.test:KEY> URL=db://@local", "URL", "db://test@local"),
        ("KEY= URL=mine", "URL", "mine"),
        ("KEY= LD_PRELOAD=/lib/", "LD_PRELOAD", "/lib/"),
    ],
)
def test_start_hook_rebuilds_a_setting_that_lacks_its_secret_unless_it_can_run_code(
    shop: Checkout, caller: str, name: str, expected: str
) -> None:
    shop.add({".env": _BUILT, ".env.test": "KEY=test # reference"}, PYTHON)
    assert deliver(shop, f"{caller} PORT=80 python").environment[name] == expected


@pytest.mark.parametrize(("other", "expected"), [("same", "same"), ("other", None)])
def test_start_hook_reports_and_skips_a_variable_whose_value_differs_between_apps(
    shop: Checkout, other: str, expected: str | None
) -> None:
    shop.add({".env": "PORT=80"}, PYTHON, members=["api", "web"])
    for folder, value in (("api", "same"), ("web", other)):
        shop.add({".env": f"KEY={value} # reference\nURL=db://${{KEY}}\nPORT=80"}, PYTHON, folder=folder)
    delivered = deliver(shop, "URL=db:// PORT=80 python")
    assert delivered.variables.get("URL") == (expected and f"db://{expected}")
    assert any("URL" in message for message in delivered.messages) == (expected is None)


@pytest.mark.parametrize(("loader", "own"), [(PYTHON, set()), ("python-dotenv-override", {"URL"})])
def test_loader_secrets_lists_the_variables_that_a_dotenv_loader_may_fill_with_a_secret(
    shop: Checkout, loader: str, own: set[str]
) -> None:
    files = {".env": f"{_BUILT}\nGONE=x # deleted", ".env.test": "TEST_KEY=test # reference"}
    shop.add(files, loader, declare={"TEST_KEY": None})
    listed = deliver(shop, "URL=mine python").delivery.loader_secrets
    assert listed == {"KEY", "GONE", "TEST_KEY", "REPLICA", "LD_PRELOAD", *own}


@pytest.mark.parametrize(("is_set_up", "message"), [(True, "note: using the plaintext"), (False, None)])
def test_start_hook_notes_a_plaintext_secret_only_if_the_checkout_is_set_up(
    shop: Checkout, is_set_up: bool, message: str | None
) -> None:
    shop.add({".env": "KEY=Vx8Rm2Kq9TzLw4aa"}, PYTHON, declare={"KEY": ""}, is_set_up=is_set_up)
    deliver(shop, "python").assert_messages(message)
