"""A value that the user keeps to themselves, or that a teammate has replaced, is shared only if the user names it."""

import re
from contextlib import chdir
from types import SimpleNamespace
from unittest.mock import patch

import pytest

from factorywager.addons.sync.commands import watch
from factorywager.blocking import Secrets, Sync
from harness.colleagues import DEVELOPMENT, LIVE
from rules.local_team import NEEDS_ATTENTION, NEW, OTHER, PRODUCTION, load_team

pytestmark = pytest.mark.external

PUSH, SYNC = "team push --yes", "store sync team --yes"


def add_remotes(team):
    remotes = '[sync.company]\nstore = "vault"\nservice = "company"\n'
    if "[sync.team]" not in team.manifest.read_text():
        remotes += '[sync.team]\nstore = "team"\n'
    team.declare(f"[secrets.MAIL_KEY]\nrequired = false\n{remotes}")
    team.alice.fw("allow")
    team.alice.fw(SYNC)


@pytest.fixture
def team(tmp_path_factory):
    return load_team(tmp_path_factory, add_remotes)


def opt_out(team):
    (team.directory / "factorywager.local.toml").write_text('[secrets.API_KEY]\nchain = ["store"]\n')
    team.alice.fw("allow")


def keep_own_value(team, way):
    if way == "mine":
        team.alice.answer("set API_KEY", OTHER, "mine")
    else:
        opt_out(team)
        team.alice.fw("set API_KEY", stdin=OTHER)


def read_shared(team, name="api-key"):
    return team.carol.read("--store team --service local.shop", name)


def follow_advice(member, line, done):
    """Run the command in the reason for a skip, or repeat the line with the option that it gives."""
    command = re.search(r"run `fw (team push [^`]*)`", done.unwrapped)
    return member.fw(command[1] if command else f"{line} {re.search(r'use (--t?here [a-z-]+)', done.unwrapped)[1]}")


@pytest.mark.parametrize(
    ("line", "value"), [("team push API_KEY", DEVELOPMENT), ("team push API_KEY", OTHER), (SYNC, OTHER)]
)
def test_a_value_set_over_an_outdated_copy_does_not_replace_the_teammate_s(team, line, value):
    team.carol.share(NEW, "")
    team.alice.fw("set API_KEY", stdin=value)
    team.alice.fw(line, status=NEEDS_ATTENTION)
    assert read_shared(team) == NEW
    team.alice.fw("team push API_KEY --force")
    assert read_shared(team) == value


def test_a_member_without_a_copy_needs_force_only_for_a_value_that_the_team_has_replaced(team):
    assert team.carol.read("") == DEVELOPMENT
    team.alice.share(NEW, "")
    team.carol.fw("set API_KEY", stdin=DEVELOPMENT)
    team.carol.fw("team push API_KEY", status=NEEDS_ATTENTION)
    assert read_shared(team) == NEW
    team.carol.fw("set API_KEY", stdin=OTHER)
    team.carol.fw("team push API_KEY")
    assert read_shared(team) == OTHER


@pytest.mark.parametrize("line", [PUSH, SYNC])
def test_a_changed_value_a_new_one_and_a_rollback_are_shared_without_their_names(team, line):
    team.alice.fw("set API_KEY", stdin=NEW)
    team.alice.fw("set MAIL_KEY", stdin=OTHER)
    assert "warning" not in team.alice.fw(line).err
    assert (read_shared(team), read_shared(team, "mail-key")) == (NEW, OTHER)
    team.alice.fw("secret restore API_KEY")
    team.alice.fw(line)
    assert read_shared(team) == DEVELOPMENT


@pytest.mark.parametrize(("line", "way"), [(PUSH, "mine"), (SYNC, "mine"), (SYNC, "chain")])
def test_an_own_value_is_skipped_until_it_is_named_and_the_others_are_shared(team, line, way):
    keep_own_value(team, way)
    team.alice.fw("set MAIL_KEY", stdin=NEW)
    done = team.alice.fw(line, status=NEEDS_ATTENTION)
    assert (read_shared(team), read_shared(team, "mail-key")) == (DEVELOPMENT, NEW)

    assert "warning" not in follow_advice(team.alice, line, done).err
    assert read_shared(team) == OTHER
    assert not list(team.alice.home.rglob("*.choice"))


