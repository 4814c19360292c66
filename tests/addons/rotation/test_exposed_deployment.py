"""Offboarding from start to end, with a real Redis or PostgreSQL, and the real gh on a mock of GitHub.

The app's deployed password must log in after every step and at every write to the host.
"""

import os
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.deployment import Deployment
from harness.parts import require
from harness.process import eventually
from harness.runner import Result

pytestmark = [pytest.mark.long, pytest.mark.external]

PRODUCTION = "--profile production"
EXPOSED = "rotate --exposed --timeout 300"
ADMIN = "made-up-admin-password"
OLD = "made-up-app-password"


class DeployedApp:
    """Ada has shared the production database's URL with Bob, and pushed it to GitHub. Only she has ``admin``.

    Attributes:
        outages: the URLs that did not log in while they were deployed.
        leaked: the URL as Bob read it.
    """

    def __init__(self, machine: Deployment, kind: str) -> None:
        self.machine = machine
        self.kind = kind
        self.outages: list[str] = []
        url, admin, driver = self._start_redis() if kind == "redis" else self._start_postgresql()
        machine.create_project({"DATABASE_URL": url}, f"rotate = {{ {driver}, admin = 'admin' }}\n")
        machine.fw(f"set admin {PRODUCTION}", stdin=admin)
        self.bob = {"HOME": str(machine.write_file("bob/.profile", "").parent)}
        key = machine.fw("team key", env=self.bob).text.strip()
        for line in ("team init ada", f"team add bob {key}", "allow --profile production"):
            machine.fw(line)
        machine.fw(f"team push DATABASE_URL {PRODUCTION}")
        machine.push("--yes")
        self.leaked = machine.fw(f"get DATABASE_URL {PRODUCTION}", env=self.bob).text.strip()
        self.running = self.leaked
        machine.host.after_write = self.check_app

    def logs_in(self, url: str) -> bool:
        """Ask with the server's own client."""
        if self.kind == "redis":
            return self.machine.run("redis-cli", "-u", url, "get", "cart").out == b"\n"
        return self.machine.run(self._programs / "psql", "-w", url, "-c", "select 1").status == 0

    def check_app(self) -> None:
        """Both the running app's value and the one that its next deployment gets must work."""
        self.outages += [
            url for url in {self.running, self.machine.host.values["DATABASE_URL"]} if not self.logs_in(url)
        ]

    def deploy(self) -> None:
        self.running = self.machine.host.values["DATABASE_URL"]

    def rotate_exposed(self, options: str, *, status: int = 0) -> None:
        self.machine.fw(f"{EXPOSED} {options}", status=status)
        self.check_app()

    def check_finished(self) -> None:
        machine = self.machine
        self.check_app()
        leak_works = self.logs_in(self.leaked)
        assert self.outages == []
        assert not leak_works
        for store in ("vault", "team"):
            assert machine.fw(f"get DATABASE_URL {PRODUCTION} --store", store).text.strip() == self.running
        assert machine.fw(f"get DATABASE_URL {PRODUCTION}", env=self.bob, status=4).out == b""
        assert b"--exposed" not in machine.fw("status").out
        assert "Nothing is left to rotate." in machine.fw(EXPOSED).err

    def _start_redis(self) -> tuple[str, str, str]:
        server, _ = require("redis-server", "redis-cli")
        users = f"user default on >{ADMIN} ~* &* +@all\nuser app on >{OLD} ~* +@all -@admin\n"
        acl = self.machine.write_file("redis/users.acl", users)
        self.machine.check(server, "--daemonize", "yes", "--bind", "127.0.0.1", "--aclfile", acl, "--dir", acl.parent)
        url = f"redis://app:{OLD}@127.0.0.1:6379/0"
        eventually(lambda: self.logs_in(url), "Redis starts", within=60)
        return url, f"redis://default:{ADMIN}@127.0.0.1:6379/0", "driver = 'redis'"

    def _start_postgresql(self) -> tuple[str, str, str]:
        machine = self.machine
        self._programs = programs = Path(require("postgres")[0]).resolve().parent
        data = machine.home / "postgres"
        password = machine.write_file("password", ADMIN)
        machine.check(
            programs / "initdb", "-D", data, "-U", "admin", f"--pwfile={password}", "-A", "scram-sha-256", "-N"
        )
        settings = "-c listen_addresses=127.0.0.1 -c unix_socket_directories= -c fsync=off"
        machine.check(programs / "pg_ctl", "-D", data, "-l", data / "log", "-o", settings, "-w", "start")
        admin = f"postgresql://admin:{ADMIN}@127.0.0.1:5432/postgres"
        machine.check(programs / "psql", admin, "-c", f"create user app_a password '{OLD}'; create user app_b")
        url = f"postgresql://app_a:{OLD}@127.0.0.1:5432/postgres"
        return url, admin, "driver = 'postgresql', roles = ['app_a', 'app_b']"


