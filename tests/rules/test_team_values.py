"""A value that the team has replaced is not deployed or synced, and a development value is never used instead."""

import shutil
from types import SimpleNamespace

import pytest

from factorywager.addons.sync import older_checkout
from factorywager.addons.sync.merging import EntryChange, SyncAction, SyncConsent
from factorywager.addons.sync.side import ABSENT
from factorywager.flow.blocking import run
from factorywager.model import __version__
from factorywager.model.settings import Settings
from factorywager.project.project import load_project
from factorywager.project.sources.team_precedence import ProfileEntries
from harness.colleagues import DEVELOPMENT, LIVE

from .local_team import CONFLICT, IN_TEAM, NEEDS_ATTENTION, NEW, OTHER, PRODUCTION, load_team

pytestmark = pytest.mark.external

PRESENT = ABSENT._replace(fingerprint="made-up")


def deploy_new_value(team):
    team.alice.share(NEW)
    team.alice.push()


def deploy_on_branch(team):
    with team.on_branch():
        deploy_new_value(team)


def give_carol_a_copy(team):
    team.carol.fw("team pull API_KEY")


def remove_carol(team):
    team.alice.fw("team remove carol")


def exclude_carol(team):
    team.alice.fw("team restrict production")


def damage_file(team):
    team.file.write_text(team.file.read_text().replace('/production",', "/produc"))


def replace_file(team):
    """With that of a new, empty team, of which Carol is a member too."""
    key = team.carol.fw("team key").text.strip()
    team.file.unlink()
    team.alice.fw("team init alice --force")
    team.alice.fw(f"team add carol {key}")


def read_shell_first(team):
    team.declare('chain = ["env", "store", "team"]')


@pytest.fixture
def load(tmp_path_factory):
    return lambda *steps: load_team(tmp_path_factory, *steps)


# --- push -------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("value", "deployed"), [(LIVE, NEW), (OTHER, OTHER)], ids=["replaced", "never shared"])
def test_push_deploys_a_personal_copy_unless_the_team_has_replaced_that_value(load, value, deployed):
    team = load(deploy_new_value)
    team.alice.fw(f"set API_KEY {PRODUCTION}", stdin=value)
    team.alice.push(status=0 if deployed == value else NEEDS_ATTENTION)
    assert team.deployed == deployed


@pytest.mark.parametrize("options", [PRODUCTION, IN_TEAM])
def test_push_from_an_older_branch_keeps_the_newer_value_on_the_host(load, options):
    team = load(deploy_on_branch)
    team.alice.fw(f"delete API_KEY {PRODUCTION}")
    team.alice.push(options, status=NEEDS_ATTENTION)
    assert team.deployed == NEW


def test_a_branch_from_before_the_team_deploys_no_replaced_value(load):
    team = load(deploy_new_value)
    team.alice.fw(f"set API_KEY {PRODUCTION}", stdin=LIVE)
    manifest = team.manifest.read_text().partition("[sources")[0]
    for line in ("init -q", "commit -qm start --allow-empty", "branch early", "add .", "commit -qm team"):
        team.alice.git(line)
    team.alice.git("switch -q early")
    team.manifest.write_text(f"{manifest}[secrets.API_KEY]\n")
    team.alice.push(status=NEEDS_ATTENTION)
    assert team.deployed == NEW


def test_a_value_that_is_built_from_a_replaced_one_is_not_pushed(load):
    team = load(deploy_new_value)
    team.declare('[secrets.API_URL]\ncompose = "https://app:${API_KEY}@example.test"')
    team.alice.fw(f"set API_KEY {PRODUCTION}", stdin=LIVE)
    team.alice.push(status=NEEDS_ATTENTION)
    assert not (team.root / "host/API_URL").exists()


def test_a_locked_copy_of_a_replaced_value_is_not_pushed(load):
    team = load()
    team.alice.protect()
    with team.on_branch():
        team.alice.fw(f"set API_KEY {IN_TEAM}", stdin=NEW)
    (team.root / "second").mkdir()
    done = team.alice.push(f"{PRODUCTION} --dry-run", "second", status=NEEDS_ATTENTION)  # this does not unlock it
    assert b"older" in done.out
    team.alice.push(host="second", status=NEEDS_ATTENTION)
    assert not (team.root / "second/API_KEY").exists()


@pytest.mark.parametrize(("value", "deployed"), [(LIVE, NEW), (OTHER, OTHER)], ids=["replaced", "never shared"])
def test_push_deploys_a_shell_variables_value_unless_the_team_has_replaced_it(load, value, deployed):
    team = load(deploy_new_value, read_shell_first)
    for line in (f"delete API_KEY {options}" for options in (PRODUCTION, IN_TEAM)):
        team.alice.fw(line)
    team.alice.push(f"{PRODUCTION} --only API_KEY", API_KEY=value, status=0 if deployed == value else NEEDS_ATTENTION)
    assert team.deployed == deployed


