"""`--lines`: a secret written as `pass` keeps them has the password in its first line."""

import pytest

from factorywager.cli.secrets.first_line import is_pass_entry
from factorywager.model import Secret
from harness.command_line import CommandLine

REST = b"\r\nlogin: alice\notpauth://totp/a?secret=JBSWY3DPEHPK3PXP"


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        (b"made-up" + REST, True),
        (b"made-up\nURL: https://example.com\nany text", True),
        (b"made-up\ntotp: JBSWY3DPEHPK3PXP", True),
        (b"made-up\n", False),
        (b"code-1\ncode-2", False),
        (b"host: db\nuser: alice", False),
        (b"# settings\nuser: alice", False),
        (b"-----BEGIN PGP MESSAGE-----\nComment: made up", False),
        (b"otpauth://totp/a?secret=JBSWY3DPEHPK3PXP\nlogin: alice", False),
        (b"\xff\nlogin: alice", False),
    ],
)
def test_is_pass_entry_accepts_only_unambiguous_pass_format(value: bytes, expected: bool) -> None:
    assert is_pass_entry(Secret(value)) is expected


def test_get_prints_a_whole_multiline_value_unless_the_lines_option_is_first(command: CommandLine) -> None:
    command.fw("set a", stdin=b"made-up" + REST)
    assert command.fw("get a").out == b"made-up" + REST + b"\n"
    assert command.fw("get a --lines first").out == b"made-up\n"


@pytest.mark.parametrize(
    ("rest", "more", "kept", "note"),
    [
        (REST, (), REST, "only the first line"),
        (REST, ("--lines", "all"), b"", ""),
        (b"\nany text", (), b"", "--lines first"),
        (b"\nany text", ("--lines", "first"), b"\nany text", ""),
    ],
)
def test_set_generate_replaces_the_first_line_or_the_whole_value_by_format_and_lines_option(
    rest: bytes, more: tuple[str, ...], kept: bytes, note: str, command: CommandLine
) -> None:
    command.fw("set a", stdin=b"made-up" + rest)
    done = command.fw("set a --generate --show", *more)
    assert len(done.out) == 33
    assert note in done.err
    assert command.fw("get a -n").out == done.out.strip() + kept


def test_set_rejects_the_lines_option_without_the_generate_flag(command: CommandLine) -> None:
    done = command.fw("set a --lines first", stdin="made-up", status=2)
    assert "add --generate" in done.err
