"""Archives of other programs, archives that are damaged, and archives that would take all memory."""

import gzip
import io
import os
import subprocess
import sys
import tarfile
import zipfile
import zlib
from collections.abc import Callable
from compression import zstd
from pathlib import Path

import pytest

from factorywager.addons.scan.scan import ScanReport
from harness.parts import require

Search = Callable[..., ScanReport]
_VALUE = "madeup_0123456789abcdefghijklmnop"
_TEXT = f"first\n{_VALUE}\n".encode() + bytes(range(256)) * 20
_MOST = 300 << 10  # KiB of memory
_BOMB = (1 << 30) + (64 << 20)  # bytes; more than a scan unpacks


def _deb(path: Path) -> None:
    require("dpkg-deb")
    package = path.parent / "package"
    (package / "DEBIAN").mkdir(parents=True)
    (package / "DEBIAN/control").write_text(
        "Package: x\nVersion: 1\nArchitecture: all\nMaintainer: n <n@example.com>\n"
    )
    (package / "inner").write_bytes(_TEXT)
    subprocess.run(
        ["dpkg-deb", "-Zxz", "-b", str(package), str(path)], check=True, timeout=60, stdout=subprocess.DEVNULL
    )
    (package / "inner").unlink()


def _lzma_alone(path: Path) -> None:
    require("xz")
    path.write_bytes(subprocess.run(["xz", "--format=lzma"], input=_TEXT, check=True, stdout=-1, timeout=60).stdout)


def _zip(path: Path, method: int = zipfile.ZIP_DEFLATED, before: bytes = b"") -> None:
    path.write_bytes(before)
    with zipfile.ZipFile(path, "a", method) as archive:
        archive.writestr("inner", _TEXT)


def _of_git(path: Path, *, bundle: bool) -> None:
    (git,) = require("git")
    place = path.parent / "repository"
    place.mkdir()
    (place / "inner").write_bytes(_TEXT)
    made = f"bundle create -q {path} --all" if bundle else "gc --quiet"
    who = "-c user.name=n -c user.email=n@example.com"
    for line in ("init --quiet", "add inner", f"{who} commit --quiet --message x", made):
        subprocess.run([git, *line.split()], cwd=place, check=True, timeout=60, stderr=subprocess.DEVNULL)
    if not bundle:
        (pack,) = place.glob(".git/objects/pack/*.pack")
        path.write_bytes(pack.read_bytes())


_MAKERS: dict[str, Callable[[Path], object]] = {
    "deb": _deb,
    "lzma alone": _lzma_alone,
    "zlib": lambda path: path.write_bytes(zlib.compress(_TEXT)),
    **{
        f"zst behind the skippable frame {byte:x}": lambda path, byte=byte: path.write_bytes(
            bytes([byte]) + b"\x2a\x4d\x18\4\0\0\0abcd" + zstd.compress(_TEXT)
        )
        for byte in (0x50, 0x52, 0x53, 0x5D)
    },
    "a zip behind a program": lambda path: _zip(path, before=b"#!/bin/sh\nexec unzip $0\n" + b"#" * 5000),
    "an extension of Chromium": lambda path: _zip(path, before=b"Cr24\3\0\0\0\4\0\0\0abcd"),
    "bzip2 in a zip": lambda path: _zip(path, zipfile.ZIP_BZIP2),
    "LZMA in a zip": lambda path: _zip(path, zipfile.ZIP_LZMA),
    "a pack of git": lambda path: _of_git(path, bundle=False),
    "a bundle of git": lambda path: _of_git(path, bundle=True),
    "two gz": lambda path: path.write_bytes(gzip.compress(b"x" * 99) + gzip.compress(_TEXT)),
}


