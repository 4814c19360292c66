"""Processes that measure, and processes that are measured."""

import os
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from factorywager.addons.bench import peers
from factorywager.addons.bench.launcher import Launcher
from factorywager.addons.bench.measure import CaseError, SkippedCase
from factorywager.addons.bench.worker import JsonLineProcess, Worker
from harness.parts import require

pytestmark = pytest.mark.external

_WORKER = """
from factorywager.addons.bench.measure import SkippedCase, Case, CaseError
from factorywager.addons.bench.worker import serve
def fail(count):
    raise CaseError("it said why")
def leak(count):
    raise ValueError("a value")
def die(count):
    raise SystemExit(3)
def three(count):
    return [3.0] * count
serve([Case(take.__name__, "g", "w", take, secrets=2) for take in (three, fail, leak, die)], [SkippedCase("x", "why")])
"""


@pytest.fixture
def started() -> Iterator[Callable[..., JsonLineProcess]]:
    children: list[JsonLineProcess] = []

    def start(kind: Callable[..., JsonLineProcess], *arguments: object) -> JsonLineProcess:
        children.append(kind(*arguments))
        return children[-1]

    yield start
    for child in children:
        child.stop()


def test_worker_lists_its_cases_and_returns_measurements_or_errors(started: Callable[..., Worker]) -> None:
    worker = started(Worker, [sys.executable, "-c", _WORKER], os.environ)
    cases = {case.key: case for case in worker.cases}
    assert list(cases) == ["three", "fail", "leak", "die"]
    assert (cases["three"].group, cases["three"].who, cases["three"].secrets) == ("g", "w", 2)
    assert worker.absent == [SkippedCase("x", "why")]
    assert cases["three"].measure(4) == [3.0] * 4
    with pytest.raises(CaseError, match="it said why"):
        cases["fail"].measure(1)
    with pytest.raises(CaseError, match=r"^ValueError$"):  # the text of an unknown error may quote a value
        cases["leak"].measure(1)
    assert cases["three"].measure(1) == [3.0]
    with pytest.raises(CaseError, match="exited with status 3"):
        cases["die"].measure(1)


def test_worker_that_fails_to_start_raises_case_error() -> None:
    with pytest.raises(CaseError, match="exited with status 7"):
        Worker([sys.executable, "-c", "raise SystemExit(7)"], os.environ)
    with pytest.raises(CaseError, match="cannot run program: no such file"):
        Worker(["/no/such/program"], os.environ)


def test_launcher_measures_a_child_programs_run_time_and_memory(started: Callable[..., Launcher]) -> None:
    launcher = started(Launcher, os.environ)
    argv = [sys.executable, "-c", "held = bytearray(64 * 1024 * 1024)"]
    assert len(launcher.time("k", "g", "w", argv).measure(2)) == 2
    memory = launcher.memory("k", "g", "w", argv)
    (held,) = memory.measure(1)
    assert memory.unit == "bytes"
    assert 64 * 1024 * 1024 < held < 128 * 1024 * 1024


def test_measuring_a_failing_program_raises_case_error(started: Callable[..., Launcher]) -> None:
    launcher = started(Launcher, os.environ)
    case = launcher.time("k", "g", "w", [sys.executable, "-c", "raise SystemExit(5)"])
    with pytest.raises(CaseError, match="exited with status 5"):
        case.measure(1)


def test_peer_that_is_not_installed_is_skipped_with_a_package_hint(
    monkeypatch: pytest.MonkeyPatch, started: Callable[..., Launcher]
) -> None:
    launcher = started(Launcher, os.environ)
    monkeypatch.setenv("PATH", "")
    monkeypatch.setattr(peers.importlib.util, "find_spec", lambda name: None)
    assert peers.start_bun_worker("s", 1, ("get",), os.environ) == peers.BUN
    assert peers.start_keyring_worker("s", 1, os.environ) == peers.PYTHON_KEYRING
    assert peers.make_secret_tool_case(launcher, "s", "n") == peers.SECRET_TOOL
    for absent in (peers.BUN, peers.PYTHON_KEYRING, peers.SECRET_TOOL):
        assert "package" in absent.reason


def test_peer_that_fails_to_start_is_skipped_with_the_reason(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(peers, "find_bun", lambda: "/bin/false")
    assert peers.start_bun_worker("s", 1, ("get",), os.environ) == SkippedCase(
        "Bun.secrets", "failed: exited with status 1"
    )


def test_bun_worker_ignores_bunfig_in_the_current_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Bun loads what a `bunfig.toml` names before anything else."""
    require("bun")
    ran = tmp_path / "ran"
    (tmp_path / "bunfig.toml").write_text('preload = ["./other.js"]\n')
    (tmp_path / "other.js").write_text(f"require('fs').writeFileSync({str(ran)!r}, '')\n")
    monkeypatch.chdir(tmp_path)
    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path / "home")}
    worker = peers.start_bun_worker("com.example.bench", 1, ["get"], env)
    if isinstance(worker, Worker):
        worker.stop()
    assert not ran.exists()
