"""What happens at a terminal: hidden answers, new passphrases, Ctrl-C, colours."""

import os
import sys
from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import pytest

from factorywager.errors import ArgumentValueError, CanceledError
from factorywager.flow import Deadline
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.system.terminal import unix
from harness.command_line import CommandLine
from harness.parts import require
from harness.terminal import Terminal, at_terminal

Start = Callable[..., Terminal]


@pytest.fixture
def start(command: CommandLine) -> Start:
    return partial(at_terminal, command)


def test_store_token_prompts_for_the_value_without_echoing_it(start: Start, command: CommandLine) -> None:
    terminal = start("store-token")
    terminal.expect("Value for tier-api-token: ")
    assert not terminal.echoes
    terminal.type("typed made-up\n")
    assert terminal.end() == 0
    assert "typed" not in terminal.screen
    assert command.fw("get-token").out == b"typed made-up\n"


def test_set_with_a_dash_prompts_at_a_terminal(start: Start, command: CommandLine) -> None:
    terminal = start("set", "x", "-")
    terminal.expect("Value for x: ")
    terminal.type("typed\n")
    assert terminal.end() == 0
    assert command.fw("get x").out == b"typed\n"


def test_ctrl_c_at_the_value_prompt_exits_with_130_and_restores_the_terminal(
    start: Start, command: CommandLine
) -> None:
    terminal = start("set", "x", TERM="dumb")
    terminal.expect("Value for x: ")
    assert not terminal.edits
    terminal.type("half of it\x03")
    terminal.expect("\n")
    assert terminal.end() == 130
    assert terminal.screen.replace("^C", "") == "Value for x: \n"
    command.fw("get x", status=3)


@pytest.mark.parametrize("answer", ["\n", "\x04"], ids=["enter", "end-of-file"])
def test_empty_input_cancels_the_prompt(answer: str, start: Start) -> None:
    terminal = start("set", "x")
    terminal.expect("Value for x: ")
    terminal.type(answer)
    assert terminal.end() == 6
    assert "error: no value was entered" in terminal.screen


def test_prompt_reads_a_line_longer_than_the_tty_buffer(start: Start, command: CommandLine) -> None:
    terminal = start("set", "x")
    terminal.expect("Value for x: ")
    terminal.type("a" * 9000)
    terminal.type("\n")
    assert terminal.end() == 0
    assert command.fw("get -n x").out == b"a" * 9000


PEM = "-----BEGIN PRIVATE KEY-----\n" + "TWFkZSB1cCwgbm90IGEga2V5\n" * 60 + "-----END PRIVATE KEY-----\n"
HEADED = PEM.replace("KEY-----\nT", "KEY-----\nProc-Type: 4,ENCRYPTED\n\nT", 1)


@pytest.mark.parametrize("value", [PEM, HEADED, "two\nlines", "ends with a newline\n", "an \x1b[31mescape\x1b"])
def test_prompt_reads_a_bracketed_paste_whole(value: str, start: Start, command: CommandLine) -> None:
    terminal = start("set", "x", TERM="xterm")
    terminal.expect("\x1b[?2004h")
    terminal.expect("Value for x: ")
    terminal.type("\x1b[200~" + value.replace("\n", "\r") + "\x1b[201~")  # as xterm writes a paste
    terminal.type("\r")
    terminal.expect("\x1b[?2004l")
    assert terminal.end() == 0
    assert command.fw("get -n x").text == value.removesuffix("\n")


@pytest.mark.parametrize("value", [PEM, HEADED], ids=["plain", "with a header and an empty line"])
def test_prompt_reads_a_pem_block_whole_without_bracketed_paste(value: str, start: Start, command: CommandLine) -> None:
    terminal = start("set", "x", TERM="dumb")
    terminal.expect("Value for x: ")
    terminal.type(value)
    assert terminal.end() == 0
    assert "\x1b" not in terminal.screen
    assert command.fw("get -n x").text == value.removesuffix("\n")


