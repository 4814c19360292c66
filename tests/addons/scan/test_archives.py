"""Archives of every format: nested, damaged, encrypted, and decompression bombs."""

import bz2
import gzip
import io
import lzma
import os
import random
import tarfile
import zipfile
from collections.abc import Callable
from compression import zstd
from pathlib import Path

import pytest

from factorywager.addons.scan.scan import ScanReport
from factorywager.addons.scan.unpacking import UnpackLimits
from harness.growth import check_memory_growth

pytestmark = pytest.mark.external

Search = Callable[..., ScanReport]
_VALUE = "madeup_0123456789abcdefghijklmnop"
_TEXT = f"first\nsecond {_VALUE}\n".encode()


def _zip(data: bytes, name: str = "inner", compression: int = zipfile.ZIP_DEFLATED) -> bytes:
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", compression) as archive:
        archive.writestr("empty/", "")
        archive.writestr(name, data)
    return out.getvalue()


def _tar(data: bytes, name: str = "inner") -> bytes:
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        info = tarfile.TarInfo(name)
        info.size = len(data)
        archive.addfile(info, io.BytesIO(data))
        link = tarfile.TarInfo("link")
        link.type, link.linkname = tarfile.SYMTYPE, "inner"
        archive.addfile(link)
    return out.getvalue()


_PACKERS: dict[str, tuple[Callable[[bytes], bytes], str]] = {
    "zip": (_zip, "!inner"),
    "stored": (lambda data: _zip(data, compression=zipfile.ZIP_STORED), "!inner"),
    "lzma zip": (lambda data: _zip(data, compression=zipfile.ZIP_LZMA), "!inner"),
    "tar": (_tar, "!inner"),
    "gz": (gzip.compress, "!"),
    "bz2": (bz2.compress, "!"),
    "xz": (lzma.compress, "!"),
    "zst": (zstd.compress, "!"),
}


@pytest.mark.parametrize("outer", _PACKERS)
@pytest.mark.parametrize("inner", [None, *_PACKERS])
def test_secret_in_a_plain_or_nested_archive_is_reported_once_with_its_path_and_line(
    outer: str, inner: str | None, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    data, path = _TEXT, ""
    for kind in (inner, outer):
        if kind is not None:
            pack, suffix = _PACKERS[kind]
            data, path = pack(data), suffix + path
    (tmp_path / "a").write_bytes(data)
    report = search(tmp_path)
    told = [(each.target.path.removeprefix(str(tmp_path / "a")), each.line) for each in report.findings]
    assert told == [(path, 2)]
    assert report.skipped == []


def test_several_streams_in_one_file_are_all_unpacked(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    for name, pack in {
        "gz": gzip.compress,
        "bz2": bz2.compress,
        "xz": lzma.compress,
        "zst": zstd.compress,
    }.items():
        (tmp_path / name).write_bytes(pack(b"one\n") + pack(_TEXT))
    assert sorted(each.line for each in search(tmp_path).findings) == [3, 3, 3, 3]


def test_a_member_without_a_name_is_searched(keep: Callable[..., None], search: Search, tmp_path: Path) -> None:
    keep(entry=_VALUE)
    with zipfile.ZipFile(tmp_path / "a", "w") as archive:
        archive.writestr(zipfile.ZipInfo(""), _TEXT, zipfile.ZIP_DEFLATED)
    assert [finding.line for finding in search(tmp_path).findings] == [2]


def test_secret_in_a_zip_comment_is_found(keep: Callable[..., None], search: Search, tmp_path: Path) -> None:
    keep(entry=_VALUE)
    with zipfile.ZipFile(tmp_path / "a", "w") as archive:
        archive.writestr("f", "nothing")
        archive.comment = _VALUE.encode()
    assert [each.target.path for each in search(tmp_path).findings] == [str(tmp_path / "a")]


@pytest.mark.parametrize("kind", _PACKERS)
def test_damaged_archive_is_reported_without_stopping_the_scan(
    kind: str, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    packed = _PACKERS[kind][0](os.urandom(5000) + _TEXT)
    chance = random.Random(kind)
    for number in range(60):
        data = bytearray(packed[: chance.randrange(5, len(packed))] if number % 2 else packed)
        for _ in range(number % 7):
            data[chance.randrange(len(data))] = chance.randrange(256)
        (tmp_path / str(number)).write_bytes(data)
    report = search(tmp_path)
    assert report.searched.get("file", 0) == 60
    # "unsupported archive format: zip": the damage made it one of a later version
    told = (
        "only partly unpacked",
        "unsupported compression",
        "encrypted",
        "damaged",
        "unsupported archive format: zip",
    )
    assert [each for each in report.skipped if not each.why.startswith(told)] == []


@pytest.mark.parametrize("is_nested", [False, True])
@pytest.mark.parametrize("place", [-1, 1 << 40, (1 << 63) - 1, 1 << 63, (1 << 64) - 1])
def test_zip_with_an_invalid_member_offset_is_reported_as_damaged(
    place: int, is_nested: bool, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    """Reading at an impossible offset used to abort the whole scan."""
    keep(entry=_VALUE)
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        archive.writestr("inner", b"text")
        if place >= 0:
            archive.filelist[0].header_offset = place
    data = bytearray(out.getvalue())
    if place < 0:  # the directory is said to begin later than it does, so the member begins before the file
        data[-6:-2] = (len(data)).to_bytes(4, "little")
    (tmp_path / "a").write_bytes(_zip(bytes(data)) if is_nested else data)
    (tmp_path / "b").write_bytes(_TEXT)
    report = search(tmp_path)
    assert [each.why for each in report.skipped] == ["damaged, or not a zip file"]
    assert [each.target.path for each in report.findings] == [str(tmp_path / "b")]


def test_file_with_only_an_archive_signature_is_searched_as_plain_data(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    (tmp_path / "a").write_bytes(b"PK\3\4" + _TEXT)
    (tmp_path / "b").write_bytes(gzip.compress(b"BZh91AY&SY" + _TEXT))
    assert len(search(tmp_path).findings) == 2


@pytest.mark.smoke
@pytest.mark.long
@pytest.mark.linux("/proc")
def test_archive_bombs_stop_at_the_unpack_limits(keep: Callable[..., None], search: Search, tmp_path: Path) -> None:
    keep(entry=_VALUE)
    zeros = gzip.compress(bytes(256 << 20), compresslevel=1)  # more than the scan may hold in memory
    (tmp_path / "large").write_bytes(zeros)
    (tmp_path / "wide").write_bytes(_zip(zeros))
    data = _TEXT
    for _ in range(9):
        data = _zip(data)
    (tmp_path / "deep").write_bytes(data)
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        for number in range(1500):
            archive.writestr(str(number), "x")
    (tmp_path / "many").write_bytes(out.getvalue())
    header = tarfile.TarInfo("./PaxHeaders/x")
    header.type, header.size = tarfile.XHDTYPE, 1 << 40
    (tmp_path / "header").write_bytes(header.tobuf(tarfile.GNU_FORMAT) + bytes(2048))
    with check_memory_growth(200):
        report = search(tmp_path, bounds=UnpackLimits(size=32 << 20, members=1000))
    told = {Path(each.path.partition("!")[0]).name: each.why for each in report.skipped}
    assert set(told) == {"large", "wide", "deep", "many", "header"}
    assert report.findings == []