@pytest.mark.parametrize("is_inherited", [False, True])
def test_push_from_an_older_branch_does_not_overwrite_a_value_deployed_from_a_newer_one(load, is_inherited):
    team = load()
    team.declare("[secrets.PAY_TOKEN]\nrequired = false")
    if is_inherited:
        team.alice.share(OTHER, "", "PAY_TOKEN")
    with team.on_branch():
        team.alice.fw(f"set PAY_TOKEN {IN_TEAM}", stdin=NEW)
        team.alice.push()
    done = team.alice.push(f"{PRODUCTION} --only PAY_TOKEN", status=NEEDS_ATTENTION)
    assert (team.root / "host/PAY_TOKEN").read_text() == NEW
    assert "older" in done.output


@pytest.mark.long
@pytest.mark.smoke
def test_push_with_only_option_skips_an_inherited_value_that_the_team_has_replaced(load):
    team = load()
    team.declare("[secrets.PAY_TOKEN]")
    team.alice.share(OTHER, "", "PAY_TOKEN")
    team.alice.share(NEW, "", "PAY_TOKEN")
    team.alice.fw("set PAY_TOKEN", stdin=OTHER)
    team.alice.push(f"{PRODUCTION} --only PAY_TOKEN", status=NEEDS_ATTENTION)
    assert not (team.root / "host/PAY_TOKEN").exists()


# --- sync -------------------------------------------------------------------------------------------


@pytest.mark.parametrize("store", ["vault", "team"])
def test_an_older_checkout_s_value_is_not_synced(load, store):
    team = load(deploy_on_branch)
    team.declare(f'[sync.company]\nstore = "{"team" if store == "vault" else "vault"}"')
    team.alice.fw(f"sync apply {PRODUCTION} --store {store}", status=NEEDS_ATTENTION)
    assert team.alice.read_own() == NEW


def test_a_sync_in_an_older_checkout_deletes_no_copy(load):
    team = load()
    team.declare('[sync.company]\nstore = "team"')
    with team.on_branch():
        team.alice.share(NEW, "", "pay-token")
    team.alice.fw("allow")
    team.alice.fw("sync apply --prune", status=NEEDS_ATTENTION)
    assert team.alice.read_own("", "pay-token") == NEW


@pytest.mark.parametrize(
    ("name", "held", "consent", "expected"),
    [
        ("key", None, SyncConsent(), (SyncAction.PULL, "merge")),
        ("key", None, SyncConsent(here=["key"]), (SyncAction.CONFLICT, None)),
        ("key", None, SyncConsent(there=["key"]), (SyncAction.CONFLICT, None)),
        ("key", None, SyncConsent(newer=["key"]), (SyncAction.PULL, "merge")),
        ("key", "protected", SyncConsent(here=["key"]), (SyncAction.PULL, "protected")),
        ("other", None, SyncConsent(), (SyncAction.PULL, None)),
    ],
)
def test_hold_older_holds_back_an_outdated_change_unless_a_side_is_chosen(name, held, consent, expected):
    (change,) = older_checkout.hold_older(
        [EntryChange(name, SyncAction.PULL, ABSENT, ABSENT, held)], {"key": "merge"}, consent
    )
    assert (change.action, change.held) == expected


@pytest.mark.parametrize(
    ("store", "action", "held", "there", "advice"),
    [
        ("team", SyncAction.PULL, None, PRESENT, "older entry"),
        ("team", SyncAction.NONE, "protected", PRESENT, "older entry"),
        ("team", SyncAction.NONE, None, PRESENT, None),
        ("team", SyncAction.DELETE_HERE, None, ABSENT, "older entry"),
        ("vault", SyncAction.DELETE_HERE, None, ABSENT, "older manifest"),
        ("vault", SyncAction.CONFLICT, None, ABSENT, "older manifest"),
        ("vault", SyncAction.CONFLICT, None, PRESENT, None),
        ("vault", SyncAction.PUSH, None, ABSENT, None),
    ],
)
def test_find_older_changes_detects_a_newer_entry_or_manifest_elsewhere(
    monkeypatch, store, action, held, there, advice
):
    def find_entries(team, refs):
        yield from ()
        return dict.fromkeys(refs, "older entry")

    monkeypatch.setattr(older_checkout, "find_older_entries", find_entries)
    monkeypatch.setattr(older_checkout, "find_newer_declarations", lambda _, names: {names[0]: "older manifest"})
    monkeypatch.setattr(older_checkout, "warn_of_unchecked_branches", lambda *_: ())
    side = SimpleNamespace(store=store, ref=str, operations=None)
    changes = [EntryChange("key", action, PRESENT, there, held)]
    assert run(older_checkout.find_older_changes(changes, [side], project=object())).get("key") == advice


