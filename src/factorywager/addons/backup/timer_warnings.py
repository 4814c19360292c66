"""Warnings about scheduled backups that do not happen.  Nobody sees the errors of a timer itself."""

import os
import shlex
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Final

from factorywager.errors import StoreError
from factorywager.model.home import data_home
from factorywager.model.settings import HOME
from factorywager.records.last_backup import find_last_backup
from factorywager.system.timers import hash_timer_name
lazy from factorywager.system.installed_timers import find_backup_timers

from . import local_backups

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.system.installed_timers import InstalledTimer

_OVERDUE: Final = timedelta(days=3)  # a computer may be off for a weekend


def record_activity(folder: str, store: str) -> None:
    """Record that a timer for this folder was just installed, or that a backup was just saved there."""
    with suppress(StoreError, OSError):
        local_backups.record_backup(_name_record(folder, store))


def find_timer_warnings(now: datetime) -> Flow[list[str]]:
    """Return a sentence with advice for each backup timer that is overdue, outdated or unreadable."""
    warnings = []
    for timer in (yield from find_backup_timers()):
        if isinstance(timer, Path):
            warnings.append(f"cannot read the backup timer {timer}; install it again, or delete the file")
        elif timer.skips_runs_during_sleep:
            warnings.append(
                f"the daily backup to {timer.directory} is skipped while this Mac sleeps; to update its timer, run "
                f"`{_format_reinstall(timer)}`"
            )
        elif _shares_records(timer):
            warnings += _check_overdue(timer, now)
    return warnings


def _shares_records(timer: InstalledTimer) -> bool:
    """Whether the timer records its backups where this process looks for them."""
    home = timer.environment.get(HOME.variable, "")
    if home != os.environ.get(HOME.variable, ""):
        return False
    # A timer that sets no XDG_DATA_HOME may still get it from its scheduler.
    return bool(home) or data_home({**os.environ, **timer.environment}) == data_home()


def _check_overdue(timer: InstalledTimer, now: datetime) -> list[str]:
    store = next((word.removeprefix("--store=") for word in timer.argv if word.startswith("--store=")), None)
    if store is None:  # the user's own command
        return []
    # Version 1.4.0 kept only the second of these records.
    last = find_last_backup(_name_record(timer.directory, store)) or find_last_backup(store)
    if last is None and timer.path is not None:
        last = datetime.fromtimestamp(timer.path.stat().st_mtime, UTC)
    if last is not None and now - last < _OVERDUE:
        return []
    since = "" if last is None else f" since {last.astimezone():%Y-%m-%d}"
    advice = timer.log_hint if os.path.isdir(timer.directory) else "that folder is missing, so connect or create it"
    removal = "" if timer.path is None else f"; if you have stopped the timer, delete {_name_definition(timer.path)}"
    return [f"the daily timer has saved no backup to {timer.directory}{since}: {advice}{removal}"]


def _name_definition(path: Path) -> Path:
    return path.with_suffix(".timer") if path.suffix == ".service" else path


def _name_record(folder: str, store: str) -> str:
    return f"timer.{hash_timer_name(os.path.normpath(folder), store)}"


def _format_reinstall(timer: InstalledTimer) -> str:
    """The command keeps the timer's keys, so the printed recovery sheet stays valid."""
    settings = [f"{name}={shlex.quote(text)}" for name, text in timer.environment.items()]
    options = [word for word in timer.argv if word.startswith(("--store=", "--to=", "--keep="))]
    return " ".join([*settings, shlex.join(["fw", "store", "backup", timer.directory, *options, "--install-timer"])])
