"""Who may use a file that comes back: never more than could before, whatever became of the file meanwhile."""

import os
import stat
import struct
from collections.abc import Iterator
from pathlib import Path

import pytest

from migration.workshop import Workshop

pytestmark = pytest.mark.external


@pytest.fixture(params=[0o000, 0o077], ids=["umask 000", "umask 077"])
def umask(request: pytest.FixtureRequest) -> Iterator[None]:
    before = os.umask(request.param)
    yield
    os.umask(before)


@pytest.fixture(autouse=True)
def file(on_vault: Workshop) -> None:
    on_vault.file.write_bytes(b"ONE=made-up-1\nTWO=made-up-2\n")


def _mode(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


@pytest.mark.usefixtures("umask")
@pytest.mark.parametrize("after", [0o600, 0o644, 0o640, 0o666, 0o604, 0o755])
@pytest.mark.parametrize("before", [0o600, 0o640, 0o644])
def test_undo_never_widens_the_file_s_original_mode(on_vault: Workshop, before: int, after: int) -> None:
    on_vault.file.chmod(before)
    raw = on_vault.file.read_bytes()
    on_vault.migrate()
    assert _mode(on_vault.file) == before
    on_vault.file.chmod(after)
    on_vault.undo()
    assert on_vault.file.read_bytes() == raw
    assert _mode(on_vault.file) == before & after


@pytest.mark.usefixtures("umask")
@pytest.mark.parametrize("before", [0o600, 0o640, 0o644])
def test_forced_undo_recreates_a_deleted_file_with_its_original_mode(on_vault: Workshop, before: int) -> None:
    on_vault.file.chmod(before)
    on_vault.migrate()
    on_vault.file.unlink()
    on_vault.undo(force=True)
    assert _mode(on_vault.file) == before


@pytest.mark.usefixtures("umask")
def test_undo_restores_the_private_mode_of_a_file_that_an_editor_replaced(on_vault: Workshop) -> None:
    """An editor writes a new file under the old name, with the usual mode."""
    on_vault.file.chmod(0o600)
    on_vault.migrate()
    other = on_vault.file.with_name("other")
    other.write_bytes(on_vault.file.read_bytes() + b"# edited\n")
    other.chmod(0o644)
    other.replace(on_vault.file)
    on_vault.undo(force=True)
    assert _mode(on_vault.file) == 0o600


@pytest.mark.skipif(os.geteuid() != 0, reason="only root may give files away")
@pytest.mark.parametrize(
    ("owner", "gone", "expected"),
    [(4000, False, (4000, 5000)), (4000, True, (1234, 4321)), (1234, False, (1234, 4321))],
    ids=["new owner", "deleted", "new group"],
)
def test_undo_restores_owner_and_group_unless_the_file_has_a_new_owner(
    on_vault: Workshop, owner: int, gone: bool, expected: tuple[int, int]
) -> None:
    on_vault.file.chmod(0o640)
    os.chown(on_vault.file, 1234, 4321)
    on_vault.migrate()
    os.chown(on_vault.file, owner, 5000)
    if gone:
        on_vault.file.unlink()
    on_vault.undo(force=gone)
    found = on_vault.file.stat()
    assert (found.st_uid, found.st_gid) == expected
    assert _mode(on_vault.file) == 0o640


def test_undo_removes_an_acl_added_after_the_migration(on_vault: Workshop) -> None:
    """acl(5); the layout is posix_acl_xattr.h's: USER_OBJ rw-, USER 1234 r--, GROUP_OBJ ---, MASK r--, OTHER ---."""
    on_vault.file.chmod(0o600)
    on_vault.migrate()
    nobody = 0xFFFFFFFF
    entries = ((1, 6, nobody), (2, 4, 1234), (4, 0, nobody), (0x10, 4, nobody), (0x20, 0, nobody))
    listed = struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries)
    os.setxattr(on_vault.file, "system.posix_acl_access", listed)
    on_vault.undo()
    assert _mode(on_vault.file) == 0o600
    assert "system.posix_acl_access" not in os.listxattr(on_vault.file)
