"""Decide what a push does with each secret, from its local value, the host's list and the last push. No I/O."""

from typing import TYPE_CHECKING, Literal, NamedTuple

from factorywager.project.deployment.pushed_copies import is_removed
from factorywager.project.outcome import ValueStatus

if TYPE_CHECKING:
    from collections.abc import Collection

    from factorywager.project.deployment.local_values import LocalValue
    from factorywager.records.pushes import PushedSecret

    from .hosts.host import Listing

type Action = Literal["add", "update", "delete", "unchanged", "skip"]
type SkipReason = Literal[
    "exists",
    "changed",
    "removed",
    "inherited",
    "environment",
    "dotenv",
    "file",
    "lease",
    "missing",
    "unsupported",
    "older",
    "token",
    "withheld",
]


class PushStep(NamedTuple):
    """The decision about one secret.

    Attributes:
        detail: an explanation for the user, as a clause.
        is_excluded: whether it is skipped and was never meant for this target, which is then still up to date.
    """

    name: str
    action: Action
    reason: SkipReason | None = None
    detail: str = ""
    is_excluded: bool = False

    @property
    def is_change(self) -> bool:
        return self.action in ("add", "update", "delete")

    @property
    def is_outdated(self) -> bool:
        return self.action != "unchanged" and not self.is_excluded

    def add_detail(self, clause: str | None) -> PushStep:
        return self._replace(detail="; ".join(filter(None, (self.detail, clause))))


class PushRequest(NamedTuple):
    """The options that affect the plan.

    Attributes:
        is_named: whether the command line describes the target, instead of selecting recorded ones.
        is_read_only: whether the plan is only shown, so that no protected value is unlocked.
        is_rotation: whether a rotation has chosen ``only``, and not the user.
    """

    only: Collection[str]
    force: bool
    prune: bool
    is_named: bool = False
    is_read_only: bool = False
    is_rotation: bool = False


def plan_step(
    name: str,
    local: LocalValue | None,
    pushed: PushedSecret | None,
    listing: Listing | None,
    request: PushRequest,
    older: str | None = None,
) -> PushStep | None:
    """Return the step for a secret, or ``None`` if there is nothing to do or to say.

    Args:
        local: ``None`` if the variable is not a secret that may be pushed.
        listing: ``None`` if the host cannot list its secrets, so that the record has to do.
        older: the advice, if the user has seen a newer value or declaration; see `find_older_variables`.
    """
    # An older branch must not bring back a value that was replaced, except with `--force --only NAME`.
    if older is not None and not (request.force and name in request.only):
        return PushStep(name, "skip", "older", older)

    if listing is None:
        is_present = pushed is not None
        stamp = None
    else:
        is_present = name in listing
        stamp = listing.get(name)
    conflict = _find_conflict(name, pushed, stamp, is_present=is_present)

    # Only a secret that the user has pushed is ever deleted on the host.
    if pushed is not None and is_removed(local, pushed.origin, pushed.fingerprint) and not _is_named(local, request):
        if not is_present:
            return None
        return _plan_removal(name, conflict, request, can_delete=listing is not None)
    if local is None:
        return None

    skip = _plan_skip(name, local, pushed, request)
    is_up_to_date = is_present and not conflict and pushed is not None and pushed.fingerprint == local.fingerprint
    # Without stamps, a change on the host goes unnoticed, so `--force` sends the same value again.
    should_resend = request.force and stamp is None and skip is None
    if is_up_to_date and not should_resend:
        return PushStep(name, "unchanged")
    if skip is not None:
        return skip
    return _plan_write(name, local, conflict, request, is_present=is_present)


def _plan_skip(name: str, local: LocalValue, pushed: PushedSecret | None, request: PushRequest) -> PushStep | None:
    """Return the skip for a value that cannot be sent, or needs ``--only``. ``--force`` overrides neither."""
    obstacle = _find_obstacle(name, local)
    if name in request.only:
        return obstacle

    skip = obstacle or _find_caution(name, local)
    if skip is None:
        return None
    # Skipping a value that was never meant for the target, such as an inherited one, leaves it up to date.
    return skip._replace(is_excluded=not _is_expected(local, pushed))


def _plan_write(
    name: str, local: LocalValue, conflict: PushStep | None, request: PushRequest, *, is_present: bool
) -> PushStep:
    # Only `--force` overrides what somebody else has set, changed or deleted on the host.
    if conflict and not request.force:
        return conflict

    origin = _describe_origin(name, local)
    if not is_present:
        return PushStep(name, "add", detail=origin)
    update = PushStep(name, "update", detail=origin)
    return update.add_detail("overwrites the host's own value") if conflict else update


def _find_conflict(name: str, pushed: PushedSecret | None, stamp: str | None, *, is_present: bool) -> PushStep | None:
    """Return the skip for a secret that somebody else has set, changed or deleted on the host."""
    if pushed is None:
        detail = "already on the host (overwrite it with --force)"
        return PushStep(name, "skip", "exists", detail) if is_present else None
    if pushed.is_attempt:
        return None  # the host's value may be the user's own write
    if not is_present:
        return PushStep(name, "skip", "changed", "deleted on the host since your last push (add it with --force)")
    if pushed.stamp != stamp:
        return PushStep(name, "skip", "changed", "changed on the host since your last push (override it with --force)")
    return None


def _plan_removal(name: str, conflict: PushStep | None, request: PushRequest, *, can_delete: bool) -> PushStep:
    if not (can_delete and request.prune):
        return PushStep(name, "skip", "removed")  # `explain_removal` has its detail
    return conflict if conflict and not request.force else PushStep(name, "delete")


def _is_named(local: LocalValue | None, request: PushRequest) -> bool:
    """Whether the user asks for a value that the profile only inherits, and not for its deletion."""
    return bool(local and local.fingerprint and local.outcome.name in request.only and not request.prune)


def _find_obstacle(name: str, local: LocalValue) -> PushStep | None:
    """Return the skip for a variable that has no value to send. `explain_obstacle` has its detail."""
    if local.outcome.status is ValueStatus.WOULD_LEASE:
        return PushStep(name, "skip", "lease")
    if local.origin == "dotenv":
        return PushStep(name, "skip", "dotenv")
    return PushStep(name, "skip", "missing") if local.fingerprint is None else None


def _find_caution(name: str, local: LocalValue) -> PushStep | None:
    """Return the skip for a value that is sent only if the user names it."""
    advice = f"(send it with --only {name})"
    if local.origin != "profile":
        return PushStep(name, "skip", local.origin, f"{_describe_origin(name, local)} {advice}")
    if local.outcome.declaration.file is not None:
        return PushStep(name, "skip", "file", f"your app gets it as a file {advice}")
    return None


def _is_expected(local: LocalValue, pushed: PushedSecret | None) -> bool:
    """Whether the target is out of date as long as a variable is skipped."""
    if pushed is None:
        return local.is_own
    if pushed.origin == "environment":  # another shell's value cannot be compared, and is all that the host needs
        return local.origin in ("environment", "dotenv") or (local.is_own and local.fingerprint is not None)
    return True


def _describe_origin(name: str, local: LocalValue) -> str:
    """Say what a value has that is not the profile's own; nothing if it all is."""
    parts = [variable for variable in local.inherited if variable != name]
    if local.origin == "environment":
        return "it uses a value from your shell"
    if local.origin == "inherited" and (name in local.secrets or not parts):
        return "inherited"
    if name in local.inherited:
        parts.append("dotenv line")
    return f"built from the inherited {', '.join(parts)}" if parts else ""
