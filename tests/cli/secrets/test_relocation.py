"""`copy` and `rename` keep history and dates, lose or overwrite nothing, and report references to the old name."""

import os
import signal
import sys
from contextlib import closing
from itertools import count

import pytest

from factorywager.cli.main import main
from factorywager.cli.secrets import moving
from factorywager.cli.secrets.commands import relocation
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.model.settings import DEFAULT_SERVICE
from factorywager.operations import Operations, leaks
from factorywager.stores.abilities import Former
from factorywager.stores.vault.store import VaultStore
from harness.command_line import CommandLine
from harness.forks import die_at_line, fork, status_of
from harness.plugin.repeats import stride
from harness.servers.gnome_keyring import GnomeKeyring
from harness.terminal import Terminal

VALUES = ("one", "two", "three")


@pytest.fixture
def filled(command: CommandLine) -> CommandLine:
    """An entry with a history and an expiry date."""
    for value in VALUES:
        command.fw("set old --expires 90d", stdin=value)
    return command


def _values(command: CommandLine, *name: str) -> list[str]:
    """All that the entry has had, the oldest first; nothing if it is not there."""
    versions = command.fw("history", *name, "--json", status=(0, 3))
    numbers = [each["version"] for each in versions.json()] if versions.status == 0 else []
    return [command.fw("get", *name, "--version", str(number)).text.strip() for number in numbers]


def _info(command: CommandLine, *options: str) -> dict[str, dict[str, str]]:
    return {each["name"]: each for each in command.fw("list --json", *options).json()}


def test_rename_keeps_history_and_dates(filled: CommandLine) -> None:
    before = _info(filled)["old"]
    done = filled.fw("rename old new")
    assert "Renamed com.factorywager.cli/old to com.factorywager.cli/new" in done.err
    after = _info(filled)
    assert set(after) == {"new"}
    assert (after["new"]["expires"], after["new"]["modified"]) == (before["expires"], before["modified"])
    assert _values(filled, "new") == [*VALUES]


def test_copy_sets_the_expiry_date_on_a_target_with_the_same_value(filled: CommandLine) -> None:
    filled.fw("set new", stdin="three")
    filled.fw("copy old new")
    dates = _info(filled)
    assert dates["new"]["expires"] == dates["old"]["expires"]


def test_copy_to_another_service_keeps_the_history(filled: CommandLine) -> None:
    for line in (["copy", "old", "--to-service", "com.example.a"], ["copy", "old", "fw://com.example.b/x"]):
        filled.fw(*line)
    assert _values(filled, "old", "--service", "com.example.a") == [*VALUES]
    assert _values(filled, "x", "--service", "com.example.b") == _values(filled, "old") == [*VALUES]


@pytest.mark.long
@pytest.mark.parametrize(("store", "other"), [("vault", "secret-service"), ("secret-service", "vault")])
def test_rename_between_stores_keeps_history_and_expiry(
    store: str, other: str, keyring: GnomeKeyring, command: CommandLine
) -> None:
    keyring.start()
    command.env["FACTORYWAGER_STORE"] = store
    for value in VALUES:
        command.fw("set old --expires 90d", stdin=value)
    expires = _info(command)["old"]["expires"]
    command.fw("rename old --to-store", other)
    assert _values(command, "old") == []
    assert _values(command, "old", "--store", other) == [*VALUES]
    assert _info(command, "--store", other)["old"]["expires"] == expires
    command.fw("rename old new --store", other, "--to-store", store)
    assert _values(command, "new") == [*VALUES]
    assert _info(command)["new"]["expires"] == expires


def test_rename_requires_yes_if_the_target_store_would_drop_history(filled: CommandLine) -> None:
    filled.fw("team init alice")
    done = filled.fw("rename old --to-store team", status=12)
    assert "the team store cannot keep 2 previous versions; nothing was changed" in done.err
    assert filled.fw("list --store team --count").out == b"0\n"
    copied = filled.fw("copy old --to-store team")
    assert "without 2 previous versions" in copied.err
    filled.fw("rename old --to-store team --yes")
    assert filled.fw("get old --store team").out == b"three\n"
    assert _values(filled, "old") == []


def test_copy_drops_the_oldest_versions_over_the_targets_limit(command: CommandLine) -> None:
    former = [Former(Secret(f"value-{number}"), None) for number in range(12)]
    with closing(Operations(VaultStore())) as operations:
        kept, lost = run(moving.fit_to_store(moving.SourceEntry(Secret("value-12"), former, None, None), operations))
        run(moving.write_entry_copy(kept, moving.EntryLocation(operations, Ref(DEFAULT_SERVICE, "new"))))
    assert lost == ["3 previous versions"]
    assert _values(command, "new") == [f"value-{number}" for number in range(3, 13)]


