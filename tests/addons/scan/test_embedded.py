"""Compressed data embedded in text, as real programs write it."""

import gzip
import io
import json
import os
import random
import subprocess
import tarfile
import textwrap
import zipfile
import zlib
from base64 import b64encode, urlsafe_b64encode
from collections.abc import Callable
from email.message import EmailMessage
from pathlib import Path

import pytest

from factorywager.addons.scan.embedded import EMBEDDED_MARKERS, iter_embedded_streams
from factorywager.addons.scan.scan import ScanReport
from harness.parts import require
from harness.servers.web_server import WebServer

from .hooked_repository import VALUE, Repository

pytestmark = pytest.mark.external

Search = Callable[..., ScanReport]
_TEXT = json.dumps({"chart": {"name": "shop"}, "config": {"token": VALUE}, "manifest": "kind: Pod\n" * 50}).encode()


def _helm(release: bytes = _TEXT) -> bytes:
    """What `kubectl get secret -o yaml` prints of a release: Helm keeps base64 of gz, and Kubernetes adds base64."""
    (kubectl,) = require("kubectl")
    literal = f"--from-literal=release={b64encode(gzip.compress(release)).decode()}"
    command = [
        "create",
        "secret",
        "generic",
        "sh.helm.release.v1.shop.v1",
        literal,
        "--dry-run=client",
        "--output=yaml",
    ]
    return subprocess.run([kubectl, *command], capture_output=True, check=True, timeout=60).stdout


def _terraform() -> bytes:
    (terraform,) = require("terraform")
    return subprocess.run(
        [terraform, "console"], input=f"base64gzip({json.dumps(VALUE)})".encode(), capture_output=True, check=True,
        timeout=60, env={"PATH": os.environ["PATH"], "HOME": "/nowhere", "CHECKPOINT_DISABLE": "1"},
    ).stdout  # fmt: skip


def _mail() -> bytes:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("inner", _TEXT)
    message = EmailMessage()
    message.set_content("see below")
    message.add_attachment(packed.getvalue(), maintype="application", subtype="zip", filename="a.zip")
    return message.as_bytes()


_PACKED = gzip.compress(_TEXT)
_MAKERS: dict[str, Callable[[], bytes]] = {
    "a release of Helm": _helm,
    "Terraform's base64gzip": _terraform,
    "an attachment": _mail,
    "a column in a dump of PostgreSQL": lambda: b"1\t\\\\x" + _PACKED.hex().encode() + b"\n\\.\n",
    "a column in a dump of MySQL": lambda: b"(1,0x" + _PACKED.hex().upper().encode() + b");\n",
    "a string of several lines": lambda: json.dumps("\n".join(textwrap.wrap(b64encode(_PACKED).decode(), 76))).encode(),
    "lines that are encoded one by one": lambda: b"\n ".join(
        b64encode(_PACKED[at : at + 100]) for at in range(0, len(_PACKED), 100)
    ),
    "base64 for URLs": lambda: b"?state=" + urlsafe_b64encode(_PACKED).rstrip(b"=") + b"&x=1",
    "a large file": lambda: b"x\n" * (3 << 20) + _helm() + b"x\n" * (3 << 20) + b64encode(gzip.compress(b"no")),
}


@pytest.mark.parametrize("prefix", ["", "2026-12-22T10:00:00.000Z "])
@pytest.mark.parametrize("command", ["xxd {}", "hexdump -C {}"])
def test_secret_is_found_in_a_hex_dump(
    command: str, prefix: str, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=VALUE)
    require(command.partition(" ")[0])
    (tmp_path / "data").write_bytes(bytes(4096) + b"Authorization: Bearer " + VALUE.encode() + b"\n")
    argv = command.format(tmp_path / "data").split()
    printed = subprocess.run(argv, capture_output=True, check=True, timeout=60, text=True).stdout
    (tmp_path / "trace").write_text("".join(f"{prefix}{line}" for line in printed.splitlines(keepends=True)))
    assert [each.target.path for each in search(tmp_path / "trace").findings] == [f"{tmp_path}/trace!dump 1"]


def test_secret_is_found_in_a_curl_trace(keep: Callable[..., None], search: Search, tmp_path: Path) -> None:
    """As people attach it to a report."""
    keep(entry=VALUE)
    (curl,) = require("curl")
    server = WebServer(lambda connection: connection.sendall(b"HTTP/1.1 204 No Content\r\n\r\n"))
    try:
        header = f"Authorization: Bearer {VALUE}"
        subprocess.run([curl, "-s", "--trace", tmp_path / "trace", "-H", header, server.url], check=True, timeout=60)
    finally:
        server.stop()
    assert [each.target.path for each in search(tmp_path).findings] == [f"{tmp_path}/trace!dump 1"]


