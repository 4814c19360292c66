"""A planted corpus: every value in every encoding and place among real files, all found, and nothing else."""

import gzip
import io
import lzma
import random
import subprocess
import sys
import tarfile
import zipfile
from collections import Counter
from collections.abc import Callable, Sequence
from compression import zstd
from pathlib import Path

import pytest

from factorywager.addons.scan.scan import Scope, scan
from factorywager.flow import blocking
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.stores.memory import MemoryStore
from harness.encoders import Forms, encoded
from harness.parts import require
from harness.runner import git

_SERVICE = "com.example.corpus"
_NOISE = Path(sys.modules["pytest"].__file__).parents[1]  # site-packages


# Values that are hard to find: short, of several lines, of nothing but special characters, of several alphabets.
_VALUES = (
    "hunter2horse", "p@ss~w*rd!", "Tr0ub4dor&3", "aäöé用🔑b1", "x'y\"z<>&k", "#$%^&*()!x",
    "abcd12\nefgh34\nijkl56", "correct horse battery staple", "sk-proj-0123456789abcdefABCDEF_-xyz", "a\\b\\\\c\"d'e",
    "7f3e9a", "пароль-секрет", "$HOME/`id`", "=?;,:@&x=1", "100%-pure~(x)",
    "madeup_0123456789abcdefghijklmnopqrstuvwxyzABCDEF", "k3y+with/base64==", '{"a":"b c"}', "dot.dash-under_s",
    "-----BEGIN MADE UP-----\nQUJD\nREVG\n-----END MADE UP-----\n", "tab\there 99", "üñîçødé12", "a b c d e f",
    "Zx9!Zx9!Zx9!Zx9!", "q1w2e3r4t5y6", "'single'", '"double"', "C:\\Users\\me\\x", "https://u:p@h/x?y=z",
    "line1\r\nline2 x", "~~tilde~~**", "AbCdEf0123456789AbCdEf0123456789AbCdEf0123456789AbCdEf0123456789xyz",
)  # fmt: skip


def _into_file(tree: Path, name: str, text: bytes) -> None:
    (tree / name).write_bytes(text)


def _into_deep_directory(tree: Path, name: str, text: bytes) -> None:
    (tree / "a/b/.hidden/c").mkdir(parents=True, exist_ok=True)
    (tree / "a/b/.hidden/c" / f".{name}.swp").write_bytes(text)