def test_naming_the_other_side_does_not_share_a_personal_value(team):
    keep_own_value(team, "mine")
    team.alice.fw(f"{SYNC} --there API_KEY", status=NEEDS_ATTENTION)
    assert read_shared(team) == DEVELOPMENT


def test_sync_neither_pulls_nor_prunes_a_secret_that_is_opted_out(team):
    team.alice.share(NEW, "", "MAIL_KEY")
    team.carol.share(NEW, "")
    opt_out(team)
    done = team.alice.fw(SYNC, status=NEEDS_ATTENTION)
    assert team.alice.read("") == DEVELOPMENT
    follow_advice(team.alice, SYNC, done)
    assert team.alice.read("") == NEW

    team.alice.fw("delete API_KEY --yes")
    team.alice.fw(f"{SYNC} --prune", status=NEEDS_ATTENTION)
    assert read_shared(team) == NEW


@pytest.mark.parametrize("way", ["mine", "chain"])
def test_another_remote_gets_no_own_value_either(team, way):
    keep_own_value(team, way)
    team.alice.fw("store sync company --yes", status=NEEDS_ATTENTION)
    team.alice.fw("get api-key --service company", status=3)


def test_a_committed_chain_keeps_a_secret_from_the_team_but_not_from_another_remote(team):
    team.declare('[secrets.OPS_KEY]\nchain = ["store"]')
    team.alice.fw("allow")
    team.alice.fw("set OPS_KEY", stdin=NEW)
    team.alice.fw(SYNC, status=NEEDS_ATTENTION)
    team.alice.fw("store sync company --yes")
    assert team.alice.read("--service company", "ops-key") == NEW


def test_watch_reports_a_personal_value_and_does_not_push_it(team, monkeypatch):
    def stop(timeout):
        raise KeyboardInterrupt

    keep_own_value(team, "mine")
    threads = SimpleNamespace(Event=lambda: SimpleNamespace(wait=stop), Thread=lambda **_: SimpleNamespace(start=list))
    monkeypatch.setattr(watch, "threading", threads)
    done = team.alice.fw("store sync team --watch --push", status=130)
    assert "it is your personal value" in done.unwrapped
    assert read_shared(team) == DEVELOPMENT


@pytest.mark.parametrize("way", ["mine", "chain"])
@pytest.mark.parametrize("is_reversed", [False, True])
def test_the_library_shares_an_own_value_only_by_name(team, way, is_reversed):
    keep_own_value(team, way)
    with (
        patch.dict("os.environ", team.alice.env, clear=True),
        chdir(team.directory),
        Secrets("vault", service="local.shop") as own,
        Secrets("team", service="local.shop") as shared,
    ):
        shared.delete("api-key")
        sync = Sync(shared, other=own) if is_reversed else Sync(own, other=shared)
        (change,) = sync.apply().changes
        assert not change.done
        assert shared.get("api-key") is None
        sync.apply(**{"there" if is_reversed else "here": ["api-key"]})
        assert shared.get("api-key") == OTHER


def test_a_profile_s_push_skips_what_it_inherits(team):
    team.alice.fw("set API_KEY", stdin=NEW)
    team.alice.fw("set MAIL_KEY", stdin=OTHER)
    team.alice.fw(f"set API_KEY {PRODUCTION}", stdin=LIVE + "2")
    done = team.alice.fw(f"{PUSH} {PRODUCTION}", status=NEEDS_ATTENTION)
    assert (team.carol.read(), read_shared(team)) == (LIVE + "2", DEVELOPMENT)
    team.carol.fw("get MAIL_KEY --store team", status=3)

    assert "inherits" not in follow_advice(team.alice, PUSH, done).err
    assert read_shared(team, "mail-key") == OTHER
    team.alice.fw(f"{PUSH} {PRODUCTION}")
