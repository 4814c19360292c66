"""However the command, the broker or `run` ends, no process and no file of theirs is left, and no value anywhere.

The fixture `shop` waits at each test's end until nothing is left.
"""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from types import SimpleNamespace
from uuid import uuid4

import pytest

from factorywager.errors import PlatformError
from factorywager.system import descendants, processes
from harness.brokered import BrokerProject
from harness.parts import require
from harness.process import WAIT_TIMEOUT, eventually

pytestmark = pytest.mark.long

_WAIT = 'echo "$$ $HTTPS_PROXY"; read -r line; echo "$line"'
# A source of the project's values that kills while `run` looks for them.
_SOURCE = """
[sources.killer]
kind = "command"
command = ["sh", "killer"]
[secrets.ANY]
chain = ["killer"]
requests = ["api.example.test"]
"""


@contextmanager
def _started(shop: BrokerProject, *command: str, options: Sequence[str] = ()) -> Iterator[subprocess.Popen[str]]:
    """The real program, whose process becomes the command; its end is the test's business."""
    argv = [sys.executable, "-m", "harness.brokered", *shop.words(*command, options=options)]
    env = {**shop.env, "PYTHONPATH": os.pathsep.join(filter(None, sys.path))}
    pipe = subprocess.PIPE
    with subprocess.Popen(
        argv, stdin=pipe, stdout=pipe, stderr=pipe, text=True, env=env, cwd=shop.directory
    ) as process:
        yield process
        process.kill()


@pytest.mark.parametrize("options", [(), ("--mask",), ("--contain",), ("--contain", "--watch")])
def test_the_broker_ends_with_a_killed_command(shop: BrokerProject, options: Sequence[str]) -> None:
    if "--contain" in options:
        require("bwrap")
    with _started(shop, "sh", "-c", _WAIT, options=options) as process:
        assert process.stdout is not None
        pid = int(process.stdout.readline().split()[0])
        assert (pid == process.pid) is not bool(options)
        assert shop.processes()
        os.kill(process.pid, signal.SIGKILL)
        assert process.wait(WAIT_TIMEOUT) == -signal.SIGKILL


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGTERM])
@pytest.mark.parametrize("which", [0, 1])
def test_command_keeps_running_if_the_broker_is_killed(shop: BrokerProject, which: int, number: int) -> None:
    with _started(shop, "sh", "-c", _WAIT) as process:
        assert process.stdout is not None
        process.stdout.readline()
        brokers = eventually(lambda: (found := shop.processes())[1:] and found, "the broker, and what cleans up for it")
        os.kill(brokers[which], number)
        out, _ = process.communicate("it goes on\n", WAIT_TIMEOUT)
        assert process.returncode == 0
        assert out == "it goes on\n"


def test_broker_stays_alive_for_the_commands_background_process(shop: BrokerProject) -> None:
    left = f"""(read -r line < fifo; {sys.executable} -c 'import os, urllib.request as u
headers = {{"Authorization": "Bearer " + os.environ["GITHUB_TOKEN"]}}
print(u.urlopen(u.Request("https://api.example.test/user", headers=headers)).status)' > answer) &"""
    shop.behind("sh", "-c", f"mkfifo fifo; exec >&- 2>&-; {left}")
    assert shop.processes()
    (shop.directory / "fifo").write_text("go\n")
    answer = shop.directory / "answer"
    eventually(lambda: answer.exists() and answer.read_text() == "200\n", "its request works")


# Each prints a line and starts `later`, a script that waits for the test and then makes a request.
_WITHOUT_DESCRIPTORS = {
    "exec": "import os; print(flush=True); os.closerange(1, 1024); os.execv('/bin/sh', ['sh', 'later'])",
    "child": "import subprocess as s; print(); s.Popen(['sh', 'later'], stdout=-3, stderr=-3, start_new_session=True)",
    "double fork": "import subprocess as s; print(); s.run('(sh later &) &', shell=True, stdout=-3, stderr=-3)",
    "empty environment": "import subprocess as s; print(); s.run('export -p > saved', shell=True); "
    "s.Popen(['/bin/sh', '-c', '. ./saved; . ./later'], stdout=-3, stderr=-3, env={})",
}


