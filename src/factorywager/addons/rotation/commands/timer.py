"""`rotate --install-timer`: schedule the rotation of a project's secrets when they are due."""

import os
from typing import TYPE_CHECKING, Final

from factorywager.cli.project import current
from factorywager.cli.timer_store import plan_timer_store
from factorywager.cli.timers import choose_scheduler, install, warn_if_passphrase_needed
from factorywager.errors import NotFoundError
from factorywager.system.timers import ScheduledCommand, hash_timer_name

if TYPE_CHECKING:
    from factorywager.cli.results import Result
    from factorywager.cli.session import Session

    from .documents import RotationsShown
    from .rotate import Options

_FORWARDED_OPTIONS: Final = ("service", "profile")  # options that the timer's command gets


def install_rotation_timer(session: Session, options: Options, kind: str) -> Result[RotationsShown]:
    """`rotate --install-timer`, for the project of the current directory."""
    warn_if_passphrase_needed(session)
    try:
        directory = current.project(session).root
    except NotFoundError:
        directory = os.getcwd()  # noqa: TID251 - commands start there
    store = plan_timer_store(session, choose_scheduler(kind), directory)
    store_options = [f"--store={store.name}"] if session.settings.named_store else []
    profiles = [options.profile] if options.profile else []  # each has a timer of its own
    timer = ScheduledCommand(
        f"factorywager-rotate-{hash_timer_name(directory, *profiles)}",
        f"Rotate the secrets that are due in {directory}",
        directory,
        ("rotate", "--due", "--quiet", *store_options, *options.to_arguments(_FORWARDED_OPTIONS)),
        store.environment,
    )

    def document(timer_path: str) -> RotationsShown:
        return {"store": session.store, "rotations": [], "planned": [], "timer": timer_path, "dry_run": session.dry_run}

    return install(session, timer, kind, options, document)
