"""Every spelling of a command does the same, and the guards hold for each."""

import json
import os
import re
import sys

import pytest

from factorywager.cli.command_tree import DESCRIPTIONS
from factorywager.cli.reader import split_command_line
from factorywager.cli.registry import DISPLAY_NAMES, GROUPS, NAMES, SPELLINGS, get_display_name
from factorywager.model.settings import BROKER_ENV
from harness.command_line import CommandLine
from harness.team import pair

_SEAL = re.compile(rb'"seal": ".*"')  # random until the first sync has created its key


def test_every_command_and_visible_group_is_described() -> None:
    assert set(DESCRIPTIONS) - GROUPS == set(map(get_display_name, NAMES))
    assert GROUPS - set(DESCRIPTIONS) == {"vault", "sync", "lease", "rule"}
    assert GROUPS.isdisjoint(SPELLINGS)


def test_global_options_are_accepted_between_the_words_of_a_subcommand() -> None:
    line = split_command_line(["--json", "store", "--store", "vault", "lease", "revoke", "x"])
    assert (line.command, line.typed, line.arguments) == (
        "lease revoke",
        "store lease revoke",
        ["--json", "--store", "vault", "x"],
    )


@pytest.mark.sampled
@pytest.mark.parametrize(("old", "new"), DISPLAY_NAMES.items())
def test_old_and_new_command_names_show_the_same_help(old: str, new: str, command: CommandLine) -> None:
    first, second = (command.fw(name, "--help") for name in (old, new))
    assert first.err == ""
    assert second.err == ""
    assert first.out.partition(b"\n\n")[2] == second.out.partition(b"\n\n")[2]


def test_shell_style_aliases_such_as_cp_mv_and_rm_work(command: CommandLine) -> None:
    command.fw("secret set a", stdin="example")
    for line in ("cp a b", "mv b c", "rm a"):
        command.fw(line)
    assert command.fw("ls --names").out == b"c\n"
    assert command.fw("secret get c").out == b"example\n"
    assert split_command_line(["exec", "--", "true"]).command == "run"
    assert split_command_line(["env"]).command == "export"


@pytest.mark.parametrize(
    "line", ["secret get a", "env --secrets", "store export --format keepass", "project allow", "secret edit a"]
)
def test_disabled_commands_are_blocked_under_the_broker_by_any_alias(line: str, command: CommandLine) -> None:
    command.fw("set a", stdin="example")
    done = command.fw(line, env={BROKER_ENV: "1"}, status=4)
    assert done.out == b""
    assert "is disabled under" in done.err


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("sync status", "store sync --status"),
        ("sync plan --check", "store sync --check"),
        ("sync undo", "store sync --undo"),
    ],
)
def test_store_sync_flags_are_equivalent_to_the_sync_status_plan_and_undo_commands(
    old: str, new: str, command: CommandLine
) -> None:
    pair(command)
    command.fw("allow")
    command.fw("set x --service p", stdin="example")
    status = {"sync status": 0, "sync plan --check": 20, "sync undo": 3}[old]
    first, second = (command.fw(line, "--json", status=status) for line in (old, new))
    assert _SEAL.sub(b"", first.out) == _SEAL.sub(b"", second.out)
    assert [each["name"] for each in command.fw("store sync --json").json()["changes"]] == ["x"]
    command.fw("store sync --check")
    assert command.fw("store sync --undo --json").json()["restored"] == ["x"]


@pytest.mark.parametrize(
    "options", ["--status --undo", "--watch --prune", "--watch --dry-run", "--push", "--check --yes"]
)
def test_store_sync_rejects_options_of_another_mode(options: str, command: CommandLine) -> None:
    pair(command)
    done = command.fw("store sync", *options.split(), status=2)
    assert options.split(maxsplit=1)[0] in done.err


@pytest.mark.parametrize("action", ["lock", "unlock", "rekey"])
def test_store_action_fails_if_the_store_does_not_support_it(action: str, command: CommandLine) -> None:
    done = command.fw("store", action, env={"FACTORYWAGER_STORE": "memory"}, status=2)
    assert f"the memory store has no `{action}` action" in done.err


def test_store_status_notes_that_it_is_vault_only_and_vault_status_does_not(command: CommandLine) -> None:
    command.fw("store init")
    old, new = (
        command.fw(group, "status", "--json", env={"FACTORYWAGER_STORE": "memory"}) for group in ("vault", "store")
    )
    assert old.status == new.status
    assert old.out == new.out
    assert old.err == ""
    assert "applies only to the vault" in new.err


@pytest.mark.long
def test_agent_uninstall_undoes_agent_install(command: CommandLine) -> None:
    command.fw("project init")
    command.env["PATH"] = os.pathsep.join([os.path.dirname(sys.executable), os.defpath])
    settings = command.directory / ".mcp.json"
    command.fw("agent install claude")
    assert json.loads(settings.read_text())["mcpServers"]["factorywager"]["args"] == ["mcp"]
    command.fw("agent uninstall claude")
    assert not settings.exists()
    command.fw("agent install git", status=2)


@pytest.mark.long
def test_agent_run_gives_the_command_a_placeholder_instead_of_the_secret(command: CommandLine) -> None:
    manifest = '[project]\nname = "p"\n[secrets.API_TOKEN]\nrequests = ["api.example.com"]\n'
    (command.directory / "factorywager.toml").write_text(manifest)
    command.fw("set API_TOKEN", stdin="example-value-4711")
    command.fw("allow")
    done = command.fw("agent run -- printenv API_TOKEN")
    assert bool(done.out.strip()), done.err
    assert b"example-value" not in done.out, done.err
