"""Decide what a push does with each secret, from its local value, the host's list and the last push. No I/O."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias

from ...project.outcome import ValueStatus
from ...project.pushed_copies import is_removed

if TYPE_CHECKING:
    from collections.abc import Collection

    from ...project.local_values import LocalValue
    from ...records.pushes import PushedSecret
    from .hosts.host import Listing

Action: TypeAlias = Literal["add", "update", "delete", "unchanged", "skip"]
SkipReason: TypeAlias = Literal[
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


class PushRequest(NamedTuple):
    """The options that affect the plan.

    Attributes:
        is_named: whether the command line describes the target, instead of selecting recorded ones.
    """

    only: Collection[str]
    force: bool
    prune: bool
    is_named: bool = False


_BORROWED: Final = {
    "inherited": "inherited, not this profile's own value",
    "environment": "the value is from your shell",
}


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
    if older is not None and not (request.force and name in request.only):
        return PushStep(name, "skip", "older", older)
    return _compare_with_host(name, local, pushed, listing, request)


def _compare_with_host(
    name: str, local: LocalValue | None, pushed: PushedSecret | None, listing: Listing | None, request: PushRequest
) -> PushStep | None:
    is_present = pushed is not None if listing is None else name in listing
    stamp = None if listing is None else listing.get(name)
    conflict = None
    if pushed is not None and pushed.is_attempt:
        pass  # whatever the host has may be the user's own write
    elif is_present and pushed is None:
        conflict = PushStep(name, "skip", "exists", "already on the host (overwrite it with --force)")
    elif is_present and pushed is not None and pushed.stamp != stamp:
        conflict = PushStep(
            name, "skip", "changed", "changed on the host since your last push (override it with --force)"
        )
    elif not is_present and pushed is not None:
        conflict = PushStep(name, "skip", "changed", "deleted on the host since your last push (add it with --force)")

    if pushed is not None and is_removed(local, pushed.origin, pushed.fingerprint) and not _is_named(local, request):
        return _plan_removal(name, conflict, request, can_delete=listing is not None) if is_present else None
    if local is None:
        return None

    is_same = is_present and not conflict and pushed is not None and pushed.fingerprint == local.fingerprint
    excluded = _find_exclusion(name, local, name in request.only)
    is_resent = request.force and stamp is None and not excluded  # without stamps, a change on the host goes unnoticed
    if is_same and not is_resent:
        return PushStep(name, "unchanged")
    if excluded:
        is_expected = name in request.only or (pushed is not None and excluded.reason != "missing")
        is_absent = local.outcome.status is ValueStatus.MISSING_OPTIONAL
        return None if is_absent and not is_expected else excluded._replace(is_excluded=not is_expected)
    if conflict and not request.force:
        return conflict
    details = (_BORROWED.get(local.origin), "overwrites the host's own value" if conflict and is_present else None)
    return PushStep(name, "update" if is_present else "add", detail="; ".join(filter(None, details)))


def _plan_removal(name: str, conflict: PushStep | None, request: PushRequest, *, can_delete: bool) -> PushStep:
    if not can_delete:
        advice = f"delete it on the host, then run `fw push --forget --only {name}`"
        return PushStep(name, "skip", "removed", f"removed here ({advice})")
    if not request.prune:
        return PushStep(name, "skip", "removed", "removed here (delete it with --prune)")
    return conflict if conflict and not request.force else PushStep(name, "delete")


def _is_named(local: LocalValue | None, request: PushRequest) -> bool:
    """Whether the user asks for a value that the profile only inherits, and not for its deletion."""
    return bool(local and local.fingerprint and local.outcome.name in request.only and not request.prune)


def _find_exclusion(name: str, local: LocalValue, is_named: bool) -> PushStep | None:
    """Return the step for a value that cannot be sent, or only if the user names it."""
    if local.outcome.status is ValueStatus.WOULD_LEASE:
        return PushStep(name, "skip", "lease", "a lease would expire on the host")
    if local.origin == "dotenv":
        return PushStep(name, "skip", "dotenv", "its line in a dotenv file was edited (see `fw check`)")
    if local.fingerprint is None:
        return PushStep(name, "skip", "missing", "it has no value in this profile")
    advice = f"(send it with --only {name})"
    if local.origin != "profile" and not is_named:
        return PushStep(name, "skip", local.origin, f"{_BORROWED[local.origin]} {advice}")
    if local.outcome.declaration.file is not None and not is_named:
        return PushStep(name, "skip", "file", f"your app gets it as a file {advice}")
    return None
