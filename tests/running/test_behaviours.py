"""A command under `run` does what it does without it: as `run` itself, and under it with a mask."""

import subprocess
import sys

import pytest

from harness.behaviours import BEHAVIOURS, Caller
from harness.command_line import ON_A_MAC, CommandLine
from harness.parts import require

VALUE = "made_up_7Qb2aZ93kQ"

_OURS = [sys.executable, "-m", "factorywager", "run"]
_WAYS = {
    "replaced": [*_OURS, "--"],
    "masked": [*_OURS, "--mask", "--"],
    "watched": [*_OURS, "--watch", "--"],
    "masked on a Mac": [*ON_A_MAC, "run", "--mask", "--"],
    "watched on a Mac": [*ON_A_MAC, "run", "--watch", "--"],
}


@pytest.mark.external
@pytest.mark.parametrize("way", [pytest.param(way, marks=() if way == "masked" else pytest.mark.long) for way in _WAYS])
@pytest.mark.parametrize("name", BEHAVIOURS)
def test_a_command_behaves_as_without_run(command: CommandLine, name: str, way: str) -> None:
    require("bash")
    command.fw("set token", stdin=VALUE)
    env = {**command.env, "TOKEN": "fw://com.factorywager.cli/token"}
    bare = BEHAVIOURS[name](Caller([], env))
    if (name, way) == ("variables added", "watched on a Mac"):  # the mark by which it finds the command's processes
        bare = ["FACTORYWAGER_WATCHED"]
    assert BEHAVIOURS[name](Caller(_WAYS[way], env)) == bare


@pytest.mark.long
def test_mask_hides_secrets_on_stdout_stderr_and_a_terminal(command: CommandLine) -> None:
    require("bash")
    command.fw("set token", stdin=VALUE)
    env = {**command.env, "TOKEN": "fw://com.factorywager.cli/token"}
    caller = Caller([sys.executable, "-m", "factorywager", "run", "--mask"], env)
    script = 'echo "<$TOKEN>"; echo "<$TOKEN>" >&2; printf %s "$TOKEN" | base64'
    piped = caller.run("sh", "-c", script)
    assert piped.stdout == b"<[masked:TOKEN]>\n[masked:TOKEN]\n"
    assert piped.stderr == b"<[masked:TOKEN]>\n"
    shown = caller.on_terminal(["sh", "-c", script]).text
    assert shown.split() == [b"<[masked:TOKEN]>", b"<[masked:TOKEN]>", b"[masked:TOKEN]"]
    mixed = caller.shell("RUN sh -c 'echo $TOKEN; echo $TOKEN >&2' 2>&1")
    assert mixed.stdout == b"[masked:TOKEN]\n" * 2


def test_mask_report_counts_each_masked_secret_per_output_stream(command: CommandLine) -> None:
    command.fw("set token", stdin=VALUE)
    env = {"TOKEN": "fw://com.factorywager.cli/token"}
    script = "echo $TOKEN; echo $TOKEN $TOKEN; echo $TOKEN >&2"
    done = command.fw("run --mask-report --mask-with *** sh -c", script, env=env)
    assert done.out == b"***\n*** ***\n"
    assert done.err == "***\nMasked TOKEN 1 time in standard error.\nMasked TOKEN 3 times in standard output.\n"
    assert command.fw("run --mask-report true", env=env).err == "Nothing was masked.\n"
    caller = Caller([sys.executable, "-m", "factorywager", "run", "--mask-report"], {**command.env, **env})
    assert b"Masked TOKEN 1 time in the terminal's output" in caller.on_terminal(["sh", "-c", "echo $TOKEN"]).text


@pytest.mark.long
def test_a_run_within_a_run_masks_its_own_values_too(command: CommandLine) -> None:
    for name in ("outer", "inner"):
        command.fw("set", name, stdin=f"made_up_{name}_7Qb2aZ")
    ours = [sys.executable, "-m", "factorywager", "run", "--mask", "--"]
    env = {**command.env, "OUTER": "fw://com.factorywager.cli/outer"}
    script = ["sh", "-c", "echo $OUTER $INNER; test -t 1 && echo terminal"]
    caller = Caller([*ours, "env", "INNER=fw://com.factorywager.cli/inner", *ours], env)
    assert caller.run(*script).stdout == b"[masked:OUTER] [masked:INNER]\n"
    assert caller.on_terminal(script).text == b"[masked:OUTER] [masked:INNER]\r\nterminal\r\n"


def test_run_mask_exits_126_or_127_if_the_command_cannot_start(command: CommandLine) -> None:
    (command.directory / "data").write_text("x")
    command.fw("run --mask no-such-command", status=127)
    command.fw("run --mask ./data", status=126)


@pytest.mark.external
def test_run_mask_works_without_the_hyperscan_module(command: CommandLine) -> None:
    lines = []
    for number in range(6):
        command.fw("set", f"t{number}", stdin=f"{VALUE}{number}")
        lines.append(f"T{number}=fw://com.factorywager.cli/t{number}\n")
    (command.directory / ".env").write_text("".join(lines))
    (command.directory / "sitecustomize.py").write_text("import sys; sys.modules['hyperscan'] = None\n")
    script = "echo $T0 $T1 $T2"
    done = command.fw("run --mask --env-file .env sh -c", script, env={"PYTHONPATH": str(command.directory)})
    assert done.out == b"[masked:T0] [masked:T1] [masked:T2]\n"
    assert done.err == ""


@pytest.mark.long
def test_run_as_pid_1_reaps_orphaned_processes(command: CommandLine) -> None:
    (unshare,) = require("unshare")
    place = [unshare, "--map-root-user", "--pid", "--fork", "--mount-proc"]
    if subprocess.run([*place, "true"], capture_output=True, check=False).returncode != 0:
        pytest.skip("needs user namespaces")
    caller = Caller([*place, sys.executable, "-m", "factorywager", "run", "--mask", "--"], command.env)
    script = 'echo $PPID; for i in 1 2 3; do (true &); done; while grep -q "^State:.Z" /proc/[0-9]*/status; do :; done'
    assert caller.run("bash", "-c", script).stdout == b"1\n"
