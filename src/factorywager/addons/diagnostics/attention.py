"""Finds entries that need attention: due, leaked, out of sync with the team, blocked, unused, or without a policy."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final, NamedTuple

from factorywager.model import Info, Ref
from factorywager.model.operation import Verb

_EXPIRY_WARNING: Final = timedelta(days=14)

# Operations that give a program a value.
_READ_OPERATIONS: Final = frozenset({*(verb.name for verb in Verb.ALL if verb.reads), "cached", "use"})

# Commands that read values in order to examine them.
_INSPECTING_COMMANDS: Final = frozenset(
    {"scan", "prove", "status", "check", "explain", "diff", "doctor", "purge", "rotate", "list", "ui"}
    | {"set", "restore", "vault restore"}  # these check what they have written
)


class AttentionReason(StrEnum):
    """The reason why an entry is listed, the most urgent first."""

    DUE = "due"
    LEAKED = "leaked"
    DIFFERS = "differs"
    REFUSED = "refused"
    UNUSED = "unused"
    FREE = "no policy"


class FixableDetail(str):
    """An `AttentionItem.detail` that ends with the command that fixes it; the terminal UI offers to run that.

    Attributes:
        reason: the clause without the command.
    """

    __slots__ = ("command", "reason")
    reason: str
    command: str

    def __new__(cls, reason: str, command: str, verb: str) -> FixableDetail:
        detail = super().__new__(cls, f"{reason}; run `{command}` to {verb} it")
        detail.reason = reason
        detail.command = command
        return detail


class AttentionItem(NamedTuple):
    """An entry that needs attention.

    Attributes:
        detail: as a clause: ``it expired on 2026-11-30``.
    """

    why: AttentionReason
    ref: Ref
    detail: str


def find_attention_items(
    infos: Iterable[Info],
    now: datetime,
    *,
    due: Mapping[Ref, str],
    governed: Collection[Ref],
    leaked: Mapping[Ref, str],
    unused: Mapping[Ref, str],
    replaced: Iterable[tuple[Ref, str]] = (),
    rejected: Iterable[tuple[Ref, str]] = (),
    differing: Iterable[tuple[Ref, str]] = (),
) -> list[AttentionItem]:
    """Find the entries that need attention, the most urgent first.

    Args:
        now: aware.
        due: what else is due, each as a clause.
        governed: the entries for which a project sets a date.
        leaked, unused: as a clause each.
        replaced: leaked values that the entries have no more, which may be gone, as a clause each.
        rejected: requests of the project's programs that no rule allows, as a clause each.
        differing: entries with another value in the team file, as a clause each.
    """
    items = [AttentionItem(AttentionReason.LEAKED, ref, detail) for ref, detail in replaced]
    items += [AttentionItem(AttentionReason.REFUSED, ref, detail) for ref, detail in rejected]
    items += [AttentionItem(AttentionReason.DIFFERS, ref, detail) for ref, detail in differing]

    for info in infos:
        ref = Ref(info.service, info.name)
        if info.expires is not None and info.expires <= now + _EXPIRY_WARNING:
            ends = "expired on" if info.expires <= now else "expires on"
            items.append(AttentionItem(AttentionReason.DUE, ref, f"{ends} {info.expires.astimezone():%Y-%m-%d}"))
        elif ref in due:
            items.append(AttentionItem(AttentionReason.DUE, ref, due[ref]))
        if ref in leaked:
            items.append(AttentionItem(AttentionReason.LEAKED, ref, leaked[ref]))
        if ref in unused:
            items.append(AttentionItem(AttentionReason.UNUSED, ref, unused[ref]))
        if info.expires is None and ref not in governed:
            items.append(AttentionItem(AttentionReason.FREE, ref, "no expiry or rotation date is set"))

    order = list(AttentionReason)
    return sorted(items, key=lambda item: (order.index(item.why), item.ref))


def is_use(op: str, command: str) -> bool:
    """Whether an audit record shows that a program or a person got values, and not a command that only examines them.

    Args:
        command: of the command line; empty for the library.
    """
    return op in _READ_OPERATIONS and command not in _INSPECTING_COMMANDS


def find_unused(infos: Sequence[Info], used: Iterable[Ref], since: datetime, *, reaches: bool) -> dict[Ref, str] | None:
    """The entries that no program has read since then; ``None`` if the audit log does not go back that far.

    Args:
        used: the entries that were read since then.
        since: aware.
        reaches: whether the log has records from before then.
    """
    left = {
        Ref(info.service, info.name)
        for info in infos
        if (changed := info.modified or info.created) is None or changed < since
    }
    left.difference_update(used)
    if left and not reaches:
        return None
    return {ref: f"not read since {since.astimezone():%Y-%m-%d}" for ref in left}
