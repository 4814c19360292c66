"""The real tools edit their own files between `fw integrate` and `--undo`, on the default store and without network."""

import json
from base64 import b64decode, b64encode
from collections.abc import Iterator
from pathlib import Path

import pytest

from addons.integrations.versions.copies import of_python
from harness.isolated import Isolated, send_response
from harness.parts import require
from harness.servers.web_server import Authority

from .conftest import SERVICE
from .programs import kubectl_path

pytestmark = pytest.mark.long


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Isolated]:
    with Isolated(tmp_path) as machine:
        yield machine


def _integrate(machine: Isolated, *words: str) -> str:
    done = machine.run("fw", "integrate", *words)
    assert done.status == 0, done.err
    said = done.out.decode() + done.err
    assert "made-up" not in said
    return said


def _doctor(machine: Isolated) -> str:
    return json.dumps(json.loads(machine.run("fw", "doctor", "--json").out)["sections"]["helpers"])


@pytest.mark.release
@pytest.mark.xdist_group("copies")
def test_integrate_aws_undo_keeps_the_regions_and_keys_set_after_the_setup(machine: Isolated) -> None:
    machine.env["AWS_EC2_METADATA_DISABLED"] = "true"
    aws = [*of_python("awscli", "newest", "aws").words, "configure"]

    def set_keys(profile: str, mark: str) -> None:
        machine.check(*aws, "set", "aws_access_key_id", f"AKIAMADEUP000000{mark}", "--profile", profile)
        machine.check(*aws, "set", "aws_secret_access_key", f"made-up-{mark}", "--profile", profile)

    set_keys("default", "OLD1")
    set_keys("work", "OLD2")
    _integrate(machine, "aws")
    machine.check(*aws, "set", "region", "eu-west-1")
    machine.check(*aws, "set", "region", "us-east-2", "--profile", "work")
    set_keys("default", "NEW1")
    assert "still contains 1 plaintext secret" in _doctor(machine)
    assert "aws:default had another value" in _integrate(machine, "aws")
    assert "made-up" not in (machine.home / ".aws/credentials").read_text()
    assert len(json.loads(machine.check("fw", "history", "--json", "--service", SERVICE, "aws:default"))) == 2
    set_keys("work", "NEW2")
    _integrate(machine, "aws", "--undo")
    for profile, mark, region in (("default", "NEW1", "eu-west-1"), ("work", "NEW2", "us-east-2")):
        listed = machine.check(*aws, "list", "--profile", profile)
        assert listed.count(mark) == 2
        assert listed.count("shared-credentials-file") == 2
        assert region in listed


@pytest.mark.smoke
def test_integrate_git_undo_keeps_the_settings_and_logins_added_after_the_setup(machine: Isolated) -> None:
    require("git")

    def approve(host: str, password: str) -> None:
        machine.check("git", "credential", "approve", stdin=f"url=https://ada:{password}@{host}\n".encode())

    machine.check("git", "config", "--global", "credential.helper", "store")
    approve("a.test:8443", "made-up-old")
    _integrate(machine, "git")
    machine.check("git", "config", "--global", "credential.interactive", "never")  # into our section
    machine.check("git", "config", "--global", "safe.directory", "/src/factorywager")
    approve("a.test:8443", "made-up%3Anew")
    approve("b.test", "made-up-other")
    _integrate(machine, "git", "--undo")
    settings = ["credential.helper=store", "credential.interactive=never", "safe.directory=/src/factorywager"]
    assert machine.check("git", "config", "--global", "--list").split() == settings
    for host, password in (("a.test:8443", "made-up:new"), ("b.test", "made-up-other")):
        assert f"password={password}\n" in machine.check(
            "git", "credential", "fill", stdin=f"url=https://{host}\n".encode()
        )
    assert not any(each["integrated"] for each in json.loads(machine.check("fw", "integrate", "--list", "--json")))


def test_integrate_npm_undo_keeps_the_settings_and_tokens_set_after_the_setup(machine: Isolated) -> None:
    file = machine.home / ".npmrc"
    file.write_text(
        "//a.test/:_authToken=made-up-old\n  //b.test/:_authToken=made-up-b\n//c.test/:_authToken=made-up-c\n"
    )
    _integrate(machine, "npm")
    assert "made-up" not in file.read_text()  # also the indented one
    script = 'cat "$npm_config_globalconfig"'
    assert "made-up-b" in machine.check("fw", "run", "npm", "exec", "-c", script)  # how `make` gets a token
    machine.check("npm", "config", "set", "fund=false", "//a.test/:_authToken=made-up-new")
    assert "still contains 1 plaintext secret" in _doctor(machine)
    _integrate(machine, "npm")
    machine.check("npm", "config", "set", "//c.test/:_authToken=made-up-newer")
    _integrate(machine, "npm", "--undo")
    tokens = [f"//{host}.test/:_authToken=made-up-{mark}" for host, mark in (("a", "new"), ("b", "b"), ("c", "newer"))]
    assert sorted(file.read_text().splitlines()) == [*tokens, "fund=false"]


