"""Damaged files of every format: a right result or a clear error with the file's name, and never much time."""

import random
import subprocess
import sys
from pathlib import Path

import pytest

from factorywager.formats.registry import NAMES, by_name
from harness.plugin.repeats import often

from .damage import check, mutated
from .tools import SAMPLES, TOOLS

pytestmark = pytest.mark.external


def check_format(form: str, raw: bytes) -> bool:
    return check(lambda raw, file: by_name(form).read(raw, file, {}), raw)


@pytest.mark.parametrize("form", [tool.format for tool in TOOLS])
def test_fuzzed_files_are_parsed_or_rejected_cleanly(form: str) -> None:
    read_damaged(form, 100)


@pytest.mark.long
@pytest.mark.parametrize("form", [tool.format for tool in TOOLS])
def test_fuzzed_files_are_parsed_or_rejected_cleanly_long_run(form: str) -> None:
    read_damaged(form, often(50_000))


def read_damaged(form: str, times: int) -> None:
    chance = random.Random(form)
    raws = [path.read_bytes() for path in sorted(SAMPLES.glob(f"{form}-*"))]
    good = sum(check_format(form, mutated(chance.choice(raws), chance)) for _ in range(times))
    assert 0 < good < times


@pytest.mark.sampled(50)
@pytest.mark.parametrize("form", NAMES)
@pytest.mark.parametrize("other", [tool.format for tool in TOOLS])
def test_file_of_another_format_is_parsed_or_rejected_cleanly(form: str, other: str) -> None:
    check_format(form, (SAMPLES / f"{other}-1").read_bytes())


ALIASES = b"a%d: &a%d [%s]\n"
BOMBS = {
    "nested lists": b"[" * 200_000,
    "nested lists, closed": b"[" * 5_000 + b"]" * 5_000,
    "nested maps": b'{"a":' * 100_000,
    "a deep TOML list": b"a=" + b"[" * 100_000,
    "aliases": b"a0: &a0 [x, x]\n" + b"".join(ALIASES % (n, n, (b"*a%d, " % (n - 1)) * 10) for n in range(1, 30)),
    "itself": b"a: &a [*a, *a]\nb: *a\n",
    "one long line": b"a" * 1_000_000,
    "spaces": b"a=" + b" " * 1_000_000,
    "backslashes": b'a="' + b"\\" * 1_000_000,
    "quotes": b'"' * 1_000_000,
    "dollars": b"a=" + b"${" * 300_000,
    "many lines": b"a=1\n" * 30_000,
    "many names": b"".join(b"a%d=1\n" % n for n in range(20_000)),
    "empty": b"",
    "a long name": b'{"' + b"a" * 500_000 + b'": {' + b", ".join(b'"%d": ""' % n for n in range(50_000)) + b"}}",
    "many digits": b'{"a": ' + b"9" * 500_000 + b"}",
    "a long number": b"a = " + b"9" * 500_000,
    "colons": b"x://" + b":@" * 300_000,
    "commas": b"," * 300_000 + b"\n" + b"," * 300_000,
}  # fmt: skip


@pytest.mark.long
@pytest.mark.parametrize("form", NAMES)
@pytest.mark.parametrize("bomb", BOMBS)
def test_pathological_input_does_not_hang_the_parser(form: str, bomb: str) -> None:
    """A reader that takes exponential time, or hangs, runs into pytest's timeout."""
    check_format(form, BOMBS[bomb])


_DOUBLED = b"".join(b"A%d=${A%d}${A%d}\n" % (n, n - 1, n - 1) for n in range(1, 30))
_DOTTED = b".".join([b"a"] * 20_000) + b" = {" + b", ".join(b"k%d = 1" % n for n in range(5_000)) + b"}\n"
_GROWING = {"dotenv": (".env", b"A0=0123456789abcdef\n" + _DOUBLED), "structured.toml": ("x.toml", _DOTTED)}
_READ = """
import resource, sys
from pathlib import Path
resource.setrlimit(resource.RLIMIT_AS, (2 << 30, 2 << 30))
from importlib import import_module
from factorywager.errors import CorruptError
module = import_module(f"factorywager.formats.{sys.argv[1]}")
try:
    module.read(Path(sys.argv[2]).read_bytes(), sys.argv[2], {})
except CorruptError as error:
    print(error)
print(Path("/proc/self/status").read_text().partition("VmHWM:")[2].split()[0], file=sys.stderr)
"""


@pytest.mark.parametrize("form", _GROWING)
def test_expansion_bomb_is_rejected_before_it_uses_much_memory(form: str, tmp_path: Path) -> None:
    name, text = _GROWING[form]
    (tmp_path / name).write_bytes(text)
    done = subprocess.run(
        [sys.executable, "-c", _READ, form, str(tmp_path / name)],
        capture_output=True,
        text=True,
        timeout=60,
        check=True,
    )
    assert "produces more than" in done.stdout or "nested too deeply" in done.stdout
    assert int(done.stderr) < 300 << 10
