"""With ``include .env``, the real make takes the selected profile's values, unless the makefile means another."""

import os
import shutil
import subprocess
from itertools import dropwhile

import pytest

from factorywager.project.dotenv.delivery import make
from harness.parts import require
from migration.importing.workshop import OTHER, SECRET, import_files

from ..checkout import PRODUCTION, Checkout

pytestmark = [pytest.mark.external, pytest.mark.posix("make")]

_MAKEFILE = """\
HOST = default
include .env
export
URL := db://$(HOST)
show:
\t@echo "$(HOST) $$HOST $(URL)"
test: HOST = test
test: show
again:
\t@$(MAKE) show
scratch:
\t@$(MAKE) show HOST=scratch
own:
\t@HOST=own printenv HOST
other:
\t@$(MAKE) -C library
%: force
\t@echo remade $@
force test Makefile .env own.make: ;
name:
\t@echo $(firstword $(MAKEFILE_LIST))
"""
_FILES = {
    ".env": "HOST=localhost",
    ".env.production": "HOST=live",
    "Makefile": _MAKEFILE,
    "library/Makefile": "HOST = x86\nall:\n\t@echo $(HOST)",
    "start.sh": "make show",
}
_LIVE = "live live db://live"


def _run_make(shop: Checkout, command: str, *messages: str) -> str:
    require("make")
    delivered = shop.deliver(command, profiles="production")
    delivered.assert_messages(*messages)
    environment = {"PATH": os.environ["PATH"], **delivered.environment}
    argv = list(dropwhile(lambda word: "=" in word, command.split()))
    done = subprocess.run(argv, env=environment, capture_output=True, text=True, check=True)
    assert done.stderr == ""
    return "\n".join(line for line in done.stdout.splitlines() if not line.startswith("make["))


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("make show", _LIVE),
        ("make -e show", _LIVE),
        ("make again", _LIVE),
        ("sh start.sh", _LIVE),
        ("make test", "test test db://live"),
        ("make HOST=typed again", "typed typed db://typed"),
        ("make scratch", "scratch scratch db://scratch"),
        ("HOST=mine make show", "mine mine db://mine"),
        ("MAKEFLAGS=HOST=flag make show", "flag flag db://flag"),
        ("make own", "own"),
        ("env -u HOST make show", "localhost localhost db://localhost"),
        ("make other", "x86"),
        ("make name", "Makefile"),
    ],
)
def test_make_prefers_the_profile_to_the_included_file_and_to_nothing_else(
    shop: Checkout, command: str, expected: str
) -> None:
    shop.add(_FILES, "make", toml=PRODUCTION)
    assert _run_make(shop, command) == expected


@pytest.mark.parametrize(
    ("written", "recipe", "expected"),
    [
        ('"a b&c"', "echo $(HOST)", "a b&c"),
        ('"a  b#c"', "printenv HOST", "a  b#c"),
        ('"a b"', "echo '$(HOST)'", "a b"),
        ("", "echo [$(HOST)]", "[]"),
    ],
)
def test_a_value_reaches_a_recipe_whole_through_a_second_make(
    shop: Checkout, written: str, recipe: str, expected: str
) -> None:
    makefile = f"include .env\nall:\n\t@$(MAKE) show\nshow:\n\t@{recipe}"
    shop.add({**_FILES, ".env.production": f"HOST={written}", "Makefile": makefile}, "make", toml=PRODUCTION)
    assert _run_make(shop, "make") == expected


def test_a_profile_s_stored_value_arrives_unexpanded_and_in_no_other_variable(shop: Checkout) -> None:
    makefile = "include .env\nall:\n\t@$(MAKE) show\nshow:\n\t@printenv HOST"
    shop.add({**_FILES, ".env.production": "HOST=a$(b)$c # comment", "Makefile": makefile}, "make")
    assert _run_make(shop, "make") == "a$(b)$c"
    variables = shop.deliver("make", profiles="production").variables
    assert [name for name, value in variables.items() if "(b)" in value] == ["HOST"]


