"""Typed options: how an argument list is read, and that nothing that was typed is repeated."""

from __future__ import annotations

import argparse

import pytest

from factorywager.cli import reader as command_line
from factorywager.cli.main import main
from factorywager.cli.options import CommonOptions, argument, flag, option, optional, remaining, repeated
from factorywager.cli.parser import parser
from factorywager.cli.reader import HelpWanted, read, unknown_command
from factorywager.cli.registry import FAMILIES, NAMES, load
from factorywager.errors import ArgumentValueError


def _whole(text: str) -> int:
    if not text.isdecimal():
        raise ArgumentValueError("expected a whole number")
    return int(text)


class Options(CommonOptions):
    EXCLUSIVE = (("blank", "keep"),)
    FORMER = {"--number": "--count", "--plain": "names are always plain"}  # noqa: RUF012 - as commands declare it

    name: str = argument("NAME", "a name")
    value: str | None = optional("VALUE", "a value")
    quick: bool = flag("--quick", "-k", help="be quick")
    count: int = option("--count", "N", "a number", read=_whole, default=1)
    only: tuple[str, ...] = repeated("--only", "NAME", "a name")
    mode: str | None = option("--mode", "MODE", "a mode", choices=("one", "two"))
    blank: bool = flag("--blank", help="blank")
    keep: bool = flag("--keep", help="keep")


class Files(CommonOptions):
    files: tuple[str, ...] = remaining("FILES", "files")


def _read(*words: str) -> Options:
    return read(Options, words, "factorywager any")


def test_options_stand_before_between_and_after_arguments() -> None:
    for words in (
        ("--count", "3", "-k", "x", "y"),
        ("x", "--count=3", "y", "--quick"),
        ("x", "y", "-k", "--count", "3"),
    ):
        got = _read(*words)
        assert (got.name, got.value, got.quick, got.count) == ("x", "y", True, 3)


def test_what_is_not_given_has_its_default() -> None:
    got = _read("x")
    assert (got.value, got.quick, got.count, got.only, got.mode) == (None, False, 1, (), None)
    assert (got.service, got.store, got.json, got.timeout, got.no_input, got.quiet) == (
        None, None, False, 30.0, False, False
    )  # fmt: skip


def test_an_option_may_be_repeated_and_arguments_may_look_like_options() -> None:
    assert _read("x", "--only", "a", "--only=b").only == ("a", "b")
    assert _read("--", "-x", "--quick").value == "--quick"
    assert _read("x", "-").value == "-"
    assert read(Files, ["a", "--json", "b"], "any").files == ("a", "b")


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ((), "NAME is missing"),
        (("x", "y", "hidden"), "this command takes at most 2 arguments, not 3"),
        (("x", "y", "hidden", "hidden"), "this command takes at most 2 arguments, not 4"),
        (("x", "--hidden"), "there is no such option: word 2 after `any`"),
        (("x", "--cuont=hidden"), "there is no such option; did you mean --count?"),
        (("x", "-khidden"), "there is no such option: word 2 after `any`"),
        (("--only", "a", "x", "--hidden=1"), "there is no such option: word 4 after `any`"),
        (("x", "-q"), "there is no such option: -q"),
        (("x", "--quick=hidden"), "--quick takes no value"),
        (("x", "--count"), "--count needs a value: N"),
        (("x", "--count", "hidden"), "--count: expected a whole number"),
        (("x", "--mode", "hidden"), "--mode: expected one of one, two"),
        (("x", "--keep", "--blank"), "--blank and --keep exclude each other"),
        (("x", "--timeout", "hidden"), "--timeout: expected a number of seconds above zero, at most 86400"),
    ],
)
def test_a_mistake_is_named_and_what_was_typed_is_not_repeated(words: tuple[str, ...], message: str) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        _read(*words)
    assert caught.value.message == message
    assert (caught.value.hint or "").startswith("`fw any --help` shows what it takes")
    assert "hidden" not in f"{caught.value}{caught.value.hint}"