@pytest.mark.parametrize("verb", ["copy", "rename"])
def test_copy_and_rename_overwrite_a_different_value_only_with_yes(verb: str, filled: CommandLine) -> None:
    filled.fw("set new", stdin="another")
    done = filled.fw(verb, "old", "new", status=12)
    assert "already has a different value; nothing was changed" in done.err
    assert filled.fw("get new").out == b"another\n"
    filled.fw(verb, "old", "new", "--yes")
    assert _values(filled, "new") == ["another", "one", "two", "another", "three"]


@pytest.mark.parametrize(
    ("line", "status", "said"),
    [
        (["rename", "old", "old"], 2, "the same secret"),
        (["rename", "old", "--to-store", "vault"], 2, "the same secret"),
        (["copy", "old"], 2, "missing destination"),
        (["copy", "old", "fw://a/b?version=1"], 2, "a TARGET reference cannot"),
        (["copy", "old", "fw://a/b", "--to-service", "c"], 2, "a TARGET reference cannot"),
        (["rename", "nothing", "new"], 3, "no secret named nothing"),
        (["copy", "old", "--to-service", "com.factorywager.vault"], 2, "reserved for FactoryWager"),
    ],
)
def test_rejected_copy_or_rename_changes_nothing(line: list[str], status: int, said: str, filled: CommandLine) -> None:
    done = filled.fw(*line, status=status)
    assert said in done.err, done.err
    assert _values(filled, "old") == [*VALUES]
    assert list(_info(filled, "--all")) == ["old"]


@pytest.mark.long
def test_rename_killed_at_any_line_keeps_the_value_and_can_be_rerun(
    filled: CommandLine, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The value is never lost, and running the same command again finishes the rename."""
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    names, killed, step = ["old", "new"], 0, stride(4)
    for number in count(1, step):

        def work() -> None:
            die_at_line(number, moving, relocation)  # noqa: B023
            os._exit(main(["rename", *names]))

        status = status_of(fork(work))
        there = [_values(filled, name) for name in names]
        assert [*VALUES] in there
        if status != -signal.SIGKILL:
            assert (status, there) == (0, [[], [*VALUES]])
            break
        killed += 1
        if there[0]:
            filled.fw("rename", *names)
            assert [_values(filled, name) for name in names] == [[], [*VALUES]]
        names.reverse()
    assert killed > 80 // step


def test_rename_reports_references_to_the_old_name(command: CommandLine) -> None:
    (command.directory / ".env").write_text("API_TOKEN=made_up_token_123456\n")
    command.fw("init")
    command.fw("migrate --replace")
    done = command.fw("rename api-token other")
    (service,) = {each["service"] for each in command.fw("list --all --json").json()}
    assert f"refers to {service}/api-token; change the reference to fw://{service}/other" in done.err
    assert "still reads API_TOKEN from the old location" in done.err
    assert 'add name = "other" to its declaration' in done.err
    file = command.directory / "factorywager.toml"
    file.write_text(file.read_text().replace("[secrets.API_TOKEN]", '[secrets.API_TOKEN]\nname = "other"'))
    assert command.fw("get API_TOKEN").out == b"made_up_token_123456\n"


def test_rename_keeps_the_leaked_status(command: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    command.fw("set old", stdin="made-up")
    with closing(Operations(VaultStore())) as operations:
        run(leaks.record_leaks(operations, {Ref(DEFAULT_SERVICE, "old"): "a public page"}, 1_800_000_000))
    command.fw("rename old new")
    found = command.fw("status --json").json()["found"]
    assert [(each["why"], each["name"]) for each in found if each["why"] == "leaked"] == [("leaked", "new")]


@pytest.mark.parametrize(("answer", "status", "value"), [("n", 6, b"another\n"), ("y", 0, b"three\n")])
def test_copy_prompts_before_overwriting_at_a_terminal(
    answer: str, status: int, value: bytes, filled: CommandLine
) -> None:
    filled.fw("set new", stdin="another")
    line = [sys.executable, "-m", "factorywager", "copy", "old", "new"]
    terminal = Terminal(line, env={**filled.env, "TERM": "dumb"}, directory=filled.directory)
    terminal.expect("com.factorywager.cli/new in the vault already has a different value. Continue? [y/N]")
    terminal.type(f"{answer}\n")
    assert terminal.end() == status
    assert filled.fw("get new").out == value
