"""At a workspace's root, `list` and `status` cover the apps, and say what the team lacks."""

import re
import shutil
from pathlib import Path

import pytest

from addons.rotation.offboarding import answer
from harness.colleagues import Colleague
from harness.workspace_team import add_apps, enter, import_workspace, invite_bob

pytestmark = [pytest.mark.long, pytest.mark.smoke, pytest.mark.external]

NEW = "new4Rf7Tg1Yh8Uj2Ik"


@pytest.fixture
def alice(tmp_path: Path) -> Colleague:
    dotenvs = {
        ".env": "SENTRY_TOKEN=root7Qx2Lm9Rt4Kp\n",
        ".env.production": "SENTRY_TOKEN=live5Nw8Hs3Jc6Vb1Q\n",
        "apps/api/.env": "DB_PASSWORD=api3Zx4Cv7Bn0Ml3K\nMAIL_PASSWORD=mail2Wq7Er4Ty9Ui\n",
        "apps/web/.env": "WEB_TOKEN=web5Gh2Jk8Lm1Nb6V\n",
    }
    return import_workspace(Colleague(tmp_path, "alice"), dotenvs)


def share_all_but_web(alice: Colleague) -> None:
    alice.fw("team init alice")
    alice.fw("team push SENTRY_TOKEN DB_PASSWORD MAIL_PASSWORD")


def list_rows(user: Colleague) -> list[tuple[str | None, str, str | None]]:
    return [(row["app"], row["name"], row["team"]) for row in user.fw("list --json").json()]


def test_list_groups_the_secrets_by_app_and_compares_them_with_the_team(alice: Colleague) -> None:
    share_all_but_web(alice)
    enter(alice, "api").fw("set MAIL_PASSWORD", stdin=NEW)
    _, screen = answer(alice, "list")
    assert [re.split(r"  +", line.strip()) for line in screen.splitlines()[:6]] == [
        ["APP", "NAME", "default", "production", "TEAM"],
        ["(all)", "SENTRY_TOKEN", "set", "not shared", "shared"],
        ["apps/api", "DB_PASSWORD", "set", "missing", "shared"],
        ["apps/api", "MAIL_PASSWORD", "set", "missing", "changed"],
        ["apps/web", "WEB_TOKEN", "not shared", "missing", "not shared"],
        ["2 secrets are not shared as they are; run `fw team push`."],
    ]
    assert "also production" in alice.fw("list").text


def test_a_teammate_sees_the_apps_shared_secrets(alice: Colleague) -> None:
    share_all_but_web(alice)
    assert list_rows(invite_bob(alice)) == [
        (None, "sentry-token", "shared"),
        ("apps/api", "db-password", "shared"),
        ("apps/api", "mail-password", "shared"),
    ]


def test_names_and_count_cover_only_the_roots_entries(alice: Colleague) -> None:
    assert ("apps/web", "web-token", None) in list_rows(alice)
    assert alice.fw("list --names").text == "sentry-token\n"
    assert alice.fw("list --count").text == "1\n"


def test_a_pattern_and_show_apply_to_the_apps(alice: Colleague) -> None:
    assert [row["value"] for row in alice.fw("list WEB_* --show --json").json()] == ["web5Gh2Jk8Lm1Nb6V"]


def test_list_says_if_two_listed_apps_share_a_service(alice: Colleague) -> None:
    shutil.copytree(alice.directory / "apps/web", alice.directory / "apps/admin")
    assert "apps/admin is a copy of apps/web" in alice.fw("list").unwrapped

    manifest = alice.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace('"apps/web"', '"apps/web", "apps/admin"'))
    assert "apps/web and apps/admin share the service" in alice.fw("list").unwrapped


def test_status_names_the_unshared_secrets_once_a_team_exists(alice: Colleague) -> None:
    assert "Not shared" not in alice.fw("status").err
    share_all_but_web(alice)
    assert "Not shared with the team: WEB_TOKEN (apps/web). Run `fw team push`." in alice.fw("status").unwrapped
    alice.fw("team push WEB_TOKEN")
    assert alice.fw("status --json").json()["unshared"] == []


def test_status_covers_an_app_without_a_dotenv_file(alice: Colleague) -> None:
    (alice.directory / "apps/cli").mkdir()
    manifest = '[project]\nname = "cli"\nservice = "local.shop.cli"\n[secrets.CLI_TOKEN]\n'
    (alice.directory / "apps/cli/factorywager.toml").write_text(manifest)
    assert alice.fw("status --json").json()["missing"] == ["CLI_TOKEN (apps/cli)"]


@pytest.mark.parametrize("file", [".env", ".env.local"])
def test_the_import_of_a_new_app_says_that_the_team_lacks_its_secrets(tmp_path: Path, file: str) -> None:
    alice = import_workspace(Colleague(tmp_path, "alice"), {"apps/api/.env": f"API_TOKEN={NEW}\n"})
    alice.fw("team init alice")
    alice.fw("team push API_TOKEN")
    messages = add_apps(alice, {f"apps/jobs/{file}": "QUEUE_TOKEN=jobs5Gh2Jk8Lm1Nb6V\n"})
    assert "QUEUE_TOKEN, which your teammates and CI lack; share it with `fw team push`" in messages
    assert ("apps/jobs", "queue-token", "not shared") in list_rows(alice)


def test_a_new_apps_secrets_are_not_personal_at_a_terminal(alice: Colleague) -> None:
    share_all_but_web(alice)
    folder = alice.directory / "apps/jobs"
    folder.mkdir()
    (folder / "package.json").write_text('{"dependencies": {"dotenv": "17"}}')
    (folder / ".env").write_text(f"QUEUE_TOKEN={NEW}\n")
    answer(alice, "import apps/jobs/.env", ("Move", "y"))
    assert ("apps/jobs", "queue-token", "not shared") in list_rows(alice)
