"""Private files are read completely, and are created only where they stay private."""

import os
from pathlib import Path
from unittest.mock import Mock

import pytest

from factorywager.errors import PlatformError
from factorywager.system.files import private, windows_private

pytestmark = pytest.mark.external


@pytest.mark.posix("file modes")
def test_a_file_that_shrinks_during_the_read_is_rejected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The caller would take the rest of its buffer for a part of the key."""
    path = tmp_path / "key"
    path.touch(0o600)
    path.write_bytes(b"made-up-key")
    read = private.read_blocking

    def truncate_and_read(descriptor: int, into: memoryview) -> int:
        os.truncate(path, 4)
        return read(descriptor, into)

    monkeypatch.setattr(private, "read_blocking", truncate_and_read)
    with pytest.raises(PlatformError):
        private.read_private(str(path), memoryview(bytearray(32)))


def test_no_private_folder_is_created_on_a_drive_without_access_lists(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Windows is a mock whose drive reports no features."""
    monkeypatch.setattr(windows_private, "load_library", Mock())
    monkeypatch.setattr(windows_private, "create_user_folder", os.mkdir)
    with pytest.raises(OSError, match="cannot restrict access"):
        windows_private.create_private_folder(str(tmp_path / "private"))
    assert not (tmp_path / "private").exists()
