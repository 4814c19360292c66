"""`status` warns about a backup timer that saves nothing.  No scheduler runs here; `crontab` is a mock."""

import os
import plistlib
import re
import time
from pathlib import Path

import pytest

from factorywager.addons.backup import timer_warnings
from factorywager.model.home import config_directory
from factorywager.system.installed_timers import InstalledTimer
from factorywager.system.timers import ScheduledCommand
from harness.command_line import CommandLine

KEY = "age1cxtmdxzys90qdesdlplz6zc3nyd4ha9wrxf5y5eq4q2gegv6g5aq3vq0qy"
KINDS = {
    "systemd": "systemctl --user status",
    "launchd": "Library/Logs",
    "task": "schtasks /query",
    "cron": "crontab -l",
}


def _install(command: CommandLine, kind: str) -> Path:
    """Write a timer as `--install-timer` does on its system; returns the folder of the backups."""
    folder = command.directory / ("R&D's backups" if kind == "task" else "R&D's 100% $backups")
    folder.mkdir()
    command.fw("set token", stdin="example-value")
    words = ["vault", "backup", str(folder), "--store=vault", f"--to={KEY}", "--keep=5"]
    timer = ScheduledCommand("factorywager-backup-0", "", str(folder), words, _select_settings(command), "daily")
    if kind == "cron":
        crontab = command.directory / "crontab"
        crontab.write_text(f"#!/bin/sh\ncat <<'END'\nMAILTO=me\n@daily it's other\n{timer.render(kind)}\nEND\n")
        crontab.chmod(0o755)
        command.env["PATH"] = f"{command.directory}:{command.env['PATH']}"
    else:
        {"systemd": timer.install_units, "launchd": timer.install_agent, "task": timer.install_task}[kind](
            dry_run=False
        )
    return folder


def _select_settings(command: CommandLine) -> dict[str, str]:
    return {name: text for name, text in command.env.items() if name == "FACTORYWAGER_HOME"}


def _age_records(command: CommandLine) -> None:
    then = time.time() - 4 * 86_400
    for top in (command.env["HOME"], config_directory() or "", *_select_settings(command).values()):
        for path in (*Path(top).rglob("timer.*"), *Path(top).rglob("factorywager-backup-*")):
            os.utime(path, (then, then))


def _list_warnings(command: CommandLine) -> list[str]:
    warnings: list[str] = command.fw("status --json").json()["warnings"]
    return warnings


@pytest.mark.long
@pytest.mark.parametrize("kind", KINDS)
def test_status_warns_until_the_timer_has_saved_a_backup(command: CommandLine, kind: str) -> None:
    folder = _install(command, kind)
    for _ in ("never", "long ago"):
        _age_records(command)
        (warning,) = _list_warnings(command)
        assert f"no backup to {folder}" in warning
        assert KINDS[kind] in warning
        command.fw("vault backup", str(folder), "--store=vault", f"--to={KEY}")
        assert _list_warnings(command) == []


@pytest.mark.smoke
@pytest.mark.long
def test_status_checks_only_the_timers_own_backup_folder(command: CommandLine) -> None:
    folder = command.directory / "backups"
    folder.mkdir()
    command.fw("set token", stdin="example-value")
    command.on_a_mac("vault", "backup", "backups", "--store=vault", f"--to={KEY}", "--install-timer")
    assert _list_warnings(command) == []
    _age_records(command)
    command.fw("vault backup .", f"--to={KEY}")
    folder.rmdir()
    assert "that folder is missing" in command.fw("status").err
    (agent,) = Path(command.env["HOME"], "Library/LaunchAgents").iterdir()
    agent.write_text("<plist")
    assert f"cannot read the backup timer {agent}" in command.fw("status").err
    agent.unlink()
    assert _list_warnings(command) == []


@pytest.mark.long
def test_launch_agent_of_an_earlier_release_can_be_updated(command: CommandLine) -> None:
    command.on_a_mac("vault", "backup", ".", f"--to={KEY}", "--keep=5", "--install-timer")
    (path,) = Path(command.env["HOME"], "Library/LaunchAgents").iterdir()
    current = plistlib.loads(path.read_bytes())
    old = {key: value for key, value in current.items() if not key.startswith(("Start", "Standard", "RunAt"))}
    path.write_bytes(plistlib.dumps(old | {"StartInterval": 86_400}))
    (warning,) = _list_warnings(command)
    (advice,) = re.findall(r"fw (store .*)`", warning)
    assert "launchctl bootout" in command.on_a_mac(*advice.split()).err
    assert plistlib.loads(path.read_bytes()) == current
    assert _list_warnings(command) == []


@pytest.mark.posix("launchd's paths")
def test_launchd_agent_uses_a_calendar_interval_and_logs_errors_to_a_file() -> None:
    agent = plistlib.loads(ScheduledCommand("name", "", "/", ["rotate"], {}).render("launchd").encode())
    assert agent["StartCalendarInterval"] == {"Minute": 17}
    assert "StartInterval" not in agent
    assert agent["StandardErrorPath"] == f"{os.environ['HOME']}/Library/Logs/name.log"


@pytest.mark.linux("the XDG folders")
@pytest.mark.long
@pytest.mark.smoke
def test_timer_backs_up_the_vault_in_xdg_data_home(command: CommandLine) -> None:
    del command.env["FACTORYWAGER_HOME"]
    command.env |= {"XDG_DATA_HOME": str(command.directory / "data"), "XDG_STATE_HOME": "relative"}
    command.fw("set token --store vault", stdin="example-value")
    line = command.fw("store backup backups/ --store vault --install-timer cron --to", KEY).text
    assert "XDG_STATE_HOME" not in line

    command.env = {name: command.env[name] for name in ("HOME", "PATH")}
    command.shell(line.split(maxsplit=5)[5])
    assert len(list((command.directory / "backups").iterdir())) == 1


@pytest.mark.linux("the XDG folders")
@pytest.mark.parametrize(("in_timer", "is_checked"), [(None, True), ("/data", True), ("/other", False)])
def test_timer_is_checked_unless_its_records_are_in_another_data_home(monkeypatch, in_timer, is_checked) -> None:
    monkeypatch.delenv("FACTORYWAGER_HOME")
    monkeypatch.setenv("XDG_DATA_HOME", "/data")
    timer = InstalledTimer("/", [], {"XDG_DATA_HOME": in_timer} if in_timer else {}, "")
    assert timer_warnings._shares_records(timer) == is_checked
