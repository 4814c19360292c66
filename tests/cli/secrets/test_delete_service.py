"""`fw delete --all --service NAME` deletes one service, and only when the user has confirmed it."""

import sys

import pytest

from harness.command_line import CommandLine
from harness.terminal import Terminal

SHOP = ("--service", "local.shop")


@pytest.fixture
def filled(command: CommandLine) -> CommandLine:
    for reference in ("local.shop/a", "local.shop/b", "local.shop%2Fstaging/a", "com.vendor.cli/token"):
        command.fw("set", f"fw://{reference}", stdin="example-value")
    return command


def _count(command: CommandLine) -> int:
    return int(command.fw("list --all --count").out)


def test_delete_all_removes_only_the_secrets_of_the_given_service(filled: CommandLine) -> None:
    done = filled.fw("delete --all", *SHOP, "--yes", "--json")
    assert done.json()["names"] == ["a", "b"]
    assert filled.fw("list --all --names").out == b"com.vendor.cli/token\nlocal.shop/staging/a\n"
    filled.fw("delete --all", *SHOP, "--yes", status=3)
    filled.fw("delete --all", *SHOP, "--missing-ok")


@pytest.mark.parametrize(
    ("line", "status", "message"),
    [
        ("--all --yes", 2, "--all requires --service"),
        ("--all --service local.shop", 2, "would delete 2 secrets of local.shop"),
        ("--all --service local.shop --dry-run", 0, "Would delete 2 secrets of local.shop"),
        ("a --all --service local.shop --yes", 2, "--all"),
        ("--service local.shop --yes", 2, "missing argument: NAME"),
    ],
)
def test_delete_all_deletes_nothing_without_a_service_and_confirmation(
    filled: CommandLine, line: str, status: int, message: str
) -> None:
    done = filled.fw("delete", *line.split(), env={"FACTORYWAGER_SERVICE": "local.shop"}, status=status)
    assert message in done.err, done.err
    assert _count(filled) == 4, done.err


def test_deleting_an_internal_service_requires_the_internal_flag(command: CommandLine) -> None:
    team = ("--service", "com.factorywager.team")
    command.fw("set key", *team, "--internal", stdin="example-value")
    command.fw("delete --all", *team, "--yes", status=2)
    assert "Deleted 1 secret of" in command.fw("delete --all", *team, "--yes", "--internal").err


@pytest.mark.parametrize(("answer", "left"), [("y\n", 2), ("n\n", 4)])
def test_delete_all_at_a_terminal_lists_the_secret_names_and_asks_for_confirmation(
    filled: CommandLine, answer: str, left: int
) -> None:
    line = [sys.executable, "-m", "factorywager", "delete", "--all", *SHOP]
    terminal = Terminal(line, env={**filled.env, "NO_COLOR": "1"}, directory=filled.directory)
    terminal.expect("a, b?")
    terminal.type(answer)
    assert (terminal.end() == 0) == (answer == "y\n")
    assert _count(filled) == left
