"""Tell a user whose checkout lacks a change that they have used how to go on."""

from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.flow import Flow, Work
from factorywager.model.shell import quote_argument
from factorywager.stores.store import Terms

from .history import find_branches

if TYPE_CHECKING:
    from factorywager.system.branches import Branch

OLDER_CHECKOUT: Final = "this checkout is older than one that you have used or fetched"
REPLACED_VALUE: Final = "the team has replaced this value"  # in a checkout that is not older: the value is a copy
UNMERGED_VALUE: Final = "the team has it only on a branch that is not merged; to use it here, share it on this branch"


class CheckoutAdvice(str):
    """The sentence about an older checkout. An error shows its two parts separately.

    Attributes:
        message: what this checkout lacks.
        hint: how to go on.
    """

    message: str
    hint: str


def advise_merge(branch: Branch | None, way_out: str = "run the command on that branch") -> CheckoutAdvice:
    """Return the sentence that replaces all advice to push, pull or prune.

    Args:
        branch: the one that has the newer file, if any does.
        way_out: for a branch that is not a main one. Nobody may have reviewed it, so merging it is never advised.
    """
    if branch is None:
        return _build_advice(
            OLDER_CHECKOUT,
            "run `git pull`, or merge the newer team file once it is committed "
            "(if that change was discarded or reverted, run `fw team trust`)",
        )
    if branch.is_main:
        return _build_advice(OLDER_CHECKOUT, f"run `git merge {quote_argument(branch.name)}`")
    return _build_advice(
        f"this checkout lacks a change on the branch {branch.name}", f"wait until that is merged, or {way_out}"
    )


def _build_advice(message: str, hint: str) -> CheckoutAdvice:
    advice = CheckoutAdvice(f"{message}; {hint}")
    advice.message = message
    advice.hint = hint
    return advice


def advise_team_update(branch: Branch | None) -> CheckoutAdvice:
    """Like `advise_merge`, for a change that is on the record of what the user has seen."""
    return advise_merge(branch, "run `fw team trust` to go on without it")


def locate_marks(paths: Sequence[str], marks: Collection[str], terms: Terms) -> Flow[dict[str, Branch]]:
    """See `find_branches`."""
    branches: dict[str, Branch] = (yield Work(lambda: find_branches(paths, marks), terms.deadline)) if marks else {}
    return branches


def advise_update(path: str, mark: str, terms: Terms) -> Flow[CheckoutAdvice]:
    """Return the advice for a file that lacks a mark."""
    return advise_team_update((yield from locate_marks([path], [mark], terms)).get(mark))
