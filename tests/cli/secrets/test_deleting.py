"""A deletion reaches no further than the user meant, and a move to the team file says what is left to do."""

import re
import shlex
from pathlib import Path

import pytest

from factorywager.cli.registry import NAMES, load
from harness.command_line import CommandLine
from harness.in_process import fw
from harness.terminal import at_terminal

OLD, NEW = "old-Rk3vQ9xLm2Rt7YwB", "new-Zt5Mv8Qa1Kd4Xw7H"


@pytest.fixture(autouse=True)
def _enter_empty_folder(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path_factory.mktemp("shop"))


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    command.git("init")
    (command.directory / ".gitignore").write_text(".env*\n")
    (command.directory / ".env").write_text(f"PAY_KEY={OLD}\n")
    command.fw("import --yes")
    return command


def _follow(command: CommandLine, output: str) -> None:
    command.fw("", *shlex.split(re.findall(r"`fw ([^`]+)`", output)[0]))


@pytest.mark.parametrize(
    "line", ["delete PAY_KEY", "secret purge PAY_KEY", "push --prune", "secret migrate --forget --all"]
)
@pytest.mark.parametrize(
    ("option", "text"), [("--profile", ""), ("--profile", ","), ("--service", ""), ("--store", "")]
)
def test_empty_option_stops_a_command_that_deletes_for_good(line: str, option: str, text: str) -> None:
    Path("factorywager.toml").write_text('[project]\nname = "shop"\n[secrets]\nPAY_KEY = {}\n')
    fw("set PAY_KEY", stdin=OLD)
    assert f"{option} is empty" in fw(line, option, text, status=2).err
    assert fw("get PAY_KEY").text == f"{OLD}\n"


@pytest.mark.parametrize(("verb", "source", "target"), [("push", "vault", "team"), ("pull", "team", "vault")])
@pytest.mark.parametrize("option", ["--profile", "--store"])
def test_empty_option_stops_a_team_transfer_only_if_it_would_delete(
    shop: CommandLine, verb: str, source: str, target: str, option: str
) -> None:
    for line in ("team init alice", "allow"):
        shop.fw(line)
    shop.fw("team push --prune PAY_KEY", option, "")

    shop.fw(f"delete PAY_KEY --store {source}")
    assert f"{option} is empty" in shop.fw(f"team {verb} --prune --force PAY_KEY", option, "", status=2).err
    assert shop.fw(f"get PAY_KEY --store {target}").text == f"{OLD}\n"
    shop.fw(f"team {verb} --prune --force PAY_KEY")
    shop.fw(f"get PAY_KEY --store {target}", status=3)


def test_every_command_with_an_option_to_delete_is_known_to_the_rule_on_empty_options() -> None:
    checked = {"push", "team push", "team pull", "migrate"}
    # A sync can be undone, `adopt` keeps a copy, and a lease has no value to lose.
    losing_nothing = {"store sync", "sync apply", "sync plan", "adopt", "lease revoke"}
    flags = {"--prune", "--forget", "--remove", "--delete", "--purge"}
    commands = {name for name in NAMES if any(field.label in flags for field in load(name).Options.FIELDS)}
    assert commands == checked | losing_nothing


@pytest.mark.parametrize("option", ["--profile", "--service", "--store"])
def test_empty_option_means_the_default_for_other_commands(option: str) -> None:
    fw("set one", option, "", stdin=OLD)
    fw("secret move one two", option, "")
    assert fw("get two", option, "").text == f"{OLD}\n"


@pytest.mark.posix("a terminal")
def test_question_says_that_every_checkout_loses_the_value(shop: CommandLine) -> None:
    for words in (("delete",), ("secret", "purge")):
        terminal = at_terminal(shop, *words, "PAY_KEY")
        terminal.expect("from the vault (for every checkout)")
        terminal.type("n\n")
        assert terminal.end() != 0


@pytest.mark.parametrize(("option", "value"), [("--dry-run", NEW), ("--yes", OLD)], ids=["before", "after"])
def test_advice_for_another_checkout_writes_the_newest_remaining_value_into_its_file(
    shop: CommandLine, tmp_path_factory: pytest.TempPathFactory, option: str, value: str
) -> None:
    shop.git("add --all")
    shop.git("commit -m Import")
    shop.fw("set PAY_KEY", stdin=NEW)
    main, shop.directory = shop.directory, tmp_path_factory.mktemp("work tree")
    shop.git("-C", main, "worktree", "add", "--detach", shop.directory)

    _follow(shop, shop.fw("delete PAY_KEY", option).err)
    assert (main / ".env").read_text() == f"PAY_KEY={value}\n"


def test_move_between_the_stores_of_a_variable_says_to_commit_and_needs_no_edit(shop: CommandLine) -> None:
    shop.fw("team init alice")
    for stores in ("--to-store team", "--store team --to-store vault"):
        said = shop.fw(f"secret move PAY_KEY --yes {stores}").err
        assert "Commit factorywager.team." in said
        assert "old location" not in said
        assert shop.fw("run -- printenv PAY_KEY").text == f"{OLD}\n"
    assert "add from = " in shop.fw("secret move PAY_KEY --to-store team --to-service elsewhere").err


def test_pruning_the_last_value_says_that_the_manifest_requires_it(shop: CommandLine) -> None:
    shop.fw("team init alice")
    shop.fw("team push PAY_KEY")
    shop.fw("delete PAY_KEY")
    said = shop.fw("team push PAY_KEY --prune").err
    assert "the manifest still requires PAY_KEY" in said
    _follow(shop, said)
    shop.fw("run -- true")
