"""Prompts for protected secrets: on a real terminal, with the real pinentry, and with nobody to ask."""

import os
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest

from factorywager.errors import CanceledError, DeadlineError, LockedError
from factorywager.middleware.protection import prompter as prompts
from factorywager.middleware.protection.prompter import UserPrompter, describe_request
from factorywager.system import pinentry
from factorywager.system.pinentry import Pinentry, list_pinentries
from factorywager.system.trusted_programs import find_installed, find_recorded
from harness.parts import require
from harness.process import WAIT_TIMEOUT, Process
from harness.terminal import Terminal

from .programs import write_program

ASK = """
import sys
from factorywager.errors import FactoryWagerError
from factorywager.middleware.protection.prompter import UserPrompter, describe_request
try:
    with UserPrompter(describe_request(["STRIPE_KEY"], ["npm", "run", "dev"])) as person:
        print(person.ask_until_correct("Passphrase", lambda typed: "opened" if typed.reveal() == "right" else None))
except FactoryWagerError as error:
    sys.exit(error.exit_status)
"""


def start_shell(line: str, directory: Path) -> Terminal:
    env = {"PATH": os.environ["PATH"], "HOME": str(directory), "PYTHON": sys.executable, "ASK": ASK}
    return Terminal([*require("bash"), "-c", line], env=env, directory=directory)


@pytest.fixture
def no_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(prompts, "is_in_foreground", lambda: False)
    for name in ("DISPLAY", "WAYLAND_DISPLAY"):
        monkeypatch.delenv(name, raising=False)


@pytest.mark.long
@pytest.mark.parametrize(("answers", "status"), [(["a", "b", "right"], 0), (["a", "b", "c"], 7), ([""], 6)])
def test_the_terminal_is_used_when_all_streams_are_pipes(tmp_path: Path, answers: list[str], status: int) -> None:
    terminal = start_shell('set -o pipefail; : | "$PYTHON" -c "$ASK" 2>&1 | cat', tmp_path)
    terminal.expect("`npm run dev` in ~ wants STRIPE_KEY (started by: bash")
    for answer in answers:
        terminal.expect("Passphrase: ")
        terminal.type(f"{answer}\n")
    assert terminal.end() == status
    assert terminal.screen.count("STRIPE_KEY") == 1
    assert "right" not in terminal.screen


@pytest.mark.long
def test_a_background_job_fails_instead_of_prompting(tmp_path: Path) -> None:
    terminal = start_shell('set -m; "$PYTHON" -c "$ASK" & wait $!', tmp_path)
    assert terminal.end() == 5
    assert "STRIPE_KEY" not in terminal.screen


@pytest.mark.usefixtures("no_terminal")
@pytest.mark.parametrize(("allowed", "reason"), [(True, "without a terminal"), (False, "prompts are disabled")])
def test_ask_secret_raises_locked_error_if_it_cannot_prompt(allowed: bool, reason: str) -> None:
    with pytest.raises(LockedError, match=reason):
        UserPrompter("", allowed=allowed).ask_secret("Passphrase")


def test_describe_request_escapes_control_characters_and_truncates_long_prompt_text() -> None:
    text = describe_request([f"KEY_{n}\u202e" for n in range(30)], ["npm\x1b[2J\n", "x" * 9000, "last"])
    assert text.isprintable()
    assert len(text) < 500
    assert all(part in text for part in ("npm\\x1b[2J\\n", "last`", "KEY_0\\u202e", "and 22 more"))