def test_integrate_docker_undo_keeps_the_logins_and_logouts_made_after_the_setup(machine: Isolated) -> None:
    (docker,) = require("docker")
    for host in ("a.test", "b.test", "c.test"):  # mock registries, which accept every login
        machine.serve(host, lambda connection: send_response(connection, b"{}"))

    def log_in(host: str, user: str, password: str) -> None:
        nowhere = f"unix://{machine.home}/no-daemon"
        machine.check(docker, "-H", nowhere, "login", host, "-u", user, "--password-stdin", stdin=password.encode())

    (machine.home / ".docker").mkdir()  # with no entry yet, docker would use any credential helper that is installed
    (machine.home / ".docker/config.json").write_text('{"auths": {"a.test": {}}}')
    log_in("a.test", "ada", "made-up-old")
    log_in("b.test", "ada", "made-up-b")
    _integrate(machine, "docker")
    log_in("a.test", "bob", "made-up-new")
    log_in("c.test", "ada", "made-up-c")
    machine.check(docker, "-H", f"unix://{machine.home}/no-daemon", "logout", "b.test")
    assert "still contains 1 plaintext secret" in _doctor(machine)
    assert "cannot write docker:b.test back" in _integrate(machine, "docker", "--undo")
    document = json.loads((machine.home / ".docker/config.json").read_text())
    assert [*document] == ["auths"]
    logins = {host: b64decode(login["auth"]) for host, login in document["auths"].items()}
    assert logins == {"a.test": b"bob:made-up-new", "c.test": b"ada:made-up-c"}


def test_integrate_kubectl_undo_keeps_the_contexts_and_tokens_set_after_the_setup(
    machine: Isolated, tmp_path: Path
) -> None:
    config = [kubectl_path(), "config"]
    certificate, key = map(Path, Authority(tmp_path).issue("client"))
    pem = [b64encode(each.read_bytes()).decode() for each in (certificate, key)]
    key.write_bytes(b"Bag Attributes\n    friendlyName: Zo\xeb\n" + key.read_bytes())
    files = (f"--client-certificate={certificate}", f"--client-key={key}", "--embed-certs")
    machine.check(*config, "set-credentials", "admin", *files)
    for user in ("dev", "prod"):
        machine.check(*config, "set-credentials", user, f"--token=made-up-{user}")
    _integrate(machine, "kubectl")
    machine.check(*config, "set-context", "work", "--user=dev")
    machine.check(*config, "set-credentials", "dev", "--token=made-up-new")
    assert "still contains 1 plaintext secret" in _doctor(machine)
    _integrate(machine, "kubectl")
    assert "made-up" not in (machine.home / ".kube/config").read_text()
    machine.check(*config, "set-credentials", "prod", "--token=made-up-newer")
    _integrate(machine, "kubectl", "--undo")
    document = json.loads(machine.check(*config, "view", "--raw", "--output=json"))
    assert document["contexts"][0]["name"] == "work"
    assert {each["name"]: each["user"] for each in document["users"]} == {
        "admin": {"client-certificate-data": pem[0], "client-key-data": pem[1]},
        "dev": {"token": "made-up-new"},
        "prod": {"token": "made-up-newer"},
    }


@pytest.mark.parametrize("at_terminal", [True, pytest.param(False, marks=pytest.mark.smoke)])
def test_integrate_undo_writes_back_a_protected_credential_only_with_the_passphrase(
    machine: Isolated, at_terminal: bool
) -> None:
    file, phrase = machine.home / ".npmrc", machine.home / "phrase"
    file.write_text(before := "fund=false\n//a.test/:_authToken=made-up-token\n")
    phrase.touch(0o600)
    phrase.write_text("several words that are invented")
    _integrate(machine, "npm")
    machine.check("fw", "protect", "--service", SERVICE, "npm:a.test", "--passphrase-file", phrase)
    if at_terminal:
        terminal = machine.open_terminal("fw", "integrate", "npm", "--undo")
        terminal.expect("Passphrase")
        assert "npm:a.test" in terminal.screen
        terminal.type(f"{phrase.read_text()}\n")
        assert terminal.end() == 0
    else:
        assert "cannot write npm:a.test back: it is protected" in _integrate(machine, "npm", "--undo")
    assert file.read_text() == (before if at_terminal else "fund=false\n")
