"""Typed options: how an argument list is read, and that nothing that was typed is repeated."""

import argparse

import pytest

from factorywager.cli.mistyped import make_unknown_command_error
from factorywager.cli.options import CommonOptions, argument, flag, option, optional, remaining, repeated
from factorywager.cli.parser import build_parser
from factorywager.cli.reader import HelpRequested, parse_options
from factorywager.cli.registry import NAMES, load
from factorywager.errors import ArgumentValueError
from harness.in_process import fw


def _whole(text: str) -> int:
    if not text.isdecimal():
        raise ArgumentValueError("expected a whole number")
    return int(text)


class Options(CommonOptions):
    EXCLUSIVE = (("blank", "keep"),)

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
    return parse_options(Options, words, "fw any")


def test_options_are_parsed_before_between_and_after_positional_arguments() -> None:
    for words in (
        ("--count", "3", "-k", "x", "y"),
        ("x", "--count=3", "y", "--quick"),
        ("x", "y", "-k", "--count", "3"),
    ):
        got = _read(*words)
        assert got.name == "x"
        assert got.value == "y"
        assert got.quick is True
        assert got.count == 3


def test_omitted_options_get_their_defaults() -> None:
    got = _read("x")
    assert got.value is None
    assert got.quick is False
    assert got.count == 1
    assert got.only == ()
    assert got.mode is None
    assert got.service is None
    assert got.store is None
    assert got.json is False
    assert got.timeout == 30.0
    assert got.no_input is False
    assert got.quiet is False


def test_an_option_may_be_repeated_and_arguments_may_look_like_options() -> None:
    assert _read("x", "--only", "a", "--only=b").only == ("a", "b")
    assert _read("--", "-x", "--quick").value == "--quick"
    assert _read("x", "-").value == "-"
    assert parse_options(Files, ["a", "--json", "b"], "any").files == ("a", "b")


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ((), "missing argument: NAME"),
        (("x", "y", "hidden"), "expected at most 2 arguments, but got 3"),
        (("x", "y", "hidden", "hidden"), "expected at most 2 arguments, but got 4"),
        (("x", "--hidden"), "unknown option in argument 2 after `any` (not shown, in case it is a secret)"),
        (("x", "--cuont=hidden"), "unknown option; did you mean --count?"),
        (("x", "-khidden"), "unknown option in argument 2 after `any` (not shown, in case it is a secret)"),
        (
            ("--only", "a", "x", "--hidden=1"),
            "unknown option in argument 4 after `any` (not shown, in case it is a secret)",
        ),
        (("x", "-q"), "unknown option: -q"),
        (("x", "--quick=hidden"), "--quick does not take a value"),
        (("x", "--count"), "--count requires a value: N"),
        (("x", "--count", "hidden"), "--count: expected a whole number"),
        (("x", "--mode", "hidden"), "--mode: expected one of one, two"),
        (("x", "--keep", "--blank"), "--blank cannot be used with --keep"),
        (("x", "--timeout", "hidden"), "--timeout: expected a number of seconds greater than 0 and at most 86400"),
    ],
)
def test_usage_error_describes_the_mistake_without_echoing_arguments(words: tuple[str, ...], message: str) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        _read(*words)
    assert caught.value.message == message
    assert (caught.value.hint or "").startswith("run `fw any --help` for usage")
    assert "hidden" not in f"{caught.value}{caught.value.hint}"


@pytest.mark.parametrize(
    ("word", "named"), [("--foo", True), ("--no-such-thing", True), ("-q", True), ("--foo=x", False), ("--Xy7", False)]
)
def test_unknown_option_is_echoed_only_if_it_cannot_be_a_secret(word: str, named: bool) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        parse_options(Files, ["--store", "vault", "a", word], "fw any", 2)
    hidden = "unknown option in argument 2 after `any` (not shown, in case it is a secret)"
    assert caught.value.message == (f"unknown option: {word}" if named else hidden)


@pytest.mark.parametrize(
    ("mistyped", "meant"),
    [("--foo", ""), ("--hlep", ""), ("--jsn", "--json"), ("--time", "--timeout"), ("-jsn", "--json")],
)
def test_unknown_option_gets_a_suggestion_only_for_a_close_match(mistyped: str, meant: str) -> None:
    with pytest.raises(ArgumentValueError) as caught:
        parse_options(Files, [mistyped], "fw any")
    assert caught.value.message.partition("did you mean ")[2].rstrip("?") == meant


def test_mistyped_subcommand_gets_a_suggestion_from_its_group() -> None:
    assert "did you mean `fw team list`?" in str(make_unknown_command_error("team lst"))
    error = make_unknown_command_error("team foo")
    assert "did you mean" not in str(error)
    assert error.hint == "run `fw help team` to list the commands"
    assert "did you mean `fw store`?" in str(make_unknown_command_error("vualt"))


@pytest.mark.parametrize("word", ["-h", "--help"])
def test_help_flag_is_accepted_in_any_position(word: str) -> None:
    for words in ((word,), ("x", word), ("x", "--count", "2", word)):
        with pytest.raises(HelpRequested):
            _read(*words)


@pytest.mark.parametrize("name", NAMES)
def test_help_parser_has_the_same_options_as_the_argument_reader(name: str) -> None:
    kind = load(name).Options
    made: argparse.ArgumentParser = build_parser(name, kind, None)
    shown = {flag for action in made._actions for flag in action.option_strings}
    assert shown == {flag for field in kind.FIELDS for flag in field.flags} | {"-h", "--help"}
    text = " ".join(made.format_help().split())
    for field in kind.FIELDS:
        assert " ".join(field.help.split()) in text


def test_no_arguments_prints_help_and_exits_2() -> None:
    shown = fw(status=2)
    assert shown.out == b""
    assert "fw run -- " in shown.err
