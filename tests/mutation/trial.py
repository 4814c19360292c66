"""Run chosen tests in a new pytest. This module is also its plugin, which selects the tests and logs their outcomes."""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping
from pathlib import Path

import pytest

from .areas import ROOT

LOG = ROOT / "mutation.log"
_SELECTION = ROOT / "mutation-selection.log"
_AS_IN_CI = ("-m", "not long or smoke", "--sample", "--seed=1")
# A test that takes this much longer with a mutation is taken to hang, and fails.
_SLOWDOWN = 10
_LEAST_TIMEOUT = 20  # seconds


def find_failures(seconds: Mapping[str, float], *options: str) -> list[str]:
    """Run the tests in the given order, and return those that fail. `seconds` has the usual duration of each."""
    if not seconds:
        return []
    _SELECTION.write_text("\n".join(seconds))
    files = dict.fromkeys(test.partition("::")[0] for test in seconds)
    timeout = _LEAST_TIMEOUT + _SLOWDOWN * max(seconds.values())
    log = run_pytest(*files, f"--selection={_SELECTION}", f"--timeout={timeout}", *options)
    return [line.removeprefix("failed ") for line in log.splitlines() if line.startswith("failed ")]


def run_pytest(*arguments: str) -> str:
    """Run pytest in one process, and return the log."""
    LOG.write_text("")
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        options = ["-n0", *_AS_IN_CI, "-p", __name__, "--tb=line", f"--basetemp={directory}/t"]
        done = subprocess.run(
            [sys.executable, "-m", "pytest", *options, *arguments],
            cwd=ROOT,
            env=environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="replace",
            check=False,
        )
    log = LOG.read_text()
    if done.returncode == 0 or "\nfailed " in f"\n{log}":
        return log
    # A mutation can keep the package from loading, or end the interpreter.
    if "ImportError while loading conftest" in done.stderr or done.returncode < 0:
        return f"{log}failed {arguments[0]}\n"
    raise RuntimeError(f"pytest exited with {done.returncode}:\n{done.stdout[-2000:]}\n{done.stderr[-2000:]}")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--selection", type=Path, help="a file with the tests to run, in their order")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if config.option.selection:
        collected = {item.nodeid: item for item in items}
        items[:] = [collected[test] for test in config.option.selection.read_text().split("\n") if test in collected]


def pytest_collectreport(report: pytest.CollectReport) -> None:
    if report.failed:
        _write_event(f"failed {report.nodeid}")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item):
    if "_probe" in sys.modules:
        sys.modules["_probe"].seen.clear()
    _write_event("started")
    failures = item.session.testsfailed
    started = time.monotonic()
    result = yield
    if item.session.testsfailed > failures:
        _write_event(f"failed {item.nodeid}")
    else:
        _write_event(f"passed {time.monotonic() - started:.3f} {item.nodeid}")
    return result


def _write_event(event: str) -> None:
    with LOG.open("a") as log:
        log.write(f"{event}\n")
