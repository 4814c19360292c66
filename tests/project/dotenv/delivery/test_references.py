"""The text that a reference's variable gets, and what else a loader needs to expand it."""

from __future__ import annotations

import pytest

from factorywager.errors import ConflictError
from factorywager.project.dotenv.preload import PRELOAD
from factorywager.project.dotenv.syntax.lines import GUARD

from ..checkout import COMMENT, DJANGO, NEXT, NODE, PYTHON, REFERENCE, TEST_FILE, Checkout

Files = dict[str, str]


def test_the_reference_of_a_withheld_secret_is_empty_except_in_a_shell(shop: Checkout) -> None:
    shop.add({**REFERENCE, ".env.test": "KEY=test # reference"}, DJANGO)
    delivered = shop.deliver(excluded=["KEY"])
    assert delivered.variables == {".env:KEY": "", ".env.test:KEY": ""}
    delivered.assert_messages()
    assert shop.deliver(excluded=["KEY"], is_hook=True).variables == {}


def test_a_shadowed_reference_keeps_its_own_value(shop: Checkout) -> None:
    shop.add({".env": "KEY=team # shadowed reference", ".env.local": "KEY=dev # reference"}, NEXT)
    assert shop.deliver("jest").variables == {".env:KEY": "team", ".env.local:KEY": "dev"}


def test_a_reference_in_an_inherited_profile_gets_the_selected_profile_s_value(shop: Checkout) -> None:
    shop.add({".env.production": "KEY=live # reference"}, NEXT, toml="[profiles.eu]\ninherits = ['production']")
    shop.store("shop/eu/key", "eu")
    assert shop.deliver(profiles="eu").variables == {"KEY": "eu", ".env.production:KEY": "eu"}


def test_a_dollar_sign_is_escaped_for_a_loader_that_expands_it(shop: Checkout) -> None:
    shop.add({".env": "KEY=pa$s # reference\nA=a # reference"}, NEXT)
    delivered = shop.deliver()
    assert delivered.variables == {".env:KEY": r"pa\$s", "A": "a", ".env:A": "a"}
    assert delivered.delivery.list_secrets_to_mask(["KEY", "KEY_2"]) == {"KEY_3": r"pa\$s"}
    assert shop.deliver(only=["KEY"]).variables["KEY"] == "pa$s"
    assert shop.deliver("KEY=my$own").variables["KEY"] == "my$own"


@pytest.mark.parametrize(("value", "loaders"), [("pa$&s", NEXT), ("pa$s", f"{NEXT} {DJANGO}")])
def test_a_value_that_the_loader_would_alter_is_rejected(shop: Checkout, value: str, loaders: str) -> None:
    shop.add({".env": f"KEY={value} # reference"}, loaders)
    with pytest.raises(ConflictError, match="value of KEY") as caught:
        shop.deliver()
    assert "`fw set KEY`" in caught.value.hint
    assert value not in str(caught.value)


@pytest.mark.parametrize(
    ("files", "loaders", "command", "has_preload"),
    [
        (REFERENCE, NODE, "node", False),
        (REFERENCE | TEST_FILE, NODE, "node", True),
        (REFERENCE | TEST_FILE, NODE, "KEY=mine node", False),
        (REFERENCE, "dotenv-override", "node", True),
        (REFERENCE, f"{NODE} turbo", "turbo dev", True),
        ({".env": "KEY=ends\\ # reference", **TEST_FILE}, NODE, "jest", False),  # the script cannot quote it
    ],
)
def test_node_gets_the_preload_script_only_if_it_needs_it(
    shop: Checkout, files: Files, loaders: str, command: str, has_preload: bool
) -> None:
    shop.add(files, loaders)
    options = shop.deliver(f"NODE_OPTIONS=--inspect {command}").environment["NODE_OPTIONS"]
    assert (PRELOAD in options) == has_preload
    assert options.endswith("--inspect")


def test_a_value_that_the_preload_script_cannot_quote_is_rejected(shop: Checkout) -> None:
    files = {".env": "KEY=ends\\ # reference"}
    shop.add(files, NODE)
    assert shop.deliver().variables["KEY"] == "ends\\"  # this loader needs no script
    shop.add(files, "dotenv-override")
    with pytest.raises(ConflictError, match="value of KEY"):
        shop.deliver()


@pytest.mark.parametrize(
    ("named", "text"),
    [
        (".env.test", "KEY=test # reference"),
        (".env", "KEY=dev # shadowed reference\nKEY=mine # deleted"),
    ],
)
def test_a_reference_that_the_loader_cannot_expand_is_reported(shop: Checkout, named: str, text: str) -> None:
    shop.add({named: text}, DJANGO)
    frozen = "warning: * to what .env.local used to override" if "shadowed" in text else None
    shop.deliver().assert_messages(frozen, f"warning: django-environ cannot expand the reference for KEY in {named},")


def test_compose_gets_the_variable_of_its_guard(shop: Checkout) -> None:
    shop.add(REFERENCE, "compose")
    shop.write({".env": (shop.root / ".env").read_text().rstrip() + GUARD})
    assert shop.deliver().variables == {"KEY": "dev", ".env:KEY": "dev", "FW_RUN": ""}


def test_run_adds_the_secrets_to_pass_env_in_tox_override(shop: Checkout) -> None:
    shop.add({**COMMENT, "tox.ini": "[testenv:lint]\npass_env = HOME"}, f"{PYTHON} tox")
    overrides = shop.deliver("TOX_OVERRIDE=mine tox").variables["TOX_OVERRIDE"].split(";")
    assert {"mine", "testenv.pass_env+=KEY", "testenv:lint.pass_env+=KEY"} <= set(overrides)
    assert shop.deliver("tox", excluded=["KEY"]).variables == {}
