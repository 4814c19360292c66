"""A home and its plaintext copy, the real tools that run in both, and the servers that see which login arrives."""

import json
import re
import shlex
import socket
import sys
from base64 import b64decode
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import NamedTuple

from contrib.index import WHEEL, wheel
from harness.default_store import dismiss_fallback_notice
from harness.isolated import Isolated
from harness.parts import node_home, require
from harness.runner import Result
from harness.servers.web_server import WebServer
from harness.writers import pnpm

from .programs import kubectl_path, rustup_home

SECRET = re.compile(r"made-up[\w-]*")


class Driver(NamedTuple):
    """What all cases of a tool share.

    Attributes:
        find_programs: returns the command line of each program that the cases run, by its name.
        answer: returns the server's page for a host and a path.
        prefix: what the manual puts before the tool's commands after the setup.
        saves_in_store: whether the tool saves a new login through its helper. Otherwise the setup is repeated.
    """

    find_programs: Callable[[], Mapping[str, Sequence[str | Path]]]
    answer: Callable[[str, str], bytes]
    prefix: str = ""
    saves_in_store: bool = False


def _answer_git(host: str, path: str) -> bytes:
    """The "dumb" protocol of gitprotocol-http(5)."""
    return b"ref: refs/heads/main\n" if path.endswith("/HEAD") else b"1" * 40 + b"\trefs/heads/main\n"


def _answer_docker(host: str, path: str) -> bytes:
    """An image without layers, whose configuration is `{}`."""
    config = {"mediaType": "application/json", "size": 2, "digest": f"sha256:{sha256(b'{}').hexdigest()}"}
    manifest = {"schemaVersion": 2, "mediaType": _MANIFEST, "config": config, "layers": []}
    return json.dumps(manifest if "/manifests/" in path else {}).encode()


def _answer_cargo(host: str, path: str) -> bytes:
    return json.dumps({"dl": f"https://{host}", "api": f"https://{host}", "users": []}).encode()


def _answer_npm(host: str, path: str) -> bytes:
    return b'{"username": "ada"}'


def _answer_pip(host: str, path: str) -> bytes:
    return wheel() if path.endswith(".whl") else f'<!DOCTYPE html><a href="{WHEEL}">{WHEEL}</a>'.encode()


def _answer_terraform(host: str, path: str) -> bytes:
    """Service discovery, and a module whose source is any archive."""
    if path.endswith(".zip"):
        return wheel()
    module = {"modules": [{"versions": [{"version": "1.0.0"}]}]}
    return json.dumps(module if path.startswith("/modules/") else {"modules.v1": "/modules/"}).encode()


def _find_npm() -> Mapping[str, Sequence[str | Path]]:
    return {"npm": [node_home() / "bin/node", node_home() / "lib/node_modules/npm/bin/npm-cli.js"]}


def _find_uv() -> Mapping[str, Sequence[str | Path]]:
    return {"uv": [Path(sys.executable).with_name("uv")]}


# A signed request shows only the key's ID, so this sends all that botocore would sign it with.
_AWS = """
import sys, urllib.request, botocore.session
keys = botocore.session.Session().get_credentials().get_frozen_credentials()
headers = {"Authorization": f"{keys.access_key} {keys.secret_key} {keys.token}"}
urllib.request.urlopen(urllib.request.Request(sys.argv[1], headers=headers))
"""
_MANIFEST = "application/vnd.docker.distribution.manifest.v2+json"
_PYTHON = {"python3": [sys.executable], "pip": [sys.executable, "-m", "pip"]}

DRIVERS: Mapping[str, Driver] = {
    "git": Driver(lambda: {"git": require("git")}, _answer_git, saves_in_store=True),
    "docker": Driver(
        lambda: {"docker": require("docker"), "skopeo": require("skopeo")}, _answer_docker, saves_in_store=True
    ),
    "cargo": Driver(lambda: {"cargo": require("cargo")}, _answer_cargo, saves_in_store=True),
    "aws": Driver(lambda: {"botocore": [sys.executable, "-c", _AWS]}, lambda *_: b""),
    "kubectl": Driver(lambda: {"kubectl": [kubectl_path()]}, lambda *_: b"{}"),
    "npm": Driver(_find_npm, _answer_npm, prefix="fw run "),
    "pnpm": Driver(lambda: {"pnpm": [pnpm()]}, _answer_npm),
    "pip": Driver(lambda: _PYTHON, _answer_pip),
    "uv": Driver(lambda: {**_PYTHON, **_find_uv()}, _answer_pip),
    "terraform": Driver(lambda: {"terraform": require("terraform")}, _answer_terraform),
}


