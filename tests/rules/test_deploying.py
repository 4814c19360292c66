"""A team deploys with the manual's commands, and the real loader on the server gets production's values.

The server is a clone in another home directory, and `ssh` is a script that runs its command there.
"""

import re
import shlex
from pathlib import Path

import pytest

from harness.colleagues import Colleague
from harness.loader_apps import APPS
from harness.loaders import Values, parse_output
from harness.runner import Result, Status

pytestmark = [pytest.mark.long, pytest.mark.smoke]

ROOT = Path(__file__).parents[2]
PRODUCTION = "--profile production"
DEV_KEY = "dev7Qx2Lm9Rt4Kp"
LIVE = {"API_KEY": "live5Nw8$Hs3Jc6Vb", "BUCKET": "live"}
LAPTOP = {"NGROK_AUTHTOKEN": "own2Zr6Yb1Fd8Gs", "SKIP_LOGIN": "true"}
NAMES = [*LIVE, *LAPTOP]


def find_in_manual(page: str, pattern: str) -> str:
    return re.findall(pattern, (ROOT / page).read_text(), re.M)[0]


class DeployedProject:
    """Alice and the server can read production. The job of a pull request cannot."""

    def __init__(self, root: Path, loader: str, secrets_file: str) -> None:
        self.app = APPS[loader]
        self.is_next = loader == "next"
        self.alice, self.server, self.job = (Colleague(root, name) for name in ("alice", "server", "job"))
        self._import_project(secrets_file)
        self.alice.fw("team init alice")
        self.alice.fw("team push API_KEY NGROK_AUTHTOKEN")
        for member in (self.server, self.job):
            self.alice.fw(f"team add {member.name} {member.fw('team key').text}")
        self.alice.fw("team restrict production server")
        self.alice.fw(f"allow {PRODUCTION}")
        self.alice.fw(f"team push API_KEY {PRODUCTION}")
        self.alice.git("add -f .env.production .env.example")
        self.alice.share()
        self.alice.git("branch -q -u origin/main")
        self.server.clone()
        self.job.clone()
        self.job.fw("setup", env={"CI": "true"})

        ssh = self.alice.home / "ssh"
        ssh.write_text(f'#!/bin/sh\ncd "{self.server.home}" && exec sh -c "$2"\n')
        ssh.chmod(0o755)
        self.alice.env["PATH"] = f"{ssh.parent}:{self.alice.env['PATH']}"
        self.probe = ["env", "NODE_ENV=production", *self.app.probe.build_command(root, NAMES)]

    def _import_project(self, secrets_file: str) -> None:
        self.alice.git("init -q --bare -b main ../../origin")
        self.alice.git("init -q -b main")
        self.alice.git("remote add origin ../../origin")
        for name, text in self.app.files.items():
            self.append(name, text)
        base = ".env.local" if self.is_next else ".env"
        for name, value in {"API_KEY": DEV_KEY, "BUCKET": "laptop", **LAPTOP}.items():
            self.append(base, f"{name}={value}")
        self.append(".gitignore", ".env*")
        self.append(".env.example", "API_KEY=\nSKIP_LOGIN=true")
        self.append(".env.production", "BUCKET=live")
        key = LIVE["API_KEY"].replace("$", r"\$") if self.is_next else LIVE["API_KEY"]
        self.append(secrets_file, f"API_KEY={key}")
        self.imported = self.alice.fw(f"import --yes {base} {secrets_file}")

    def append(self, name: str, text: str) -> None:
        with (self.alice.directory / name).open("a") as file:
            print(text, file=file)

    def update_clones(self) -> None:
        self.alice.share()
        self.server.git("pull -q")
        self.job.git("pull -q")

    def export(self, target: str = ".env") -> tuple[Values, str]:
        """Return what the server's loader gets, and the messages."""
        export = find_in_manual("docs/guides/deploy.md", r"^values=.*")
        upload = find_in_manual("docs/guides/deploy.md", r"^test -n .*")
        script = f"{export}\n{upload}".replace("shop/.env", f"shop/{target}")
        if self.is_next:
            script = script.replace("--format dotenv", "--format dotenv-expand")
        done = self.alice.start("sh", "-ec", script)
        assert done.status == 0, done
        return self._load_on_server("true"), done.err

    def push(self) -> tuple[Values, str]:
        line = find_in_manual("docs/guides/deploy.md", r"^fw push (command .* ssh .*)")
        done = self.alice.fw("push --yes", *shlex.split(line))
        script = find_in_manual("docs/guides/deploy.md", r"^for file in .*")
        if not self.is_next:
            script += "; " + find_in_manual("docs/reference/deploy.md", r"`(ln -s .*?)`")
        return self._load_on_server(script), done.output

    def start_server(self) -> tuple[Values, str]:
        done = self.server.fw(f"run {PRODUCTION} --", *self.probe)
        return parse_output(done.out, NAMES), done.err

    def build_pull_request(self, status: Status = 0) -> Result:
        return self.job.fw("run --", *self.probe, "build", env={"CI": "true"}, status=status)

    def _load_on_server(self, script: str) -> Values:
        output = self.server.shell(f"{script}; {shlex.join(self.probe)}; git clean -qfx")
        return parse_output(output.encode(), NAMES)


