"""A command fails where it would have to guess which secret or store is meant, or whether a value exists."""

import pytest

from factorywager.blocking import SecretsManager
from factorywager.errors import AmbiguousError, CorruptError
from factorywager.stores.vault.store import VaultStore
from harness.protection import create_key

pytestmark = pytest.mark.external


def test_protect_does_not_choose_one_of_two_logins(ada):
    for user in ("ada", "bob"):
        ada.fw(f"set git:https://{user}@a.example --service com.factorywager.helpers", stdin=f"made-up-{user}")
    create_key(VaultStore())
    ada.fw("protect git:https://a.example", status=AmbiguousError.exit_status)


def test_set_fails_and_stores_nothing_if_the_default_store_file_is_corrupt(ada):
    (record,) = ada.home.rglob("default-store")
    record.write_text("secret-ser")
    ada.fw("set key", stdin="made-up", status=CorruptError.exit_status)
    assert ada.fw("list --all --json --store vault").json() == []


def test_a_source_that_fails_does_not_look_like_a_missing_value(ada, shop):
    source = '[sources.old]\nkind = "file"\npath = "old.json"'
    shop.add({"old.json": '{"KEY": "made-up'}, declare={"KEY": 'chain = ["old"]'}, toml=source)
    with pytest.raises(CorruptError):
        SecretsManager().retrieve_securely("key")


def test_get_does_not_choose_between_two_apps(ada, shop):
    shop.add({}, members=["api", "web"])
    for app in ("api", "web"):
        shop.add({".env": f"KEY={app} # comment"}, folder=app)
    done = ada.fw("get KEY", status=3)
    assert done.out == b""
    assert "has its own value in each of" in done.err