@pytest.mark.parametrize("pasted", ["one\ntwo\n", "one\ntwo", "\none\n", PEM + PEM])
def test_prompt_rejects_several_lines_without_bracketed_paste(pasted: str, start: Start, command: CommandLine) -> None:
    terminal = start("set", "x", TERM="dumb")
    terminal.expect("Value for x: ")
    terminal.type(pasted)
    assert terminal.end() == 2
    assert "error: received several lines at once; the input was discarded" in terminal.screen
    command.fw("get x", status=3)


def test_value_prompt_rejects_a_pem_block_without_an_end_line(start: Start, command: CommandLine) -> None:
    terminal = start("set", "x", TERM="dumb")
    terminal.expect("Value for x: ")
    terminal.type("-----BEGIN PRIVATE KEY-----\nTWFk\n\x04")
    assert terminal.end() == 2
    assert "the PEM block has no END line" in terminal.screen
    command.fw("get x", status=3)


def test_rejected_multiline_paste_at_a_prompt_leaves_no_input_for_the_shell(command: CommandLine) -> None:
    program = f"{sys.executable} -m factorywager"
    terminal = Terminal(
        ["/bin/sh", "-c", f'{program} set x; echo asks; read rest; echo "left: $rest."'],
        env={**command.env, "NO_COLOR": "1", "TERM": "dumb"},
        directory=command.directory,
    )
    terminal.expect("Value for x: ")
    terminal.type("one\ntouch made-up\n")
    terminal.expect("asks")
    terminal.type("nothing\n")
    terminal.expect("left: nothing.")
    assert terminal.end() == 0


def test_hidden_value_prompt_supports_backspace_and_other_line_editing_keys(start: Start, command: CommandLine) -> None:
    terminal = start("set", "x")
    terminal.expect("Value for x: ")
    terminal.type("gone\x15one two\x17drei\x7f\x7f\x7f\x7f\u00e9\x7f\x1b[Axy\b\n")
    assert terminal.end() == 0
    assert command.fw("get -n x").out == b"one x"


def test_ctrl_v_before_a_paste_is_not_stored(start: Start, command: CommandLine) -> None:
    terminal = start("set", "x", TERM="xterm")
    terminal.expect("Value for x: ")
    terminal.type("\x16\x1b[200~made-up\x1b[201~\r")
    assert terminal.end() == 0
    assert command.fw("get -n x").out == b"made-up"


def test_a_value_that_was_edited_with_an_arrow_key_is_not_stored(start: Start, command: CommandLine) -> None:
    terminal = start("set", "x")
    terminal.expect("Value for x: ")
    terminal.type("madeup\x1b[D\x1b[D-\r")
    terminal.expect("stray key")
    assert terminal.end() == 2
    command.fw("get x", status=3)


def test_a_tab_that_arrives_alone_is_a_stray_key(monkeypatch: pytest.MonkeyPatch) -> None:
    keys = [b"made", b"\t", b"up\r"]

    def read_into(descriptor: int, into: memoryview, deadline: Deadline) -> int | None:
        if not keys:
            return None
        into[: len(keys[0])] = keys[0]
        return len(keys.pop(0))

    monkeypatch.setattr(unix, "open_terminal", lambda path: -1)
    monkeypatch.setattr(unix, "read_into", read_into)
    with pytest.raises(ArgumentValueError, match="stray key"):
        unix.Terminal()._read_hidden(Deadline(60), SimpleNamespace(resumed=False))