@pytest.mark.parametrize("options", [(), ("--mask",)], ids=["plain", "masked"])
@pytest.mark.parametrize("how", _WITHOUT_DESCRIPTORS)
def test_broker_stays_alive_for_a_process_that_closed_its_descriptors(
    shop: BrokerProject, how: str, options: Sequence[str]
) -> None:
    require("curl")
    request = 'curl -sS -H "Authorization: Bearer $GITHUB_TOKEN" https://api.example.test/user'
    (shop.directory / "later").write_text(
        f"exec > /dev/null 2>&1; read -r line < fifo; {request} > part; mv part answer"
    )
    os.mkfifo(shop.directory / "fifo")
    with _started(shop, sys.executable, "-c", _WITHOUT_DESCRIPTORS[how], options=options) as process:
        process.stdout.readline()
        if how != "exec":
            assert process.wait(WAIT_TIMEOUT) == 0
        (shop.directory / "fifo").write_text("go\n")
        eventually((shop.directory / "answer").exists, "the request has ended")
    assert (shop.directory / "answer").read_text() == '{"login": "ada"}'


def test_macos_finds_descendants_by_their_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    """`ps` is a mock here: Linux's has other options."""
    listed = b"  301 /bin/zsh TERM=xterm\n 4711 node dev.js HTTPS_PROXY=http://fw:made-up@127.0.0.1:5\n"
    monkeypatch.setattr(descendants, "sys", SimpleNamespace(platform="darwin"))
    monkeypatch.setattr(processes.RunProcess, "perform", lambda _: processes.ProcessResult(0, listed, ""))
    assert descendants.find_descendant(1, "made-up") == 4711
    assert descendants.find_descendant(1, "another") is None


@pytest.mark.parametrize(("victim", "status"), [("run", -signal.SIGKILL), ("broker", PlatformError.exit_status)])
def test_command_never_starts_if_fw_run_or_the_broker_is_killed_during_startup(
    shop: BrokerProject, victim: str, status: int
) -> None:
    (shop.directory / "mark").write_text(repr(shop.places))
    killed = "$PPID" if victim == "run" else "$(grep -lFf mark /proc/[0-9]*/cmdline | cut -d/ -f3 | sort -n | head -n1)"
    (shop.directory / "killer").write_text(f"kill -KILL {killed}; echo made-up")
    file = shop.directory / "factorywager.toml"
    file.write_text(file.read_text() + _SOURCE)
    shop.fw("allow")
    with _started(shop, "echo", "it has started") as process:
        out, err = process.communicate(timeout=WAIT_TIMEOUT)
        assert out == "", err
        assert process.returncode == status, err


def test_missing_command_exits_127_and_leaves_no_process_or_file(shop: BrokerProject) -> None:
    shop.behind("no-such-command", status=127)


@pytest.mark.smoke
@pytest.mark.parametrize("is_given", [False, True])
def test_scan_finds_no_value_in_any_process_or_file(shop: BrokerProject, is_given: bool) -> None:
    """A program that is given the value itself is found, so the search would find any other copy."""
    home = os.environ["HOME"]
    script = f"""
curl -sS -H "Authorization: Bearer $GITHUB_TOKEN" https://api.example.test/user > answer
curl -sS -v -H "Authorization: Bearer $GITHUB_TOKEN" https://api.example.test/orgs > refusal 2>&1
env > environment
env -u FACTORYWAGER_BROKER {sys.executable} -m factorywager scan --only github-token --places process . {home} "$TMPDIR"
"""
    value = shop.services.value = f"ghp_{uuid4().hex}7Qb2"  # no other test's process has it
    shop.fw("set github-token --yes", stdin=value)
    shop.fw("audit on")
    done = shop.behind(
        "sh", "-c", script, options=["--give", "GITHUB_TOKEN"] if is_given else [], status=20 if is_given else (0, 21)
    )
    assert value not in done.output
    assert ("/environ" in done.text) == is_given, done
