"""``auth`` in docker's configuration: the password that docker sends, and a file that docker still reads afterwards."""

import base64
import json
import os
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest

from factorywager.formats.found import rewrite_values
from factorywager.formats.registry import by_name
from harness.parts import require
from harness.servers.web_server import Authority, WebServer

pytestmark = pytest.mark.external

REFERENCE = "fw://com.factorywager.cli/db-password"


def coded(account: bytes) -> str:
    return base64.b64encode(account).decode()


class Docker(NamedTuple):
    """The real docker, and a registry on this machine that asks it for an account."""

    program: str
    registry: WebServer
    home: Path

    @property
    def host(self) -> str:
        return f"127.0.0.1:{self.registry.port}"

    def account(self, raw: bytes) -> tuple[str, str]:
        """What docker sends with this configuration, and what it says about the file."""
        (self.home / "config.json").write_bytes(raw)
        self.registry.requests.clear()
        done = subprocess.run(
            [self.program, "--config", str(self.home), "manifest", "inspect", "--insecure", f"{self.host}/made/up:1"],
            env={"PATH": os.environ["PATH"], "HOME": str(self.home)},
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        warnings = [line for line in done.stderr.splitlines() if "config file" in line]
        accounts = self.registry.accounts
        return (accounts[-1] if accounts else ""), "".join(warnings)


@pytest.fixture(scope="module")
def docker(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Docker]:
    (program,) = require("docker")
    home = tmp_path_factory.mktemp("docker")

    def script(connection: socket.socket) -> None:
        status = b"404 Not Found" if b"\r\nAuthorization: " in registry.requests[-1] else b"401 Unauthorized"
        challenge = b'WWW-Authenticate: Basic realm="made up"'
        connection.sendall(b"HTTP/1.1 %b\r\n%b\r\nContent-Length: 0\r\n\r\n" % (status, challenge))

    registry = WebServer(script, Authority(home).server())
    yield Docker(program, registry, home)
    registry.stop()


def sent(password: str) -> tuple[str, str]:
    """What docker sends, and that it accepts the file; without a password it sends nothing."""
    return (f"bob:{password}" if password else ""), ""


def configuration(docker: Docker, auth: str) -> tuple[bytes, str]:
    """A file as people have it, and the key of its account."""
    document = {
        "auths": {docker.host: {"auth": auth}, "ghcr.io": {"auth": coded(b"a:b")}},
        "plugins": {"x": {"auth": auth}},
    }
    return json.dumps(document).encode(), f'auths."{docker.host}".auth'


DECODED = {
    "plain": (coded(b"bob:hunter2"), "hunter2"),
    "NULs after it": (coded(b"bob:hunter2\0\0"), "hunter2"),
    "NULs around it": (coded(b"bob:\0hunter\0002\0"), "hunter\x002"),
    "line breaks": ("Ym9iOmh1\nbnRl\r\ncjI=\n", "hunter2"),
    "colons": (coded(b"bob:a:b"), "a:b"),
    "bits left over": ("Ym9iOmh1bnRlcjJ=", "hunter2"),
    "nothing": (coded(b"bob:"), ""),
    "letters": (coded("bob:größe".encode()), "größe"),
}


@pytest.mark.parametrize(("auth", "password"), DECODED.values(), ids=DECODED)
def test_password_parsed_from_docker_config_matches_what_docker_sends_to_the_registry(
    docker: Docker, auth: str, password: str
) -> None:
    raw, key = configuration(docker, auth)
    assert docker.account(raw) == sent(password)
    found = {found.key: found for found in by_name("docker").read(raw, "config.json", {})}
    assert found[key].value == password
    assert found["plugins.x.auth"].value == auth  # a plugin's own
    for text in (REFERENCE, ""):
        after = rewrite_values(raw, [(found[key], text)])
        assert docker.account(after) == sent(text)


REFUSED = {
    "no base64": "a word",
    "no padding": "Ym9iOmh1bnRlcjI",
    "a space": " Ym9iOmh1bnRlcjI=",
    "no colon": coded(b"bob"),
    "no user": coded(b":hunter2"),
}


@pytest.mark.parametrize("auth", REFUSED.values(), ids=REFUSED)
def test_auth_that_docker_rejects_is_not_decoded_or_replaceable(docker: Docker, auth: str) -> None:
    raw, key = configuration(docker, auth)
    assert "pars" in docker.account(raw)[1]
    (found,) = [found for found in by_name("docker").read(raw, "config.json", {}) if found.key == key]
    assert (found.value, found.slots) == (auth, ())


def test_auth_with_a_non_utf8_password_is_not_replaceable(docker: Docker) -> None:
    raw, key = configuration(docker, coded(b"bob:\xff"))
    assert not docker.account(raw)[1]
    (found,) = [found for found in by_name("docker").read(raw, "config.json", {}) if found.key == key]
    assert not found.slots


def test_legacy_dockercfg_is_read_without_an_auths_key() -> None:
    raw = json.dumps({"ghcr.io": {"auth": coded(b"bob:hunter2"), "email": "a@example.com"}}).encode()
    values = by_name("docker").read_values(raw, "/home/x/.dockercfg", {})
    assert values['"ghcr.io".auth'] == "hunter2"
    assert by_name("docker").read_values(raw, "config.json", {})['"ghcr.io".auth'] == coded(b"bob:hunter2")
