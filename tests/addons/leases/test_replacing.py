"""`fw run` revokes an expiring lease only once it has the next one, and loses neither."""

import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator

import pytest

from harness.command_line import CommandLine
from harness.process import Process, eventually, lives

pytestmark = [pytest.mark.external, pytest.mark.linux("/proc")]

_PROJECT = """\
[project]
name = "shop"
[sources.lender]
kind = "lease"
command = ["sh", "lend"]
[secrets.TOKEN]
chain = ["store", "lender"]
"""

# Each valid lease is a file in valid/. None can be renewed. `obtain` waits for the test's next answer; a refusal lasts.
_LEND = """\
lease=$(grep -o 'fw-[0-9a-f]*')
case $1 in
obtain)
    echo "$lease" >> requests
    read -r token lifetime < answers
    if [ "$token" = refuse ]; then echo refuse > answers; exit 3; fi
    echo "$token" > "valid/$lease"
    echo '{"values": {"token": "'$token'"}, "seconds": '$lifetime'}' ;;
renew) exit 1 ;;
revoke) rm -f "valid/$lease" ;;
esac
"""
_BRIEF = 0.01  # seconds
_LASTING = 3600


class Lender:
    """The test's side of the script."""

    def __init__(self, command: CommandLine) -> None:
        self._directory = command.directory
        (self._directory / "lend").write_text(_LEND)
        (self._directory / "valid").mkdir()
        (self._directory / "requests").touch()
        os.mkfifo(self._directory / "answers")
        self._answers = os.open(self._directory / "answers", os.O_RDWR)

    def answer(self, token: str, lifetime: float = _LASTING) -> None:
        os.write(self._answers, f"{token} {lifetime}\n".encode())

    def wait_for_request(self, number: int) -> None:
        requests = self._directory / "requests"
        eventually(lambda: len(requests.read_text().split()) >= number, f"lease {number} is requested")

    def count_valid(self) -> int:
        return len(os.listdir(self._directory / "valid"))

    def list_valid(self) -> list[str]:
        return sorted(path.read_text().strip() for path in (self._directory / "valid").iterdir())

    def close(self) -> None:
        os.close(self._answers)


@pytest.fixture
def lender(command: CommandLine) -> Iterator[Lender]:
    (command.directory / "factorywager.toml").write_text(_PROJECT)
    command.fw("allow")
    lender = Lender(command)
    yield lender
    lender.close()


@pytest.fixture
def start(command: CommandLine, lender: Lender) -> Iterator[Callable[..., Process]]:
    """Starts a command that prints its token and its process ID."""
    started: list[Process] = []

    def start_command(option: str = "--watch") -> Process:
        fw = ["env", "-C", str(command.directory), sys.executable, "-m", "factorywager"]
        app = ["sh", "-c", 'echo "$TOKEN $$"; exec sleep 600']
        started.append(Process([*fw, "run", option, "--", *app], env=command.env))
        return started[-1]

    yield start_command
    for process in started:
        process.stop(signal.SIGKILL)


def _interrupt_while_obtaining(process: Process, app: int, lender: Lender, times: int = 1) -> None:
    for _ in range(times):
        process.send(signal.SIGINT)
        eventually(lambda: not lives(app), "the command has ended")
        with pytest.raises(subprocess.TimeoutExpired):
            process.wait(within=0.5)

    lender.answer("late")
    assert process.wait() in (-signal.SIGINT, 128 + signal.SIGINT)


def test_a_lease_stays_valid_until_the_next_one_exists(lender, start):
    lender.answer("first", _BRIEF)
    process = start()
    process.wait_for_line("first")

    lender.wait_for_request(2)
    assert lender.list_valid() == ["first"]

    lender.answer("second")
    process.wait_for_line("second")
    eventually(lambda: lender.count_valid() == 1, "a lease is revoked")
    assert lender.list_valid() == ["second"]


def test_a_lease_stays_valid_if_the_next_one_is_refused(lender, start):
    lender.answer("first", _BRIEF)
    lender.answer("refuse")
    process = start()
    process.wait_for_line("first")

    eventually(lambda: any("keeps its current values" in line for line in process.errors), "the failure is reported")
    assert lender.list_valid() == ["first"]

    process.send(signal.SIGTERM)
    assert process.wait() == -signal.SIGTERM
    assert lender.list_valid() == []


def test_fw_run_revokes_a_replacement_lease_that_arrives_after_the_command_has_exited(command, lender, start):
    lender.answer("first", _BRIEF)
    process = start()
    app = int(process.wait_for_line("first").split()[1])
    lender.wait_for_request(2)

    _interrupt_while_obtaining(process, app, lender)

    assert lender.list_valid() == []
    listed = command.fw("lease list")
    assert listed.out == b""


def test_fw_run_with_broker_revokes_a_pending_replacement_lease_even_if_interrupted_twice(command, lender, start):
    (command.directory / "factorywager.toml").write_text(f'{_PROJECT}requests = ["GET api.example.com/user"]\n')
    command.fw("allow")
    lender.answer("first", _BRIEF)
    process = start("--broker")
    app = int(process.wait_for_line(" ").split()[1])
    lender.wait_for_request(2)

    _interrupt_while_obtaining(process, app, lender, times=2)

    assert lender.list_valid() == []


def test_fw_run_revokes_a_lease_requested_on_reload_that_arrives_after_the_command_has_exited(command, lender, start):
    command.fw("set TOKEN", stdin="stored")
    process = start()
    app = int(process.wait_for_line("stored").split()[1])
    command.fw("delete TOKEN --yes")
    lender.wait_for_request(1)

    _interrupt_while_obtaining(process, app, lender)

    assert lender.list_valid() == []


def test_fw_run_replaces_an_expiring_lease_that_it_first_obtained_on_a_reload(command, lender, start):
    command.fw("set TOKEN", stdin="stored")
    process = start()
    process.wait_for_line("stored")
    lender.answer("first", _BRIEF)
    lender.answer("second")

    command.fw("delete TOKEN --yes")

    process.wait_for_line("second")
