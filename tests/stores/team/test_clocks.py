"""The order of a secret's versions comes from what each has replaced, whatever the members' clocks show."""

from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from unittest.mock import patch

import pytest

from factorywager.blocking import Secrets
from factorywager.model import Ref
from factorywager.project.team import known_copies
from factorywager.stores.team import unlocked_file
from rules.local_team import NEEDS_ATTENTION, NEW, OTHER, load_team

TOKEN = Ref("com.example.shop", "token")
MINE = "mine4Hq8Zr2Nc5Xw"
YEAR = 365 * 24


@contextmanager
def clock_ahead(hours):
    class Clock(datetime):
        @classmethod
        def now(cls, zone):
            return datetime.now(zone) + timedelta(hours=hours)

    with patch.object(unlocked_file, "datetime", Clock):
        yield


def dated_as_by_earlier_releases():
    """A mock of their writer, which dates every line just after a removal that is in the future."""
    return patch.object(unlocked_file, "_date_after", lambda _before, now: now)


@pytest.fixture
def alice(clone):
    alice = clone("alice")
    alice.init("alice")
    return alice


@pytest.fixture
def team(tmp_path_factory):
    return load_team(tmp_path_factory)


def read_date(member):
    (info,) = Secrets(member.store).list(TOKEN.service)
    return info.modified


def test_change_is_dated_after_one_from_a_clock_that_is_hours_ahead(alice):
    with clock_ahead(2):
        alice.set(TOKEN, "first")
    first = read_date(alice)
    alice.set(TOKEN, "second")
    assert read_date(alice) > first


def test_change_does_not_inherit_a_date_that_is_a_year_ahead(alice):
    with clock_ahead(YEAR):
        alice.set(TOKEN, "first")
    alice.set(TOKEN, "second")
    assert read_date(alice) <= datetime.now(UTC)


def test_branch_with_a_date_that_is_a_year_ahead_is_not_the_newer_one(alice):
    alice.set(TOKEN, "first")
    base = alice.commit()
    with clock_ahead(YEAR):
        alice.set(TOKEN, "second")
    alice.check_out(base)
    alice.set(TOKEN, "third")
    assert alice.find_older(TOKEN) == {}


def test_last_value_of_a_deleted_secret_stays_in_use_if_its_date_is_earlier(alice):
    alice.set(TOKEN, "first")
    with clock_ahead(-YEAR):
        alice.set(TOKEN, "second")
    Secrets(alice.store).delete(*TOKEN)
    assert alice.find_replaced(TOKEN, "second") is None
    assert alice.find_replaced(TOKEN, "first") is not None


@pytest.mark.external
@pytest.mark.parametrize("has_copy", [True, False])
@pytest.mark.parametrize("hours", [0, 2])
def test_push_conflicts_with_a_teammates_change_after_a_removal(team, hours, has_copy):
    with clock_ahead(hours):
        team.alice.fw("team remove bob")
    with dated_as_by_earlier_releases():
        team.alice.share(NEW, "")
        if has_copy:
            team.carol.fw("team pull API_KEY")
        team.carol.fw("set API_KEY", stdin=MINE)
        team.alice.share(OTHER, "")
    team.carol.fw("team push API_KEY --yes", status=NEEDS_ATTENTION)
    assert team.carol.read("--store team") == OTHER


@pytest.mark.external
@pytest.mark.parametrize("hours", [0, -YEAR])
def test_protected_copy_is_outdated_after_a_teammates_change(team, hours):
    team.carol.fw("team pull API_KEY --profile production")
    team.carol.protect()
    with clock_ahead(hours):
        team.alice.share(NEW)
    assert team.carol.read("--profile production") == NEW


@pytest.mark.external
@pytest.mark.parametrize("has_copy", [True, False])
def test_own_change_is_not_called_older_than_a_value_from_a_fast_clock(team, has_copy):
    with clock_ahead(2):
        team.alice.share(NEW, "")
    if has_copy:
        team.carol.fw("team pull API_KEY")
    team.carol.fw("set API_KEY", stdin=MINE)
    assert "to share yours" in team.carol.fw("get API_KEY").unwrapped


@pytest.mark.parametrize(("lineage", "changed_side"), [(["second", "first"], "team"), (["other"], "unknown")])
def test_line_with_an_earlier_date_outdates_a_copy_only_if_it_has_replaced_it(lineage, changed_side):
    """For a copy that is locked, so that its value cannot be compared."""
    now = datetime.now(UTC)
    known_copies.record_copies("vault", {TOKEN: (now, now)}, {TOKEN: ["first"]})
    path = known_copies.locate_records("vault", [TOKEN])[TOKEN]
    assert known_copies.find_changed_side(path, (now, now - timedelta(hours=2)), lineage) == changed_side
