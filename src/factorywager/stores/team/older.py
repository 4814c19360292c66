"""Find the keys and lines of which the user has seen newer ones than this checkout has."""

from collections.abc import Iterable
from typing import TYPE_CHECKING

from factorywager.flow import Flow
from factorywager.model import Ref
from factorywager.stores.store import Terms

from .advice import CheckoutAdvice, advise_team_update, advise_update, locate_marks

if TYPE_CHECKING:
    from factorywager.system.branches import Branch

    from .access import TeamAccess
    from .file import TeamFileContents
    from .seen import SeenLine


def find_older_key(files: Iterable[TeamAccess], terms: Terms) -> Flow[CheckoutAdvice | None]:
    """Return the advice if one of these files is from before a member was removed."""
    for access in dict.fromkeys(files):
        opened = yield from access.read(terms)
        record = yield from access.load_record(terms)
        newer_key = record.find_newer_key(access.profile, opened.keys)
        if newer_key is not None:
            return (yield from advise_update(access.path, newer_key, terms))
    return None


def find_older_lines(access: TeamAccess, refs: Iterable[Ref], terms: Terms) -> Flow[dict[Ref, CheckoutAdvice]]:
    """Return the advice for each of a file's entries whose newest seen version the file lacks."""
    return {
        ref: advise_team_update(branch) for ref, branch in (yield from locate_newer_lines(access, refs, terms)).items()
    }


def locate_newer_lines(access: TeamAccess, refs: Iterable[Ref], terms: Terms) -> Flow[dict[Ref, Branch | None]]:
    """For the same entries, return the branch that has the newest version, if any does."""
    opened = yield from access.read(terms)
    contents = opened.contents
    refs = list(refs)
    record = yield from access.load_record(terms)
    newest = record.find_newest(contents, services={ref.service for ref in refs})
    missing = {ref: newest[ref].identity for ref in refs if ref in newest and not has_line(contents, newest[ref])}
    absent = missing.keys() - contents.lines.keys()
    # They may be on the damaged lines, which reading them reports.
    if absent and opened.list_damage(skips_fillers=True):
        missing = {ref: identity for ref, identity in missing.items() if ref not in absent}
    branches = yield from locate_marks(access.entry_paths, missing.values(), terms)
    return {ref: branches.get(identity) for ref, identity in missing.items()}


def has_line(contents: TeamFileContents, seen: SeenLine) -> bool:
    """Whether a file has this version of an entry."""
    return any(line.identity == seen.identity for line in contents.lines.get((seen.service, seen.name), ()))
