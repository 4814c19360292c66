"""Push records that 1.5.0 wrote, which have no destination, and today's records in 1.5.0."""

import json

import pytest

from addons.push.project import LIVE, NEW, PRODUCTION, PushProject
from rules.team_scenarios.scenario import extract_release

TARGETS = {
    "github": "github --profile production --yes",
    "vercel": "vercel --profile production --yes",
    "cloudflare": "cloudflare --profile production --yes",
    "fly": "fly --profile production --yes",
    "command": "command --profile production --yes -- deploy {name}",
}
CHANGE = "set STRIPE_SECRET_KEY --profile production"
CONFLICT, FAILED, OUTDATED, SKIPPED = 12, 17, 20, 22

pytestmark = [pytest.mark.long, pytest.mark.release]  # it needs the repository's history


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    """The variables with which `fw` is 1.5.0."""
    return {"PYTHONPATH": str(extract_release(tmp_path_factory.mktemp("release"), "1.5"))}


@pytest.fixture
def shop(command):
    shop = PushProject(command.directory)
    shop.import_files()
    return shop


def push_with_release(shop, release, target):
    """1.5.0 exits with 22 here, since production inherits a secret."""
    shop.fw(f"push {target}", env=release, status=SKIPPED)
    assert read_destinations(shop)[-1] is None


def read_destinations(shop):
    return [row.get("destination") for row in json.loads(shop.record.read_text())["targets"]]


@pytest.mark.parametrize("host", TARGETS)
def test_a_record_gains_its_destination_and_stays_readable(shop, release, host):
    push_with_release(shop, release, TARGETS[host])
    record = shop.record.read_bytes()
    assert "is up to date" in shop.fw("push --check").output
    shop.fw("push --dry-run")
    assert shop.record.read_bytes() == record
    shop.fw("push --yes")
    assert None not in read_destinations(shop)
    shop.fw("push --check", env=release)

    shop.fw(CHANGE, stdin=NEW)
    shop.fw("push --yes", env=release)  # which drops the destination
    assert shop.values == PRODUCTION | {"STRIPE_SECRET_KEY": NEW}
    shop.fw(CHANGE, stdin=LIVE)
    shop.fw("push --check", status=OUTDATED)
    shop.fw(f"push {TARGETS[host]}")
    assert shop.values == PRODUCTION
    assert None not in read_destinations(shop)
    shop.fw("push --check", env=release)


@pytest.mark.parametrize(("fault", "status"), [("deny", FAILED), ("SIGKILL", -9)])
@pytest.mark.parametrize("host", ["github", "command"])
def test_the_release_finishes_an_interrupted_push(shop, release, host, fault, status):
    shop.fw(f"push {TARGETS[host]}")
    shop.fw(CHANGE, stdin=NEW)
    shop.set_faults(STRIPE_SECRET_KEY=fault)
    shop.fw("push --yes", status=status)
    shop.set_faults()
    shop.fw("push --check", env=release, status=OUTDATED)
    shop.fw("push --yes --force", env=release)
    assert shop.values == PRODUCTION | {"STRIPE_SECRET_KEY": NEW}
    shop.fw("push --check")


@pytest.mark.parametrize("host", ["github", "vercel", "cloudflare", "fly"])
def test_a_project_that_shares_one_name_gets_nothing(shop, release, host):
    """The stand-ins have one project, so replacing its secrets is what a relink looks like."""
    push_with_release(shop, release, TARGETS[host])
    shop.set_on_host("MAIL_PASSWORD", None)
    shop.set_on_host("STRIPE_SECRET_KEY", "made-up-of-another-project")
    shop.fw(CHANGE, stdin=NEW)
    shop.fw("set NEW_TOKEN --profile production", stdin="made-up-5Tg6Yh7Uj")
    for line in ("--yes", "--yes --force", TARGETS[host], f"{TARGETS[host]} --force"):
        assert "--forget" in shop.fw(f"push {line}", status=CONFLICT).output
    assert shop.values == {"STRIPE_SECRET_KEY": "made-up-of-another-project"}
    assert read_destinations(shop) == [None]


def test_two_profiles_of_one_repository_do_not_overwrite(shop, release):
    shop.fw("push github --profile default --yes", env=release)
    push_with_release(shop, release, f"{TARGETS['github']} --force")
    before = shop.values
    assert before["STRIPE_SECRET_KEY"] == LIVE
    for line in ("push --yes --force", "push --yes --force --profile default"):
        assert "fw push github --forget --profile" in shop.fw(line, status=CONFLICT).output
    assert shop.values == before

    shop.fw("push github --forget --profile default")
    shop.fw(CHANGE, stdin=NEW)
    shop.fw("push --yes")
    assert shop.values == before | {"STRIPE_SECRET_KEY": NEW}
