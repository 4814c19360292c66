"""A line in .env hides the stored value from every program, and the commands about that value warn of it."""

import sys

import pytest

from harness.command_line import CommandLine
from harness.terminal import Terminal
from migration.importing.workshop import OTHER, SECRET, import_files, read, write

pytestmark = pytest.mark.external

_FW = (sys.executable, "-m", "factorywager")
_POSIX = pytest.mark.skipif(sys.platform == "win32", reason="needs a pseudo-terminal")
_OFF = "# API_TOKEN=${FW_API_TOKEN_1A2B3C4D}"


def _import_and_edit(command: CommandLine, line: str) -> None:
    import_files(command, {".env": f"API_TOKEN={SECRET}\n"})
    write(command, {".env": f"PORT=80\r\n{line}\r\n"})


@pytest.mark.parametrize(("line", "state"), [(f"export API_TOKEN='{SECRET}x'", "set"), (_OFF, "commented out")])
def test_set_and_rotate_warn_of_a_line_that_hides_the_value(command: CommandLine, line: str, state: str) -> None:
    _import_and_edit(command, line)
    for words in (["set", "API_TOKEN"], ["rotate", "API_TOKEN", "--driver", "by-hand"]):
        done = command.fw(*words, stdin=f"{OTHER}{words[0]}")
        assert done.err.count("warning") == 1, done.err
        assert f"API_TOKEN is {state} in .env:2" in done.err


def test_set_does_not_warn_that_env_test_has_a_different_value(command: CommandLine) -> None:
    import_files(command, {".env": f"API_TOKEN={SECRET}\n", "requirements.txt": "python-dotenv\n"})
    write(command, {".env.test": "API_TOKEN=dummy\n"})
    assert "warning" not in command.fw("set API_TOKEN", stdin=OTHER).err


def test_rotate_due_warns_of_a_line_that_hides_the_value(command: CommandLine) -> None:
    _import_and_edit(command, "API_TOKEN=dummy")
    policy = '{ expires = "2020-01-31", rotate = { driver = "generated" } }'
    write(command, {"factorywager.toml": read(command, "factorywager.toml").replace("{}", policy)})
    command.fw("allow")
    assert "API_TOKEN is set in .env:2" in command.fw("rotate --due").err


@_POSIX
def test_get_warns_of_a_hiding_line_only_at_a_terminal(command: CommandLine) -> None:
    _import_and_edit(command, "API_TOKEN=dummy")
    done = command.fw("get API_TOKEN")
    assert (done.text, done.err) == (f"{SECRET}\n", "")
    terminal = Terminal([*_FW, "get", "API_TOKEN"], env=command.env, directory=command.directory)
    terminal.expect("API_TOKEN is set in .env:2")
    terminal.expect(SECRET)
    assert terminal.end() == 0


@_POSIX
@pytest.mark.parametrize("value", ["", "dummy"])
def test_env_file_and_inject_commands_use_an_edited_dotenv_line_over_the_stored_value(
    command: CommandLine, value: str
) -> None:
    _import_and_edit(command, f"API_TOKEN={value}")
    assert command.fw("inject -", stdin="<{{ API_TOKEN }}>").text == f"<{value}>\n"
    terminal = Terminal([*_FW, "env-file", "served.env"], env=command.env, directory=command.directory)
    terminal.expect("Serving served.env")
    served = read(command, "served.env")
    terminal.type("\x03")
    terminal.end()
    assert f"API_TOKEN={value}" in served.replace("'", "").replace('"', "").splitlines()


def test_inject_says_that_a_line_is_commented_out(command: CommandLine) -> None:
    _import_and_edit(command, _OFF)
    done = command.fw("inject -", stdin="{{ API_TOKEN }}", status=3)
    assert "it is commented out in .env:2" in done.err
