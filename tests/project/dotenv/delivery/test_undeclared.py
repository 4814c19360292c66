"""A dotenv line that refers to a secret is resolved even if only another branch's manifest declares it."""

import os
from contextlib import closing

import pytest

from factorywager.operations import Operations
from factorywager.stores.vault.store import VaultStore
from harness.protection import protect

from ..checkout import COMMENT, NODE, PYTHON, REFERENCE, TEST_FILE, Checkout

Files = dict[str, str]


@pytest.mark.parametrize(
    ("files", "command", "expected"),
    [
        (COMMENT, "python", {"KEY": "dev"}),
        (COMMENT, "KEY=mine python", {}),
        (COMMENT | TEST_FILE, "pytest", {}),
        (REFERENCE, "python", {"KEY": "dev", ".env:KEY": "dev"}),
        (REFERENCE, "KEY=mine python", {".env:KEY": "dev"}),
        (REFERENCE | TEST_FILE, "python", {".env:KEY": "dev"}),
    ],
)
def test_an_undeclared_secret_in_a_dotenv_file_is_delivered_and_masked(
    shop: Checkout, files: Files, command: str, expected: Files
) -> None:
    shop.add(files | {".env": f"{files['.env']}\nA=a # comment"}, PYTHON, declare={"KEY": None, "A": None})
    delivered = shop.deliver(command)
    assert delivered.variables == {**expected, "A": "a"}
    assert set(delivered.variables.values()) <= set(delivered.delivery.list_secrets_to_mask(()).values())


def test_an_undeclared_secret_gets_no_warning_if_the_shell_sets_it(shop: Checkout) -> None:
    shop.add({".env": "A= # comment\nKEY=dev # reference"}, NODE, declare={"A": None, "KEY": None})
    delivered = shop.deliver("A=mine KEY=mine node")
    assert delivered.variables == {".env:KEY": "dev"}
    delivered.assert_messages()


def test_run_does_not_read_an_undeclared_secret_for_a_shadowed_or_env_test_line(shop: Checkout) -> None:
    files = {".env": "A=team # shadowed reference\nPORT=80", ".env.test": "B=test # reference"}
    shop.add(files, PYTHON, declare={"A": None, "B": None})
    for entry in ("shop/a", "shop/b", "shop/port"):
        shop.store(entry, "dev")
    assert shop.deliver().variables == {".env:A": "", ".env.test:B": "", "PORT": "80"}


def test_fw_url_of_an_undeclared_variable_resolves_to_the_entry_with_the_variable_s_name(shop: Checkout) -> None:
    shop.add({".env": "# KEY=fw://shop/KEY"})
    shop.store("shop/KEY", "dev")
    assert shop.deliver("KEY=mine", callers_first=False).variables == {"KEY": "dev"}


@pytest.mark.parametrize(
    ("line", "options", "is_advised"),
    [
        ("# KEY=fw://bank/key", {}, False),
        ("# KEY=fw://shop/a", {}, False),
        ("# key=fw://shop/key", {"excluded": ["key"]}, False),
        ("# HIDDEN=fw://shop/hidden", {}, False),  # the entry of a declaration that withholds it
        ("# MISSING=fw://shop/missing", {}, True),
        ("# LD_PRELOAD=fw://shop/ld-preload", {}, True),
        ("# KEY=fw://shop/key", {"is_hook": True}, True),
    ],
)
def test_dotenv_line_of_an_undeclared_variable_cannot_read_a_foreign_or_withheld_secret(
    shop: Checkout, line: str, options: dict[str, object], is_advised: bool
) -> None:
    shop.add({".env": line}, declare={"hidden": "deliver = 'never'"})
    for entry in ("bank/key", "shop/key", "shop/a", "shop/hidden", "shop/ld-preload"):
        shop.store(entry, "made-up")
    delivered = shop.deliver(**options)
    assert delivered.variables == {}
    delivered.assert_messages("advice: *but not declared*`fw import`" if is_advised else None)


def test_locked_or_missing_undeclared_secret_does_not_block_delivery_of_the_rest(shop: Checkout) -> None:
    text = "# A=fw://bank/a\nLOCKED= # comment\nMISSING= # reference\nKEY= # comment"
    shop.add({".env": text}, PYTHON, declare=dict.fromkeys(["LOCKED", "MISSING", "KEY"]))
    store = VaultStore(os.environ["FACTORYWAGER_HOME"])
    protect(store, "shop", "locked", "made-up")
    with closing(Operations(store)) as shop.operations:
        shop.store("shop/key", "dev")
        delivered = shop.deliver()
    assert delivered.variables == {".env:MISSING": "", "KEY": "dev"}
    delivered.assert_messages("advice: LOCKED*could not be read", "warning: MISSING is in .env, but not declared")