@pytest.mark.external
@pytest.mark.parametrize("name", _MAKERS)
def test_secret_is_found_inside_each_container_format(
    name: str, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    _MAKERS[name](tmp_path / "file")
    (finding,) = search(tmp_path / "file").findings
    assert finding.target.path.startswith(f"{tmp_path}/file!")


@pytest.mark.parametrize("pack", [gzip.compress, zlib.compress])
@pytest.mark.parametrize("keeps", [-1, -8, -40])
def test_readable_part_of_a_damaged_archive_is_searched(
    pack: Callable[[bytes], bytes], keeps: int, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    packed = pack(_TEXT)
    for name, damaged in (("cut", packed[:keeps]), ("changed", packed[:keeps] + b"\xff" * -keeps)):
        (tmp_path / name).write_bytes(damaged)
        report = search(tmp_path / name)
        assert [finding.target.path for finding in report.findings] == [f"{tmp_path}{os.sep}{name}!"]
        assert "damaged" in report.skipped[0].why


@pytest.mark.parametrize(
    "head",
    [
        *(b"7z\xbc\xaf\x27\x1c\0\4", b"Rar!\x1a\x07\1\0", b"\x04\x22\x4d\x18\x64\x40", b"LZIP\1\x0c"),
        *(b"\xed\xab\xee\xdb\3\0", b"MSCF\0\0\0\0", b"hsqs\2\0"),
        *(b"\x89LZO\0\r\n\x1a\n\x10", b"mozLz40\0\x10"),
    ],
)
def test_unsupported_archive_format_is_reported(
    head: bytes, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    (tmp_path / "file").write_bytes(head + bytes(100))
    assert "unsupported archive format" in search(tmp_path / "file").skipped[0].why


def test_text_that_starts_like_compressed_data_is_searched_as_text(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    (tmp_path / "file").write_text(f"x^2 = {_VALUE}\n")
    report = search(tmp_path / "file")
    assert ([finding.line for finding in report.findings], report.skipped) == ([1], [])


def _zip_bomb(path: Path, method: int) -> None:
    with zipfile.ZipFile(path, "w", method) as archive, archive.open("inner", "w", force_zip64=True) as member:
        for _ in range(_BOMB >> 20):
            member.write(bytes(1 << 20))


def _header_bomb(path: Path, kind: bytes) -> None:
    info = tarfile.TarInfo("x")
    info.type, info.size = kind, 1 << 30
    with gzip.open(path, "wb", 1) as file:
        file.write(info.tobuf(tarfile.GNU_FORMAT))
        for _ in range(1 << 10):
            file.write(bytes(1 << 20))


def _directory_bomb(path: Path) -> None:
    entry = b"PK\1\2" + bytes(42)
    count = (64 << 20) // len(entry)
    end = b"PK\5\6" + bytes(4) + b"\xff\xff\xff\xff" + (count * len(entry)).to_bytes(4, "little") + bytes(6)
    path.write_bytes(b"PK\3\4" + bytes(60) + entry * count + end)


_BOMBS: dict[str, Callable[[Path], object]] = {
    "zip of LZMA": lambda path: _zip_bomb(path, zipfile.ZIP_LZMA),
    "zip of bzip2": lambda path: _zip_bomb(path, zipfile.ZIP_BZIP2),
    "pax header": lambda path: _header_bomb(path, tarfile.XHDTYPE),
    "GNU name": lambda path: _header_bomb(path, tarfile.GNUTYPE_LONGNAME),
    "central directory": _directory_bomb,
}

_SCAN = """
import sys; from pathlib import Path
from factorywager.flow import blocking; from factorywager.model import Ref, Secret
from factorywager.operations import Operations; from factorywager.stores.memory import MemoryStore
from factorywager.addons.scan.scan import Scope, scan
o = Operations(MemoryStore()); blocking.run(o.set(Ref('com.example.scan', 'n'), Secret('madeup_0123456789abcdef')))
r = blocking.run(scan(o, Scope([sys.argv[1]])))
peak = Path('/proc/self/status').read_text().partition('VmHWM:')[2].split()[0]
print(peak, r.bytes, len(r.skipped))
"""


@pytest.mark.long
@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=pytest.mark.release) if name.startswith("zip") else name for name in _BOMBS]
)
def test_decompression_bomb_uses_little_memory_and_is_reported_as_skipped(name: str, tmp_path: Path) -> None:
    _BOMBS[name](tmp_path / "file")
    done = subprocess.run(
        [sys.executable, "-c", _SCAN, str(tmp_path / "file")], capture_output=True, text=True, timeout=120, check=True
    )
    peak, size, skipped = map(int, done.stdout.split())
    assert peak < _MOST
    assert size < (1 << 30) + (256 << 20)
    assert skipped == 1


@pytest.mark.long
def test_lzma_bomb_is_unpacked_only_up_to_the_size_limit(
    keep: Callable[..., None], search: Search, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    from factorywager.addons.scan.unpacking import UnpackLimits

    keep(entry=_VALUE)
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_LZMA) as archive:
        archive.writestr("inner", bytes(64 << 20))
    (tmp_path / "file").write_bytes(packed.getvalue())
    report = search(tmp_path / "file", bounds=UnpackLimits(size=8 << 20))
    assert "bytes unpacked" in report.skipped[0].why
    assert report.bytes < 16 << 20


def test_zip_appended_to_a_large_executable_is_unpacked(
    keep: Callable[..., None], search: Search, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    from factorywager.addons.scan import scanner

    monkeypatch.setattr(scanner, "_BUFFER_SIZE", 1 << 14)
    keep(entry=_VALUE)
    _zip(tmp_path / "file", before=b"#!/bin/sh\nexec unzip $0\n" + b"#" * (1 << 18))
    (finding,) = search(tmp_path / "file").findings
    assert finding.target.path == f"{tmp_path}{os.sep}file!inner"


def test_the_streams_of_a_pdf_are_searched(keep: Callable[..., None], search: Search, tmp_path: Path) -> None:
    """As PDF writers make them (ISO 32000-1, 7.3.8): one stream after another, and one that is encrypted."""
    keep(entry=_VALUE)
    pdf = b"%PDF-1.7\n"
    for number, data in enumerate((zlib.compress(b"x" * 9000), b"\x78\x9c" + bytes(99), zlib.compress(_TEXT))):
        pdf += b"%d 0 obj\n<< /Length %d /Filter /FlateDecode >>\nstream\n" % (number, len(data))
        pdf += data + b"\nendstream\nendobj\n"
    (tmp_path / "file").write_bytes(pdf + b"%%EOF\n")
    report = search(tmp_path / "file")
    assert [finding.target.path for finding in report.findings] == [f"{tmp_path}{os.sep}file!stream 3"]
    assert report.skipped == []
