"""Real toolchains, their settings and `fw` itself inside `--contain`, for a user who installed them at home."""

import json
import socket
import sys
from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.agents import API, MANIFEST, TOKEN, Workstation
from harness.isolated import send_response
from harness.parts import require

pytestmark = [pytest.mark.long, pytest.mark.skipif(sys.platform != "linux", reason="only Linux has bubblewrap")]

CONTAINED = ("fw", "run", "--broker", "--contain", "--")
SECRET = "made-up-7Qb2Xd93kQz4"


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Workstation]:
    require("bwrap")
    with Workstation(tmp_path) as made:
        yield made


def test_node_and_npm_settings_are_the_same_in_the_sandbox_but_without_tokens(machine: Workstation) -> None:
    prefix = machine.install_node().relative_to(machine.home)
    machine.write_file(".npmrc", f"registry=https://npm.test/\n//npm.test/:_authToken={SECRET}\n")
    machine.write_file(f"{prefix}/etc/npmrc", f"@a:registry=https://a.test/\n//a.test/:_authToken={SECRET}\n")
    machine.write_file(".cargo/credentials.toml", f'token = "{SECRET}"\n')
    script = "command -v node; node -v; npm config get registry @a:registry"
    outside = machine.check("sh", "-c", script)
    assert "https://a.test/" in outside
    search = f"grep -rlsF --exclude-dir=lib --exclude-dir=bin {SECRET} ~; touch ~/{prefix}/bin/new || echo read-only"
    assert machine.check(*CONTAINED, "sh", "-c", f"{script}; {search}") == f"{outside}read-only\n"


def test_npm_reaches_a_registry_with_the_ca_in_its_settings(machine: Workstation) -> None:
    package = {"name": "a", "dist-tags": {"latest": "1.2.3"}, "versions": {"1.2.3": {"name": "a", "version": "1.2.3"}}}
    machine.serve("npm.test", lambda connection: send_response(connection, json.dumps(package).encode()))
    machine.install_node()
    machine.write_file(".npmrc", f"registry=https://npm.test/\ncafile={machine.authority.file}\nfetch-retries=0\n")
    machine.write_file("shop/factorywager.toml", MANIFEST.replace("hosts = [", 'hosts = ["npm.test", '))
    machine.check("fw", "allow")
    machine.env = {name: value for name, value in machine.env.items() if value != str(machine.authority.file)}
    assert machine.check(*CONTAINED, "npm", "view", "a", "version") == "1.2.3\n"


def test_tools_work_in_the_sandbox_if_the_home_directory_is_a_symlink(machine: Workstation) -> None:
    machine.install_node()
    machine.write_file(".npmrc", "registry=https://npm.test/\n")
    link = machine.home.with_name("link")
    link.symlink_to(machine.home)
    env = {"HOME": str(link), "PATH": machine.env["PATH"].replace(str(machine.home), str(link))}
    script = ("sh", "-ec", "command -v node fw; fw --version; npm config get registry")
    assert machine.check(*CONTAINED, *script, env=env) == machine.check(*script, env=env)


def test_projects_python_virtual_environment_works_in_the_sandbox(machine: Workstation) -> None:
    machine.check(sys.executable, "-m", "venv", "--without-pip", ".venv")
    command = (".venv/bin/python", "-c", "import ssl, sys; print(sys.prefix, sys.base_prefix, sys.version)")
    assert machine.check(*CONTAINED, *command) == machine.check(*command)


@pytest.mark.parametrize("command", ["mvn -v", "php -m"])
def test_maven_and_php_give_the_same_output_inside_and_outside_the_sandbox(machine: Workstation, command: str) -> None:
    require(command.partition(" ")[0])
    assert machine.check(*CONTAINED, *command.split()) == machine.check(*command.split())


@pytest.mark.smoke
def test_nested_fw_run_in_the_sandbox_passes_placeholders_and_cannot_reach_the_store(machine: Workstation) -> None:
    request = f'curl -sS -H "Authorization: Bearer $GITHUB_TOKEN" https://{API}/user'
    machine.write_file(
        "shop/factorywager.toml", f"{MANIFEST}[commands.me]\nrun = {json.dumps(['sh', '-c', request])}\n"
    )
    machine.check("fw", "allow")
    assert machine.check(*CONTAINED, "factorywager", "run", "@me") == '{"login": "ada"}'
    for words in (["list"], ["set", "OTHER"], ["check"]):
        done = machine.run(*CONTAINED, "fw", *words, stdin=b"made-up")
        assert done.status != 0
        assert "the store is not available in the sandbox" in done.out.decode() + done.err


@pytest.mark.smoke
def test_git_credential_helper_works_in_the_sandbox_only_after_a_rule_is_added(machine: Workstation) -> None:
    def answer(connection: socket.socket) -> None:
        if b64encode(f"ada:{SECRET}".encode()) in server.own.request:
            send_response(connection, b"1" * 40 + b"\trefs/heads/main\n", kind="text/plain")
        else:
            connection.sendall(b"HTTP/1.1 401 X\r\nWWW-Authenticate: Basic\r\nContent-Length: 0\r\n\r\n")

    server = machine.serve("git.test", answer)
    helper = "git-credential-factorywager"
    (machine.home / ".local/bin" / helper).symlink_to(Path(sys.executable).with_name(helper))
    machine.check("fw", "integrate", "git")
    login = f"url=https://git.test\nusername=ada\npassword={SECRET}\n\n"
    machine.check("git", "credential", "approve", stdin=login.encode())
    manifest = MANIFEST.replace("hosts = [", 'hosts = ["git.test", ')
    machine.write_file("shop/factorywager.toml", manifest)
    machine.check("fw", "allow")
    command = (*CONTAINED, "git", "ls-remote", "https://ada@git.test/r.git")
    hint = 'from = "git:https://git.test" and requests = ["git.test/**"]'
    assert hint in machine.run(*command).err
    machine.write_file("shop/factorywager.toml", f"{manifest}[secrets.GIT_LOGIN]\n" + hint.replace(" and ", "\n"))
    machine.check("fw", "allow")
    assert "refs/heads/main" in machine.check(*command)


@pytest.mark.smoke
def test_scan_git_hook_is_skipped_in_the_sandbox_but_blocks_a_leak_under_agent_run(machine: Workstation) -> None:
    machine.check("fw", "scan", "--install-hook")
    machine.write_file("shop/a", TOKEN)
    machine.check("git", "add", "a")
    assert "was rejected" in machine.run("fw", "agent", "run", "--", "git", "commit", "-m", "a").err
    done = machine.run(*CONTAINED, "git", "commit", "-m", "a")
    assert done.status == 0, done.err
    assert done.err.count("Skipped `fw scan`") == 1
