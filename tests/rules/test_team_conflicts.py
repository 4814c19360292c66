"""A merge conflict in the team file is named to every member, in the same words."""

from __future__ import annotations

import pytest

from .colleagues import NEW, OTHER, PRODUCTION, start_team

pytestmark = [pytest.mark.external, pytest.mark.long]

CONFLICT = 12
RESOLVE = f"fw team resolve API_KEY MEMBER {PRODUCTION}"


def test_every_member_is_told_of_a_conflict(tmp_path):
    alice, bob, carol = start_team(tmp_path, "alice", "bob", "carol")
    alice.change(NEW)
    alice.share()
    bob.change(OTHER)
    bob.pull()
    bob.share()
    alice.pull()
    carol.pull()

    # Only bob's copy is known to be as new as the team's values.
    for member, status in ((bob, 0), (alice, CONFLICT), (carol, CONFLICT)):
        reports = [member.report(f"{line} {PRODUCTION}", status) for line in ("check", "get API_KEY")]
        reports += [member.report(f"run {PRODUCTION} -- true", status), member.report("status")]
        for text in reports:
            assert text.count("has a merge conflict: it was changed by alice and bob") == 1, text
            assert f"`{RESOLVE}`" in text, text
            assert "team pull" not in text
            assert "no problems found" not in text

    carol.do(RESOLVE.replace("MEMBER", "alice").removeprefix("fw "))
    carol.share()
    for member in (alice, bob, carol):
        member.pull()
        assert member.do(f"run {PRODUCTION} -- printenv API_KEY") == f"{NEW}\n"
        assert "conflict" not in member.report("status")


def test_a_protected_copy_of_the_team_s_value_does_not_differ(tmp_path):
    (alice,) = start_team(tmp_path, "alice")
    alice.prepare_protection()
    alice.do(f"protect API_KEY {PRODUCTION}")
    alice.deploy()
    for line in ("push --check", "status"):
        assert "differs" not in alice.report(line)
