"""Which target a command line means, and when its destination stops a push. The host is in memory."""

import re
import shlex
from pathlib import Path

import pytest

from factorywager.addons.push import destinations
from factorywager.addons.push.hosts import HOSTS
from factorywager.errors import CanceledError, ConflictError, PlatformError
from factorywager.records.pushes import UNKNOWN, PushedSecret, PushRecord, PushRecords, PushTarget

from .memory_host import DEVELOPMENT, HEAD, MemoryHost, MemoryProject

pytestmark = pytest.mark.external

STOPPED = ConflictError.exit_status
OTHER_PROFILE = "push github --profile default --yes --force"
TARGET = PushTarget("github", ".", ("default", "production"), "", ())


@pytest.fixture
def shop(tmp_path, monkeypatch):
    shop = MemoryProject(tmp_path, monkeypatch)
    shop.declare("KEY = {}")
    shop.store(key="live")
    shop.store(DEVELOPMENT, key="test")
    return shop


@pytest.mark.parametrize(
    ("fields", "is_rival"),
    [
        ({"profiles": ("default",)}, True),
        ({"profiles": ("default",), "host": "fly"}, False),
        ({"profiles": ("production",), "folder": "api"}, False),
    ],
)
def test_is_rival_is_true_only_for_another_profile_on_the_same_host(fields, is_rival):
    assert destinations.is_rival(TARGET, TARGET._replace(**fields)) == is_rival


@pytest.mark.parametrize(
    ("stamps", "listing", "force", "is_plausible"),
    [
        ({"A": "1", "B": "1"}, None, False, True),
        ({}, {"C": "2"}, False, True),
        ({"A": "1", "B": "1"}, {"A": "1"}, False, True),
        ({"A": "1", "B": "1"}, {"A": "2", "B": "2"}, False, False),
        ({"A": "1", "B": "1"}, {"A": "2", "B": "2"}, True, True),
        ({"A": "1", "B": "1"}, {"A": "2", "C": "1"}, True, False),
        ({"A": None, "B": None}, {"A": None, "B": None}, False, True),
        ({"A": None, "B": None}, {"A": None}, False, False),
    ],
)
def test_record_without_a_destination_must_match_the_hosts_listing(stamps, listing, force, is_plausible):
    secrets = {name: PushedSecret("f", stamp, "profile") for name, stamp in stamps.items()}
    record = PushRecord(TARGET, "", "", None, is_complete=True, secrets=secrets)
    assert destinations.is_plausible_destination(record, listing, force=force) == is_plausible


def test_push_fails_without_writing_if_the_same_target_now_leads_to_another_destination(shop, monkeypatch):
    shop.push()
    shop.store(key="new")
    monkeypatch.setenv("PLACE", "blog")
    shop.push("--force", status=STOPPED)
    assert shop.host == {"KEY": "live"}


def test_push_record_without_a_destination_is_rejected_if_the_host_has_none_of_its_secrets(shop):
    shop.push()
    shop.edit_record(destination=None)
    shop.host["KEY"] = "theirs"
    shop.push(status=22)
    assert shop.records[0].destination is None
    shop.host.clear()
    shop.push("--force", status=STOPPED)
    assert shop.host == {}
    shop.host["KEY"] = "theirs"
    shop.push("--force")
    assert shop.records[0].destination is not None


@pytest.mark.parametrize("is_recorded", [True, False])
@pytest.mark.parametrize("stamps", ["times", "names"])
def test_a_second_profile_needs_its_own_destination(shop, stamps, is_recorded):
    shop.set_stamps(stamps)
    shop.push()
    if not is_recorded:
        shop.edit_record(destination=None)
    shop.fw(OTHER_PROFILE, status=STOPPED)
    assert shop.host == {"KEY": "live"}
    shop.fw(f"{OTHER_PROFILE} -- --to=blog")


def test_two_profiles_can_share_a_destination_if_their_secret_names_differ(shop):
    shop.declare("KEY = {}\nTEST_KEY = {}")
    shop.store(DEVELOPMENT, **{"test-key": "for tests"})
    shop.fw("push github --profile default --only TEST_KEY --yes")
    assert shop.push() == {"KEY": "add", "TEST_KEY": "inherited"}
    shop.fw("push --yes --force")
    shop.push("--only TEST_KEY --force", status=STOPPED)
    assert shop.host == {"KEY": "live", "TEST_KEY": "for tests"}


