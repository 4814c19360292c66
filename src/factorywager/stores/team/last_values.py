"""Find the last value of an entry that a main branch has deleted or renamed, and that older code still reads."""

from collections.abc import Sequence
from functools import cache
from hmac import compare_digest
from typing import TYPE_CHECKING

from factorywager.errors import NotFoundError
from factorywager.model import Ref

from .file import STORE, TeamFileContents, TeamLine, encrypt_line
from .history import read_branch_history
from .store import find_line

if TYPE_CHECKING:
    from factorywager.system.branches import Branch

    from .unlocked_file import UnlockedTeamFile


def find_last_value(
    opened: UnlockedTeamFile, ref: Ref, checkout: TeamFileContents, branch: Branch, paths: Sequence[str]
) -> TeamLine:
    """Return a line with that value, under the entry's name and the current key. It is never written.

    Args:
        opened: the branch's file.
        paths: the files that may have held the entry.

    Raises:
        NotFoundError: neither the checkout nor the clone's history has it.
    """
    read_history = cache(lambda: read_branch_history(branch, paths))

    def list_versions(names: Sequence[str], identities: Sequence[str]) -> list[TeamLine]:
        def select(contents: TeamFileContents) -> list[TeamLine]:
            lines = contents.lines.get(tuple(names), ())
            return [
                line for line in lines if line.identity in identities and not line.gone and opened.is_intact([line])
            ]

        return select(checkout) or select(read_history())

    for deletion in opened.current_lines(ref):
        for last in list_versions(ref, deletion.replaces[:1]):
            # Nothing links the two names of a rename, except that the new one has had the same value.
            for line in _list_new_and_changed(opened, ref.service, checkout):
                if any(_are_equal(opened, last, old) for old in list_versions(line.names, line.replaces)):
                    return _copy_line(opened, find_line(opened, Ref(*line.names)) or line, ref)
            return _copy_line(opened, last, ref)
    raise NotFoundError("it was deleted later, and this clone lacks its last value", store=STORE)


def _list_new_and_changed(opened: UnlockedTeamFile, service: str, checkout: TeamFileContents) -> list[TeamLine]:
    """Return the current lines of the service's entries that the checkout lacks, and that have had another value."""
    added = [names for names in opened.contents.lines if names[:-1] == (service,) and names not in checkout.lines]
    return [
        line for names in added for line in opened.list_intact_lines(names) if not line.gone and line.at != line.made
    ]


def _are_equal(opened: UnlockedTeamFile, first: TeamLine, second: TeamLine) -> bool:
    one, other = opened.decrypt(first), opened.decrypt(second)
    try:
        return compare_digest(one.view, other.view)
    finally:
        one.wipe()
        other.wipe()


def _copy_line(opened: UnlockedTeamFile, line: TeamLine, ref: Ref) -> TeamLine:
    value = opened.decrypt(line)
    try:
        return encrypt_line(line._replace(names=tuple(ref)), value.view, opened.key)
    finally:
        value.wipe()
