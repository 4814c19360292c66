"""Real clients authenticate with a placeholder, and each shows the broker's rejection to the user."""

import sys
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final, NamedTuple

import grpc
import pytest

from harness.brokered import TOKEN, BrokerProject
from harness.parts import require, require_package
from harness.servers.postgres import ADMIN, Postgres
from harness.servers.web_server import Authority
from harness.terminal import at_terminal

pytestmark = pytest.mark.long

_MISSING: Final = "no rule allows GITHUB_TOKEN in this request: "
_FETCH: Final = """\
const headers = {authorization: `Bearer ${process.env.GITHUB_TOKEN}`}
const answer = await fetch('https://api.example.test/PATH', {headers})
console.log(await answer.text())
process.exit(answer.ok ? 0 : 1)
"""
_HEADERS: Final = 'headers = {"Authorization": "Bearer " + __import__("os").environ["GITHUB_TOKEN"]}\n'
_HTTPX: Final = """\
import httpx
httpx.get("https://api.example.test/PATH", headers=headers).raise_for_status()
"""
_AIOHTTP: Final = """\
import aiohttp, asyncio
async def ask():
    async with aiohttp.ClientSession(trust_env=True, headers=headers) as session:
        async with session.get("https://api.example.test/PATH") as answer:
            answer.raise_for_status()
asyncio.run(ask())
"""
_REQUESTS: Final = """\
import requests
answer = requests.get("https://api.example.test/PATH", headers=headers)
answer.raise_for_status()
"""
_URLLIB: Final = """\
import urllib.request
urllib.request.urlopen(urllib.request.Request("https://api.example.test/PATH", headers=headers))
"""
_NPMRC: Final = """\
registry=https://packages.example.test/PATH/npm/
//packages.example.test/:_authToken=${GITHUB_TOKEN}
"""


class Client(NamedTuple):
    """
    Attributes:
        line: for `sh`, with PATH in it.
        paths: one that a rule allows, and one that none does.
        program: where that is not a package of the tests.
        files: that it reads, with PATH in them.
        shown: what a person sees of the refusal.
    """

    line: str
    paths: tuple[str, str] = ("user", "orgs")
    program: str = ""
    files: Mapping[str, str] = {}
    shown: str = _MISSING


_INDEX: Final = ("allowed", "other")
_OF_INDEX: Final = '--index-url "https://x:$GITHUB_TOKEN@packages.example.test/PATH/simple" demo-package'
_CLIENTS: Final = {
    "curl": Client(
        'curl -sS --fail-with-body -H "Authorization: Bearer $GITHUB_TOKEN" https://api.example.test/PATH',
        program="curl",
    ),
    "gh": Client("GH_ENTERPRISE_TOKEN=$GITHUB_TOKEN gh api /PATH --hostname api.example.test", program="gh"),
    "git": Client('git clone "https://x:$GITHUB_TOKEN@api.example.test/team/PATH.git"', ("r", "other"), program="git"),
    "pip": Client(
        f"python -m pip download --no-deps --retries 0 {_OF_INDEX}", _INDEX, shown="No matching distribution"
    ),
    "uv": Client(
        f"echo demo-package > r.in; uv pip compile --no-cache {_OF_INDEX.replace('demo-package', 'r.in')}",
        _INDEX,
        shown="returned a 403 Forbidden",
    ),
    "npm": Client("npm view demo-package --fetch-retries 0", _INDEX, files={".npmrc": _NPMRC}),
    "Node": Client("node fetch.mjs", files={"fetch.mjs": _FETCH}),
    "Bun": Client("bun fetch.mjs", files={"fetch.mjs": _FETCH}),
    "requests": Client("python ask.py", files={"ask.py": _HEADERS + _REQUESTS}),
    "httpx": Client("python ask.py", files={"ask.py": _HEADERS + _HTTPX}),
    "httpx2": Client("python ask.py", files={"ask.py": _HEADERS + _HTTPX.replace("httpx", "httpx2")}),
    "aiohttp": Client("python ask.py", files={"ask.py": _HEADERS + _AIOHTTP}),
    "urllib": Client("python ask.py", files={"ask.py": _HEADERS + _URLLIB}),
}


@pytest.mark.parametrize("name", _CLIENTS)
def test_client_works_with_a_placeholder_and_shows_rejections(name: str, shop: BrokerProject) -> None:
    client = _CLIENTS[name]
    require(*filter(None, [client.program]))
    if "ask.py" in client.files:
        require_package(name)
    env = {"GIT_TERMINAL_PROMPT": "0", "PIP_FIND_LINKS": ""}
    said = []
    for path, is_allowed in zip(client.paths, (True, False), strict=True):
        for file, text in client.files.items():
            (shop.directory / file).write_text(text.replace("PATH", path))
        shop.services.seen.clear()
        status = 0 if is_allowed else range(1, 256)  # each client has its own
        done = shop.behind("sh", "-c", client.line.replace("PATH", path), env=env, status=status)
        shown = done.output
        assert bool(shop.services.seen) == is_allowed, shown
        assert TOKEN not in shown
        said.append(shown)
    assert client.shown in " ".join(said[1].replace("remote: ", "").split()), said[1]


