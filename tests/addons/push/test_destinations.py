"""A profile goes only to the place that it went to before, and a place gets only one profile."""

import json
import re

import pytest

from factorywager.errors import ConflictError

from .project import LIVE, MAIL, NEW, PRODUCTION

pytestmark = pytest.mark.external

STOPPED = ConflictError.exit_status
GITHUB = "push github --profile production --yes"
ELSEWHERE = {"GH_REPO": "acme/blog"}
STAGING = "sk_test_madeupSTAGING01"


@pytest.fixture
def pushed(shop):
    shop.fw(GITHUB)
    return shop


def _list_writes(shop):
    return [call["argv"] for call in shop.calls if call["argv"][2:3] in (["set"], ["delete"])]


def _add_staging(shop):
    (shop.root / ".env.staging").write_text(f"STRIPE_SECRET_KEY={STAGING}\n")
    shop.fw("import .env.staging")


def _follow_forget_hint(shop, message):
    (hint,) = re.findall(r"`((?:cd \S+ && )?fw push \w+ --forget[^`]*)`", message)
    shop.shell(hint)


def _edit_targets(shop, edit):
    document = json.loads(shop.record.read_text())
    for target in document["targets"]:
        edit(target)
    shop.record.write_text(json.dumps(document))


def _drop_destinations(shop):
    _edit_targets(shop, lambda target: target.pop("destination"))


@pytest.mark.parametrize("line", [GITHUB, f"{GITHUB} --force", "push --yes --force --prune", "push --check"])
def test_push_fails_without_writing_if_the_repository_differs_from_the_last_push(pushed, line):
    pushed.fw("set STRIPE_SECRET_KEY --profile production", stdin=NEW)
    before = _list_writes(pushed), pushed.record.read_text()
    said = pushed.fw(line, env=ELSEWHERE, status=STOPPED).output
    assert "acme/shop" in said
    assert "acme/blog" in said
    assert (_list_writes(pushed), pushed.record.read_text()) == before


def test_push_to_a_new_repository_works_after_the_forget_hint(pushed):
    _follow_forget_hint(pushed, pushed.fw("push --yes", env=ELSEWHERE, status=STOPPED).output)
    assert "GitHub repository acme/blog (profile production)" in pushed.fw(f"{GITHUB} --force", env=ELSEWHERE).output


@pytest.mark.parametrize("arguments", ["", "-- --repo acme/shop"])
def test_destination_accepts_only_one_profile(pushed, arguments):
    _add_staging(pushed)
    line = f"push github --profile staging --yes --force {arguments}"
    said = pushed.fw(line, status=STOPPED).output
    assert "from profile production" in said
    assert pushed.values == PRODUCTION
    _follow_forget_hint(pushed, said)
    pushed.fw(line)
    assert pushed.values["STRIPE_SECRET_KEY"] == STAGING


def test_command_shared_by_two_profiles_must_be_given_explicitly_with_force(shop):
    _add_staging(shop)
    shop.fw("push command --profile staging --yes -- deploy {name}")
    staging = shop.values
    line = "push command --profile production --yes {} -- deploy {{name}}"
    assert "has the values of profile staging" in shop.fw(line.format(""), status=22).unwrapped
    assert shop.values == staging

    assert "warning" not in shop.fw(line.format("--force")).err
    shop.fw("push command --profile staging --yes -- deploy {name}", status=22)  # and not "up to date"
    shop.fw("push --yes --force", status=STOPPED)
    assert shop.values == PRODUCTION


@pytest.mark.parametrize("host", ["github", "cloudflare"])
def test_pushes_to_one_destination_share_their_state_with_or_without_an_explicit_name(shop, host):
    plain = f"{host} --profile production --yes"
    spelled = f"{plain} -- {'--repo acme/shop' if host == 'github' else '--name shop'}"
    shop.fw(f"push {plain}")
    shop.fw("set STRIPE_SECRET_KEY --profile production", stdin=NEW)
    plan = shop.plan(spelled)
    assert (plan["STRIPE_SECRET_KEY"], plan["MAIL_PASSWORD"]) == ("update", "unchanged")
    shop.fw("push --check")
    shop.fw("set STRIPE_SECRET_KEY --profile production", stdin=LIVE)
    assert shop.plan(plain)["STRIPE_SECRET_KEY"] == "update"
    assert shop.values == PRODUCTION


