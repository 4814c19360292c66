"""TAB gets the same answer from the daemon as from the plain program, in bash, zsh and fish."""

import select
import shutil
import socket
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from harness.terminal import Terminal

from .conftest import Ready

pytestmark = pytest.mark.external

_MANIFEST = '[project]\nname = "com.example.shop"\n[secrets.AUTH_SECRET]\n[secrets.SMTP_URL]\n'

_SHELLS = {
    "bash": ("--norc", 'eval "$(cat ~/completion.bash)"'),
    "zsh": ("-f", 'autoload -Uz compinit && compinit -u -D; eval "$(cat ~/completion.zsh)"'),
    "fish": ("--no-config", "source ~/completion.fish"),
}

# What is typed before TAB, and the words on the line after it.
_COMPLETED = {
    "fw stat": "status",
    "fw get AU": "get|AUTH_SECRET",
    "fw store restore back": "store|restore|backup.age",
    "fw store restore fol\tin": "store|restore|folder/inner.age",
    "fw store restore two": "store|restore|two words.age",
    "fw store restore ~/at-": "store|restore|{home}/at-home.age",
}


@pytest.fixture(scope="module")
def shop(ready: Ready) -> Ready:
    """A project with an undeclared entry, and files to complete."""
    (ready.directory / "factorywager.toml").write_text(_MANIFEST)
    ready.plain.fw("set undeclared", stdin="made-up")
    (ready.directory / "folder").mkdir()
    for name in ("backup.age", "folder/inner.age", "two words.age"):
        (ready.directory / name).touch()
    (ready.home / "at-home.age").touch()
    return ready


@pytest.fixture
def unasked(shop: Ready) -> Iterator[dict[str, str]]:
    """Variables that lead the client to a mock of the daemon's socket, to which it must not connect."""
    (real,) = shop.runtime.glob("factorywager/ready-*[!k]")
    with TemporaryDirectory(prefix="fw-run-") as runtime, socket.socket(socket.AF_UNIX) as listening:
        path = Path(runtime, real.relative_to(shop.runtime))
        path.parent.mkdir(0o700)
        listening.bind(str(path))
        listening.listen()
        yield {"XDG_RUNTIME_DIR": runtime}
        assert not select.select([listening], [], [], 0)[0], "the client has asked the daemon"


def describe_line(line: str) -> dict[str, str]:
    """Return the variables that the completion scripts set for a line."""
    request = {"_ARGCOMPLETE": "1", "_ARGCOMPLETE_IFS": "\n", "_ARGCOMPLETE_SUPPRESS_SPACE": "1"}
    return {**request, "COMP_LINE": line, "COMP_POINT": str(len(line)), "PYTHONSAFEPATH": "1"}


def press_tab(user: Ready, line: str, **variables: str) -> set[str]:
    """Return the offers for a line. The descriptors are those of the completion scripts."""
    env = describe_line(line) | variables
    done = user.run_program("sh", "-c", "fw 8>&1 9>&2 >/dev/null </dev/null", env=env)
    assert done.err == ""
    return set(done.text.splitlines())


@pytest.mark.parametrize(
    ("line", "offers"),
    [
        ("fw st", {"status", "store"}),
        ("fw get --no-n", {"--no-newline"}),
        ("fw get ", {"AUTH_SECRET", "SMTP_URL", "token", "undeclared"}),
        ("fw store restore f", {"factorywager.toml", "folder/"}),
        ("fw store restore folder/", {"folder/inner.age"}),
        ("fw store restore two", {r"two\ words.age"}),
        ("fw store restore ~/at-", {"~/at-home.age"}),
        ("fw store restore missing/", set()),
    ],
)
def test_tab_is_served_with_the_plain_programs_offers(shop: Ready, line: str, offers: set[str]) -> None:
    assert press_tab(shop.plain, line) == press_tab(shop.served, line) == offers


