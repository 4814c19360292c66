"""One rotation updates every app of a workspace that has the credential."""

import itertools
import json
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from addons.rotation.offboarding import answer, run_killed
from factorywager.detection.login import Login
from harness.colleagues import Colleague
from harness.servers.postgres import Postgres
from harness.workspace_team import add_apps, enter, import_workspace, invite_bob, read_app
from harness.writers import pnpm

pytestmark = [pytest.mark.long, pytest.mark.smoke, pytest.mark.external, pytest.mark.xdist_group("postgres")]

OLD = "old3Zx4Cv7Bn0Ml3K"
OTHER = "other5Gh2Jk8Lm1Nb6V"
ROTATE = "rotate JWT_SECRET --driver generated"
APPS = ("api", "worker")
CONFLICT = 12

_CONNECT = """\
require("dotenv").config({ quiet: true });
require("child_process").execFileSync(process.argv[2], [process.env.DATABASE_URL, "-c", "select 1"]);
console.log("connected");
"""
_KILL_AFTER_ONE_APP = """\
import os, sys
from factorywager.cli.main import main
from factorywager.operations import Operations

def set_many(self, service, values, write=Operations.set_many):
    yield from write(self, service, values)
    if service.endswith("api"):
        os._exit(137)
Operations.set_many = set_many
main(sys.argv[1:])
"""


@pytest.fixture(scope="module")
def server() -> Iterator[Postgres]:
    server = Postgres()
    server.query("create role app login", "create database jobs")
    yield server
    server.stop()


@pytest.fixture
def url(server: Postgres) -> str:
    server.query(f"alter role app password '{OLD}'")
    return server.url(Login("app", OLD))


@pytest.fixture
def alice(tmp_path: Path) -> Colleague:
    """Her two apps have the same signing key."""
    return import_workspace(Colleague(tmp_path, "alice"), {f"apps/{app}/.env": f"JWT_SECRET={OLD}\n" for app in APPS})


def read_all(user: Colleague, apps: tuple[str, ...] = APPS, options: str = "") -> set[str]:
    return {enter(user, app).fw(f"get JWT_SECRET {options}").text.strip() for app in apps}


def import_databases(alice: Colleague, server: Postgres, url: str) -> None:
    """The worker uses another database of the same role."""
    jobs = url.removesuffix("postgres") + "jobs"
    for app in APPS:
        folder = alice.directory / "apps" / app
        folder.mkdir(parents=True)
        (folder / "index.js").write_text(_CONNECT)
        scripts = {"start": f"node index.js {server.programs / 'psql'}"}
        package = {"name": app, "scripts": scripts, "dependencies": {"dotenv": "17"}}
        (folder / "package.json").write_text(json.dumps(package))
    import_workspace(alice, {"apps/api/.env": f"DATABASE_URL={url}\n", "apps/worker/.env": f"DATABASE_URL={jobs}\n"})


def count_connected(user: Colleague) -> int:
    modules = Path(__file__).parents[2] / "harness/peers/node_modules"
    environment = {"NODE_PATH": str(modules), "pnpm_config_verify_deps_before_run": "false"}
    return user.fw("run --", pnpm(), "-r", "start", env=environment).text.count("connected")


@pytest.mark.parametrize("store", ["vault", "keyring"])
def test_one_rotation_at_the_root_keeps_both_apps_and_a_teammate_connected(
    tmp_path: Path, server: Postgres, url: str, store: str, request: pytest.FixtureRequest
) -> None:
    alice = Colleague(tmp_path, "alice")
    if store == "keyring":
        alice.env["DBUS_SESSION_BUS_ADDRESS"] = request.getfixturevalue("keyring").start().bus.address
    import_databases(alice, server, url)
    assert (alice.fw("status --json").json()["store"] == "vault") == (store == "vault")
    for line in ("team init alice", "allow", "team push DATABASE_URL"):
        alice.fw(line)
    bob = invite_bob(alice)
    bob.fw("setup")
    bob.fw("team pull DATABASE_URL")

    assert "Rotated DATABASE_URL for apps/api and apps/worker." in alice.fw("rotate DATABASE_URL").err
    assert OLD not in read_app(alice, "worker", "DATABASE_URL")
    assert count_connected(alice) == 2

    alice.fw("team push --yes")
    alice.share()
    bob.git("pull -q origin main")
    assert count_connected(bob) == 2

    enter(alice, "worker").fw("rotate --undo")
    assert read_app(alice, "api", "DATABASE_URL") == url
    assert count_connected(alice) == 2