@pytest.fixture(params=["redis", "postgresql"])
def shop(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[DeployedApp]:
    with Deployment(tmp_path, "github") as machine:
        shop = DeployedApp(machine, request.param)
        machine.fw("team remove bob")
        shop.check_app()
        yield shop


def test_deployed_app_can_log_in_at_every_step_of_rotate_exposed(shop: DeployedApp) -> None:
    terminal = shop.machine.open_terminal("fw", *EXPOSED.split(), env={"NO_COLOR": "1"})
    for question, typed in (("[r]otate", "r"), ("Make 1 change on GitHub", "y"), ("Revoke the", "y")):
        terminal.expect(question)
        shop.check_app()
        shop.deploy()
        terminal.type(f"{typed}\n")
    assert terminal.end() == 0, terminal.screen
    shop.check_finished()


def test_exposed_resumes_after_a_denied_push_and_a_kill(shop: DeployedApp) -> None:
    machine, host = shop.machine, shop.machine.host
    for faults in (host.denied, host.dropped):
        faults.add("DATABASE_URL")
        shop.rotate_exposed("--yes --no-wait", status=22)
        faults.clear()
    terminal = machine.open_terminal("fw", *EXPOSED.split())
    terminal.expect("Make 1 change on GitHub")
    terminal.type("\x03")
    assert terminal.end() != 0
    shop.check_app()

    def kill() -> None:
        shop.check_app()
        os.killpg(process.pid, signal.SIGKILL)

    host.after_write = kill
    command = machine.wrap_command(f"fw {EXPOSED} --yes --no-wait".split())
    with subprocess.Popen(command, env=machine.env, stdin=subprocess.DEVNULL, start_new_session=True) as process:
        assert process.wait(300) == -signal.SIGKILL
    host.after_write = shop.check_app
    assert b"`fw rotate --exposed`" in machine.fw("status").out

    # The push recorded its attempt, so the host's value is not taken for somebody else's.
    done = machine.fw(f"{EXPOSED} --yes", status=22)
    assert b"to revoke" in done.out, done
    assert shop.logs_in(shop.leaked) is True, done
    shop.deploy()
    shop.rotate_exposed("--yes --no-wait")
    shop.check_finished()


def test_rotate_exposed_writes_the_new_password_to_a_second_url_of_the_same_database(shop: DeployedApp) -> None:
    machine = shop.machine
    machine.fw(f"set DIRECT_URL {PRODUCTION} --store team", stdin=shop.leaked)
    shop.rotate_exposed("--yes", status=22)
    shop.deploy()
    assert machine.fw(f"get DIRECT_URL {PRODUCTION} --store team").text.strip() == shop.running
    shop.rotate_exposed("--yes --no-wait")
    shop.check_finished()


@pytest.mark.parametrize("shop", ["postgresql"], indirect=True)
def test_single_role_password_changes_only_after_confirming_downtime(shop: DeployedApp) -> None:
    line = f"{EXPOSED} DATABASE_URL {PRODUCTION} --driver postgresql --yes --no-wait"
    done = shop.machine.fw(line, status=22)
    assert "roles=FIRST" in done.err, done
    assert shop.logs_in(shop.leaked) is True, done
    shop.machine.host.after_write = shop.deploy
    terminal = shop.machine.open_terminal("fw", *line.split())
    terminal.expect("downtime")
    terminal.expect("now?")
    terminal.type("y\n")
    assert terminal.end() == 0, terminal.screen
    shop.check_finished()


@pytest.mark.parametrize("kind", ["redis", "postgresql"])
def test_rotate_due_keeps_the_deployed_password_valid_until_the_new_one_is_pushed(kind: str, tmp_path: Path) -> None:
    with Deployment(tmp_path, "github") as machine:
        shop = DeployedApp(machine, kind)
        deployed = machine.write_file("deployed", "")
        machine.fw(f"push github --forget {PRODUCTION}")
        machine.fw(f"push command {PRODUCTION} --yes -- sh -c", 'cat > "$0"', deployed, "{name}")

        def check_login(done: Result) -> None:
            assert shop.logs_in(deployed.read_text()), done

        check_login(machine.fw(f"rotate DATABASE_URL --overlap 1h {PRODUCTION}"))
        check_login(machine.fw(f"rotate DATABASE_URL --undo {PRODUCTION}"))
        due = machine.write_file("shop/factorywager.production.toml", "[secrets.DATABASE_URL]\nexpires = 2020-01-01\n")
        machine.fw(f"allow {PRODUCTION}")
        for _ in range(2):
            check_login(machine.fw(f"rotate --due --quiet {PRODUCTION}", status=22))
        due.unlink()
        machine.fw(f"allow {PRODUCTION}")
        check_login(machine.fw(f"push --yes {PRODUCTION}"))
        check_login(machine.fw(f"rotate --due --quiet {PRODUCTION}"))
        assert not shop.logs_in(shop.leaked)
