"""`team push` and `team pull` at a workspace's root cover its apps."""

import shutil
from pathlib import Path

import pytest

from addons.rotation.offboarding import answer
from harness.colleagues import Colleague
from harness.workspace_team import enter, import_workspace, invite_bob, read_app

pytestmark = [pytest.mark.long, pytest.mark.smoke, pytest.mark.external]

NEW = "new4Rf7Tg1Yh8Uj2Ik"
LIVE = "live5Nw8Hs3Jc6Vb1Q"
NEEDS_ATTENTION = 22


@pytest.fixture
def alice(tmp_path: Path) -> Colleague:
    """She has made a team, and shared nothing. Both apps have an ``API_TOKEN``, and only one has a profile."""
    dotenvs = {
        ".env": "ROOT_TOKEN=root7Qx2Lm9Rt4Kp\n",
        "apps/api/.env": "API_TOKEN=api3Zx4Cv7Bn0Ml3K\nMAIL_PASSWORD=mail2Wq7Er4Ty9Ui\n",
        "apps/api/.env.production": f"API_TOKEN={LIVE}\n",
        "apps/web/.env": "API_TOKEN=web5Gh2Jk8Lm1Nb6V\n",
    }
    alice = import_workspace(Colleague(tmp_path, "alice"), dotenvs)
    alice.fw("team init alice")
    alice.fw("allow")
    return alice


def list_shared(user: Colleague) -> set[str]:
    rows = user.fw("list --all --store team --json").json()
    return {f"{row['service'].rpartition('.')[2]} {row['name']}" for row in rows}


def test_one_question_shares_every_app(alice: Colleague) -> None:
    status, screen = answer(alice, "team push", ("Push 4 changes?", "y"))
    assert status == 0
    assert "add  apps/api: MAIL_PASSWORD" in screen
    assert list_shared(alice) == {"shop root-token", "api api-token", "api mail-password", "web api-token"}


def test_yes_shares_an_apps_changes_but_none_of_its_new_secrets(alice: Colleague) -> None:
    enter(alice, "api").fw("team push API_TOKEN")
    enter(alice, "api").fw("set API_TOKEN", stdin=NEW)
    done = alice.fw("team push --yes", status=NEEDS_ATTENTION)
    assert list_shared(alice) == {"shop root-token", "api api-token"}
    assert enter(alice, "api").fw("get API_TOKEN --store team").text.strip() == NEW
    assert "apps/api: MAIL_PASSWORD: it is not shared yet; run `fw team push MAIL_PASSWORD`" in done.unwrapped


def test_a_name_covers_each_app_that_has_it(alice: Colleague) -> None:
    alice.fw("team push API_TOKEN")
    assert list_shared(alice) == {"api api-token", "web api-token"}
    assert "OTHER_TOKEN is neither" in alice.fw("team push OTHER_TOKEN", status=3).err


def test_a_name_at_the_root_does_not_share_an_apps_personal_value(alice: Colleague) -> None:
    alice.fw("team push API_TOKEN")
    web = enter(alice, "web")
    answer(web, "set API_TOKEN", ("Value for", NEW), ("[y/n/mine]", "mine"))
    done = alice.fw("team push API_TOKEN", status=NEEDS_ATTENTION)
    assert web.fw("get API_TOKEN --store team").text.strip() != NEW
    assert "`cd apps/web && fw team push API_TOKEN`" in done.unwrapped


def test_a_pull_at_the_root_ends_an_apps_personal_value_until_it_is_restored(alice: Colleague) -> None:
    alice.fw("team push API_TOKEN")
    web = enter(alice, "web")
    answer(web, "set API_TOKEN", ("Value for", NEW), ("[y/n/mine]", "mine"))
    alice.fw("team pull API_TOKEN --force")
    web.fw("set API_TOKEN", stdin=LIVE)
    web.fw("team push --yes")
    assert "team push" in web.fw("secret restore API_TOKEN").err  # the pulled value was not personal
    web.fw("secret restore API_TOKEN 2")
    assert "personal" in web.fw("team push --yes", status=NEEDS_ATTENTION).unwrapped