def test_exposed_changes_a_shared_password_once(tmp_path: Path, server: Postgres, url: str) -> None:
    alice = Colleague(tmp_path, "alice")
    import_databases(alice, server, url)
    for line in ("team init alice", "team push DATABASE_URL"):
        alice.fw(line)
    invite_bob(alice)
    alice.fw("team remove bob")
    dialogue = (("[1/2]", "r"), ("now?", "y"), ("Revoke the old values", "y"))
    status, screen = answer(alice, "rotate --exposed", *dialogue)
    assert status == 0, screen
    assert OLD not in read_app(alice, "worker", "DATABASE_URL")
    assert count_connected(alice) == 2


def test_the_same_login_on_another_port_keeps_its_password(tmp_path: Path, server: Postgres, url: str) -> None:
    elsewhere = url.replace(f":{server.port}/", ":1/")
    dotenvs = {"apps/api/.env": f"DATABASE_URL={url}\n", "apps/worker/.env": f"DATABASE_URL={elsewhere}\n"}
    alice = import_workspace(Colleague(tmp_path, "alice"), dotenvs)
    enter(alice, "api").fw("rotate DATABASE_URL")
    assert read_app(alice, "worker", "DATABASE_URL") == elsewhere


def test_a_bare_password_for_another_port_or_of_another_name_is_kept(tmp_path: Path) -> None:
    dotenvs = {
        "apps/api/.env": f"DB_PASSWORD={OLD}\nDB_PORT=5432\n",
        "apps/worker/.env": f"DB_PASSWORD={OLD}\nDB_PORT=5433\n",
        "apps/web/.env": f"ENCRYPTION_KEY={OLD}\n",
    }
    alice = import_workspace(Colleague(tmp_path, "alice"), dotenvs)
    done = enter(alice, "api").fw("rotate DB_PASSWORD --driver generated")
    assert read_app(alice, "worker", "DB_PASSWORD") == OLD
    assert read_app(alice, "web", "ENCRYPTION_KEY") == OLD
    assert "ENCRYPTION_KEY (../web) also contains the old value" in done.unwrapped


def test_different_values_stop_a_rotation_at_the_root_but_not_in_an_app(alice: Colleague) -> None:
    add_apps(alice, {"apps/web/.env": f"JWT_SECRET={OTHER}\n"})
    done = alice.fw(ROTATE, status=CONFLICT)
    assert "apps/api, apps/web and apps/worker do not all have the same JWT_SECRET" in done.unwrapped
    assert read_all(alice) == {OLD}

    enter(alice, "api").fw(ROTATE)
    assert len(read_all(alice) - {OLD}) == len(read_all(alice)) == 1
    assert read_all(alice, ("web",)) == {OTHER}


def test_another_profile_keeps_its_value(alice: Colleague) -> None:
    add_apps(alice, {"apps/worker/.env.production": f"JWT_SECRET={OTHER}\n"})
    enter(alice, "worker").fw("set JWT_SECRET --profile production", stdin=OLD)
    alice.fw(ROTATE)
    assert read_all(alice, ("worker",), "--profile production") == {OLD}


def test_a_terminal_asks_before_it_changes_several_apps(alice: Colleague) -> None:
    status, _ = answer(alice, ROTATE, ("Rotate JWT_SECRET for apps/api and apps/worker?", "n"))
    assert status != 0
    assert read_all(alice) == {OLD}


def test_a_copied_app_cannot_rotate(alice: Colleague) -> None:
    shutil.copytree(alice.directory / "apps/api", alice.directory / "apps/admin")
    assert "is a copy of" in enter(alice, "admin").fw(f"{ROTATE} --dry-run", status=CONFLICT).err


def test_resume_updates_every_app_after_a_kill_at_any_write(alice: Colleague, tmp_path_factory) -> None:
    saved = shutil.copytree(alice.home, tmp_path_factory.mktemp("saved") / "home", symlinks=True)
    for writes in itertools.count(1):
        if not run_killed(alice, ROTATE, writes):
            break
        enter(alice, "worker").fw("rotate --resume")
        assert len(read_all(alice)) == 1, writes
        shutil.rmtree(alice.home)
        shutil.copytree(saved, alice.home, symlinks=True)
    assert writes > 3