def _into_zip(tree: Path, name: str, text: bytes) -> None:
    with zipfile.ZipFile(tree / f"{name}.whl", "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("inner", text)


def _into_tar(tree: Path, name: str, text: bytes) -> None:
    with tarfile.open(tree / f"{name}.tgz", "w:gz") as archive:
        info = tarfile.TarInfo("inner")
        info.size = len(text)
        archive.addfile(info, io.BytesIO(text))


def _into_packed(tree: Path, name: str, text: bytes) -> None:
    pack = (gzip.compress, lzma.compress, zstd.compress)[len(text) % 3]
    (tree / f"{name}.packed").write_bytes(pack(text))


def _into_history(tree: Path, name: str, text: bytes) -> None:
    with (tree / ".bash_history").open("ab") as file:
        file.write(b"echo " + text + b"\n")


def _into_git(tree: Path, name: str, text: bytes) -> None:
    repository = tree / "repository"
    if not repository.exists():
        git(tree, "init --quiet --bare", repository)
    git(repository, "hash-object -w --stdin", stdin=text)


_PLACES: tuple[Callable[[Path, str, bytes], None], ...] = (
    _into_file,
    _into_deep_directory,
    _into_zip,
    _into_tar,
    _into_packed,
    _into_history,
    _into_git,
)


def _plant(tree: Path, forms: Forms, plants: int, chance: random.Random) -> Counter[str]:
    """Each form of each value by turns through the places; how often each value was planted."""
    every = [(f"v{at}", form) for written in forms.values() for at, form in enumerate(written)]
    chance.shuffle(every)
    planted: Counter[str] = Counter()
    for number in range(plants):
        name, form = every[number % len(every)]
        # every pass through the forms begins at another place
        place = _PLACES[(number + number // len(every)) % len(_PLACES)]
        around = b"#" * chance.randrange(100)
        place(tree, f"plant-{number}", around + b"\nkey = " + form + b"\n# %d\n" % number)
        planted[name] += 1
    return planted


def _search(tree: Path, values: Sequence[str]) -> tuple[Counter[str], int]:
    operations = Operations(MemoryStore())
    for at, value in enumerate(values):
        blocking.run(operations.set(Ref(_SERVICE, f"v{at}"), Secret(value)))
    report = blocking.run(scan(operations, Scope([str(tree)])))
    return Counter(ref.name for each in report.findings for ref in each.refs), report.bytes


def _noise(tree: Path, files: int) -> None:
    paths = sorted(path for path in _NOISE.rglob("*") if path.is_file() and path.stat().st_size < 2_000_000)
    for number, path in enumerate(paths[:: max(1, len(paths) // files)][:files]):
        (tree / f"noise-{number}{path.suffix}").write_bytes(path.read_bytes())


def _holds(tree: Path, values: Sequence[str], plants: int, noise: int) -> None:
    require("git")
    chance = random.Random(20261123)
    _noise(tree, noise)
    planted = _plant(tree, encoded(values), plants, chance)
    assert sum(planted.values()) == plants
    found, _ = _search(tree, values)
    assert {name: times - found[name] for name, times in planted.items() if found[name] < times} == {}
    # values that nobody planted: whatever is found of them is false.  40 bits, because six hexadecimal digits do occur
    # by chance in this much noise
    strangers = [chance.randbytes(9).hex() for _ in range(200)] + [chance.randbytes(5).hex() for _ in range(20)]
    # and what differs from a value in one character only
    strangers += [f"{value[:-1]}\u017f" for value in values]
    assert _search(tree, strangers)[0] == Counter()


@pytest.mark.long
def test_scan_finds_every_planted_secret_and_no_false_positive(tmp_path: Path) -> None:
    _holds(tmp_path, _VALUES[:6], 700, 300)


@pytest.mark.long
def test_scan_finds_6000_planted_secrets_and_no_false_positive(tmp_path: Path) -> None:
    _holds(tmp_path, _VALUES, 6000, 6000)


@pytest.mark.long
def test_memory_does_not_grow_with_the_file(tmp_path: Path) -> None:
    """Half a gigabyte that is mostly a hole; its own process, whose peak is what it needs."""
    large = tmp_path / "large"
    with large.open("wb") as file:
        file.seek(512 << 20)
        file.write(b"\nmadeup_0123456789abcdef\n")
    code = (
        "import sys; from pathlib import Path; from factorywager.blocking import Secrets\n"
        "from factorywager.operations import Operations; from factorywager.stores.memory import MemoryStore\n"
        "from factorywager.flow import blocking; from factorywager.model import Ref, Secret\n"
        "from factorywager.addons.scan.scan import Scope, scan\n"
        "o = Operations(MemoryStore()); blocking.run(o.set(Ref('s', 'n'), Secret('madeup_0123456789abcdef')))\n"
        "r = blocking.run(scan(o, Scope([sys.argv[1]])))\n"
        # not ru_maxrss, which begins with what the process that started this one had
        "peak = Path('/proc/self/status').read_text().partition('VmHWM:')[2].split()[0]\n"
        "print(len(r.findings), r.bytes, peak)"
    )
    done = subprocess.run(
        [sys.executable, "-c", code, str(large)], capture_output=True, text=True, timeout=120, check=True
    )
    found, size, peak = map(int, done.stdout.split())
    assert (found, size) == (1, large.stat().st_size)
    assert peak < 300 << 10  # KiB
