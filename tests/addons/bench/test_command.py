"""`factorywager store bench` on the real GNOME Keyring, and `python benchmarks`."""

import json
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from harness.pages.reference import problems
from harness.parts import require
from harness.process import Process, eventually
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import BUN_SCHEMA

ROOT = Path(__file__).parents[3]
_BENCH = [sys.executable, "-m", "factorywager", "bench"]


def _left_over(keyring: GnomeKeyring) -> list[str]:
    """What is in the keyring of bench's, and of python-keyring as it measured it."""
    with keyring.raw() as raw:
        found = [*raw.search({"xdg:schema": BUN_SCHEMA}), *raw.search({"application": "Python keyring library"})]
        return [service for item in found if "bench" in (service := raw.attributes(item)["service"])]


@pytest.mark.long
def test_bench_measures_all_installed_tools_and_cleans_up_the_keyring(
    shared_keyring: GnomeKeyring, tmp_path: Path
) -> None:
    require("bun", "secret-tool")
    picture = tmp_path / "picture.svg"
    done = subprocess.run(
        [*_BENCH, "--rounds", "1", "--json", "--svg", str(picture)],
        env=shared_keyring.bus.env,
        capture_output=True,
        text=True,
        timeout=120,
    )
    assert done.returncode == 0, done.stderr
    document = json.loads(done.stdout)
    assert problems("bench", document) == []
    assert document["store"] == "secret-service"
    keys = {result["key"] for result in document["results"]}
    assert {"get", "async_get", "cached_get", "get_many_50", "gather_50", "set", "process"} <= {
        key.removeprefix("library.") for key in keys if key.startswith("library.")
    }
    assert {"bun.get", "bun.all_50", "bun.set", "keyring.get", "secret_tool.process", "daemon.ping"} <= keys
    assert {"environ.get", "dotenv.parse_50", "daemon.get_secrets_50"} <= keys
    assert document["absent"] == []
    assert picture.read_text().startswith("<svg")
    assert _left_over(shared_keyring) == []


@pytest.mark.long
def test_bench_deletes_its_secrets_after_ctrl_c(shared_keyring: GnomeKeyring) -> None:
    process = Process([*_BENCH, "--rounds", "10000", "--json"], env=_unbuffered(shared_keyring))
    try:
        _wait_for_error_line(process, "Measuring")
        assert _left_over(shared_keyring) != []
        process.send(signal.SIGINT)
        assert process.wait(within=60) == 130
    finally:
        process.stop()
    assert process.lines == []
    assert _left_over(shared_keyring) == []


def _unbuffered(keyring: GnomeKeyring) -> dict[str, str]:
    return {**keyring.bus.env, "PYTHONUNBUFFERED": "1"}


def _wait_for_error_line(process: Process, text: str) -> None:
    eventually(
        lambda: any(text in line for line in process.errors) or not process.running, f"{text!r} on stderr", within=90
    )
    assert process.running, process.errors


@pytest.mark.long
def test_a_picture_that_cannot_be_written_is_an_error(tmp_path: Path) -> None:
    done = subprocess.run(
        [*_BENCH, "--store", "memory", "--rounds", "1", "--svg", str(tmp_path)],
        capture_output=True,
        text=True,
        timeout=120,
    )
    assert done.returncode == 17
    assert done.stderr.splitlines()[-1] == f"error: {tmp_path}: is a directory (code: 21)"


@pytest.mark.external
@pytest.mark.parametrize("rounds", ["0", "-1", "many", "10001"])
def test_bench_rejects_an_invalid_number_of_rounds(rounds: str) -> None:
    done = subprocess.run([*_BENCH, "--rounds", rounds], capture_output=True, text=True, timeout=60)
    assert done.returncode == 2
    assert "expected a number of rounds from 1 to 10000" in done.stderr
    assert "many" not in done.stderr  # what was typed is not repeated


@pytest.mark.long
def test_every_benchmark_can_be_imported() -> None:
    names = sorted(path.stem for path in (ROOT / "benchmarks").glob("*.py") if path.stem != "__main__")
    code = f"import sys; sys.path[:0] = ['benchmarks', 'tests']; import {', '.join(names)}"
    done = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr


@pytest.mark.long
@pytest.mark.parametrize("name", ["broker", "install", "library", "ui_data", "vaults"])
def test_every_worker_can_be_imported(name: str) -> None:
    code = f"import runpy; runpy.run_path({str(ROOT / 'benchmarks' / 'workers' / f'{name}.py')!r})"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr


@pytest.mark.long
@pytest.mark.release
@pytest.mark.timeout(900)  # `pass` alone starts a thousand times
def test_benchmark_suite_measures_every_goal_except_optional_peers(tmp_path: Path) -> None:
    require("dbus-daemon", "gnome-keyring-daemon", "bun", "secret-tool")
    report = tmp_path / "report.json"
    done = subprocess.run(
        [sys.executable, str(ROOT / "benchmarks"), "--rounds", "1", "--turn", "0.001", "--json", str(report)],
        capture_output=True,
        text=True,
        timeout=800,
    )
    assert done.returncode == 0, done.stderr
    document = json.loads(report.read_text())
    assert problems("bench", document) == []
    measured = {result["key"] for result in document["results"]}
    assert not [each for each in document["absent"] if each["reason"].startswith("failed")]
    # Every key that a goal names exists, unless it belongs to a peer that was left out by name.
    optional = {"keyring_rs.get", "encrypted.process", "encrypted.get", "encrypted.get_1000", "pykeepass.process"}
    optional |= {"dotenvx_npm.process", "dotenvx_npm.memory"}
    optional |= {"dotenvx.process", "dotenvx.memory", "varlock.process", "varlock.memory"}
    optional |= {"pykeepass.get", "pykeepass.get_1000", "pass.process", "pass.get_1000"}
    optional |= {"hvac.get", "hvac.get_50", "hvac.process", "hvac.memory"}
    optional |= {"fnox.command", "fnox.process", "mise.process", "direnv_enter"}
    for goal in document["goals"]:
        assert {goal["key"], goal["other"]} - {None} <= measured | optional, goal
        assert (goal["value"] is None) == (not {goal["key"], goal["other"]} - {None} <= measured)
