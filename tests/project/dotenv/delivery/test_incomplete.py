"""A warning names a value that make or a script has built without its secret, and that `fw run` passes on."""

from __future__ import annotations

import pytest

from harness.command_line import CommandLine
from harness.parts import require
from migration.importing.workshop import SECRET, import_files

from ..checkout import Checkout

_WARNING = "warning: URL is built without KEY*`fw run`"
_MAKEFILE = """include .env
export
variable:
\t@$(FW) run -- printenv URL
target: DB=test
target: variable
argument:
\t@$(FW) run -- echo $(URL)
"""


@pytest.mark.parametrize(
    ("form", "loader", "command"),
    [
        ("reference", "make", "MAKELEVEL=1 KEY= DB=test URL=db://app:@host/test app"),
        ("reference", "make", "MAKELEVEL=1 KEY= DB=shop URL=db://app:@host/shop migrate db://app:@host/shop"),
        ("reference", "make", "MAKELEVEL=1 migrate --url=db://app:@host/shop?ssl=off"),  # nothing is exported
        ("comment", "make", "MAKELEVEL=1 DB=test URL=db://app:@host/test app"),
        ("reference", "shell", "KEY= DB=test URL=db://app:@host/test app"),
    ],
)
def test_a_value_without_its_secret_gets_a_warning(shop: Checkout, form: str, loader: str, command: str) -> None:
    shop.add({".env": f"KEY=dev # {form}\nDB=shop\nURL=db://app:${{KEY}}@host/${{DB}}"}, loader)
    delivered = shop.deliver(command, mention=None)
    delivered.assert_messages(_WARNING)


@pytest.mark.parametrize(
    "command",
    [
        "KEY= DB=shop URL=db://app:@host/shop app",  # it is built again
        "KEY= DB=shop URL=db://app:mine@host/test app",
        "KEY=dev DB=test URL=db://app:dev@host/test migrate db://app:dev@host/test",
        "MAKEFLAGS=KEY= KEY= DB=test URL=db://app:@host/test app",
        "KEY= DB=shop migrate db://app:@host/shopping",
    ],
)
def test_a_value_gets_no_warning_if_it_is_complete_or_the_caller_s_own(shop: Checkout, command: str) -> None:
    shop.add({".env": "KEY=dev # reference\nDB=shop\nURL=db://app:${KEY}@host/${DB}"}, "make")
    shop.deliver(f"MAKELEVEL=1 {command}", mention=None).assert_messages()


@pytest.mark.posix("make")
@pytest.mark.long
@pytest.mark.parametrize(("goal", "database"), [("variable DB=test", "test"), ("target", "test"), ("argument", "shop")])
def test_the_real_make_gets_the_warning_and_then_the_password_as_advised(
    command: CommandLine, goal: str, database: str
) -> None:
    require("make")
    dotenv = f"DB_PASSWORD={SECRET}\nDB=shop\nURL=postgres://app:${{DB_PASSWORD}}@localhost/${{DB}}\n"
    import_files(command, {".env": dotenv, "Makefile": _MAKEFILE})
    make = f'make {goal} FW="$PYTHON -m factorywager"'

    alone = command.shell(make)
    assert alone.status == 0, alone.err
    assert "URL is built without DB_PASSWORD" in alone.err

    as_advised = command.shell(f"fw run -- {make}")
    assert as_advised.status == 0, as_advised.err
    assert as_advised.out.decode() == f"postgres://app:{SECRET}@localhost/{database}\n"
    assert as_advised.err == ""
