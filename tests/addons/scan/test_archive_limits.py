"""Limits that depend on how `tarfile` and `zipfile` work. CI runs quick tests like these on the newest Python."""

import gzip
import tarfile
import zipfile

import pytest

from factorywager.addons.scan.unpacking import UnpackLimits


@pytest.fixture(autouse=True)
def stored(keep):
    keep(entry="madeup_0123456789abcdefghijklmnop")


@pytest.mark.parametrize("name", ["XHDTYPE", "XGLTYPE", "SOLARIS_XHDTYPE", "GNUTYPE_LONGNAME", "GNUTYPE_LONGLINK"])
@pytest.mark.parametrize("is_second", [False, True])
def test_an_oversized_tar_header_is_not_read(search, tmp_path, name, is_second):
    header = tarfile.TarInfo("x" * (200 if is_second else 1))  # a long name puts another header before it
    header.type = getattr(tarfile, name)
    header.size = 100 << 20
    (tmp_path / "a.tgz").write_bytes(gzip.compress(header.tobuf(tarfile.GNU_FORMAT) + bytes(2048)))
    (skipped,) = search(tmp_path).skipped
    assert "header is larger than" in skipped.why


@pytest.mark.parametrize("method", [zipfile.ZIP_DEFLATED, zipfile.ZIP_BZIP2, zipfile.ZIP_LZMA])
def test_a_zip_member_is_unpacked_only_up_to_the_limit(search, tmp_path, method):
    with zipfile.ZipFile(tmp_path / "a.zip", "w", method) as archive:
        archive.writestr("inner", bytes(12 << 20))
    report = search(tmp_path, bounds=UnpackLimits(size=1 << 20))
    assert "bytes unpacked" in report.skipped[0].why
    assert report.bytes < 8 << 20
