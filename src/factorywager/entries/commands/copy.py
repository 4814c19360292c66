"""Copies an entry to another name, with its history and its expiry date if the other store can keep them.

TARGET is a name, or a reference such as `fw://SERVICE/NAME`.  `--to-service` and `--to-store` name another service or
store; the entry then keeps its name if TARGET is left out.  Another value that is there already is replaced only if you
agree, or with `--yes`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.results import Result
from ...cli.session import Session
from ...project.naming import to_read
from .relocation import RelocationOptions, relocated

if TYPE_CHECKING:
    from .documents import Brought


class Options(RelocationOptions):
    pass


def run(session: Session, options: Options) -> Result[Brought]:
    return relocated(session, options, to_read(session, options.name))
