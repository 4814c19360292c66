"""Renames an entry, or moves it to another service or store, with its history and its expiry date.

The new entry is written, read back and compared before the old one is deleted.  After an interruption both are there,
and the same command ends the work.  Warnings name what still refers to the old name: files in which `migrate` has put
references, and the project's file.

TARGET is a name, or a reference such as `fw://SERVICE/NAME`.  With `--to-service` or `--to-store` it can be left out.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.results import Result
from ...cli.session import Session
from ...project.naming import to_change
from .relocation import RelocationOptions, relocated

if TYPE_CHECKING:
    from .documents import Brought


class Options(RelocationOptions):
    pass


def run(session: Session, options: Options) -> Result[Brought]:
    return relocated(session, options, to_change(session, options.name), removes=True)
