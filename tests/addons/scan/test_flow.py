"""A scan is a flow: asyncio runs it without blocking its loop, and canceling it leaves nothing behind."""

import asyncio
import gc
import os
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.scan.scan import ScanReport, Scope, scan
from factorywager.flow import asynchronous, blocking
from factorywager.flow.progress import Progress
from factorywager.model.locked import LockedBuffer
from factorywager.operations import Operations

_VALUE = "madeup_0123456789abcdefghijklmnop_and_more_than_an_anchor"

linux = pytest.mark.skipif(sys.platform != "linux", reason="looks into /proc")


@pytest.fixture
def repository(tmp_path: Path) -> Path:
    """What a repository looks like to the walk; git itself is a double."""
    for name in ("objects", "refs"):
        (tmp_path / "tree" / ".git" / name).mkdir(parents=True)
    (tmp_path / "tree" / ".git" / "HEAD").write_text("ref: refs/heads/main\n")
    (tmp_path / "tree" / "f").write_text(_VALUE)
    return tmp_path / "tree"


@pytest.fixture
def git(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[[str], None]:
    """``git(script)`` puts a double of git before the real one."""

    def put(script: str) -> None:
        double = tmp_path / "bin" / "git"
        double.parent.mkdir()
        double.write_text(f"#!/bin/sh\n{script}\n")
        double.chmod(0o755)
        monkeypatch.setenv("PATH", f"{double.parent}:{os.environ['PATH']}")

    return put


def _scope(tree: Path) -> Scope:
    return Scope([str(tree)], places=frozenset({"git"}))


def _without_times(report: ScanReport) -> ScanReport:
    findings = [each._replace(fingerprint="", id="") for each in report.findings]  # under a key of each run
    return report._replace(seconds=0, findings=findings)


def test_blocking_and_async_scans_find_the_same(
    operations: Operations, keep: Callable[..., None], tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    (tmp_path / "f").write_text(f"\n{_VALUE}")
    (tmp_path / "large").write_bytes(bytes(9 << 20) + _VALUE.encode())
    one = blocking.run(scan(operations, Scope([str(tmp_path)])))
    other = asyncio.run(asynchronous.run(scan(operations, Scope([str(tmp_path)]))))
    assert len(one.findings) == 2
    assert _without_times(one) == _without_times(other)


@pytest.mark.external
def test_async_scan_does_not_block_the_event_loop_while_git_runs(
    operations: Operations, keep: Callable[..., None], repository: Path, git: Callable[[str], None], tmp_path: Path
) -> None:
    """Git answers only once a task on the same loop has let it: a scan that blocked the loop would never end."""
    keep(entry=_VALUE)
    go_on = tmp_path / "go-on"
    os.mkfifo(go_on)
    git(f"read word < {go_on}; exit 1")
    seen: list[Progress] = []

    async def main() -> ScanReport:
        waiting = asyncio.Event()

        def on_progress(progress: Progress) -> None:
            seen.append(progress)
            if "history" in progress.what:
                waiting.set()

        task = asyncio.create_task(asynchronous.run(scan(operations, _scope(repository), on_progress)))
        await waiting.wait()
        for _ in range(100):
            await asyncio.sleep(0)
        assert not task.done()
        go_on.write_text("on\n")
        return await task

    report = asyncio.run(main())
    assert [Path(each.target.path).name for each in report.findings] == ["f"]
    assert [each.why for each in report.skipped] == ["git: failed"]
    assert all(isinstance(each, Progress) and each.what.startswith("searching ") for each in seen)
    assert sorted(each.done for each in seen) == [each.done for each in seen]
    assert seen[-1].done >= 2


def _holding(value: bytes) -> int:
    """How many stretches of locked memory hold the value."""
    # isinstance() would evaluate the lazy objects of other tests, such as Django's settings.
    buffers = [each for each in gc.get_objects() if issubclass(type(each), LockedBuffer) and each._view is not None]
    return sum(value in bytes(each.view) for each in buffers)


@pytest.mark.long
@linux
def test_canceled_scan_leaves_no_child_process_open_descriptor_or_secret_in_memory(
    operations: Operations, keep: Callable[..., None], repository: Path, git: Callable[[str], None], tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    number = tmp_path / "number"
    git(f"echo $$ > {number}.part; mv {number}.part {number}; exec sleep 600")
    during: list[int] = []

    async def main() -> None:
        running = asyncio.Event()

        def on_progress(progress: Progress) -> None:
            if "history" in progress.what and number.exists():
                during.append(_holding(_VALUE.encode()))
                running.set()

        gc.collect()  # what earlier tests have left
        before = _holding(_VALUE.encode()), sorted(os.listdir("/proc/self/fd"))
        task = asyncio.create_task(asynchronous.run(scan(operations, _scope(repository), on_progress)))
        await running.wait()
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        assert during[0] >= before[0] + 2  # the needle, and the forms that are searched for
        assert (_holding(_VALUE.encode()), sorted(os.listdir("/proc/self/fd"))) == before
        with pytest.raises(ProcessLookupError):
            os.kill(int(number.read_text()), 0)

    asyncio.run(main())


@pytest.mark.long
@linux
def test_failing_callback_in_a_blocking_scan_leaks_no_secret_or_descriptor(
    operations: Operations, keep: Callable[..., None], repository: Path, git: Callable[[str], None], tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    git("exec sleep 600")

    def on_progress(progress: Progress) -> None:
        if "history" in progress.what:
            raise KeyboardInterrupt

    before = _holding(_VALUE.encode()), sorted(os.listdir("/proc/self/fd"))
    with pytest.raises(KeyboardInterrupt):
        blocking.run(scan(operations, _scope(repository), on_progress))
    assert (_holding(_VALUE.encode()), sorted(os.listdir("/proc/self/fd"))) == before