def test_push_from_a_subfolder_reuses_the_root_folders_record_for_the_same_destination(shop, monkeypatch):
    shop.declare("KEY = {}\nMAIL = {}", '[scopes]\nweb = ["KEY"]\n')
    shop.store(mail="m")
    shop.push("--scope web")
    shop.store(key="new")
    Path("src").mkdir()
    monkeypatch.chdir("src")
    assert (shop.push(), shop.host) == ({"KEY": "update"}, {"KEY": "new"})
    assert [each.target for each in shop.records] == [TARGET]
    monkeypatch.setenv("PLACE", "blog")  # as another configuration file in that folder would
    shop.push("--force")
    assert [each.target.folder for each in shop.records] == [".", "src"]
    shop.fw("push github --forget")
    assert [each.target for each in shop.records] == [TARGET]


def test_conflict_check_uses_the_other_profiles_recorded_destination(shop, monkeypatch):
    shop.push()
    monkeypatch.setenv("PLACE", "blog")
    shop.host["KEY"] = "theirs"
    shop.fw(f"{OTHER_PROFILE} -- --to=shop", status=STOPPED)
    assert shop.host == {"KEY": "theirs"}


def test_possible_profile_conflict_stops_only_a_push_without_a_host_argument(shop):
    shop.push()
    shop.edit_record(destination=None)
    shop.host["KEY"] = "theirs"
    shop.fw(OTHER_PROFILE)
    shop.store(DEVELOPMENT, key="new")
    shop.fw("push --profile default --yes", status=STOPPED)
    assert shop.host == {"KEY": "test"}


@pytest.mark.parametrize(("error", "value"), [(CanceledError, "live"), (PlatformError, "test")])
def test_canceling_the_profile_conflict_check_stops_the_push(shop, monkeypatch, error, value):
    def find_destination(host, *arguments):
        if host.target == TARGET:
            raise error("no answer")
        return original(host, *arguments)

    original = MemoryHost.find_destination
    shop.push()
    shop.edit_record(destination=None)
    monkeypatch.setattr(MemoryHost, "find_destination", find_destination)
    shop.fw(OTHER_PROFILE, status=CanceledError.exit_status if error is CanceledError else 0)
    assert shop.host == {"KEY": value}


def test_forced_push_replaces_another_profile_s_secret_if_the_host_cannot_list_secrets(shop):
    shop.set_stamps("nothing")
    shop.push()
    shop.fw(OTHER_PROFILE.replace("--force", ""), status=22)
    assert shop.host == {"KEY": "live"}
    shop.fw(OTHER_PROFILE)
    shop.fw("push --profile production --yes --force", status=STOPPED)
    assert shop.host == {"KEY": "test"}
    assert [each.secrets["KEY"].is_attempt for each in shop.records] == [False, False]
    assert shop.records[0].secrets != shop.records[1].secrets


def test_push_that_skipped_every_secret_does_not_reserve_the_destination_for_its_profile(shop):
    shop.host["KEY"] = "theirs"
    shop.push(status=22)
    shop.fw("push --yes --force", status=3)
    shop.fw("push github --profile production --check", status=3)
    shop.fw(OTHER_PROFILE)
    shop.fw("push github --forget")
    assert shop.records == []


@pytest.mark.parametrize(
    ("target", "status"), [("github -- --to=shop", 0), ("github -- --to=blog", 22), ("fly -- --to=shop", 22)]
)
def test_push_overwrites_only_values_pushed_to_the_same_destination(shop, target, status):
    shop.push()
    shop.store(key="new")
    shop.fw(f"push --profile production --yes {target}", status=status)
    assert shop.host == {"KEY": "live" if status else "new"}


def test_push_updates_a_secret_once_if_two_recorded_targets_share_a_destination(shop):
    shop.set_stamps("nothing")
    shop.push()
    shop.push("-- --to=shop")
    shop.store(key="new")
    assert shop.fw("push --yes").text.count("update") == 1


@pytest.mark.parametrize(
    "line",
    [
        "github",
        "github --only KEY",
        "github --profile production --environment production",
        "vercel --profile default",
        "github --profile production -- --env ''",
        "github --profile production -- KEY",
        "command --profile production -- deploy",
        "command --profile production -- {name} deploy",
        "command --profile production -- deploy {name} --token x",
        "command --profile production -- deploy {name} --access-token=x",
        "fly --profile production -- -t x",
        "fly --profile production -- --auth=sk_live_" + "madeupZ9" * 3,
        "--scope web",
        "--forget",
        "--forget --only OTHER",
        "github --forget --check",
        "github --forget --prune",
    ],
)
def test_push_rejects_an_ambiguous_command_line_and_changes_nothing(shop, monkeypatch, line):
    for host in HOSTS:
        monkeypatch.setitem(HOSTS, host, MemoryHost)
    shop.push("-- --to=blog")
    shop.store(key="new")
    before = shop.records
    shop.fw("push --yes", *shlex.split(line), status=2)
    assert (shop.host, shop.records) == ({"KEY": "live"}, before)