@pytest.mark.parametrize(("loader", "target"), [("next", ".env.production.local"), ("django-environ", ".env")])
def test_a_server_gets_only_production_s_values(tmp_path, loader, target):
    secrets_file = find_in_manual("docs/guides/deploy.md", r"^fw import (\.env\.production.*)")
    shop = DeployedProject(tmp_path, loader, secrets_file)
    assert "lacks NGROK_AUTHTOKEN, so a server gets no value" in shop.imported.err
    without_laptop = LIVE | dict.fromkeys(LAPTOP)

    values, messages = shop.export(target)
    assert values == without_laptop
    assert "skipped SKIP_LOGIN" in messages

    values, messages = shop.push()
    assert values == without_laptop
    assert "NGROK_AUTHTOKEN  skip: inherited" in messages

    values, messages = shop.start_server()
    assert values == without_laptop
    assert "lacks SKIP_LOGIN" in messages
    assert "fw setup" not in messages

    built = shop.build_pull_request()
    assert (parse_output(built.out, NAMES)["API_KEY"], built.err) == (DEV_KEY, "")
    refused = shop.job.fw(f"run {PRODUCTION} -- true", env={"CI": "true"}, status=4)
    assert "team add" not in refused.err

    # Following the warnings completes the profile.
    own = {"NGROK_AUTHTOKEN": "live4Tq9Wm3Xe7Ka", "SKIP_LOGIN": "false"}
    shop.append(".env.production", "SKIP_LOGIN=false")
    shop.alice.fw(f"set NGROK_AUTHTOKEN {PRODUCTION}", stdin=own["NGROK_AUTHTOKEN"])
    assert "warning" not in shop.alice.fw(f"team push {PRODUCTION} --yes").err
    shop.update_clones()
    for values, messages in (shop.export(target), shop.push(), shop.start_server()):
        assert values == LIVE | own
        assert "warning" not in messages


def test_export_and_push_warn_of_references_in_a_committed_env_production_until_moved(tmp_path):
    shop = DeployedProject(tmp_path, "next", ".env.production")
    advice = "move the ${FW_…} lines to .env.production.local"
    values, messages = shop.export()
    assert values["API_KEY"] != LIVE["API_KEY"]
    assert advice in messages
    assert advice in shop.alice.fw(f"push command {PRODUCTION} --yes -- tee ../{{name}}", status=22).output
    assert advice in shop.alice.fw(f"export --secrets --format docker {PRODUCTION}", status=12).err
    refused = shop.build_pull_request(status=4)
    assert advice in refused.err
    assert "team add" not in refused.err

    shop.alice.shell("""
        grep -F '${FW_' .env.production > .env.production.local
        sed -i '/${FW_/d' .env.production
        sed -i 's/".env.production"/".env.production.local"/' factorywager.toml
    """)
    shop.update_clones()
    for values, messages in (shop.export(), shop.push(), shop.start_server()):
        assert values["API_KEY"] == LIVE["API_KEY"]
        assert "git tracks" not in messages
    built = shop.build_pull_request()
    assert (parse_output(built.out, NAMES)["API_KEY"], built.err) == (DEV_KEY, "")