def test_closing_the_terminal_mid_input_cancels_the_prompt(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the shell is sent a signal (`SIGHUP`); a program that it has started reads the end of the terminal."""
    reading, typing = os.pipe()
    monkeypatch.setattr(unix, "open_terminal", lambda path: reading)
    os.write(typing, b"half-of-it")
    os.close(typing)
    with closing(unix.Terminal()) as terminal, pytest.raises(CanceledError, match="the terminal was closed"):
        terminal._read_hidden(Deadline(60), SimpleNamespace(resumed=False))


# --- what is lost for good is asked about ---------------------------------------------------------


@pytest.mark.parametrize(
    ("answer", "status"), [("y", 0), ("YES", 0), ("n", 6), ("", 6), ("yess\nn", 6), ("yess\ny", 0)]
)
def test_delete_asks_for_confirmation(answer: str, status: int, start: Start, command: CommandLine) -> None:
    command.fw("set x", stdin="made up")
    terminal = start("delete", "x")
    terminal.expect("Delete com.factorywager.cli/x from the vault? [y/N]: ")
    terminal.type(f"{answer}\n")
    assert terminal.end() == status
    command.fw("get x", status=0 if status else 3)


@pytest.mark.parametrize(("key", "status"), [("\x04", 6), ("\x03", 130), ("y\x03", 130), ("y\x04\x04", 6)])
@pytest.mark.parametrize("line", ["delete db-password", "store-db host 5432 me after shop"], ids=["delete", "store-db"])
def test_interrupted_confirmation_changes_nothing(
    key: str, status: int, line: str, start: Start, command: CommandLine
) -> None:
    command.fw("set db-password", stdin="before")
    terminal = start(*line.split())
    terminal.expect("[y/N]: ")
    terminal.type(key)
    assert terminal.end() == status
    assert command.fw("get -n db-password").out == b"before"


def test_delete_of_a_missing_secret_does_not_prompt(start: Start) -> None:
    assert start("delete", "x").end() == 3


@pytest.mark.parametrize("unasked", ["--yes", "-y", "--no-input"])
def test_delete_does_not_prompt_with_yes_or_no_input(unasked: str, start: Start, command: CommandLine) -> None:
    command.fw("set x", stdin="made up")
    assert start("delete", "x", unasked).end() == 0
    command.fw("get x", status=3)


@pytest.mark.parametrize("answer", ["y", ""])
def test_store_db_asks_before_replacing_credentials(answer: str, start: Start, command: CommandLine) -> None:
    command.fw("set db-password", stdin="before")
    terminal = start("store-db", "host", "5432", "me", "-", "mydb")
    terminal.expect(": ")
    terminal.type("after\n")
    terminal.expect("Replace com.factorywager.cli/db-password in the vault? [y/N]: ")
    terminal.type(f"{answer}\n")
    assert terminal.end() == (0 if answer else 6)
    assert command.fw("get -n db-password").out == (b"after" if answer else b"before")


def test_set_of_an_unchanged_value_needs_no_confirmation(start: Start, command: CommandLine) -> None:
    command.fw("set x", stdin="same")
    terminal = start("set", "x")
    terminal.expect(": ")
    terminal.type("same\n")
    assert terminal.end() == 0


def test_changing_a_sealed_vaults_key_requires_confirmation(start: Start, command: CommandLine) -> None:
    own = ("--service", "com.factorywager.vault", "--internal")
    command.fw("set key", *own, "--yes", stdin="made up")
    for refused in (command.fw("delete key", *own, status=2), command.fw("set key", *own, stdin="another", status=2)):
        assert "this secret may be the only key to an encrypted vault" in refused.err
        assert "hint: add --yes" in refused.err
    terminal = start("delete", "key", *own)
    terminal.expect("This may be the only key to an encrypted vault. Delete com.factorywager.vault/key")
    terminal.type("\n")
    assert terminal.end() == 6
    assert command.fw("get -n key --service", own[1]).out == b"made up"
    command.fw("delete key", *own, "--yes")


@pytest.mark.parametrize("line", [["store-token"], ["generate-jwt"], ["store-db", "h", "1", "u", "-", "d"]])
def test_reserved_service_error_omits_the_internal_flag_for_commands_that_lack_it(
    line: list[str], command: CommandLine
) -> None:
    done = command.fw(*line, "--service", "com.factorywager.vault", stdin="made up", status=2)
    assert "reserved for FactoryWager's internal use" in done.err
    assert "--internal" not in done.err


@pytest.mark.parametrize("silent", ["--no-input", "variable"])
def test_set_fails_instead_of_prompting_in_non_interactive_mode(silent: str, start: Start) -> None:
    terminal = (
        start("set", "x", "--no-input") if silent == "--no-input" else start("set", "x", FACTORYWAGER_INTERACTIVE="0")
    )
    assert terminal.end() == 8
    assert "Value for x:" not in terminal.screen


def test_set_prompts_on_the_terminal_when_stdout_and_stderr_are_redirected(start: Start, command: CommandLine) -> None:
    program = f"{sys.executable} -m factorywager"
    terminal = Terminal(
        ["/bin/sh", "-c", f"{program} set x --json > out 2> err"],
        env={**command.env, "NO_COLOR": "1"},
        directory=command.directory,
    )
    terminal.expect("Value for x: ")
    terminal.type("typed\n")
    assert terminal.end() == 0
    assert (command.directory / "out").read_text().startswith("{")
    assert "Value for" not in (command.directory / "err").read_text()


def test_store_db_prompts_for_missing_fields(start: Start, command: CommandLine) -> None:
    terminal = start("store-db", "db.example.com")
    for question, answer in (("Port [5432]: ", ""), ("User: ", "wager"), ("Database: ", "mydb"), ("Password: ", "pw")):
        terminal.expect(question)
        assert terminal.echoes == (question != "Password: ")
        terminal.type(f"{answer}\n")
    assert terminal.end() == 0
    assert command.fw("get-db --url").out == b"postgresql://wager:pw@db.example.com:5432/mydb\n"


def test_a_passphrase_with_control_characters_unlocks(start: Start) -> None:
    """A paste can set one, and so could the same keys up to 1.8.5."""
    terminal = start("vault", "init", "--mode", "passphrase")
    for question in ("New passphrase: ", "Type it again: "):
        terminal.expect(question)
        terminal.type("\x1b[200~correct\x01horse\t\x1b[201~\r")
    assert terminal.end() == 0

    terminal = start("set", "x", "value", "--quiet")
    terminal.expect("Vault passphrase: ")
    terminal.type("correct\x01horse\t\r")
    assert terminal.end() == 0


@pytest.mark.long
def test_a_new_passphrase_is_asked_for_twice_and_an_old_one_once(start: Start, command: CommandLine) -> None:
    terminal = start("vault", "init", "--mode", "passphrase")
    for first, second in (("one", "another"), ("correct horse", "correct horse")):
        terminal.expect("New passphrase: ")
        terminal.type(f"{first}\n")
        terminal.expect("Type it again: ")
        terminal.type(f"{second}\n")
    assert terminal.end() == 0
    assert "The values do not match." in terminal.screen
    assert "horse" not in terminal.screen

    terminal = start("set", "x", "value", "--quiet")
    terminal.expect("Vault passphrase: ")
    terminal.type("correct horse\n")
    assert terminal.end() == 0

    terminal = start("get", "x")
    terminal.expect("Vault passphrase: ")
    terminal.type("wrong\n")
    assert terminal.end() == 7

    terminal = start("get", "x")
    terminal.expect("Vault passphrase: ")
    terminal.type("correct horse\n")
    terminal.expect("value\n")
    assert terminal.end() == 0
    command.fw("get x", status=5)


@pytest.mark.long
def test_colour_is_used_only_at_a_terminal_without_no_color(start: Start, command: CommandLine) -> None:
    plain = start("get", "nothing", NO_COLOR="1", TERM="xterm")
    assert plain.end() == 3
    assert "\x1b" not in plain.screen
    coloured = start("get", "nothing", NO_COLOR="", TERM="xterm")
    assert coloured.end() == 3
    assert "\x1b[1;31merror:\x1b[0m" in coloured.screen
    assert "\x1b" not in command.fw("get nothing", env={"TERM": "xterm"}, status=3).err


@pytest.mark.parametrize(
    ("answer", "taken"),
    [
        ("", ["db-host", "stripe-key"]),
        ("all", ["db-host", "log-level", "stripe-key"]),
        ("none", []),
        ("LOG_LEVEL", ["log-level"]),
    ],
)
def test_migrate_asks_which_variables_to_move(
    answer: str, taken: list[str], start: Start, command: CommandLine
) -> None:
    (command.directory / ".env").write_text("DATABASE_HOST=db\nLOG_LEVEL=debug\nSTRIPE_KEY=rk_made_up_17_aZ93kQ\n")
    terminal = start("migrate")
    terminal.expect("LOG_LEVEL  (setting)")
    terminal.expect("* STRIPE_KEY")
    terminal.expect("Migrate which?")
    terminal.type("NOBODY\n")
    terminal.expect("Unknown variable.")
    terminal.expect("Migrate which?")
    terminal.type(f"{answer}\n")
    assert terminal.end() == 0
    assert "rk_made_up" not in terminal.screen
    listed = command.fw("list --json").json()
    assert all(entry["service"] == "com.factorywager.cli" for entry in listed)
    assert sorted(entry["name"] for entry in listed) == taken


def test_migrate_does_not_prompt_if_no_value_looks_like_a_secret(start: Start, command: CommandLine) -> None:
    (command.directory / ".env").write_text("LOG_LEVEL=debug\n")
    terminal = start("migrate")
    assert terminal.end() == 0
    assert "--only VARIABLE" in terminal.screen
    assert "Nothing to migrate" in terminal.screen


@pytest.mark.parametrize("half", ["", "all", "LOG_"])
def test_ctrl_d_at_the_migrate_prompt_cancels_and_changes_nothing(
    half: str, start: Start, command: CommandLine
) -> None:
    text = "DATABASE_HOST=db\nLOG_LEVEL=debug\nSTRIPE_KEY=rk_made_up_17_aZ93kQ\n"
    (command.directory / ".env").write_text(text)
    terminal = start("migrate", "--replace")
    terminal.expect("Migrate which?")
    terminal.type(f"{half}\x04")
    assert terminal.end() == 6
    assert (command.directory / ".env").read_text() == text
    assert command.fw("list --all --json").json() == []


def test_whitespace_answer_at_the_migrate_prompt_selects_the_default(start: Start, command: CommandLine) -> None:
    (command.directory / ".env").write_text("DATABASE_HOST=db\nLOG_LEVEL=debug\n")
    terminal = start("migrate")
    terminal.expect("Migrate which?")
    terminal.type("  \n")
    assert terminal.end() == 0
    (entry,) = command.fw("list --all --json").json()
    assert entry["name"] == "db-host"
    assert entry["service"] == "com.factorywager.cli"


def test_migrate_warns_about_affected_tools_before_prompting(start: Start, command: CommandLine) -> None:
    (command.directory / ".git-credentials").write_text("https://bob:made-up-1@example.com\n")
    terminal = start("migrate", "--replace", ".git-credentials")
    terminal.expect("will get the reference")
    terminal.expect("Migrate which?")
    terminal.type("none\n")
    assert terminal.end() == 0
    assert (command.directory / ".git-credentials").read_text() == "https://bob:made-up-1@example.com\n"


def test_value_prompt_escapes_control_characters_in_the_secret_name(start: Start) -> None:
    terminal = start("set", "x\x1b[2Jy\u202ez", TERM="dumb")
    terminal.expect(r"Value for x\x1b[2Jy\u202ez: ")
    terminal.type("\x03")
    assert terminal.end() == 130
    assert "\x1b" not in terminal.screen


@pytest.mark.external
def test_migrate_offers_the_git_credential_helper_instead_of_references(start: Start, command: CommandLine) -> None:
    require("git")
    kept = Path(command.env["HOME"], ".git-credentials")
    kept.write_text("https://bob:made-up-1@example.com\n")
    program = command.directory / "git-credential-factorywager"
    program.write_text(f'#!/bin/sh\nexec {sys.executable} -c "from factorywager.cli.helpers import git; git()" "$@"\n')
    program.chmod(0o755)
    path = f"{program.parent}:{command.env['PATH']}"
    warned = command.fw("migrate --replace --dry-run", kept).unwrapped
    assert "run `fw integrate git` to use the store instead" in warned
    terminal = start("migrate", "--replace", str(kept), PATH=path)
    terminal.expect("git can use fw as a credential helper")
    terminal.type("y\n")
    terminal.expect("git now gets its credentials from the store")
    terminal.expect("`git credential fill` gets git:https://bob@example.com")
    assert terminal.end() == 0
    assert kept.read_text() == ""
    assert command.fw("get -n --service", HELPERS_SERVICE, "git:https://bob@example.com").out == b"made-up-1"
