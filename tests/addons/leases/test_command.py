"""User-written lease programs: their output is parsed only where a result is expected."""

import pytest

from harness.command_line import CommandLine

_PROJECT = """\
[project]
name = "shop"
[sources.lender]
kind = "lease"
command = ["sh", "lend"]
[secrets.TOKEN]
chain = [{ source = "lender", name = "token" }]
"""


@pytest.fixture
def lent(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(_PROJECT)
    command.fw("allow")
    return command


def test_output_from_the_revoke_command_is_ignored(lent: CommandLine) -> None:
    answer = """{"values": {"token": "made-up"}}"""
    (lent.directory / "lend").write_text(f"if [ $1 = obtain ]; then echo '{answer}'; else echo OK; fi\n")
    done = lent.fw("run printenv TOKEN")
    assert done.out == b"made-up\n"
    assert "could not be revoked" not in done.err
    assert lent.fw("lease list").out == b""


def test_a_failed_obtain_command_is_reported_with_its_exit_status(lent: CommandLine) -> None:
    (lent.directory / "lend").write_text("echo no user is left; exit 3\n")
    done = lent.fw("run true", status=17)
    assert "`sh obtain` exited with status 3" in done.err
    assert "run the command yourself to see its error message" in done.err
    assert "no user is left" not in done.output  # its output may hold a credential