def test_repeating_a_killed_rotation_at_the_root_advises_resuming_it(alice: Colleague) -> None:
    assert alice.start(sys.executable, "-c", _KILL_AFTER_ONE_APP, *ROTATE.split()).status == 137
    assert len(read_all(alice)) == 2

    message = alice.fw(ROTATE, status=CONFLICT).unwrapped
    assert "is not finished" in message
    alice.shell(message.split("`")[1])
    assert len(read_all(alice) - {OLD}) == len(read_all(alice)) == 1


def test_overlap_of_another_app_with_the_same_password_is_not_dropped(tmp_path: Path, server, url) -> None:
    alice = Colleague(tmp_path, "alice")
    import_databases(alice, server, url)
    with (alice.directory / "apps/worker/factorywager.toml").open("a") as manifest:
        manifest.write('\n[defaults]\noverlap = "1h"\n')
    message = enter(alice, "api").fw("rotate DATABASE_URL", status=2).unwrapped
    assert "cannot keep the old value valid" in message
    assert "(--with roles=NAME)" in message
    assert read_app(alice, "api", "DATABASE_URL") == url


def test_a_member_with_no_copies_or_only_some_rotates_every_app(alice: Colleague) -> None:
    for line in ("team init alice", "team push JWT_SECRET"):
        alice.fw(line)
    bob = invite_bob(alice)
    bob.fw(ROTATE)
    (first,) = read_all(bob, options="--store team")
    assert first != OLD

    enter(bob, "worker").fw("team pull JWT_SECRET")
    bob.fw(ROTATE)
    assert read_all(bob, options="--store team") == read_all(bob, ("worker",)) != {first}
    bob.fw("rotate JWT_SECRET --undo")
    assert read_all(bob, options="--store team") == {first}


def test_a_rotation_shares_no_unshared_app_and_leaves_none_behind(alice: Colleague) -> None:
    alice.fw("team init alice")
    api = enter(alice, "api")
    api.fw("team push JWT_SECRET")
    api.fw("delete JWT_SECRET")
    assert "run `fw team pull JWT_SECRET`" in api.fw(ROTATE, status=CONFLICT).unwrapped

    api.fw("team pull JWT_SECRET")
    api.fw(ROTATE)
    assert read_all(alice) == read_all(alice, ("api",), "--store team") != {OLD}
    enter(alice, "worker").fw("get JWT_SECRET --store team", status=3)


def test_a_personal_value_does_not_hide_the_teams_from_a_rotation(alice: Colleague) -> None:
    for line in ("team init alice", "team push JWT_SECRET"):
        alice.fw(line)
    enter(alice, "worker").fw("set JWT_SECRET", stdin=OTHER)
    api = enter(alice, "api")
    assert "`fw rotate JWT_SECRET --store team`" in api.fw(ROTATE, status=CONFLICT).unwrapped

    api.fw(f"{ROTATE} --store team")
    assert read_all(alice, options="--store team") == read_all(alice, ("api",)) != {OLD}
    assert read_all(alice, ("worker",)) == {OTHER}


def schedule(user: Colleague, app: str) -> None:
    """Make an app's signing key due."""
    manifest = user.directory / "apps" / app / "factorywager.toml"
    policy = 'JWT_SECRET = { rotate = { driver = "generated" }, expires = 2020-01-01 }'
    manifest.write_text(manifest.read_text().replace("JWT_SECRET = {}", policy))


def test_the_schedule_at_the_root_covers_the_apps(alice: Colleague) -> None:
    for app in APPS:
        schedule(alice, app)
    assert "apps/worker: JWT_SECRET" in alice.fw("rotate --plan").text
    assert len(alice.fw("rotate --due --json").json()["rotations"]) == 1
    assert len(read_all(alice) - {OLD}) == len(read_all(alice)) == 1


def test_a_broken_app_fails_the_schedule_but_does_not_stop_it(alice: Colleague) -> None:
    schedule(alice, "worker")
    (alice.directory / "apps/api/factorywager.toml").write_text("[project\n")
    assert "skipped apps/api" in alice.fw("rotate --due", status=22).err
    assert read_all(alice, ("worker",)) != {OLD}
