"""An engine that finds nothing, too little or too much is an error, and never a clean report."""

import sys
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import Any

import hyperscan
import pytest

from factorywager.errors import UnavailableError
from factorywager.matching import vectorscan
from factorywager.matching.detector import SecretDetector
from factorywager.matching.vectorscan import compile_patterns
from harness.command_line import CommandLine

_VALUE = "madeup_0123456789abcdefghijklmnop"

# An engine as hyperscan 0.9.0 is on some processors: with several expressions it finds nothing.
_BROKEN = """
import os, sys

sys.path.remove(os.path.dirname(__file__))
del sys.modules["hyperscan"]
import hyperscan

class Database(hyperscan.Database):
    def compile(self, expressions, ids, flags):
        self.several = len(expressions) > 1
        super().compile(expressions=expressions, ids=ids, flags=flags)

    def scan(self, data, match_event_handler):
        if not self.several:
            super().scan(data, match_event_handler=match_event_handler)

hyperscan.Database = Database
"""

_Handler = Callable[[int, int, int, int, object], None]


def _nothing(handler: _Handler) -> _Handler:
    return lambda *_: None


def _nothing_of_many(handler: _Handler) -> _Handler:
    return lambda at, *rest: handler(at, *rest) if at < 32 else None


def _elsewhere(handler: _Handler) -> _Handler:
    return lambda at, begin, end, *rest: handler(at, begin, end + 1, *rest)


def _too_much(handler: _Handler) -> _Handler:
    def handle(at: int, begin: int, end: int, flags: int, context: object) -> None:
        handler(at, begin, end, flags, context)
        handler(at, begin, end + 9, flags, context)

    return handle


def _engine(spoiled: Callable[[_Handler], _Handler]) -> Any:
    class Database:
        def __init__(self, **how: Any) -> None:
            self._real = hyperscan.Database(**how)

        def compile(self, **what: Any) -> None:
            self._real.compile(**what)

        def scan(self, data: bytes, match_event_handler: _Handler) -> None:
            self._real.scan(data, match_event_handler=spoiled(match_event_handler))

    made = ModuleType("hyperscan")
    made.__dict__.update(vars(hyperscan), Database=Database)
    return made


@pytest.fixture(autouse=True)
def untested(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(vectorscan, "_tested", False)


@pytest.mark.parametrize("spoiled", [_nothing, _nothing_of_many, _elsewhere, _too_much])
def test_faulty_engine_fails_the_self_test(
    spoiled: Callable[[_Handler], _Handler], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "hyperscan", _engine(spoiled))
    for _ in range(2):  # and it is refused again
        with pytest.raises(UnavailableError, match="failed its self-test"):
            compile_patterns([r"\x61\x62\x63\x64\x65\x66"])
        with pytest.raises(UnavailableError, match="failed its self-test"):
            SecretDetector()


def test_pattern_set_that_misses_its_own_samples_fails_the_self_test(monkeypatch: pytest.MonkeyPatch) -> None:
    """The engine works, but not for these expressions: the self-test alone would not notice."""
    expressions = ["".join(f"\\x{byte:02x}" for byte in b"value-%d" % number) for number in range(300)]
    compile_patterns(expressions)
    monkeypatch.setitem(sys.modules, "hyperscan", _engine(_nothing_of_many))
    with pytest.raises(UnavailableError, match="failed its self-test"):
        compile_patterns(expressions)


def test_compile_patterns_raises_unavailable_error_for_an_invalid_pattern() -> None:
    with pytest.raises(UnavailableError, match="could not compile"):
        compile_patterns(["(made-up"])


def test_compile_patterns_zeroes_its_self_test_buffer_that_holds_parts_of_secrets(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    seen: list[bytearray] = []
    real = vectorscan._find_matches

    def found(database: Any, text: bytes | bytearray) -> set[tuple[int, int]]:
        if isinstance(text, bytearray):
            assert b"secret" in text
            seen.append(text)
        return real(database, text)

    monkeypatch.setattr(vectorscan, "_find_matches", found)
    compile_patterns([r"\x73\x65\x63\x72\x65\x74"])
    assert [set(text) for text in seen] == [{0}]


@pytest.mark.smoke
@pytest.mark.long
def test_scan_and_prove_fail_without_a_report_if_the_engine_is_broken(command: CommandLine, tmp_path: Path) -> None:
    """In a process of its own, with the package on its path replaced: exit status, message, and no report."""
    (tmp_path / "packages").mkdir()
    (tmp_path / "packages" / "hyperscan.py").write_text(_BROKEN)
    (tmp_path / "work").mkdir()
    (tmp_path / "work" / "f").write_text(_VALUE)
    command.fw("set entry", stdin=_VALUE)
    env = {"PYTHONPATH": str(tmp_path / "packages")}
    for argv in (("scan", "work"), ("prove", "work"), ("prove", "work", "--html"), ("scan", "work", "--unknown")):
        done = command.fw(*argv, env=env, status=UnavailableError.exit_status)
        assert done.out == b""
        assert "failed its self-test" in done.err