def test_tab_offers_the_parent_folder_and_skips_a_name_that_is_no_text(shop: Ready) -> None:
    folder = shop.directory / "odd"
    folder.mkdir()
    (folder / "loop").symlink_to("loop")
    (folder / "b\udcff").touch()
    assert press_tab(shop.plain, "fw store restore odd/") == {"odd/loop"}
    assert press_tab(shop.plain, "fw store restore odd/..") == {"odd/../"}


def test_answer_for_a_file_is_left_to_the_plain_program(shop: Ready, unasked: dict[str, str], tmp_path: Path) -> None:
    answer = tmp_path / "answer"
    assert press_tab(shop.refused, "fw stat", _ARGCOMPLETE_STDOUT_FILENAME=str(answer), **unasked) == set()
    assert answer.read_text() == "status"


def test_powershells_request_is_left_to_the_plain_program(shop: Ready, unasked: dict[str, str]) -> None:
    env = describe_line("fw stat") | unasked | {"_ARGCOMPLETE_WORDS": '["fw", "stat"]'}
    done = shop.refused.run_program("sh", "-c", "fw 8>/dev/null", env=env)
    assert [offer["text"] for offer in done.json()["offers"]] == ["status"]
    assert done == shop.plain.run_program("sh", "-c", "fw 8>/dev/null", env=env)


def test_debug_request_is_left_to_the_plain_program(shop: Ready) -> None:
    env = describe_line("fw stat") | {"_ARC_DEBUG": "1"}
    done = shop.refused.run_program("sh", "-c", "fw 8>&1 9>&2", env=env)
    assert done.text == "status"
    assert "fw stat" in done.err


def test_request_without_a_descriptor_for_the_answer_is_left_to_the_plain_program(shop: Ready) -> None:
    env = describe_line("fw stat")
    assert shop.refused.fw("get", env=env, status=1) == shop.plain.fw("get", env=env, status=1)


def test_tab_with_a_locked_vault_offers_the_declared_variables_and_does_not_prompt(shop: Ready, tmp_path: Path) -> None:
    passphrase = tmp_path / "passphrase"
    passphrase.touch(0o600)
    passphrase.write_text("made-up passphrase\n")
    locked = {"FACTORYWAGER_HOME": str(tmp_path / "locked"), "FACTORYWAGER_INTERACTIVE": "1"}
    shop.plain.fw("vault init --mode passphrase", env=locked | {"FACTORYWAGER_VAULT_PASSPHRASE_FILE": str(passphrase)})
    for route in ("1", "0"):
        env = shop.env | locked | describe_line("fw get ") | {"FACTORYWAGER_READY": route}
        terminal = Terminal(["/bin/sh", "-c", "fw 8>&1 9>&2 >/dev/null </dev/null"], env=env, directory=shop.directory)
        assert terminal.end() == 0
        assert terminal.screen.split() == ["AUTH_SECRET", "SMTP_URL"]


@pytest.mark.parametrize("is_served", [True, pytest.param(False, marks=pytest.mark.long)], ids=["served", "plain"])
@pytest.mark.parametrize("shell", ["bash", *(pytest.param(name, marks=pytest.mark.long) for name in ("zsh", "fish"))])
def test_tab_in_a_shell_completes_commands_variables_and_file_names(shop: Ready, shell: str, is_served: bool) -> None:
    program = shutil.which(shell) or pytest.skip(f"{shell} is not installed")
    option, setup = _SHELLS[shell]
    (shop.home / f"completion.{shell}").write_bytes(shop.plain.fw("completion", shell).out)
    env = {**shop.env, "TERM": "dumb", "FACTORYWAGER_READY": str(int(is_served))}
    terminal = Terminal([program, option, "-i"], env=env, directory=shop.directory)
    terminal.type(f'{setup}; echo set"up"\n')
    terminal.expect("setup\n")
    calls = shop.plain_calls
    for typed, words in _COMPLETED.items():
        # Ctrl-A goes to the start of the line, so that printf gets the completed words.
        terminal.type(f"{typed}\t\x01printf '%s|' \n")
        terminal.expect(f"fw|{words.format(home=shop.home)}|")
    terminal.type("exit\n")
    terminal.end()
    assert (shop.plain_calls == calls) is is_served
