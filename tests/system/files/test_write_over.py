"""A file is written under a bare name as under any other, and has none before it is complete."""

import os
import tempfile
from pathlib import Path

import pytest

from factorywager.system.files.writing import write_atomically


def test_write_atomically_accepts_a_file_name_without_a_directory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    for data in (b"one", b"two"):
        write_atomically("name", data, 0o600)
        assert (tmp_path / "name").read_bytes() == data
    assert [path.name for path in tmp_path.iterdir()] == ["name"]


@pytest.mark.external
@pytest.mark.skipif(not hasattr(os, "O_TMPFILE"), reason="only Linux has O_TMPFILE")
def test_write_atomically_creates_no_directory_entry_until_the_content_is_synced(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    names: list[list[str]] = []
    sync = os.fsync
    with tempfile.TemporaryDirectory(dir="/dev/shm") as directory:  # a tmpfs has such files, whatever /tmp is
        monkeypatch.setattr(os, "fsync", lambda descriptor: (names.append(os.listdir(directory)), sync(descriptor)))
        write_atomically(f"{directory}/name", b"made-up", 0o600)
        assert Path(directory, "name").read_bytes() == b"made-up"
    assert names == [[], ["name"]]  # the second one is the directory's
