"""Name a target, and stop a push whose destination is not the recorded one, or has another profile's secret."""

from typing import TYPE_CHECKING, Final

from factorywager.errors import ConflictError
from factorywager.project.deployment.pushed_copies import format_profile

if TYPE_CHECKING:
    from factorywager.records.pushes import Destination, PushRecord, PushTarget

    from .hosts.host import Listing

NO_ARGUMENTS: Final = ("",)  # after --, it selects the earlier push that had none


def format_label(target: PushTarget, place: str) -> str:
    """Return a target's name in messages: ``Cloudflare Worker shop (profile staging)``."""
    folder = "" if target.folder == "." else f", in {target.folder}"
    return f"{place} (profile {format_profile(target)}{folder})"


def is_rival(target: PushTarget, other: PushTarget) -> bool:
    """Whether two targets must not write the same name to one destination."""
    return target.host == other.host and format_profile(target) != format_profile(other)


def has_rival_writes(record: PushRecord, other: PushRecord) -> bool:
    """Whether another profile went to the same command. Only there does a push allow that, with ``--force``."""
    is_same = record.destination is not None and record.destination.is_same(other.destination)
    return is_same and record.target.host == "command" and is_rival(record.target, other.target)


def require_recorded_destination(record: PushRecord, destination: Destination, forget_command: str) -> None:
    """Fail if the CLI points elsewhere now, for example through GH_REPO or a new `vercel link`."""
    if record.destination is None or destination.is_same(record.destination):
        return
    other = "another one of that name" if destination.name == record.destination.name else destination.name
    raise ConflictError(
        f"you pushed profile {format_profile(record.target)} to {record.destination.name}, "
        f"but the same command now leads to {other}",
        hint="restore the link, remote, configuration or variable that changed; "
        f"if the project has moved, run `{forget_command}` and push again",
    )


def describe_rival(record: PushRecord, rival: PushRecord, destination: Destination, name: str) -> str:
    """Return a clause that says whose value of a secret the destination has."""
    profile = format_profile(rival.target)
    return f"{destination.name} gets {name} from profile {profile}, not {format_profile(record.target)}"


def has_recorded_stamp(record: PushRecord, listing: Listing) -> bool:
    """Whether the host still has a write of this record, which shows that the record is of this host."""
    return any(pushed.stamp and pushed.stamp == listing.get(name) for name, pushed in record.secrets.items())


def is_plausible_destination(record: PushRecord, listing: Listing | None, *, force: bool) -> bool:
    """Whether a record without a destination, as 1.5.0 wrote them, fits what the host has.

    Most of the names have to do where the host has no stamps, and with ``force``, since a teammate may have written
    each secret again.
    """
    if listing is None or not record.secrets or has_recorded_stamp(record, listing):
        return True
    present = [name for name in record.secrets if name in listing]
    has_most_names = 2 * len(present) > len(record.secrets)
    return has_most_names and (force or not any(listing.values()))