@pytest.mark.parametrize(
    "lines",
    [
        "ifeq ($(MAKECMDGOALS),test)\n\tHOST = test\nendif",
        "ifeq ($(MAKECMDGOALS),test)\ninclude .env.test\nendif",
        "test: prepare\nprepare:\n\t$(eval HOST := test)",
    ],
)
def test_tests_keep_the_value_that_the_makefile_gives_them(shop: Checkout, lines: str) -> None:
    makefile = f"include .env\n{lines}\ntest:\n\t@echo $(HOST)"
    shop.add({**_FILES, ".env.test": "HOST=test", "Makefile": makefile}, "make", toml=PRODUCTION)
    assert _run_make(shop, "make test", "warning: make takes HOST from .env") == "test"


def test_make_still_reads_the_caller_s_makefiles(shop: Checkout) -> None:
    shop.add({**_FILES, "own.make": "mine: show\n\t@echo mine"}, "make", toml=PRODUCTION)
    assert _run_make(shop, "MAKEFILES=own.make make mine") == f"{_LIVE}\nmine"


def test_the_profile_wins_if_fw_is_installed_in_a_folder_with_a_space(
    shop: Checkout, tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder = tmp_path_factory.mktemp("make") / "Application Support"
    folder.mkdir()
    monkeypatch.setattr(make, "_SCRIPT", str(shutil.copy(make._SCRIPT, folder)))
    shop.add(_FILES, "make", toml=PRODUCTION)
    assert _run_make(shop, "MAKEFLAGS=s make again") == _LIVE


def test_a_run_without_a_profile_and_the_shell_hook_leave_make_alone(shop: Checkout) -> None:
    shop.add(_FILES, "make", toml=PRODUCTION)
    assert "MAKEFILES" not in shop.deliver("make").variables
    in_shell = shop.deliver(profiles="production", is_for_run=False)
    assert "MAKEFILES" not in in_shell.variables
    in_shell.assert_messages("warning: make takes HOST from .env")


def test_make_migrate_gets_production_s_host_with_its_password(command) -> None:
    require("make")
    files = {
        ".env": f"DB_HOST=localhost\nDB_PASSWORD={SECRET}\n",
        ".env.production": f"DB_HOST=live\nDB_PASSWORD={OTHER}\n",
    }
    makefile = "include .env\nmigrate:\n\t@echo $(DB_PASSWORD)@$(DB_HOST)\n"
    import_files(command, {**files, "Makefile": makefile}, *files)
    manifest = command.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("inherits", "# inherits"))

    for options in ("", "--only DB_HOST --only DB_PASSWORD"):
        done = command.fw(f"run --profile production {options} -- make -s migrate")
        assert (done.text, done.err) == (f"{OTHER}@live\n", "")
    assert "warning" not in command.fw("check --profile production").err
    assert command.fw("run -- make -s migrate").text == f"{SECRET}@localhost\n"


@pytest.mark.parametrize(
    "lines",
    [
        "ifneq ($(wildcard .env),)\ninclude .env\nelse\ninclude .env.example\nendif",
        "include .env.example\n-include .env",
    ],
)
def test_a_server_without_dotenv_gets_the_profile_s_values_and_not_the_example_s(shop: Checkout, lines: str) -> None:
    files = {
        ".env": "HOST=localhost\nKEY=dev # reference",
        ".env.production": "HOST=live\nKEY=live-key # comment",
        ".env.example": "HOST=localhost\nKEY=change-me",
        "Makefile": f"{lines}\nexport\nshow:\n\t@echo $(HOST) $$KEY",
    }
    shop.add(files, "make", toml='others = [".env.example"]')
    os.remove(".env")
    assert _run_make(shop, "make show") == "live live-key"
    assert _run_make(shop, "make show HOST=typed") == "typed live-key"
