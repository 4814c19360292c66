"""The environment of a program that `run` starts, and the variables that it never has."""

import json
from base64 import b64encode, urlsafe_b64encode
from zlib import compress

import pytest

from factorywager.model.settings import SETTINGS
from factorywager.running.environment import build_environment


def test_delivered_values_override_the_caller_s_variables() -> None:
    made = build_environment({b"A": b"old", b"B": b"kept \xff"}, {b"A": b"new", b"C": b"\xfe"})
    assert made == {b"A": b"new", b"B": b"kept \xff", b"C": b"\xfe"}


def test_a_withheld_variable_is_removed_whether_inherited_or_delivered() -> None:
    assert build_environment({b"A": b"a", b"B": b"b"}, {b"B": b"given"}, [b"A", b"B"]) == {}


def test_no_key_or_passphrase_of_this_program_is_passed_on() -> None:
    parent = {setting.variable.encode(): b"x" for setting in SETTINGS} | {b"FACTORYWAGER_UNHEARD_OF": b"x"}
    public = {setting.variable.encode() for setting in SETTINGS if setting.public}
    assert build_environment(parent, {}).keys() == public
    assert b"FACTORYWAGER_VAULT_PASSPHRASE_FILE" not in public


def test_inherit_false_keeps_only_essential_variables() -> None:
    parent = {b"PATH": b"/bin", b"LC_ALL": b"C", b"HOME": b"/h", b"API_KEY": b"k", b"FACTORYWAGER_STORE": b"vault"}
    made = build_environment(parent, {b"A": b"a"}, inherit=False)
    assert made.keys() == {b"PATH", b"LC_ALL", b"HOME", b"FACTORYWAGER_STORE", b"A"}


# as direnv 2.32 (gzenv.go), mise (env_diff.rs: MessagePack in zlib in base64) and varlock write them
_PREVIOUS = json.dumps({"p": {"DB_PASSWORD": "made-up-old"}, "n": {}}).encode()
_HOLDING = {
    b"DIRENV_DIFF": urlsafe_b64encode(compress(_PREVIOUS)),
    b"__MISE_DIFF": b64encode(compress(b"\x81\xa3new\x81\xabDB_PASSWORD\xabmade-up-new")).rstrip(b"="),
    b"__VARLOCK_ENV": json.dumps({"config": {"DB_PASSWORD": {"value": "made-up-new"}}}).encode(),
}


@pytest.mark.parametrize("name", _HOLDING, ids=bytes.decode)
def test_another_tool_s_variable_is_removed_if_it_holds_a_copy_of_a_secret(name: bytes) -> None:
    stash = _HOLDING[name]
    assert build_environment({name: stash}, {b"DB_PASSWORD": b"made-up-new"}).keys() == {b"DB_PASSWORD"}
    assert build_environment({name: stash}, {}, [b"DB_PASSWORD"]) == {}
    assert build_environment({name: stash}, {b"OTHER": b"something else"})[name] == stash


def test_direnv_diff_is_removed_if_it_holds_a_secret_under_another_name() -> None:
    stash = urlsafe_b64encode(compress(json.dumps({"p": {}, "n": {"ALIAS": "made-up-new"}}).encode()))
    assert b"DIRENV_DIFF" not in build_environment({b"DIRENV_DIFF": stash}, {b"DB_PASSWORD": b"made-up-new"})
    assert b"DIRENV_DIFF" not in build_environment({b"DIRENV_DIFF": stash, b"HIDDEN": b"made-up-new"}, {}, [b"HIDDEN"])


@pytest.mark.parametrize("stash", [b"not base64!", b"AAAA", b64encode(compress(b"x" * 99))[:9]])
def test_an_unparsable_direnv_diff_is_removed(stash: bytes) -> None:
    assert build_environment({b"DIRENV_DIFF": stash}, {b"A": b"made-up"}).keys() == {b"A"}