# --- reading ----------------------------------------------------------------------------------------


@pytest.mark.parametrize("lose_access", [remove_carol, exclude_carol, damage_file, replace_file])
def test_a_development_copy_does_not_replace_an_unreadable_value(load, lose_access):
    carol = load(give_carol_a_copy, lose_access).carol
    status = {remove_carol: 4, exclude_carol: 4, damage_file: 14, replace_file: 7}[lose_access]
    done = carol.fw(f"get API_KEY {PRODUCTION}", status=status)
    assert done.out == b""
    assert carol.read("") == DEVELOPMENT


def test_a_member_gets_the_profile_s_value_not_the_development_copy(load):
    assert load(give_carol_a_copy).carol.read(PRODUCTION) == LIVE


def test_get_returns_the_teams_value_instead_of_an_outdated_personal_copy(load):
    team = load()
    team.carol.fw(f"set API_KEY {IN_TEAM}", stdin=NEW)
    assert team.alice.read(PRODUCTION) == NEW


def test_the_environment_is_used_only_if_the_team_s_value_is_unreadable(load):
    team = load(give_carol_a_copy)
    team.declare('chain = ["store", "env", "team"]')
    assert team.carol.fw(f"get API_KEY {PRODUCTION}", env={"API_KEY": OTHER}).text.strip() == LIVE
    remove_carol(team)
    assert team.carol.fw(f"get API_KEY {PRODUCTION}", env={"API_KEY": OTHER}).text.strip() == OTHER


def test_an_outsider_gets_their_own_value_for_the_profile(load):
    carol = load(give_carol_a_copy, remove_carol).carol
    carol.fw(f"set API_KEY {PRODUCTION}", stdin=OTHER)
    assert carol.read(PRODUCTION) == OTHER


def test_non_member_gets_the_development_value_if_production_has_none_of_its_own(load):
    team = load(give_carol_a_copy)
    team.alice.fw(f"delete API_KEY {IN_TEAM}")
    remove_carol(team)
    assert team.carol.read(PRODUCTION) == DEVELOPMENT


def test_export_of_a_restricted_profile_fails_for_a_non_member_even_if_the_secret_is_optional(load):
    team = load(exclude_carol)
    team.declare("required = false")
    team.carol.fw(f"export --secrets {PRODUCTION}", status=4)


def test_an_outsider_is_not_advised_to_push_over_the_team_s_value(load):
    team = load()
    team.carol.push()
    exclude_carol(team)
    assert "`fw push" not in team.carol.fw(f"set API_KEY {PRODUCTION}", stdin=OTHER).err


@pytest.mark.parametrize("name", ["alice", "carol"], ids=["with a copy", "without"])
def test_the_hint_for_a_conflict_has_the_profile_of_the_conflict(load, name):
    team = load()
    team.make_conflict()
    done = getattr(team, name).fw(f"get API_KEY {PRODUCTION}", status=CONFLICT)
    assert done.out == b""
    assert f"team resolve API_KEY MEMBER {PRODUCTION}" in done.err


def test_a_conflict_resolved_on_another_branch_gets_no_resolve_hint(load):
    team = load()
    team.make_conflict()
    with team.on_branch():
        team.carol.fw(f"team resolve API_KEY alice {PRODUCTION}")
    done = team.carol.fw(f"get API_KEY {PRODUCTION}", status=CONFLICT)
    assert "team resolve" not in done.err


def test_status_suggests_team_resolve_even_if_a_newer_personal_copy_exists(load):
    team = load()
    team.make_conflict()
    team.alice.fw(f"set API_KEY {PRODUCTION}", stdin=NEW)
    assert "team resolve" in team.alice.fw("status").err


@pytest.mark.parametrize("setting", [None, "service", "address"])
def test_find_service_returns_none_if_the_source_reads_another_service_or_file(load, setting):
    team = load()
    with team.on_branch():
        team.alice.fw(f"delete API_KEY {IN_TEAM}")
        other = shutil.copy(team.file, team.root)
    if setting == "service":
        team.manifest.write_text(team.manifest.read_text().replace('"team"\n', '"team"\nservice = "company"\n'))
    project = load_project(str(team.directory), ["production"], {}, __version__)
    settings = Settings.current().under(store=f"team://{other}" if setting == "address" else "vault")
    entries = ProfileEntries(project, settings, [(project.manifest.declarations["API_KEY"], None)])
    assert entries.find_service("API_KEY") == (None if setting else "local.shop/production")