class Servers:
    """`https://a.test`, `https://b.test`, `https://a.test:8443` and the proxy `http://proxy.test:3128`.

    They accept every login that has a `SECRET`, unless it says "revoked". So a wrong login shows, and is not retried.
    Below `/strict/`, they refuse with 403 instead of 401, as pypiserver does.

    Attributes:
        logins: the accepted ones, each after its host and the first segment of its path.
    """

    def __init__(self, machine: Isolated, driver: Driver) -> None:
        self.logins: set[str] = set()
        self._driver = driver
        for name, port in (("a.test", 443), ("b.test", 443), ("a.test", 8443), ("proxy.test", 3128)):
            self._start(machine, name, port)

    def _start(self, machine: Isolated, name: str, port: int) -> None:
        def script(connection: socket.socket) -> None:
            connection.sendall(self._respond(server.own.request.decode("latin-1"), is_proxy=name == "proxy.test"))

        server: WebServer = machine.serve(name, script, port=port, tls=name != "proxy.test")

    def _respond(self, request: str, *, is_proxy: bool) -> bytes:
        first_line, *lines = request.partition("\r\n\r\n")[0].split("\r\n")
        method, target, _ = first_line.split()
        headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
        host = headers["host"]
        path = target.removeprefix(f"http://{host}").partition("?")[0]
        login = _decode_base64(headers.get("proxy-authorization" if is_proxy else "authorization", ""))

        status = 407 if is_proxy else 403 if path.startswith("/strict/") else 401
        if SECRET.search(login) and "revoked" not in login:
            self.logins.add(f"{host}/{path.split('/')[1]} {login}")
            status = 200
        elif path.startswith("/open/"):
            status = 200

        body = self._driver.answer(host, path) if status == 200 else b"{}"
        kind = _MANIFEST if "/manifests/" in path else "text/html" if body.startswith(b"<") else "application/json"
        head = (
            f'HTTP/1.1 {status} X\r\n{"Proxy" if is_proxy else "WWW"}-Authenticate: Basic realm="test"\r\n'
            "Docker-Distribution-Api-Version: registry/2.0\r\n"  # Docker 20 insists on it
            "X-Terraform-Get: /open/module.zip\r\n"
            f"Content-Type: {kind}\r\nContent-Length: {len(body)}\r\n\r\n"
        )
        return head.encode() + (b"" if method == "HEAD" else body)


class Account:
    """A home directory on the machine, with a tool's programs in PATH. It has no `fw` until `install_fw`."""

    def __init__(self, machine: Isolated, name: str, driver: Driver) -> None:
        self._machine = machine
        self.home = machine.home.with_name(name)
        self._programs = self.home / ".local/bin"
        self._programs.mkdir(parents=True)
        for program, words in driver.find_programs().items():
            (self._programs / program).write_text(f'#!/bin/sh\nexec {shlex.join(map(str, words))} "$@"\n')
            (self._programs / program).chmod(0o755)

        self._env = {
            "HOME": str(self.home),
            "PATH": f"{self._programs}:/usr/bin:/bin",
            **dict.fromkeys(("GIT_SSL_CAINFO", "CARGO_HTTP_CAINFO", "PIP_CERT"), str(machine.authority.file)),
            "GIT_CONFIG_NOSYSTEM": "1",
            "DOCKER_HOST": f"unix://{self.home}/no-daemon",
            "RUSTUP_HOME": rustup_home(),
            # Without these, the tools would look for updates or for an instance's role.
            "AWS_EC2_METADATA_DISABLED": "true",
            "CHECKPOINT_DISABLE": "1",
            "PIP_DISABLE_PIP_VERSION_CHECK": "1",
            "npm_config_update_notifier": "false",
        }

    def install_fw(self) -> None:
        """Link our programs as `uv tool install` does, since the test's environment also has another `keyring`."""
        scripts = Path(sys.executable).parent
        for program in (scripts / "fw", *scripts.glob("*factorywager*")):
            (self._programs / program.name).symlink_to(program)
        dismiss_fallback_notice({**self._machine.env, **self._env})

    def write(self, files: Mapping[str, str]) -> None:
        for name, text in files.items():
            (self.home / name).parent.mkdir(parents=True, exist_ok=True)
            (self.home / name).write_text(text)

    def read(self, name: str) -> str:
        return (self.home / name).read_text()

    def run(self, line: str) -> Result:
        return self._machine.run("sh", "-ec", line, env=self._env, cwd=self.home)

    def check(self, line: str) -> str:
        """Run a line of sh that must succeed, and return all that it prints."""
        done = self.run(line)
        assert done.status == 0, (line, done)
        return done.out.decode() + done.err


def find_secrets(text: str) -> set[str]:
    return set(SECRET.findall(_decode_base64(text)))


def _decode_base64(text: str) -> str:
    """Return the text with the logins that HTTP, Docker and npm encode."""

    def decode(word: re.Match[str]) -> str:
        with suppress(ValueError):
            return b64decode(word[0]).decode("ascii")
        return word[0]

    return re.sub(r"(?<![\w-])[A-Za-z0-9+/]{12,}=*", decode, text)
