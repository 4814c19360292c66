"""Pushes that fail with the real gh, vercel and wrangler: the error says why, and the next push finishes the work."""

import os
import signal
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.errors import PlatformError
from harness.deployment import HOSTS, Deployment
from harness.runner import Result

pytestmark = pytest.mark.long

VALUES = {"FIRST": "example-value-1", "SECOND": "example-value-2", "THIRD": "example-value-3"}
FAILED = PlatformError.exit_status


@pytest.fixture(params=HOSTS)
def machine(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Deployment]:
    with Deployment(tmp_path, request.param) as machine:
        machine.create_project(VALUES)
        yield machine


def _check_error(done: Result, *texts: str) -> None:
    assert all(text in done.err for text in texts), done.err
    assert not any(text in done.err for text in ("Traceback", "\x1b", "example-value")), done.err


def test_a_missing_login_shows_how_to_log_in(machine: Deployment) -> None:
    machine.login.unlink()
    advice = {"github": "gh auth login", "vercel": "vercel login", "cloudflare": "CLOUDFLARE_API_TOKEN"}
    _check_error(machine.push("--yes", status=FAILED), advice[machine.name])
    assert machine.host.server.requests == []


def test_an_unknown_project_stops_before_any_write(machine: Deployment) -> None:
    """If they were asked to write, wrangler would create the Worker, and vercel would link the folder."""
    if machine.name == "github":
        _check_error(machine.push("--yes -- --repo", f"{machine.host.domain}/acme/shpo", status=FAILED), "404")
    elif machine.name == "cloudflare":
        _check_error(machine.push("--yes -- --name shpo", status=FAILED), '"shpo" not found')
    else:
        link = machine.directory / ".vercel/project.json"
        link.unlink()
        _check_error(machine.push("--yes", status=FAILED), "vercel link")
        assert not link.exists()
    assert all(request.startswith((b"GET ", b"POST /api/graphql ")) for request in machine.host.server.requests)
    assert "has not been pushed" in machine.push_again("--check", status=3).err


def test_a_rerun_continues_after_a_denied_write(machine: Deployment) -> None:
    before = [] if machine.name == "cloudflare" else ["FIRST"]  # wrangler sends them all in one request
    machine.host.denied.add("SECOND")
    _check_error(machine.push("--yes", status=FAILED), "This token is read-only", "SECOND, THIRD")
    assert machine.host.written == before

    machine.host.denied.clear()
    machine.push("--yes")
    assert (machine.host.written, machine.host.values) == (list(VALUES), VALUES)


def test_push_fails_if_the_hosts_cli_reports_success_but_the_secret_was_not_added(machine: Deployment) -> None:
    machine.host.dropped.add("SECOND")
    _check_error(machine.push("--yes", status=FAILED), "reported success", "SECOND")

    machine.host.dropped.clear()
    machine.host.written.clear()
    machine.push("--yes")
    assert (machine.host.written, machine.host.values) == (["SECOND"], VALUES)


@pytest.mark.parametrize("machine", ["github", "vercel"], indirect=True)
def test_push_fails_and_push_check_exits_20_if_the_host_silently_drops_an_update(machine: Deployment) -> None:
    """Only the time of the last write shows this, and Cloudflare does not report it."""
    machine.push("--yes --only FIRST")
    machine.fw("set FIRST --profile production", stdin="example-value-4")
    machine.host.dropped.add("FIRST")
    _check_error(machine.push_again("--yes", status=FAILED), "reported success", "FIRST")
    machine.push_again("--check", status=20)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL], ids=lambda number: number.name)
def test_a_rerun_finishes_a_killed_push(machine: Deployment, number: signal.Signals) -> None:
    """The signal arrives when the host has stored SECOND, and the CLI does not know it yet."""
    stored, released = threading.Event(), threading.Event()

    def hold_response() -> None:
        if "SECOND" in machine.host.values:
            stored.set()
            released.wait()

    machine.host.after_write = hold_response
    command = machine.wrap_command(machine.build_push_command("--yes"))
    with subprocess.Popen(command, env=machine.env, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE) as outer:
        try:
            assert stored.wait(120)
            os.kill(int(Path(f"/proc/{outer.pid}/task/{outer.pid}/children").read_text()), number)
            errors = outer.communicate(timeout=120)[1].decode()
        finally:
            released.set()
    assert outer.returncode in (-number, 128 + number), errors
    assert "Traceback" not in errors

    machine.host.after_write = lambda: None
    done = machine.push("--yes")
    assert machine.host.values == VALUES, done.err
    machine.push_again("--check")
