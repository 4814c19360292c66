"""The commands that write two team files, killed at every write, and run beside a push."""

import shutil
import signal
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import count

import pytest

from harness.colleagues import DEVELOPMENT, LIVE, Colleague
from harness.plugin.repeats import often

pytestmark = [pytest.mark.external, pytest.mark.long]

GET = "get API_KEY --profile production --store team"
PUSH = "team push API_KEY --profile production"
NEW = "new8Zx7Cv6Bn5Mq"


def iterate_fresh_states(person):
    """Yield 1, 2 and so on, each time with the person's home and checkout as they are now."""
    saved = person.home.with_name("saved")
    shutil.copytree(person.home, saved)
    for number in count(1):
        yield number
        shutil.rmtree(person.home)
        shutil.copytree(saved, person.home)


def iterate_kills(person, line):
    """Yield after the command was killed, once for each of its writes."""
    for number in iterate_fresh_states(person):
        status = person.kill_at_write(number, line)
        if status == 0:
            assert number > 3
            return
        assert status == -signal.SIGKILL
        yield number


def read_as(reader, writer):
    """The production value that somebody gets from the writer's files, without any record of having seen others."""
    for path in reader.directory.glob("factorywager*"):
        path.unlink()
    for path in writer.directory.glob("factorywager*"):
        shutil.copy(path, reader.directory)
    for path in list(reader.home.rglob("team-seen")):
        shutil.rmtree(path)
    direct = f"{GET}://{reader.directory}/factorywager.production.team"
    # The status depends on the reader, and on the step at which the writer was killed.
    return (reader.fw(GET, status=None).text or reader.fw(direct, status=None).text).strip()


def assert_finished(person, members):
    team = person.read_team()
    (profile,) = team["profiles"]
    assert (profile["members"], profile["leavers"], profile["problem"]) == (members, [], None)
    assert (team["conflicts"], team["damaged"], team["older"]) == ([], [], None)


def test_team_restrict_killed_at_any_write_completes_when_rerun(team):
    alice, bob, carol = team
    alice.fw("set API_KEY --profile production --yes", stdin=NEW)
    for number in iterate_kills(alice, "team restrict production bob"):
        has_begun = (alice.directory / "factorywager.production.team").exists()
        assert not has_begun or "requires" in (alice.directory / "factorywager.toml").read_text()
        assert alice.fw(GET).text == f"{LIVE}\n", number
        is_pushed = has_begun and alice.fw(PUSH, status=None).status == 0  # depends on the step that was killed
        assert read_as(carol, alice) in ("", LIVE), number
        alice.fw("team restrict production bob")
        assert_finished(alice, ["alice", "bob"])
        assert read_as(bob, alice) == (NEW if is_pushed else LIVE), number
        assert len(alice.read_team()["exposed"]) == (0 if is_pushed else 1), number
        assert read_as(carol, alice) == "", number


@pytest.mark.parametrize("line", ["team remove bob", "team remove bob --profile production"])
def test_team_remove_killed_at_any_write_completes_when_rerun(restricted, line):
    alice, bob, _ = restricted
    alice.push_value("known6Hj7Kl8Zx9")
    alice.fw("set API_KEY --profile production --yes", stdin=NEW)
    for number in iterate_kills(alice, line):
        assert alice.fw("get API_KEY --store team").text == f"{DEVELOPMENT}\n", number
        assert alice.fw(GET).text == "known6Hj7Kl8Zx9\n", number
        team = alice.read_team()
        is_in_team = "bob" in [member["name"] for member in team["members"]]
        is_in_profile = "bob" in team["profiles"][0]["members"]
        if is_in_profile and not is_in_team:
            alice.fw(PUSH, status=12)
        is_done = not is_in_profile and ("--profile" in line or not is_in_team)
        alice.fw(line, status=3 if is_done else 0)
        assert len(alice.read_team()["exposed"]) == (1 if "--profile" in line else 2), number
        alice.fw(PUSH)
        assert_finished(alice, ["alice"])
        assert read_as(bob, alice) == "", number


def test_team_add_killed_at_any_write_completes_when_rerun(restricted, tmp_path):
    alice, bob, carol = restricted
    dave = Colleague(tmp_path, "dave")
    line = f"team add dave {dave.fw('team key').text} --profile production"
    for number in iterate_kills(alice, line):
        is_done = read_as(dave, alice) == LIVE
        alice.fw(line, status=12 if is_done else 0)
        assert_finished(alice, ["alice", "bob", "dave"])
        assert [read_as(person, alice) for person in (bob, carol, dave)] == [LIVE, "", LIVE], number


def test_team_resolve_killed_at_any_write_completes_when_rerun(team):
    alice, bob, carol = team
    alice.fw("team restrict production bob")
    alice.share()
    carol.push_value(NEW)  # to the main file, because she has not pulled
    carol.git("commit -qam change")
    carol.git("pull -q --no-edit")
    carol.git("push -q")
    alice.git("pull -q")
    line = "team resolve API_KEY carol --profile production"
    for number in iterate_kills(alice, line):
        done = alice.fw(GET, status=(0, 12))
        assert (done.status, done.text) in ((12, ""), (0, f"{NEW}\n")), number
        alice.fw(line, status=0 if done.status else 3)
        assert_finished(alice, ["alice", "bob"])
        assert (read_as(bob, alice), len(alice.read_team()["exposed"])) == (NEW, 1), number


def resolve_late_push(person):
    """A push after `restrict` has read the main file conflicts, like that of a colleague who has not pulled."""
    person.fw(GET, status=12)
    person.fw("team resolve API_KEY alice --profile production")


def test_team_push_during_team_restrict_leaves_a_resolvable_conflict(team):
    alice, bob, _ = team
    alice.fw("set API_KEY --profile production --yes", stdin=NEW)
    states = iterate_fresh_states(alice)
    next(states)
    alice.fw("team restrict production")
    path = alice.directory / "factorywager.production.team"
    built_before_the_push = path.read_bytes()
    next(states)
    alice.fw(PUSH)
    path.write_bytes(built_before_the_push)
    alice.fw("team restrict production")
    resolve_late_push(alice)
    assert_finished(alice, ["alice"])
    assert (alice.fw(GET).text, read_as(bob, alice)) == (f"{NEW}\n", "")


@pytest.mark.parametrize("line", ["team restrict production", "team remove bob"])
def test_push_concurrent_with_a_membership_change_is_kept_or_fails(team, line):
    alice, bob, _ = team
    if "remove" in line:
        alice.fw("team restrict production bob")
    alice.fw("set API_KEY --profile production --yes", stdin=NEW)
    for number in iterate_fresh_states(alice):
        with ThreadPoolExecutor() as pool:
            # Either may be refused, if the other has changed the files in the meantime.
            changed, pushed = pool.map(partial(alice.fw, status=(0, 12)), (line, PUSH))
        if changed.status != 0:
            alice.fw(line)
        if "restrict" in line and pushed.status == 0 and alice.read_team()["conflicts"]:
            resolve_late_push(alice)
        assert_finished(alice, ["alice"])
        assert alice.fw(GET).text == f"{NEW if pushed.status == 0 else LIVE}\n", (changed, pushed)
        assert read_as(bob, alice) == ""
        if number >= max(3, often(30)):
            break
