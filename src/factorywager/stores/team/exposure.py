"""Note exposed values in the team file, so that teammates and new clones list the same secrets to rotate."""

import os
from collections.abc import Set

from .file import TeamFileContents, TeamLine
from .profiles import is_entry, name_note
from .seen import EXPOSED, SeenRecord, read_exposure_notes
from .unlocked_file import UnlockedTeamFile


def note_exposed_values(opened: UnlockedTeamFile, fingerprints: Set[str]) -> TeamFileContents:
    """Return the contents with a note of those fingerprints that the file does not list yet.

    A merge can bring in a note under an earlier key. It moves into the new one, as 1.5.0 cannot list such a file.
    """
    notes = read_exposure_notes(opened)
    outdated = {line.names for line in notes if not opened.uses_current_key(line)}
    kept = set[str]().union(*(noted for line, noted in notes.items() if line.names not in outdated))
    missing = set(fingerprints).union(*notes.values()) - kept
    if not (missing or outdated):
        return opened.contents
    lines = {names: group for names, group in opened.contents.lines.items() if names not in outdated}
    note = TeamLine(name_note(EXPOSED, os.urandom(6).hex()), gone=True)
    added = [opened.build_replacement(note, memoryview(" ".join(sorted(missing)).encode()))] if missing else []
    return opened.contents._replace(lines=lines).with_lines(added)


def list_values_to_note(record: SeenRecord, profile: str, changed: UnlockedTeamFile) -> set[str]:
    """Return the fingerprints of the exposed values that a file's entries have after a change, or had before.

    Those of other files are left out: with a fingerprint, this file's members could test guesses of the value.
    """
    exposed = record.list_exposed(profile)
    if not exposed:
        return exposed
    lines = [line for names, group in changed.contents.lines.items() if is_entry(names) for line in group]
    new_lines = [line for line in lines if line.identity not in record.lines and changed.is_intact([line])]
    new_values = {record.fingerprint_line(changed, line) for line in new_lines}
    return exposed & (record.list_fingerprints(profile) | new_values)
