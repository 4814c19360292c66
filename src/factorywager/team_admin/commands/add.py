"""Add a member to the team, with read and write access.

KEY is the output of `fw team key` on the new member's machine. Any other age public key, or an Ed25519 or RSA
SSH public key, also works.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...cli.options import RehearsedOptions, argument
from ...cli.results import Result
from ...cli.session import Session
from ...flow import Deadline
from ...model.ref import checked_name
from ...transports.files.reading import FileKind, read_named, text_of
from .. import current
from .list import shown

if TYPE_CHECKING:
    from .documents import TeamShown

_KEYS: Final = ("age1", "ssh-")


class Options(RehearsedOptions):
    name: str = argument("NAME", "name of the new member")
    key: str = argument("KEY", "the member's public key, or a file that contains it")


def run(session: Session, options: Options) -> Result[TeamShown]:
    name, key = checked_name(options.name), options.key
    if not key.startswith(_KEYS):
        key = text_of(read_named(key, FileKind("a public key", 1 << 16), Deadline(options.timeout)).raw)
    session.run(current.team(session).add(name, key))
    return shown(
        session,
        f"{options.done('added', 'add')} {name}"
        + ("" if options.dry_run else "; commit the team file to give them access"),
    )
