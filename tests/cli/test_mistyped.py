"""Mistyped commands, options, choices and secret names get a suggestion; a possible secret is never repeated."""

import sys

import pytest

from factorywager.cli import mistyped
from factorywager.cli.command_tree import VISIBLE
from factorywager.cli.mistyped import make_unknown_command_error
from factorywager.cli.output import describe_error
from factorywager.cli.registry import GROUPS, SPELLINGS
from factorywager.errors import LockedError, PlatformError
from harness.command_line import CommandLine
from harness.terminal import Terminal

TOKEN = "sk_live_" + "4eC39HqLyjWDarjtT1zdp7dc"


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("improt", "import"),
        ("rnu", "run"),
        ("LIST", "list"),
        ("hist", "secret history"),
        ("vualt", "store"),
        ("backup", "store backup"),
        ("bakup", "store backup"),
        ("vault bakup", "store backup"),
        ("team lst", "team list"),
        ("team rm", "team remove"),
        ("vault ls", "list --store vault"),
        ("invite", "team add"),
        ("view", "get"),
        ("sandbox", "run --sandbox"),
        ("store lease lst", "store lease list"),
        ("agent rule ls", "agent rule list"),
        ("project run", "run"),
        ("undo", "import --undo"),
        ("unset", "delete"),
        ("deploy", "push"),
        ("share", "team push"),
        ("team invite", "team add"),
        ("team join", "team key"),
    ],
)
def test_a_mistyped_command_gets_a_suggestion(typed: str, meant: str) -> None:
    assert make_unknown_command_error(typed).message == f"unknown command; did you mean `fw {meant}`?"


@pytest.mark.parametrize("typed", ["undelete", "unpurge", "reset", "team foo", TOKEN])
def test_unknown_command_that_is_unrelated_or_opposite_to_a_real_one_gets_no_suggestion(typed: str) -> None:
    error = make_unknown_command_error(typed)
    assert error.message == "unknown command"
    assert typed not in str(error.hint)


@pytest.mark.parametrize(("typed", "hint"), [("login", "no account"), ("daemon", "by itself"), ("uninstall", "--undo")])
def test_unneeded_commands_such_as_login_get_an_explanation(typed: str, hint: str) -> None:
    error = make_unknown_command_error(typed)
    assert error.message == "unknown command"
    assert hint in str(error.hint)


def test_help_for_a_mistyped_command_suggests_its_help() -> None:
    assert "did you mean `fw help delete`?" in str(make_unknown_command_error("delte", in_help=True))


def test_every_synonym_in_the_suggestion_table_maps_to_a_visible_command() -> None:
    assert {each.partition(" --")[0] for each in mistyped._SYNONYMS.values()} <= set(VISIBLE)
    assert mistyped._SYNONYMS.keys().isdisjoint({*SPELLINGS, *GROUPS})


@pytest.mark.parametrize(
    ("line", "meant"), [("set x --dryrun", "--dry-run"), ("list --color alway", "always"), ("completion ZSH", "zsh")]
)
def test_a_mistyped_option_or_choice_gets_a_suggestion(line: str, meant: str, command: CommandLine) -> None:
    done = command.fw(line, status=2)
    assert f"did you mean {meant}?" in done.err


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(
        '[project]\nname = "shop"\nservice = "local.shop"\n[secrets.API_TOKEN]\n'
    )
    assert command.fw("set API_TOKEN", stdin="example").err.endswith("Stored API_TOKEN in the vault.\n")
    return command


@pytest.mark.long
@pytest.mark.parametrize(
    ("line", "hint"),
    [
        ("get NOPE", "run `fw list` to see the stored secrets"),
        ("get API_TOKN", "did you mean API_TOKEN?"),
        ("history api-tokn", "did you mean API_TOKEN?"),
    ],
)
def test_missing_secret_error_has_a_suggestion_or_hint(line: str, hint: str, shop: CommandLine) -> None:
    done = shop.fw(line, status=3)
    error = f"no secret named {line.split()[1]} in project shop"
    assert done.out == b""
    assert done.err == f"error: {error}\nhint: {hint}\n"


@pytest.mark.long
def test_a_missing_version_is_not_reported_as_a_missing_secret(shop: CommandLine) -> None:
    done = shop.fw("get API_TOKEN --version 9", status=3)
    hint = "run `fw secret history API_TOKEN` to see the available versions"
    assert done.err == f"error: API_TOKEN: version 9 not found (store: vault)\nhint: {hint}\n"


def test_get_does_not_echo_a_token_that_was_typed_as_the_secret_name(command: CommandLine) -> None:
    done = command.fw("get", TOKEN, status=3)
    assert "looks like a secret value" in done.err
    assert TOKEN not in done.err


def test_get_of_a_missing_fw_reference_exits_with_3_even_if_the_manifest_is_invalid(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text("[project")
    command.fw("get fw://com.example.tool/nothing", status=3)


@pytest.mark.long
def test_list_shows_variable_names_only_at_a_terminal(shop: CommandLine) -> None:
    line = [sys.executable, "-m", "factorywager", "list", "API_*"]
    terminal = Terminal(line, env={**shop.env, "NO_COLOR": "1"}, directory=shop.directory)
    terminal.expect("API_TOKEN")
    assert terminal.end() == 0
    assert shop.fw("list").out.splitlines()[1].startswith(b"api-token ")
    assert shop.fw("list --names").out == b"api-token\n"
    assert shop.fw("list --json").json()[0]["name"] == "api-token"


def test_describe_error_puts_the_store_name_and_native_code_after_the_message() -> None:
    error = PlatformError("cannot connect", store="aws", service="s", name="n", native=5)
    assert describe_error(error) == "s/n: cannot connect (store: aws, code: 5)"
    assert str(error) == "aws: s/n: cannot connect (code: 5)"
    assert describe_error(LockedError("the vault is locked", store="vault")) == "the vault is locked"
    assert describe_error(PlatformError("2 failed:\n  a\n  b", store="aws")) == "2 failed (store: aws):\n  a\n  b"