def test_a_personal_value_stays_personal_in_a_copy_of_its_app(alice: Colleague) -> None:
    alice.fw("team push API_TOKEN")
    web = enter(alice, "web")
    answer(web, "set API_TOKEN", ("Value for", NEW), ("[y/n/mine]", "mine"))
    shutil.copytree(web.directory, web.directory.with_name("admin"))
    assert "apps/admin is a copy" in alice.fw("team push API_TOKEN", status=NEEDS_ATTENTION).unwrapped
    alice.fw("import")
    alice.fw("team push API_TOKEN", status=NEEDS_ATTENTION)
    assert list_shared(alice) == {"api api-token", "web api-token"}


def test_force_for_the_roots_secret_keeps_an_apps_value(alice: Colleague) -> None:
    web = enter(alice, "web")
    with (web.directory / "factorywager.toml").open("a") as manifest:
        manifest.write("\n[secrets.ROOT_TOKEN]\nown = true\n")
    web.fw("set ROOT_TOKEN", stdin=LIVE)
    alice.fw("team push ROOT_TOKEN")
    web.fw("set ROOT_TOKEN", stdin=NEW)
    alice.fw("team pull ROOT_TOKEN --force", status=NEEDS_ATTENTION)
    assert web.fw("get ROOT_TOKEN").text.strip() == NEW


def test_a_script_pulls_only_the_apps_that_are_allowed(alice: Colleague) -> None:
    alice.fw("team push API_TOKEN")
    bob = invite_bob(alice)
    bob.fw("allow")
    with (bob.directory / "apps/web/factorywager.toml").open("a") as manifest:
        manifest.write("\n[secrets.ADDED_LATER]\n")
    done = bob.fw("team pull --json", status=NEEDS_ATTENTION).json()
    assert [row["result"] for row in done["secrets"]] == ["add", "withheld"]


def test_a_restricted_profile_stays_restricted_in_every_app(alice: Colleague) -> None:
    manifest = alice.directory / "factorywager.toml"
    if "[profiles.production]" not in manifest.read_text():
        manifest.write_text(f'{manifest.read_text()}\n[profiles.production]\ninherits = ["default"]\n')
    bob = invite_bob(alice)
    alice.fw("team restrict production")
    main_file = alice.read_files()["factorywager.team"]

    answer(alice, "team push --profile production", ("Push 1 change?", "y"))
    assert alice.read_files()["factorywager.team"] == main_file
    assert enter(alice, "api").fw("get API_TOKEN --profile production --store team").text.strip() == LIVE
    alice.share()
    bob.git("pull -q origin main")
    bob.fw("team pull API_TOKEN --profile production", status=4)


def test_an_app_with_a_team_of_its_own_is_not_pushed(alice: Colleague) -> None:
    (alice.directory / "apps/web/factorywager.team").write_bytes(alice.read_files()["factorywager.team"])
    alice.fw("team push API_TOKEN")
    assert list_shared(alice) == {"api api-token"}


def test_a_broken_app_does_not_stop_the_others(alice: Colleague) -> None:
    (alice.directory / "apps/api/factorywager.toml").write_text("[project\n")
    assert "skipped apps/api" in alice.fw("team push API_TOKEN", status=NEEDS_ATTENTION).err
    assert list_shared(alice) == {"web api-token"}


def test_a_pull_updates_every_app(alice: Colleague) -> None:
    alice.fw("team push API_TOKEN")
    for app in ("api", "web"):
        enter(alice, app).fw("set API_TOKEN --store team", stdin=NEW + app)
    assert [row["done"] for row in alice.fw("team pull --json").json()["secrets"]] == [True, True]
    assert read_app(alice, "web", "API_TOKEN") == f"{NEW}web"
