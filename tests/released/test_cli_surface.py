"""What the released commits' command lines take and print is still there: today's takes and prints more, not less.

The texts are each commit's own output of `cli_surface.py`.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from released.cli_surface import spread, surface
from released.recordings import find_recording

HERE = Path(__file__).parent

# Programs that resolve a file's path, such as Google's Node client, could not open a memory file.
GONE_FROM_ALL = {"run: --files is memory by default", "agent run: --files is memory by default"}

# Facts that do not hold any more, by commit, with the reason.
GONE: dict[str, set[str]] = {
    "6cf2ae4": {
        # A vault with a key file was made although a passphrase was set.  Without one, the default is what it was.
        "vault init: --mode is key-file by default",
        # The schema is that of `restore`, which serves every store; the value is still "vault" (test_former.py).
        'vault restore: json .store may be "vault"',
    },
    "a3c7766": set(),
    "5e5f8d5": set(),
    "3ef5fb5": set(),
    "0e615b9": set(),
    "a41e125": set(),
    "3d2db7e": set(),
    "fea9af8": set(),
    "27adeb3": set(),
    "c83e471": set(),
    "fa6c51c": set(),
    "25c82b4": set(),
}

# What documented parts of a document can be besides, and when.
WIDER: dict[str, set[str]] = {
    "6cf2ae4": {
        'completion: json .shell may be "powershell"',  # only when asked for; it was rejected
        'migrate: json .outcome may be "would-be-resumed"',  # with --dry-run, which was ignored
        'migrate: json .outcome may be "would-be-undone"',  # likewise
        "prove: json .seal may be null",  # after --dry-run, which did not exist
        "vault history: json [].written may be null",  # never: the schema is that of `history`, for every store
        "vault restore: json .restored may be null",  # after --dry-run, which did not exist
    },
    "a3c7766": {
        'check: json .variables[].status may be "protected"',  # after `protect`, which did not exist
        'explain: json .status may be "protected"',  # likewise
        'completion: json .shell may be "powershell"',  # only when asked for; it was rejected
        'status: json .found[].why may be "differs"',  # a finding that was missed: a copy has another value
        'status: json .found[].why may be "refused"',  # by the broker, which did not exist
    },
    "5e5f8d5": {
        'check: json .variables[].status may be "protected"',  # after `protect`, which did not exist
        'explain: json .status may be "protected"',  # likewise
        'completion: json .shell may be "powershell"',  # only when asked for; it was rejected
        'status: json .found[].why may be "differs"',  # a finding that was missed: a copy has another value
    },
    "3ef5fb5": {
        'rotate: json .checklist[].step may be "deploy"',  # with --exposed, which did not exist
    },
    "0e615b9": {
        'push: json .targets[].secrets[].reason may be "older"',  # where a replaced value was deployed
        'push: json .targets[].secrets[].reason may be "token"',  # for a secret that had no row
        'push: json .targets[].secrets[].reason may be "withheld"',  # likewise
        'rotate: json .checklist[].step may be "deploy"',  # with --exposed, which did not exist
    },
    "a41e125": set(),
    "3d2db7e": set(),
    "fea9af8": set(),
    "27adeb3": set(),
    "c83e471": set(),
    "fa6c51c": set(),
    "25c82b4": set(),
}


@pytest.fixture(scope="module")
def today() -> set[str]:
    return spread(surface(HERE.parents[1]))


@pytest.mark.parametrize("commit", GONE)
def test_today_takes_and_prints_what_a_released_commit_did(commit: str, today: set[str]) -> None:
    released = spread(find_recording(commit, "cli.txt").read_text().splitlines())
    assert len(released) > 500
    assert released - today - GONE_FROM_ALL == GONE[commit]
    places = {fact.partition(" may be ")[0] for fact in released if ": json " in fact and " may be " in fact}
    assert {fact for fact in today - released if fact.partition(" may be ")[0] in places} == WIDER[commit]
