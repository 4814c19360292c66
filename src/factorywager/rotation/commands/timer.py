"""`rotate --install-timer`: schedule the rotation of a project's secrets when they are due."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Final

from ...cli.timers import install, warn_of_passphrase
from ...errors import NotFoundError
from ...project import current
from ...transports.timers import Timer, digest

if TYPE_CHECKING:
    from ...cli.results import Result
    from ...cli.session import Session
    from .documents import RotationsShown
    from .rotate import Options

_ROTATING: Final = ("store", "service", "profile")  # options that the timer's command gets


def install_rotation(session: Session, options: Options, kind: str) -> Result[RotationsShown]:
    """`rotate --install-timer`, for the project of the current directory."""
    warn_of_passphrase(session)
    try:
        directory = current.project(session).root
    except NotFoundError:
        directory = os.getcwd()
    timer = Timer(
        f"factorywager-rotate-{digest(directory)}",
        f"Rotate the secrets that are due in {directory}",
        directory,
        ("rotate", "--due", "--quiet", *options.spelled(_ROTATING)),
        session.settings.given(),
    )

    def document(made: str) -> RotationsShown:
        return {"store": session.store, "rotations": [], "planned": [], "timer": made, "dry_run": session.dry_run}

    return install(session, timer, kind, options, document)
