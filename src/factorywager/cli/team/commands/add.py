"""Add a member to the team, with read and write access.

KEY is the output of `fw team key` on the new member's machine. Any other age public key, or an Ed25519 or RSA
SSH public key, also works. If KEY is a file with several keys, such as GitHub's USER.keys, the member can use any of
them. SSH keys that age does not support are skipped with a warning.

The key of an age plugin, such as age1yubikey1..., needs that plugin on every machine that adds or removes a member.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....model.ref import validate_name
from ....stores.team.identity import MAX_RSA_BITS
from ...options import DryRunOptions, argument
from ...public_keys import read_public_keys
from ...results import Result
from ...session import Session
from .. import current
from .list import make_team_result

if TYPE_CHECKING:
    from .documents import TeamShown


class Options(DryRunOptions):
    name: str = argument("NAME", "name of the new member")
    key: str = argument("KEY", "the member's public key, or a file that lists their keys")


def run(session: Session, options: Options) -> Result[TeamShown]:
    name = validate_name(options.name)
    keys = read_public_keys(session, options.key, "KEY", MAX_RSA_BITS)
    session.run(current.team(session).add(name, "\n".join(map(str, keys))))
    several = f" with {len(keys)} keys" if keys[1:] else ""
    return make_team_result(
        session,
        f"{options.past_or_would('added', 'add').capitalize()} {name}{several}."
        + ("" if options.dry_run else " Commit the team file to give them access."),
    )
