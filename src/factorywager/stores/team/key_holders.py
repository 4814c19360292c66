"""Find who was given a file's current key, and is not among its members. Only a new key ends their access."""

from typing import TYPE_CHECKING

from factorywager.flow import Flow
from factorywager.model.shell import quote_argument
from factorywager.stores.store import Terms

from .advice import locate_marks

if TYPE_CHECKING:
    from .access import TeamAccess


def list_key_holders(access: TeamAccess, terms: Terms) -> Flow[dict[str, list[str]]]:
    """Return their public keys by name. Their addition was reverted, declined or overwritten, or is not merged yet."""
    opened = yield from access.read(terms)
    yield from access.observe_history(terms)
    record = yield from access.load_record(terms)
    listed = {key for line in opened.members(strict=False).values() for key in line.public_keys}
    unlisted = record.list_public_keys(access.profile) - listed
    if not unlisted or record.is_older(access.profile, opened.keys):
        return {}
    branches = yield from locate_marks([access.path], unlisted, terms)
    unlisted -= {key for key, branch in branches.items() if branch.is_main}  # this checkout is only behind
    members = record.members[access.profile]
    return {name: members[name] for name in sorted(members) if unlisted.intersection(members[name])}


def describe_key_holders(access: TeamAccess, terms: Terms) -> Flow[list[str]]:
    """Return a warning for each of them."""
    what, option = (access.profile, f" --profile {access.profile}") if access.profile else ("the team's secrets", "")
    return [
        f"{name} can read {what}, also new values, through an addition that is not on this branch; unless it will be "
        f"merged, run `fw team remove {quote_argument(name)}{option}`"
        for name in (yield from list_key_holders(access, terms))
    ]
