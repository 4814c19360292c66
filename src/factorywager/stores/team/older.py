"""Find the keys and lines of which the user has seen newer ones than this checkout has."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from ...flow import Flow
from ...model import Ref
from ..store import Terms
from .advice import advise_update, advise_updates

if TYPE_CHECKING:
    from .access import TeamAccess
    from .file import TeamFileContents
    from .seen import SeenLine


def find_older_key(files: Iterable[TeamAccess], terms: Terms) -> Flow[str | None]:
    """Return the advice if one of these files is from before a member was removed."""
    for access in dict.fromkeys(files):
        opened = yield from access.read(terms)
        record = yield from access.load_record(terms)
        newer_key = record.find_newer_key(access.profile, opened.keys)
        if newer_key is not None:
            return (yield from advise_update(access.path, newer_key, terms))
    return None


def find_older_lines(access: TeamAccess, refs: Iterable[Ref], terms: Terms) -> Flow[dict[Ref, str]]:
    """Return the advice for each of a file's entries whose newest seen version the file lacks."""
    opened = yield from access.read(terms)
    contents = opened.contents
    versions = (yield from access.load_record(terms)).list_versions()
    newest = {ref: versions[ref][-1] for ref in refs if ref in versions}
    missing = {ref: line.identity for ref, line in newest.items() if not has_line(contents, line)}
    absent = missing.keys() - contents.lines.keys()
    if absent and opened.list_damage():  # they may be on the damaged lines, which reading them reports
        missing = {ref: identity for ref, identity in missing.items() if ref not in absent}
    advice = yield from advise_updates(access.entry_paths, missing.values(), terms)
    return {ref: advice[identity] for ref, identity in missing.items()}


def has_line(contents: TeamFileContents, seen: SeenLine) -> bool:
    """Whether a file has this version of an entry."""
    return any(line.identity == seen.identity for line in contents.lines.get((seen.service, seen.name), ()))
