"""`migrate` opens a KeePass database, and no database makes it use unbounded time or memory."""

import zlib
from pathlib import Path

import pytest

from factorywager.errors import AuthenticationError, DeadlineError, InteractionNotAllowedError, TooLongError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model import Secret
from factorywager.project.keepass_process import read_keepass
from harness.command_line import CommandLine

from .. import kdbx

pytestmark = pytest.mark.external


def _bomb() -> bytes:
    """2 GiB of zeros in 2 MB, as gzip (RFC 1952): a part that needs nothing before it, many times."""
    packer = zlib.compressobj(9, zlib.DEFLATED, -15)
    part = packer.compress(bytes(1 << 20)) + packer.flush(zlib.Z_FULL_FLUSH)
    return b"\x1f\x8b\x08\0\0\0\0\0\0\xff" + part * 2048 + packer.flush()


@pytest.fixture
def database(command: CommandLine) -> Path:
    path = command.directory / "team.kdbx"
    path.write_bytes(kdbx.database())
    return path


@pytest.mark.long
def test_migrate_stores_the_values_of_a_keepass_database(command: CommandLine, database: Path) -> None:
    done = command.fw("migrate", database.name, "--all", "--service", "com.example.team", stdin=f"{kdbx.PASSWORD}\n")
    assert "in plaintext" not in done.err
    assert '"Recycle Bin.Old".Password' in done.err
    assert "thrown away" not in done.err
    got = command.fw("get --service com.example.team mail[1].password")
    assert got.out == b"second\n"


@pytest.mark.long
@pytest.mark.parametrize(
    ("given", "more", "error"),
    [
        (b"wrong", (), AuthenticationError),
        (b"", ("--no-input",), InteractionNotAllowedError),
        (kdbx.PASSWORD.encode(), ("--timeout", "0.01"), DeadlineError),
    ],
)
def test_migrate_fails_on_a_wrong_or_missing_password_or_a_timeout(
    given: bytes, more: tuple[str, ...], error: type[AuthenticationError], command: CommandLine, database: Path
) -> None:
    command.fw("migrate", database.name, "--all", *more, stdin=given, status=error.exit_status)


@pytest.mark.long
def test_decompression_bomb_is_rejected() -> None:
    raw = kdbx.Seal(kdbx.database()).of_packed(_bomb())
    assert len(raw) < 4 << 20
    with pytest.raises(TooLongError, match=r"bomb\.kdbx: .* too much memory"):
        run(read_keepass(raw, "bomb.kdbx", Secret(kdbx.PASSWORD), Deadline(60)))