def test_age_plugin_and_pinentry_lookup_ignores_programs_in_the_project_s_folders(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    names = ("shop/node_modules/.bin", "node_modules/.bin", "shop/.venv/bin", "tools")
    *others, installed = [write_program(tmp_path / name / "age-plugin-x", "") for name in names]
    (tmp_path / "shop/package.json").touch()
    (tmp_path / "link").symlink_to(tmp_path / "shop/.venv/bin")
    monkeypatch.chdir(tmp_path / "shop/.venv")
    monkeypatch.setenv("PATH", os.pathsep.join(["bin", str(tmp_path / "link"), *(str(tmp_path / n) for n in names)]))
    assert find_installed("age-plugin-x") == find_recorded("age-plugin-x", installed) == installed
    assert [find_recorded("age-plugin-x", each) for each in (None, *others)] == [None] * 4
    write_program(tmp_path / "tools/pinentry", "")
    assert str(tmp_path / "tools/pinentry") not in list_pinentries(None)


@pytest.mark.long
@pytest.mark.parametrize("typed", ["50% pä\\ss +%41", None])
def test_pinentry_curses_shows_the_text_and_returns_the_answer(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, typed: str | None
) -> None:
    monkeypatch.setenv("LC_ALL", "C.UTF-8")
    terminal = Terminal(["/bin/sh", "-c", "tty; exec sleep 10"], env=os.environ, directory=tmp_path, size=(200, 50))
    terminal.expect("\n")
    with closing(Pinentry(*require("pinentry-curses"))) as dialog, ThreadPoolExecutor() as pool:
        for option in (f"ttyname={terminal.screen.strip()}", "ttytype=vt100", "lc-ctype=C.UTF-8"):
            dialog.set_texts({"OPTION": option})
        dialog.set_texts({"SETDESC": f"größe%0A\nBYE\n{'é% ' * 900}", "SETPROMPT": "Passphrase:"})
        answer = pool.submit(dialog.ask_secret)
        terminal.expect("größe%0A")
        terminal.expect("Cancel")
        terminal.type("\t\t\r" if typed is None else f"{typed}\r")
        if typed is None:
            assert isinstance(answer.exception(WAIT_TIMEOUT), CanceledError)
        else:
            assert answer.result(WAIT_TIMEOUT).reveal() == typed
    terminal.type("\x03")
    terminal.end()


@pytest.mark.external
@pytest.mark.usefixtures("no_terminal")
@pytest.mark.parametrize("script", ["exit 1", "echo nonsense", "echo OK; while read x; do echo 'ERR 1 no'; done"])
def test_a_broken_pinentry_is_a_locked_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, script: str) -> None:
    monkeypatch.setattr(prompts, "has_display", lambda: True)
    monkeypatch.setattr(prompts, "list_pinentries", lambda _: [write_program(tmp_path / "pinentry", script)])
    with pytest.raises(LockedError, match="there is no terminal, and pinentry"):
        UserPrompter("").ask_secret("Passphrase")


@pytest.fixture
def display(no_terminal: None, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    argv = [*require("Xvfb"), "-displayfd", "1", "-screen", "0", "800x600x24", "-nolisten", "tcp", "-noreset"]
    server = Process(argv, env={"PATH": os.environ["PATH"]})
    monkeypatch.setenv("DISPLAY", f":{server.wait_for_line('')}")
    yield
    server.stop()


@pytest.mark.long
@pytest.mark.usefixtures("display")
def test_a_graphical_pinentry_is_answered_or_times_out(monkeypatch: pytest.MonkeyPatch) -> None:
    program, xdotool = require("pinentry-gtk-2", "xdotool")

    def press(*keys: str) -> None:
        window = ["search", "--sync", "--onlyvisible", "--name", "FactoryWager", "windowfocus", "--sync"]
        for words in (window, ["key", *keys]):
            subprocess.run([xdotool, *words], check=True, timeout=WAIT_TIMEOUT)

    with UserPrompter(describe_request(["STRIPE_KEY"]), pinentry=program) as person, ThreadPoolExecutor() as pool:
        answer = pool.submit(person.ask_secret, "Passphrase")
        press("a", "percent", "4", "1", "Return")
        assert answer.result(WAIT_TIMEOUT).reveal() == "a%41"
        answer = pool.submit(person.ask_secret, "Passphrase")
        press("Escape")
        assert isinstance(answer.exception(WAIT_TIMEOUT), CanceledError)
        monkeypatch.setattr(prompts, "list_pinentries", lambda _: [*require("pinentry-curses"), program])
        person.show_notice("Touch your key")  # the first program fails without a terminal
        press("shift")
        monkeypatch.setattr(pinentry, "DIALOG_TIMEOUT", 1.0)
        with pytest.raises(DeadlineError, match="the dialog was not answered"):
            person.ask_secret("Passphrase")