def test_push_in_a_project_without_profiles_requires_the_only_option(shop):
    Path("factorywager.toml").write_text(f"{HEAD.partition('[profiles')[0]}[secrets.KEY]\n")
    shop.fw("push github --yes", status=2)
    shop.fw("push github --yes --only KEY")
    assert shop.host == {"KEY": "test"}


def test_later_push_reuses_the_scope_and_only_options_of_the_first_push(shop):
    shop.declare("KEY = {}\nMAIL = {}\nOTHER = {}", '[scopes]\nweb = ["KEY", "MAIL"]\n')
    shop.store(mail="m", other="o")
    shop.push("--scope web --only KEY")
    shop.fw("push --yes")
    assert shop.host == {"KEY": "live"}
    assert shop.push() == {"KEY": "unchanged", "MAIL": "add"}
    shop.push("--only KEY")
    assert shop.records[0].is_complete
    shop.push("--dry-run -- --to=shop")
    assert "--scope web" in shop.messages


def test_only_option_does_not_add_a_secret_to_a_target_that_excludes_it(shop):
    shop.declare("KEY = {}\nMAIL = {}")
    shop.store(mail="m")
    shop.push("--only KEY")
    shop.store(key="new")
    shop.fw("push --yes --only MAIL", status=3)
    shop.fw("push --yes --only KEY")
    assert shop.host == {"KEY": "new"}


def test_a_target_of_an_unknown_host_stops_the_push(shop):
    shop.push()
    shop.edit_record(target=TARGET._replace(host="newer"))
    shop.fw("push --yes", status=2)


_TARGETS = {
    "plain": TARGET,
    "argument": TARGET._replace(arguments=("--to=blog",)),
    "default": TARGET._replace(profiles=("default",)),
    "preview": TARGET._replace(environment="preview", arguments=("--debug",)),
    "folder": TARGET._replace(folder="api"),
    "fly": TARGET._replace(host="fly"),
}


@pytest.mark.parametrize(
    ("line", "forgotten"),
    [
        ("github", "plain argument default preview folder"),
        ("github --dry-run", ""),
        ("github --profile production", "plain argument preview folder"),
        ("github --profile production -- --to=blog", "argument"),
        ("github --environment preview", "preview"),
    ],
)
def test_forget_drops_only_the_targets_that_match(shop, line, forgotten):
    shop.push()
    for label, target in _TARGETS.items():
        PushRecords.locate("vault", DEVELOPMENT).save(shop.records[0]._replace(target=target, label=label))
    shop.fw(f"push --forget {line}")
    assert {each.label for each in shop.records} == _TARGETS.keys() - set(forgotten.split())


def test_suggested_push_forget_command_removes_only_the_record_of_the_failing_target(shop, monkeypatch):
    shop.push()
    for label, target in _TARGETS.items():
        PushRecords.locate("vault", DEVELOPMENT).save(shop.records[0]._replace(target=target, label=label))
    monkeypatch.setenv("PLACE", "moved")
    shop.push(status=STOPPED)
    hint = re.findall("`fw push (.*?)`", " ".join(shop.messages.split()))[0]
    shop.fw("push", *shlex.split(hint))
    assert {each.label for each in shop.records} == _TARGETS.keys() - {"plain"}


@pytest.mark.parametrize(("place", "is_doubted"), [("shop", True), ("elsewhere", False)])
def test_forget_marks_another_profiles_values_unknown_only_at_the_same_destination(shop, place, is_doubted):
    shop.push()
    target = TARGET._replace(host="command", arguments=("deploy",))
    production = shop.records[0]._replace(target=target)
    development = production._replace(
        target=target._replace(profiles=("default",)),
        destination=production.destination._replace(address={"place": place}),
        secrets={"KEY": production.secrets["KEY"]._replace(fingerprint="another")},
    )
    for record in (production, development):
        PushRecords.locate("vault", DEVELOPMENT).save(record)
    shop.fw("push command --forget --profile default")
    (kept,) = (record for record in shop.records if record.target.host == "command")
    assert kept.target == target
    assert (kept.secrets["KEY"].fingerprint == UNKNOWN) is is_doubted


def test_push_forget_with_only_option_drops_just_the_listed_secrets_from_the_record(shop):
    shop.declare("KEY = {}\nMAIL = {}\nONE = {}\nTWO = {}")
    shop.store(mail="m", one="1", two="2")
    shop.host |= {"ONE": "theirs", "TWO": "theirs"}
    shop.push(status=22)
    shop.fw("push --forget --only MAIL --only ONE")
    assert list(shop.records[0].deployed) == ["KEY", "TWO"]
