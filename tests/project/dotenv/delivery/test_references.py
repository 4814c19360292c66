"""The text that a reference's variable gets, and what else a loader needs to expand it."""

import pytest

from factorywager.errors import ConflictError
from factorywager.project.dotenv.preload import PRELOAD
from factorywager.project.dotenv.syntax.lines import GUARD

from ..checkout import COMMENT, DJANGO, NEXT, NODE, PYTHON, REFERENCE, TEST_FILE, Checkout

Files = dict[str, str]


def test_excluded_secret_s_reference_variable_is_empty_under_run_and_unset_in_the_shell_hook(shop: Checkout) -> None:
    shop.add({**REFERENCE, ".env.test": "KEY=test # reference"}, DJANGO)
    delivered = shop.deliver(excluded=["KEY"])
    assert delivered.variables == {".env:KEY": "", ".env.test:KEY": ""}
    delivered.assert_messages()
    assert shop.deliver(excluded=["KEY"], is_hook=True).variables == {}


def test_references_in_env_and_env_local_for_one_name_each_get_their_own_secret(shop: Checkout) -> None:
    shop.add({".env": "KEY=team # shadowed reference", ".env.local": "KEY=dev # reference"}, NEXT)
    assert shop.deliver("jest").variables == {".env:KEY": "team", ".env.local:KEY": "dev"}


def test_a_reference_in_an_inherited_profile_gets_the_selected_profile_s_value(shop: Checkout) -> None:
    shop.add({".env.production": "KEY=live # reference"}, NEXT, toml="[profiles.eu]\ninherits = ['production']")
    shop.store("shop/eu/key", "eu")
    assert shop.deliver(profiles="eu").variables == {"KEY": "eu", ".env.production:KEY": "eu"}


def test_run_escapes_a_secret_s_dollar_sign_for_a_dotenv_loader_that_would_expand_it(shop: Checkout) -> None:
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
def test_run_adds_the_preload_script_to_node_options_only_if_needed(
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
def test_run_warns_if_django_environ_cannot_expand_a_reference_in_a_dotenv_file(
    shop: Checkout, named: str, text: str
) -> None:
    shop.add({named: text}, DJANGO)
    frozen = "warning: * to what .env.local used to override" if "shadowed" in text else None
    shop.deliver().assert_messages(frozen, f"warning: django-environ cannot expand the reference for KEY in {named},")


def test_run_sets_the_fw_run_variable_that_the_compose_guard_in_dotenv_requires(shop: Checkout) -> None:
    shop.add(REFERENCE, "compose")
    shop.write({".env": (shop.root / ".env").read_text().rstrip() + GUARD})
    assert shop.deliver().variables == {"KEY": "dev", ".env:KEY": "dev", "FW_RUN": ""}


def test_run_adds_the_secrets_to_pass_env_in_tox_override(shop: Checkout) -> None:
    shop.add({**COMMENT, "tox.ini": "[testenv:lint]\npass_env = HOME"}, f"{PYTHON} tox")
    overrides = shop.deliver("TOX_OVERRIDE=mine tox").variables["TOX_OVERRIDE"].split(";")
    assert {"mine", "testenv.pass_env+=KEY", "testenv:lint.pass_env+=KEY"} <= set(overrides)
    assert shop.deliver("tox", excluded=["KEY"]).variables == {}


@pytest.mark.parametrize(("file", "table"), [("tox.toml", ""), ("pyproject.toml", "tool.tox.")])
def test_run_extends_each_pass_env_of_a_tox_configuration_in_toml(shop: Checkout, file: str, table: str) -> None:
    shop.add({**COMMENT, file: f"[{table}env.plain]\n[{table}env.own]\npass_env = ['HOME']"}, f"{PYTHON} tox")
    overrides = shop.deliver("tox").variables["TOX_OVERRIDE"].split(";")
    assert f"{table}env_run_base.pass_env+=KEY" in overrides
    assert [each for each in overrides if each.startswith(f"{table}env.")] == [f"{table}env.own.pass_env+=KEY"]
