"""A warning names a value that make or a script has built without its secret, and that `fw run` passes on."""

import pytest

from factorywager.errors import ConflictError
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
        ("comment", "make", "MAKELEVEL=1 DB=test URL=db://app:@host/test app"),
        ("reference", "shell", "KEY= DB=test URL=db://app:@host/test app"),
    ],
)
def test_run_warns_of_a_url_that_make_or_a_script_built_without_its_password(
    shop: Checkout, form: str, loader: str, command: str
) -> None:
    shop.add({".env": f"KEY=dev # {form}\nDB=shop\nURL=db://app:${{KEY}}@host/${{DB}}"}, loader)
    delivered = shop.deliver(command, mention=None)
    delivered.assert_messages(_WARNING)


@pytest.mark.parametrize(
    "command",
    [
        "MAKELEVEL=1 KEY= DB=shop URL=db://app:@host/shop migrate db://app:@host/shop",
        "MAKELEVEL=1 migrate --url=db://app:@host/shop?ssl=off",  # nothing is exported
    ],
)
def test_run_refuses_such_a_url_among_the_arguments(shop: Checkout, command: str) -> None:
    shop.add({".env": "KEY=dev # reference\nDB=shop\nURL=db://app:${KEY}@host/${DB}"}, "make")
    with pytest.raises(ConflictError, match="URL without KEY"):
        shop.deliver(command, mention=None)


@pytest.mark.parametrize(
    ("url", "command"),
    [
        ("https://host/${KEY}", "MAKELEVEL=1 curl https://host/"),
        ("postgres://app:${KEY}@host/shop", "MAKELEVEL=1 PGPASSWORD=own psql postgres://app:@host/shop"),
    ],
)
def test_run_only_warns_of_an_argument_that_may_work(shop: Checkout, url: str, command: str) -> None:
    shop.add({".env": f"KEY=dev # reference\nURL={url}"}, "make")
    shop.deliver(command, mention=None).assert_messages(_WARNING)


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
def test_run_does_not_warn_of_a_url_from_make_that_is_complete_or_set_by_the_caller(
    shop: Checkout, command: str
) -> None:
    shop.add({".env": "KEY=dev # reference\nDB=shop\nURL=db://app:${KEY}@host/${DB}"}, "make")
    shop.deliver(f"MAKELEVEL=1 {command}", mention=None).assert_messages()


@pytest.mark.posix("make")
@pytest.mark.long
@pytest.mark.parametrize(("goal", "database"), [("variable DB=test", "test"), ("target", "test"), ("argument", "shop")])
def test_make_gets_a_missing_password_warning_and_fw_run_make_supplies_the_password(
    command: CommandLine, goal: str, database: str
) -> None:
    require("make")
    dotenv = f"DB_PASSWORD={SECRET}\nDB=shop\nURL=postgres://app:${{DB_PASSWORD}}@localhost/${{DB}}\n"
    import_files(command, {".env": dotenv, "Makefile": _MAKEFILE})
    make = f'make {goal} FW="$PYTHON -m factorywager"'

    alone = command.shell(make, status=2 if goal == "argument" else 0)
    assert "without DB_PASSWORD" in alone.err

    as_advised = command.shell(f"fw run -- {make}")
    assert as_advised.out.decode() == f"postgres://app:{SECRET}@localhost/{database}\n"
    assert as_advised.err == ""
