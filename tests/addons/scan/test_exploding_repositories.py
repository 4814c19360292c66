"""Tiny repositories that git expands to gigabytes, and damaged history: the rest is still searched."""

import hashlib
import struct
import subprocess
import sys
import zlib
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.scan import repository
from factorywager.addons.scan.files import FileLimits
from factorywager.addons.scan.scan import ScanReport
from harness.runner import git

pytestmark = pytest.mark.external

Search = Callable[..., ScanReport]
_VALUE = "madeup_0123456789abcdefghijklmnop"
_MOST = 300 << 10  # KiB of memory of this program; git has its own bound

_SCAN = """
import re, resource, sys
from factorywager.flow import blocking; from factorywager.model import Ref, Secret
from factorywager.operations import Operations; from factorywager.stores.memory import MemoryStore
from factorywager.addons.scan.scan import Scope, scan
o = Operations(MemoryStore()); blocking.run(o.set(Ref('com.example.scan', 'n'), Secret(sys.argv[2])))
r = blocking.run(scan(o, Scope([sys.argv[1]])))
# not this process's ru_maxrss, which begins with what the process that started it had
own = re.search(r'VmHWM:\\s+([0-9]+)', open('/proc/self/status').read())[1]
print(own, resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss, r.bytes, len(r.skipped), len(r.findings))
"""


@pytest.fixture
def made(tmp_path: Path) -> Path:
    git(tmp_path, "init --quiet")
    for number in range(5):
        git(tmp_path, "hash-object -w --stdin", stdin=f"{number} {_VALUE}\n")
    return tmp_path


def _number(number: int) -> bytes:
    out = bytearray()
    while number >= 0x80:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes((*out, number))


def _entry(kind: int, size: int) -> bytes:
    first = kind << 4 | size & 15
    return bytes((first | 0x80,)) + _number(size >> 4) if size >= 16 else bytes((first,))


def _copies(size: int, times: int) -> bytes:
    """A delta that has its base several times over (gitformat-pack(5))."""
    copies = bytearray()
    for _ in range(times):
        for at in range(0, size, 1 << 16):
            copies += b"\xff" + struct.pack("<I", at) + struct.pack("<I", min(size - at, 1 << 16))[:3]
    return _number(size) + _number(size * times) + copies


def _pack(levels: int, times: int) -> bytes:
    size = 1 << 16
    packed = b"PACK" + struct.pack(">II", 2, levels + 1)
    last = len(packed)
    packed += _entry(3, size) + zlib.compress(bytes(size))
    for _ in range(levels):
        delta = _copies(size, times)
        here = len(packed)
        offset = here - last
        behind = bytearray((offset & 0x7F,))
        while offset := offset >> 7:
            offset -= 1
            behind.insert(0, offset & 0x7F | 0x80)
        packed += _entry(6, len(delta)) + behind + zlib.compress(delta, 9)
        last, size = here, size * times
    return packed + hashlib.sha1(packed).digest()


def _add(repository: Path, packed: bytes) -> Path:
    path = repository / f".git/objects/pack/pack-{hashlib.sha1(packed).hexdigest()}.pack"
    path.write_bytes(packed)
    git(repository, "index-pack", str(path))
    return path


@pytest.mark.long
@pytest.mark.parametrize("kind", ["deltas", "one loose object"])
def test_huge_git_object_uses_little_memory_and_the_rest_is_searched(kind: str, made: Path) -> None:
    if kind == "deltas":
        _add(made, _pack(3, 32))  # 2 GiB
    else:
        size = (1 << 30) + (256 << 20)
        packing = zlib.compressobj(1)
        name = made / ".git/objects/11" / ("1" * 38)
        name.parent.mkdir()
        with name.open("wb") as file:
            file.write(packing.compress(b"blob %d\0" % size))
            for _ in range(size >> 20):
                file.write(packing.compress(bytes(1 << 20)))
            file.write(packing.flush())
    done = subprocess.run(
        [sys.executable, "-c", _SCAN, str(made), _VALUE], capture_output=True, text=True, timeout=280, check=True
    )
    own, gits, size, skipped, found = map(int, done.stdout.split())
    assert own < _MOST
    assert gits < repository.GIT_MEMORY >> 9  # KiB, of which mapped files are a part
    assert size < 6 << 30
    assert skipped >= (kind == "deltas")
    assert found == 5


def test_largest_objects_are_skipped_first_if_the_total_is_too_large(
    made: Path, keep: Callable[..., None], search: Search, monkeypatch: pytest.MonkeyPatch
) -> None:
    keep(entry=_VALUE)
    _add(made, _pack(2, 8))
    monkeypatch.setattr(repository, "_BASE_SIZE_LIMIT", 1 << 20)
    monkeypatch.setattr(repository, "_RATIO", 1)
    report = search(made)
    assert len(report.findings) == 5
    (skipped,) = report.skipped
    assert skipped.why == "git object is too large to unpack: 4,194,304 bytes"


@pytest.mark.parametrize("since", [None, 1.0, 0.0, 31536000.0, -1e9])
def test_history_around_a_damaged_tree_is_searched_with_any_since(
    since: float | None, made: Path, keep: Callable[..., None], search: Search, monkeypatch: pytest.MonkeyPatch
) -> None:
    keep(entry=_VALUE)
    monkeypatch.setenv("GIT_COMMITTER_DATE", "1990-01-01T00:00:00Z")
    for number in range(5):
        (made / "f").write_text(f"{number} {_VALUE}")
        git(made, "add f")
        git(made, "commit --quiet --message m")
    tree = git(made, "rev-parse HEAD~2^{tree}").text.strip()
    (made / "f").unlink()
    path = made / ".git/objects" / tree[:2] / tree[2:]
    path.chmod(0o600)
    path.write_bytes(b"damage")
    report = search(made, limits=FileLimits(since=since))
    assert len(report.findings) >= 5
    assert {tree in each.path for each in report.skipped} >= {True}


@pytest.mark.parametrize("name", ["tmp_pack_a1B2c3", "pack-1.pack"])
@pytest.mark.parametrize("cut", [None, -30])
def test_a_pack_without_an_index_is_searched(
    name: str, cut: int | None, made: Path, keep: Callable[..., None], search: Search
) -> None:
    """As an interrupted fetch leaves it: git itself does not read it."""
    keep(entry=_VALUE)
    names = git(made, "cat-file --batch-check=%(objectname) --batch-all-objects").text.strip()
    packed = git(made, "pack-objects --stdout --quiet", stdin=names).out
    for each in names.split():
        (made / ".git/objects" / each[:2] / each[2:]).unlink()
    (made / ".git/objects/pack" / name).write_bytes(packed[:cut])
    report = search(made)
    assert len(report.findings) == 5 - (cut is not None)
    assert all(name in each.target.path for each in report.findings)
    assert bool(report.skipped) == (cut is not None)
