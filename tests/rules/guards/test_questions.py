"""At a terminal, `set` and `delete` ask only before a loss or about a likely typo, and then once."""

from unittest.mock import patch

import pytest

from factorywager.errors import CorruptError
from factorywager.stores.vault.store import VaultStore
from project.dotenv.checkout import COMMENT, PRODUCTION
from rules.changed_values import NEW, OLD, list_warnings

from .change_warnings import PROFILES, assert_warns, read_manifest
from .linked_lines import read

pytestmark = pytest.mark.external

PUBLIC = "[secrets.MAP_TOKEN]\nsecret = false\nrequired = false\n"
SETTINGS = {
    ".env": "KEY=dev # comment\nPORT=3000\nMAP_TOKEN=pk7Hs3Jc6VbZ1Qx2Lm\nNAME=change-me",
    ".env.example": "PORT=3000",
}


def test_a_value_that_the_vault_keeps_is_replaced_without_a_question(ada, shop):
    shop.add(COMMENT)
    ada.sit_at_terminal("no")
    undo = ada.fw("set KEY", stdin=NEW).err.partition("To undo: fw ")[2]
    assert (ada.questions, ada.fw("get KEY").text) == ([], f"{NEW}\n")
    ada.fw(undo)
    assert ada.fw("get KEY").text == "dev\n"


@pytest.mark.parametrize(("history", "status", "value"), [("", 0, NEW), ("0", 6, OLD)])
def test_set_confirms_overwriting_in_the_keyring_only_without_history(ada, keyring, history, status, value):
    env = {"DBUS_SESSION_BUS_ADDRESS": keyring.start().bus.address, "FACTORYWAGER_STORE": "secret-service"}
    ada.fw("set key", stdin=OLD, env=env)
    ada.sit_at_terminal("no")
    ada.fw("set key", stdin=NEW, env={"FACTORYWAGER_HISTORY": history, **env}, status=status)
    assert ada.fw("get key", env=env).text == f"{value}\n"


def test_set_confirms_overwriting_in_a_store_without_previous_versions(ada, shop):
    shop.add(COMMENT)
    ada.fw("team init ada")
    ada.fw("set KEY --store team", stdin=OLD)
    ada.sit_at_terminal("no")
    ada.fw("set KEY --store team", stdin=NEW, status=6)
    assert ada.fw("get KEY --store team").text == f"{OLD}\n"


def test_set_confirms_overwriting_a_damaged_value(ada):
    ada.fw("set key", stdin=OLD)
    ada.sit_at_terminal("no")
    with patch.object(VaultStore, "get", side_effect=CorruptError("damaged")):
        ada.fw("set key", stdin=NEW, status=6)
    assert ada.fw("get key").text == f"{OLD}\n"


@pytest.mark.parametrize(
    ("name", "status"), [("STRIPE_KY", 6), ("STRIPE_KY --yes", 0), ("STRIPE_WEBHOOK_KEY", 0), ("STRIPE_KEZ", 0)]
)
def test_set_asks_to_confirm_a_new_variable_only_if_its_name_is_a_likely_typo(ada, shop, name, status):
    shop.add({".env": "STRIPE_KEY=dev # comment\nSTRIPE_KEZ="})
    ada.sit_at_terminal("no")
    ada.fw(f"set {name}", stdin=NEW, status=status)
    assert (name.split()[0] in read_manifest(shop)) == (status == 0)
    ada.fw(f"secret history {name.split()[0]}", status=0 if status == 0 else 3)


@pytest.mark.parametrize(
    ("line", "value", "status"),
    [
        ("set PORT", "4000", 2),
        ("set MAP_TOKEN", NEW, 2),
        ("set PORT --profile staging", "4000", 2),
        ("set PORT --yes", "4000", 0),
        ("set PORT --profile production", "4000", 0),
        ("set PORT", "postgres://shop:k4Fg6Hj8Aa2@db/shop", 0),
        ("set NAME", "shop", 0),
        ("set KEY", "1", 0),
    ],
)
def test_interactive_set_exits_with_2_rather_than_turn_a_non_secret_setting_into_a_secret(
    ada, shop, line, value, status
):
    shop.add(SETTINGS | {".env.staging": "KEY=test # comment"}, toml=PRODUCTION + PUBLIC)
    before = read(shop), read_manifest(shop), ada.fw("list --names").text
    ada.sit_at_terminal("no")
    ada.fw(line, stdin=value, status=status)
    assert status == 0 or (read(shop), read_manifest(shop), ada.fw("list --names").text) == before


@pytest.mark.parametrize(
    ("files", "keys", "line", "is_declared", "words"),
    [
        (COMMENT, "", "delete KEY", False, []),
        (COMMENT, "", "delete KEY --dry-run", True, []),
        (COMMENT, "required = false", "delete KEY", True, []),
        (COMMENT, "", "delete KEY --yes", True, ["still requires"]),
        (COMMENT, "", "secret purge KEY", True, ["still requires"]),
        (PROFILES, "", "delete KEY", True, ["still requires"]),
        (COMMENT | {".env.production": "KEY=typed"}, "", "delete KEY", False, ["value in .env.production"]),
        (COMMENT | {".env.production": "KEY=typed"}, "", "delete KEY --yes", True, ["value in", "still requires"]),
        ({".env": "KEY=dev # comment\nKEY=typed"}, "", "delete KEY", True, ["value in .env"]),
    ],
)
def test_delete_undeclares_only_a_required_variable_without_a_value(ada, shop, files, keys, line, is_declared, words):
    shop.add(files, declare={"KEY": keys})
    ada.sit_at_terminal("yes")
    assert_warns(list_warnings(ada.fw(line, stdin=NEW)), *words)
    assert ("KEY" in read_manifest(shop)) == is_declared
    assert len(ada.questions) == ("--" not in line)
    assert any("factorywager.toml and .env?" in each for each in ada.questions) == (not is_declared)


def test_deleting_a_copy_in_another_store_keeps_the_declaration(ada, shop, keyring):
    shop.add(COMMENT)
    env = {"DBUS_SESSION_BUS_ADDRESS": keyring.start().bus.address}
    ada.fw("set KEY --store secret-service", stdin=NEW, env=env)
    ada.sit_at_terminal("yes")
    ada.fw("delete KEY --store secret-service", env=env)
    assert ada.fw("get KEY").text == "dev\n"
    assert "KEY" in read_manifest(shop)