def test_grpc_works_with_a_placeholder_and_shows_rejections(shop: BrokerProject) -> None:
    (shop.directory / "ask.py").write_text("""\
import os, sys, grpc
with grpc.secure_channel("grpc.example.test:443", grpc.ssl_channel_credentials()) as channel:
    token = ("authorization", "Bearer " + os.environ["GITHUB_TOKEN"])
    print(channel.unary_unary(sys.argv[1])(b"hello", metadata=[token], timeout=60).decode())
""")
    project = shop.directory / "factorywager.toml"
    project.write_text(project.read_text().replace('"GET api.example.test/user",', '"grpc.example.test/a.B/*",'))
    shop.fw("allow")
    seen = []

    class Handler(grpc.GenericRpcHandler):
        def service(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler:
            seen.append((details.method, dict(details.invocation_metadata)["authorization"]))
            return grpc.unary_unary_rpc_method_handler(lambda request, _: request + b" to you")

    certificate, key = (Path(path).read_bytes() for path in shop.services.authority.issue("grpc.example.test"))
    server = grpc.server(ThreadPoolExecutor(2), handlers=[Handler()])
    port = server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials([(key, certificate)]))
    shop.places["grpc.example.test"] = port
    server.start()
    try:
        allowed = shop.behind(sys.executable, "ask.py", "/a.B/Greet")
        refused = shop.behind(sys.executable, "ask.py", "/a.C/Greet", status=1)
    finally:
        server.stop(None).wait()
    assert allowed.out == b"hello to you\n", allowed.err
    assert f"{_MISSING}POST grpc.example.test/a.C/Greet" in refused.err
    assert seen == [("/a.B/Greet", f"Bearer {TOKEN}")]


def test_psql_logs_in_with_a_placeholder_url(shop: BrokerProject) -> None:
    require("psql", "bwrap")
    postgres = Postgres()
    try:
        place = f"127.0.0.1:{postgres.port}"
        shop.places[place] = postgres.port
        shop.fw("set DATABASE_URL --yes", stdin=postgres.url(ADMIN))
        terminal = at_terminal(shop, "rule", "add", "DATABASE_URL")
        terminal.expect(f'+ requests = ["{place}"]\nAdd this rule? [y/N]')
        terminal.type("y\n")
        assert terminal.end() == 0
        words = ("sh", "-c", 'psql "$DATABASE_URL" -XAtc "select current_user"; echo "$DATABASE_URL"')
        runs = [shop.behind(*words, options=options) for options in ((), ("--contain",))]
    finally:
        postgres.stop()
    for done in runs:
        user, url = done.out.decode().splitlines()
        assert user == ADMIN.user, done.err
        assert ADMIN.password not in url
        assert place not in url


@pytest.mark.parametrize(
    ("options", "settings"),
    [("", "PGSSLMODE=verify-full\nPGSSLROOTCERT=ca.pem\n"), ("?sslmode=require&sslrootcert=ca.pem", "")],
    ids=["environment", "url"],
)
def test_broker_verifies_the_database_with_the_commands_tls_settings(
    shop: BrokerProject, options: str, settings: str
) -> None:
    require("psql")
    postgres = Postgres()
    try:
        place = f"127.0.0.1:{postgres.port}"
        shop.places[place] = postgres.port
        shop.fw("set DATABASE_URL --yes", stdin=f"{postgres.url(ADMIN)}{options}")
        terminal = at_terminal(shop, "rule", "add", "DATABASE_URL")
        terminal.expect("Add this rule? [y/N]")
        terminal.type("y\n")
        assert terminal.end() == 0
        runs = []
        for ca, status in ((postgres.authority.file, 0), (Authority(shop.directory, "other").file, 2)):
            (shop.directory / "ca.pem").write_bytes(ca.read_bytes())
            (shop.directory / ".env").write_text(settings)
            words = ("sh", "-c", 'psql "$DATABASE_URL" -XAtc "select 1"')
            runs.append(shop.behind(*words, options=("--env-file", ".env"), status=status))
    finally:
        postgres.stop()
    assert runs[0].out == b"1\n", runs[0].err
    assert runs[1].out == b""
    assert "is not trusted" in runs[1].err


def test_boto3_gets_an_error_if_the_broker_cannot_re_sign_its_request(shop: BrokerProject) -> None:
    program = """\
import os, boto3
keys = {"aws_access_key_id": os.environ["GITHUB_TOKEN"], "aws_secret_access_key": "made-up", "region_name": "eu-1"}
boto3.client("secretsmanager", endpoint_url="https://api.example.test", **keys).list_secrets()
"""
    done = shop.behind(sys.executable, "-c", program, status=1)
    assert "the broker cannot re-sign this kind of AWS request; use a lease with --give instead" in done.err
    assert shop.services.seen == []
