"""`rotate --install-timer`: what each scheduler gets, read or run by the scheduler's own rules."""

import plistlib
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.parts import require

pytestmark = pytest.mark.external


@pytest.fixture
def project(command: CommandLine) -> CommandLine:
    """A project whose directory has a name that every one of these notations has to quote, and nothing due."""
    command.directory /= 'it\'s "50 %" $HOME'
    command.directory.mkdir()
    (command.directory / "factorywager.toml").write_text('[project]\nname = "com.example.timer"\n')
    command.fw("set token", stdin="made-up")
    return command


def test_systemd_accepts_the_units(project: CommandLine) -> None:
    (analyze,) = require("systemd-analyze")
    units = Path(project.env["HOME"], ".config/systemd/user")
    dry = project.fw("rotate --install-timer systemd --dry-run")
    assert dry.err.startswith("Would write") is True
    assert units.exists() is False
    done = project.fw("rotate --install-timer systemd --store vault")
    (timer,) = units.glob("*.timer")
    assert f"{timer.name}` to start the timer" in done.err
    service = timer.with_suffix(".service")
    seen = subprocess.run(
        [analyze, "verify", "--user", "--man=no", timer, service], env=project.env, capture_output=True, text=True
    )
    assert seen.returncode == 0
    assert seen.stderr == ""
    assert '"--store=vault"' in service.read_text()


def test_generated_crontab_line_runs_successfully(project: CommandLine) -> None:
    line = project.fw("rotate --install-timer cron").text.rstrip("\n")
    assert line.startswith("17 * * * * ")
    assert "%" not in line.replace(r"\%", "")
    command = line.split(" ", 5)[5].replace(r"\%", "%")  # as crontab(5) says
    done = subprocess.run(["/bin/sh", "-c", command], env=project.env, cwd="/", capture_output=True, text=True)
    assert done.returncode == 0
    assert done.stderr == ""


def test_launchd_program_arguments_run_successfully(project: CommandLine) -> None:
    agent = plistlib.loads(project.fw("rotate --install-timer launchd").out)
    environment = _of_a_scheduler(project) | agent["EnvironmentVariables"]
    done = subprocess.run(agent["ProgramArguments"], env=environment, cwd=agent["WorkingDirectory"], check=False)
    assert done.returncode == 0


@pytest.mark.long
@pytest.mark.parametrize("kind", ["cron", "systemd"])
def test_timer_uses_the_store_of_the_shell_that_installed_it(project: CommandLine, kind: str) -> None:
    """A timer has none of the shell's variables, and without them would look in another store."""
    project.env["FACTORYWAGER_HOME"] = str(project.directory / "50 % \\ home")
    due = '[secrets.TOKEN]\nexpires = "2020-01-31"\nrotate = { driver = "generated" }\n'
    with (project.directory / "factorywager.toml").open("a") as file:
        file.write(due)
    service = "--service=com.example.timer"
    project.fw("set", service, "token", stdin="made-up")
    said = project.fw("rotate --install-timer", kind).out
    environment, directory = _of_a_scheduler(project), str(project.directory)
    if kind == "systemd":
        (unit,) = Path(project.env["HOME"], ".config/systemd/user").glob("*.service")
        lines = [line.partition("=")[2] for line in unit.read_text().splitlines() if line.startswith("Environment=")]
        # systemd.syntax(7), "Quoting", is that of a POSIX shell's double quotes here
        environment |= dict(shlex.split(line.replace("%%", "%"))[0].split("=", 1) for line in lines)
        argv = [sys.executable, "-m", "factorywager", "rotate", "--due"]
    else:
        argv = ["/bin/sh", "-c", said.decode().split(" ", 5)[5].replace(r"\%", "%")]
    done = subprocess.run(argv, env=environment, cwd=directory, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert "made-up" not in project.fw("get", service, "token").text, done.stderr


def _of_a_scheduler(project: CommandLine) -> dict[str, str]:
    return {name: text for name, text in project.env.items() if not name.startswith("FACTORYWAGER_")}


@pytest.mark.parametrize("name", ["backups ", "backups\\", "a\\%b\\\\c"])
def test_install_timer_escapes_special_characters_in_the_working_directory(name: str, command: CommandLine) -> None:
    (analyze,) = require("systemd-analyze")
    command.directory /= name
    command.directory.mkdir()
    command.fw("rotate --install-timer systemd")
    (service,) = Path(command.env["HOME"], ".config/systemd/user").glob("*.service")
    env = {**command.env, "SYSTEMD_LOG_LEVEL": "debug"}  # prints the unit as systemd has read it
    seen = subprocess.run([analyze, "verify", "--user", "--man=no", service], env=env, capture_output=True, text=True)
    assert seen.returncode == 0
    assert f"WorkingDirectory: {command.directory}\n" in seen.stdout

    line = command.fw("rotate --install-timer cron").text.split(" ", 5)[5]
    for escaped in (r"\\(%)", r"\\([%\\])"):  # cronie; Debian's cron also takes two backslashes for one
        moving = re.sub(escaped, r"\1", line).partition(" && ")[0]
        done = subprocess.run(["/bin/sh", "-c", f"{moving} && pwd"], capture_output=True, text=True)
        assert done.stdout == f"{command.directory}\n"


@pytest.mark.parametrize(
    ("kind", "name"),
    [
        *((kind, "two\nlines") for kind in ("systemd", "cron", "launchd", "task-scheduler")),
        ("systemd", "caf\udce9"),
        ("task-scheduler", "%TEMP%"),
    ],
)
def test_install_timer_exits_with_2_if_the_scheduler_cannot_represent_the_directory_name(
    kind: str, name: str, command: CommandLine
) -> None:
    command.directory /= name
    command.directory.mkdir()
    done = command.fw("rotate --install-timer", kind, status=2)
    assert done.out == b""
    assert f"cannot write a {kind} timer" in done.err
    assert not Path(command.env["HOME"], ".config/systemd").exists()


@pytest.mark.long
@pytest.mark.parametrize("has_schedule", [pytest.param(True, marks=pytest.mark.smoke), False])
def test_import_undo_warns_if_a_timer_still_rotates_secrets(command: CommandLine, has_schedule: bool) -> None:
    (command.directory / ".env").write_text("DB_PASSWORD=made-up-7Qx2Lm9Kp\n")
    command.fw("import --yes")
    schedule = 'rotate_after = "30d"\nrotate = { driver = "generated" }\n' if has_schedule else ""
    (command.directory / "factorywager.toml").write_text(
        (command.directory / "factorywager.toml").read_text() + f"\n[secrets.SESSION_KEY]\nrequired = false\n{schedule}"
    )
    command.fw("rotate --install-timer systemd")
    (unit,) = Path(command.env["HOME"], ".config/systemd/user").glob("*.service")

    done = command.fw("import --undo --all")

    assert (f"{unit.name} still rotates SESSION_KEY" in " ".join(done.err.split())) is has_schedule