@pytest.mark.parametrize("name", _MAKERS)
def test_compressed_data_embedded_in_text_is_searched(
    name: str, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=VALUE)
    (tmp_path / "file").write_bytes(_MAKERS[name]())
    report = search(tmp_path)
    (finding,) = report.findings
    assert finding.target.path.startswith(f"{tmp_path}/file!")
    assert report.skipped == []
    assert search(tmp_path, places=frozenset()).findings == []


@pytest.mark.long
def test_embedded_compressed_data_is_searched_in_archives_and_git(
    repository: Repository, keep: Callable[..., None], search: Search, monkeypatch: pytest.MonkeyPatch
) -> None:
    keep(entry=VALUE)
    release = repository.directory / "release.yaml"
    release.write_bytes(_helm())
    with tarfile.open(repository.directory / "backup.tgz", "w:gz") as archive:
        archive.add(release, release.name)
    large = gzip.compress(b"x\n" * (3 << 20) + _helm())
    (repository.directory / "log.gz").write_bytes(large)
    report = search(repository.directory / "log.gz")
    assert (len(report.findings), report.skipped) == (1, [])
    (repository.directory / "log.gz").unlink()
    (finding,) = search(repository.directory / "backup.tgz").findings
    assert finding.target.path.endswith("backup.tgz!!release.yaml!base64 1!base64 1!")
    repository.git("add release.yaml")
    monkeypatch.chdir(repository.directory)
    assert [each.target.place for each in search(staged=True).findings] == ["staged"]
    repository.git("commit --quiet --message x")
    release.unlink()
    (finding,) = search(repository.directory / ".git").findings
    assert finding.target.path.endswith(".git:release.yaml!base64 1!base64 1!")


def test_embedded_compressed_data_is_searched_on_stdin(repository: Repository) -> None:
    repository.fw("scan -", stdin=_helm(), status=20)


def test_false_compression_marker_is_not_reported_as_skipped(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=VALUE)
    (tmp_path / "file").write_bytes(b"".join(b"%s and more\n" % each for each in EMBEDDED_MARKERS))
    report = search(tmp_path)
    assert (report.findings, report.skipped) == ([], [])


@pytest.mark.parametrize("before", range(16_370, 16_400, 3))
def test_embedded_stream_is_found_across_read_boundaries(before: int) -> None:
    text = b"." * before + b64encode(_PACKED) + b"'; " + _PACKED.hex().encode() + b"'"
    assert [stream.read() for _, stream in iter_embedded_streams(io.BytesIO(text))] == [_PACKED, _PACKED]


def _patch(place: Path, before: bytes, after: bytes) -> bytes:
    """What git prints of the change of a binary file."""
    (git,) = require("git")
    place.mkdir()
    (place / "before").write_bytes(before)
    (place / "after").write_bytes(after)
    command = [git, "diff", "--no-index", "--binary", "before", "after"]
    return subprocess.run(command, cwd=place, capture_output=True, check=False, timeout=60).stdout


@pytest.mark.parametrize("line_end", [b"\n", b"\r\n"])
@pytest.mark.parametrize("hunk", [1, 2], ids=["added", "removed"])
def test_a_binary_patch_is_searched(
    hunk: int, line_end: bytes, keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=VALUE)
    data = b"\0" + random.randbytes(50_000) + _TEXT
    patch = _patch(tmp_path / "files", *((b"", data) if hunk == 1 else (data, b"")))
    (tmp_path / "x.patch").write_bytes(patch.replace(b"\n", line_end))
    report = search(tmp_path / "x.patch")
    assert [each.target.path for each in report.findings] == [f"{tmp_path}/x.patch!patch {hunk}!"]
    assert report.skipped == []


def test_binary_delta_is_searched_and_reported_as_partial(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=VALUE)
    data = b"\0" + random.randbytes(50_000)
    (tmp_path / "x.patch").write_bytes(_patch(tmp_path / "files", data, data + b"=" + VALUE.encode()))
    report = search(tmp_path / "x.patch")
    assert [each.target.path for each in report.findings] == [f"{tmp_path}/x.patch!delta 1!"]
    assert "only parts of the file" in report.skipped[0].why


def test_git_binary_patches_of_any_length_are_decoded_completely(tmp_path: Path) -> None:
    files = [b"\0" + random.randbytes(size) for size in (*range(30, 82), 40_000)]
    text = b"".join(_patch(tmp_path / str(number), b"", data) for number, data in enumerate(files))
    read = [zlib.decompress(stream.read()) for _, stream in iter_embedded_streams(io.BytesIO(text))]
    assert read == [hunk for data in files for hunk in (data, b"")]


def test_damaged_binary_patch_is_searched_and_reported(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=VALUE)
    lines = _patch(tmp_path / "files", b"", b"\0" + _TEXT + random.randbytes(5_000)).splitlines(keepends=True)
    for name, line in (("cut", b"...\n"), ("too large a number", b"E~~~~~\n")):
        (tmp_path / name).write_bytes(b"".join((*lines[:50], line, *lines[51:])))
        report = search(tmp_path / name)
        assert len(report.findings) == 1
        assert "damaged" in report.skipped[0].why
