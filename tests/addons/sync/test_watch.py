"""`sync watch` pulls remote changes soon after they happen, and optionally pushes local ones."""

import signal
import sys
import threading
from types import SimpleNamespace

import pytest

from factorywager.addons.sync.commands import watch as sync_watch
from factorywager.errors import ArgumentValueError, UnavailableError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from harness import team
from harness.command_line import CommandLine
from harness.process import Process, eventually


def _reported(process: Process, text: str) -> None:
    eventually(lambda: not process.running or text in process.errors, f"{text!r} is reported", within=60)
    assert process.running, process.errors


@pytest.mark.long
@pytest.mark.parametrize("pushes", [pytest.param(False, marks=pytest.mark.smoke), True])
def test_watch_pulls_changes_and_pushes_only_with_the_push_option(command: CommandLine, pushes: bool) -> None:
    team.pair(command)
    command.fw("allow")
    command.fw("set ours --service p", stdin="made-up")
    command.fw("set first --service p --store team", stdin="made-up")
    words = ["sync", "watch", "--every", "1s", *["--push"] * pushes]
    process = Process(
        ["env", "-C", str(command.directory), sys.executable, "-m", "factorywager", *words], env=command.env
    )
    try:
        _reported(process, "pull: first")
        command.fw("set second --service p --store team", stdin="made-up too")
        _reported(process, "pull: second")
        if pushes:
            _reported(process, "push: ours")
    finally:
        process.stop(signal.SIGINT)
    assert command.fw("get second --service p").out == b"made-up too\n"
    command.fw("get ours --service p --store team", status=0 if pushes else 3)
    assert not [line for line in process.errors if "Traceback" in line]


def test_watch_resubscribes_after_the_local_store_was_unavailable(monkeypatch: pytest.MonkeyPatch) -> None:
    """As after a daemon restart. Otherwise, local changes would wait for the next poll of the remote."""
    answers = [UnavailableError("the daemon has ended"), ArgumentValueError("the test ends")]

    def watch(service: None) -> Flow[None]:
        yield from ()
        raise answers.pop(0)

    monkeypatch.setattr(sync_watch, "_RETRY_DELAY", 0)
    changed = threading.Event()
    sync_watch._watch_local_changes(SimpleNamespace(run=run, operations=SimpleNamespace(watch=watch)), changed)
    assert answers == []
    assert changed.is_set()