@pytest.fixture
def apps(empty):
    """A monorepo whose two apps have a variable of the same name."""
    empty.git("init -q")
    for app, value in (("api", LIVE), ("web", MAIL)):
        (empty.root / app).mkdir()
        (empty.root / app / "package.json").write_text('{"dependencies": {"next": "15"}}')
        (empty.root / app / ".env.production").write_text(f"API_TOKEN={value}\n")
    empty.fw("import api/.env.production web/.env.production")
    return empty


def _push_from(shop, app, options, *, status=0):
    shop.directory = shop.root / app
    shop.fw(f"push {options}", status=status)


@pytest.mark.parametrize("host", ["github", "cloudflare"])
def test_push_needs_force_after_another_monorepo_app_overwrote_the_value_on_the_host(apps, host):
    line = f"{host} --profile production --yes"
    _push_from(apps, "api", line)
    _push_from(apps, "web", line, status=22)
    _push_from(apps, "web", f"{line} --force")
    _push_from(apps, "api", "--check", status=20)
    _push_from(apps, "api", line, status=22)
    assert apps.values == {"API_TOKEN": MAIL}


@pytest.mark.parametrize("profile", ["production", "default"])
def test_command_of_another_app_needs_no_force_because_each_folder_may_have_its_own_link(apps, profile):
    _push_from(apps, "api", "command --profile production --yes -- deploy {name}")
    apps.directory = apps.root / "web"
    apps.fw("set API_TOKEN", stdin=MAIL)
    _push_from(apps, "web", f"command --profile {profile} --yes -- deploy {{name}}")
    assert apps.values == {"API_TOKEN": MAIL}


def test_forget_in_one_app_keeps_the_other_apps_targets(apps):
    for app in ("api", "web"):
        _push_from(apps, app, "github --profile production --yes --force")
    _push_from(apps, "api", "github --forget")
    assert [target["folder"] for target in json.loads(apps.record.read_text())["targets"]] == ["web"]
    _push_from(apps, ".", "github --forget")
    apps.fw("push --check", status=3)


def test_push_adds_the_destination_to_a_record_that_lacks_one(pushed):
    _drop_destinations(pushed)
    pushed.fw("push --check")
    assert '"destination"' not in pushed.record.read_text()
    pushed.fw("push --yes")
    pushed.fw("push --yes", env=ELSEWHERE, status=STOPPED)


def test_push_record_without_a_destination_is_rejected_if_the_host_lacks_a_pushed_secret(pushed):
    _drop_destinations(pushed)
    pushed.set_on_host("MAIL_PASSWORD", None)
    pushed.set_on_host("STRIPE_SECRET_KEY", "theirs")
    pushed.fw("push --yes", status=22)
    assert '"destination"' not in pushed.record.read_text()
    assert "does not have the secrets" in pushed.fw("push --yes --force", status=STOPPED).output
    assert pushed.values == {"STRIPE_SECRET_KEY": "theirs"}


def test_push_record_without_a_destination_still_works_after_a_teammate_changed_the_values(pushed):
    _drop_destinations(pushed)
    for name in PRODUCTION:
        pushed.set_on_host(name, "theirs")
    pushed.fw("push --yes --force")
    assert pushed.values == PRODUCTION


def test_push_with_new_arguments_for_the_same_repository_warns_that_the_scope_is_omitted(empty):
    empty.write_manifest('[secrets.KEY]\n[secrets.OTHER]\n[scopes]\nci = ["KEY"]\n', KEY=MAIL, OTHER=LIVE)
    empty.fw("push github --profile default --scope ci --yes")
    assert "--scope ci" in empty.fw("push github --profile default --dry-run -- --repo acme/shop").output


def test_pruning_a_targets_last_secret_removes_the_targets_push_record(empty):
    empty.write_manifest("[secrets.KEY]\n", KEY=MAIL)
    empty.fw("push github --profile default --yes")
    empty.write_manifest("")
    empty.fw("push --prune --yes")
    empty.fw("push --check", status=3)