@pytest.mark.parametrize(
    ("word", "named"), [("--foo", True), ("--no-such-thing", True), ("-q", True), ("--foo=x", False), ("--Xy7", False)]
)
def test_what_can_only_be_an_option_is_named_where_no_secret_is_taken(word: str, named: bool) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        read(Files, ["--store", "vault", "a", word], "factorywager any", 2)
    assert caught.value.message == f"there is no such option: {word if named else 'word 2 after `any`'}"


@pytest.mark.parametrize(
    ("mistyped", "meant"),
    [("--foo", ""), ("--hlep", ""), ("--jsn", "--json"), ("--time", "--timeout"), ("-jsn", "--json")],
)
def test_a_guess_is_made_only_where_an_option_is_near(mistyped: str, meant: str) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        read(Files, [mistyped], "factorywager any")
    assert caught.value.message.partition("did you mean ")[2].rstrip("?") == meant


def test_a_mistyped_command_of_a_family_leads_to_that_family() -> None:
    assert "did you mean `team list`?" in str(unknown_command("team lst"))
    error = unknown_command("team foo")
    assert "did you mean" not in str(error)
    assert error.hint == "`fw help team` lists the commands"
    assert "did you mean `vault`?" in str(unknown_command("vualt"))


def test_a_former_name_of_an_option_is_accepted_with_a_warning() -> None:
    assert _read("x", "--count", "3").outdated == ()
    for words in (("x", "--number", "3"), ("--number=3", "x")):
        got = _read(*words)
        assert (got.name, got.count, got.outdated) == ("x", 3, ("--number has a new name: use --count",))
    got = _read("--plain", "x")
    assert (got.name, got.outdated) == ("x", ("--plain can be left out: names are always plain",))
    with pytest.raises(ArgumentValueError, match="--plain takes no value"):
        _read("x", "--plain=hidden")


@pytest.mark.parametrize("word", ["-h", "--help"])
def test_help_is_asked_for_in_any_place(word: str) -> None:
    for words in ((word,), ("x", word), ("x", "--count", "2", word)):
        with pytest.raises(HelpWanted):
            _read(*words)


@pytest.mark.parametrize("name", NAMES)
def test_help_and_completion_know_what_the_reader_reads(name: str) -> None:
    kind = load(name).Options
    made: argparse.ArgumentParser = parser(name, kind, None)
    shown = {flag for action in made._actions for flag in action.option_strings}
    assert shown == {flag for field in kind.FIELDS for flag in field.flags} | {"-h", "--help"}
    text = " ".join(made.format_help().split())
    for field in kind.FIELDS:
        assert " ".join(field.help.split()) in text


def test_a_command_that_other_tools_have_is_led_to_ours() -> None:
    """Some of their names resemble a command of ours that does the opposite."""
    for theirs, ours in {"remove": "delete", "unset": "delete", "exec": "run"}.items():
        assert f"did you mean `{ours}`?" in str(unknown_command(theirs))
    assert {each.partition(" --")[0] for each in command_line._ELSEWHERE.values()} <= set(NAMES)
    assert command_line._ELSEWHERE.keys().isdisjoint(NAMES)


def test_a_mistyped_name_leads_to_no_command_that_changes_something() -> None:
    for mistyped in ("vault restor", "vault rekye", "delte", "sett", "migrat", "purg", "audit of", "undo"):
        meant = str(unknown_command(mistyped)).partition("did you mean `")[2].partition("`")[0]
        assert meant in ("", *command_line._HARMLESS, *FAMILIES)
    assert set(command_line._HARMLESS) <= set(NAMES)
    assert "did you mean `help delete`?" in str(unknown_command("delte", explained=True))


def test_no_command_at_all_shows_them(capfd: pytest.CaptureFixture[str]) -> None:
    assert main([]) == 2
    shown = capfd.readouterr()
    assert (shown.out, "factorywager run -- " in shown.err) == ("", True)
