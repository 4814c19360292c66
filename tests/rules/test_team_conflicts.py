"""A merge conflict in the team file is reported to every member, in the same words."""

import pytest

from .colleagues import NEW, OLD, OTHER, PRODUCTION, start_team

pytestmark = [pytest.mark.external, pytest.mark.long]

CONFLICT = 12
RESOLVE = f"fw team resolve API_KEY MEMBER {PRODUCTION}"


def test_a_merge_conflict_is_reported_to_every_member_until_resolved(tmp_path):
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
        assert f"`{RESOLVE}`" in member.fw(f"check {PRODUCTION}", status=CONFLICT).unwrapped  # a server would stop
        reports = [member.fw(f"get API_KEY {PRODUCTION}", status=status).unwrapped]
        reports += [member.fw(f"run {PRODUCTION} -- true", status=status).unwrapped, member.fw("status").unwrapped]
        for text in reports:
            assert text.count("has a merge conflict: it was changed by alice and bob") == 1, text
            assert f"`{RESOLVE}`" in text, text
            assert "team pull" not in text
            assert "secret copy" not in text
            assert "no problems found" not in text

    carol.fw(RESOLVE.replace("MEMBER", "alice").removeprefix("fw "))
    carol.share()
    for member in (alice, bob, carol):
        member.pull()
        assert member.fw(f"run {PRODUCTION} -- printenv API_KEY").text == f"{NEW}\n"
        assert "conflict" not in member.fw("status").unwrapped


def make_conflict(tmp_path):
    """Return a member without copies, whose checkout has two values for production."""
    alice, bob, carol = start_team(tmp_path, "alice", "bob", "carol")
    alice.change(NEW)
    alice.share()
    bob.change(OTHER)
    bob.pull()
    bob.share()
    carol.pull()
    return carol


@pytest.mark.parametrize("line", ["rotate API_KEY --driver generated", "rotate API_KEY", "get API_KEY --store team"])
def test_team_resolve_command_suggested_by_rotate_or_get_targets_the_conflicting_profile(tmp_path, line):
    carol = make_conflict(tmp_path)
    done = carol.fw(f"{line} {PRODUCTION}", status=CONFLICT)
    carol.follow(done.unwrapped.replace("MEMBER", "alice"), "fw team resolve")
    assert carol.fw(f"get API_KEY {PRODUCTION}").text.strip() == NEW


def test_set_in_the_team_store_resolves_a_merge_conflict_for_that_secret(tmp_path):
    carol = make_conflict(tmp_path)
    carol.fw(f"set API_KEY --store team {PRODUCTION} --generate --dry-run")
    carol.fw(f"set API_KEY --store team {PRODUCTION}", stdin=OLD)
    assert carol.fw(f"get API_KEY {PRODUCTION}").text.strip() == OLD


def test_a_protected_copy_of_the_team_s_value_is_not_reported_as_different(tmp_path):
    (alice,) = start_team(tmp_path, "alice")
    alice.prepare_protection()
    alice.fw(f"protect API_KEY {PRODUCTION}")
    alice.deploy()
    for line in ("push --check", "status"):
        assert "differs" not in alice.fw(line).unwrapped
