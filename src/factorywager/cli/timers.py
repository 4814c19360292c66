"""``--install-timer``: set up a scheduler that runs a command regularly."""

import shlex
import sys
from typing import TYPE_CHECKING, Final

from factorywager.errors import UnavailableError
from factorywager.system.files.key_files import is_descriptor_path
from factorywager.system.timers import AUTO, ScheduledCommand, format_schtasks_command, has_scheduler, is_installed

from .results import Result
from .vault import current as current_vault

if TYPE_CHECKING:
    from collections.abc import Callable

    from .options import DryRunOptions
    from .session import Session

_NATIVE: Final = ("task-scheduler", "launchd", "systemd", "cron")  # the first that a system has is its own
_NO_SCHEDULER_HINT: Final = "start systemd or install cron, or use `--install-timer cron` to print a crontab line"


def choose_scheduler(kind: str) -> str:
    """Return the scheduler that ``--install-timer`` means.

    Raises:
        UnavailableError: files would be written for a scheduler that this system does not have.
    """
    native = next(filter(has_scheduler, _NATIVE), None)
    if kind == AUTO:
        if native is None:
            raise UnavailableError(
                "no scheduler found: systemd is not running and cron is not installed", hint=_NO_SCHEDULER_HINT
            )
        return native
    # Where systemd is installed but not running, this may be an image that is being built.
    if kind == "systemd" and native != kind and not (sys.platform == "linux" and is_installed("systemctl")):
        hint = f"run `--install-timer` without a value to use {native}" if native else _NO_SCHEDULER_HINT
        raise UnavailableError("systemd is not available on this system", hint=hint)
    return kind


def install[D](
    session: Session, timer: ScheduledCommand, requested: str, options: DryRunOptions, document: Callable[[str], D]
) -> Result[D]:
    """Write or print the timer's definition, and say how to activate it.

    Args:
        document: makes the command's document from what is printed, or else from the path that was written.
    """
    kind = choose_scheduler(requested)
    is_available = has_scheduler(kind)
    text = None
    if kind == "systemd":
        path = timer.install_units(dry_run=options.dry_run)
        step = f"run `systemctl --user enable --now {timer.name}.timer` to start the timer"
    elif kind == "launchd" and requested == AUTO:  # scripts that specify launchd save the output themselves
        is_replaced = timer.agent_path.exists()  # launchd keeps the definition that it has loaded
        path = timer.install_agent(dry_run=options.dry_run)
        unload = f"`launchctl bootout gui/$(id -u)/{timer.name}`, then " if is_replaced else ""
        load = _format_bootstrap_command(shlex.quote(str(path)))
        step = f"the timer starts at your next login; to start it now, run {unload}{load}"
    elif kind == "task-scheduler" and is_available:
        path = timer.install_task(dry_run=options.dry_run)
        text = format_schtasks_command(f'/create /tn {timer.name} /xml "{path}" /f')
        step = "run the `schtasks` command above to start the timer"
    else:
        definition = timer.render(kind)
        if not is_available:
            session.output.warning(f"{kind} is not available on this system, so the timer cannot run here")
        note = (
            f"Nothing was installed; {_explain_activation(kind, timer.name)}."
            if is_available
            else "Nothing was installed."
        )
        return Result(lambda: document(definition), text=definition, note=note)

    note = f"{options.past_or_would('wrote', 'write').capitalize()} {path} without activating it"
    if not is_available:
        note += "; the timer cannot run until systemd is running"
    note += "" if options.dry_run else f"; {step}"
    return Result(lambda: document(text or str(path)), text=text, note=f"{note}.")


def _explain_activation(kind: str, name: str) -> str:
    if kind == "cron":
        return "to activate the timer, add this line with `crontab -e`"
    path = f"~/Library/LaunchAgents/{name}.plist"
    return f"to activate the timer, save this as {path} and run {_format_bootstrap_command(path)}"


def _format_bootstrap_command(path: str) -> str:
    return f"`launchctl bootstrap gui/$(id -u) {path}`"


def warn_if_passphrase_needed(session: Session) -> None:
    """Warn that the timer could not open the vault, because no user sees the errors of the timer itself."""
    file = session.settings.vault_passphrase_file
    if session.store != "vault" or (file and not is_descriptor_path(file)):
        return
    if session.run(current_vault.vault(session).status()).mode == "passphrase":
        session.output.warning(
            "a timer cannot enter the vault's passphrase; set FACTORYWAGER_VAULT_PASSPHRASE_FILE to a file, and "
            "install the timer again"
        )
