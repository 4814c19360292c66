"""Real SDKs and HTTP clients behind the broker.  These tests produce the table of clients in docs/reference/agents.md.

The server is reachable without the broker too, so a client that bypasses it sends the placeholder and gets a 401.
"""

import base64
import json
import re
import socket
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

import pytest

from factorywager.addons.broker.runtimes import DIRECTORY
from harness.brokered import _WHEEL, _wheel
from harness.conda import install_programs
from harness.isolated import Isolated, send_response
from harness.pages.client_table import SDKS, ClientTable
from harness.parts import require
from harness.process import eventually
from harness.servers.web_server import WebServer

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("sdks")]

_HOST: Final = "api.example.test"
_URL: Final = f"https://{_HOST}"
_KEY: Final = "9f3c5a7e" * 4  # in every value, so the server can tell a value from its placeholder
_VALUES: Final = {
    "TOKEN": (f"sk_test_{_KEY}", _HOST),
    "SID": ("AC" + "4d1b8e60" * 4, f"{_HOST}/2010-04-01/Accounts/{{secret}}/**"),
    "AWS_ACCESS_KEY_ID": ("AKIAMADEUP234567ABCD", _HOST),
    "AWS_SECRET_ACCESS_KEY": (f"made/up+{_KEY}", _HOST),
    "WEBHOOK": (f"{_URL}/services/T04MADEUP/B07MADEUP99/{_KEY}", f"POST {_HOST}"),
    "DSN": (f"https://{_KEY}@{_HOST}/4507654321", _HOST),
    "BOT": (f"7204518396:AAx{_KEY}", f"{_HOST}/bot{{secret}}/*"),
}
_STS: Final = (
    b"<GetCallerIdentityResponse><GetCallerIdentityResult></GetCallerIdentityResult></GetCallerIdentityResponse>"
)


class Client(NamedTuple):
    """
    Attributes:
        command: for `sh`; it runs `source`, which is in the file `client`.
        setting: what the page says it needs.
        fix: applies the setting, as a replacement in the source or the command.
    """

    command: str
    source: str = ""
    setting: str = ""
    fix: tuple[str, str] = ("", "")


def _python(source: str, setting: str = "", fix: tuple[str, str] = ("", "")) -> Client:
    start = f"import os\nurl, token = '{_URL}', os.environ['TOKEN']\nheaders = {{'Authorization': token}}\n"
    return Client("python client", start + source, setting, fix)


def _node(source: str, kind: str = "commonjs") -> Client:
    """It must succeed on every version."""
    return Client(f"for n in 20 22 24 26; do node$n --input-type={kind} < client || exit; done", source)


_FETCH: Final = f"if (!(await fetch('{_URL}', {{headers: {{authorization: process.env.TOKEN}}}})).ok) process.exit(1)"
_PROXY_HEADERS: Final = 'proxy_headers=make_headers(proxy_basic_auth=parse_url(os.environ["HTTPS_PROXY"]).auth)'
_INDEX: Final = f'--index-url "https://x:$TOKEN@{_HOST}/simple"'
_CLIENTS: Final = {
    "curl": Client(f'curl -fsS "{_URL}/bot$BOT/getMe"'),
    "gh": Client(f"GH_ENTERPRISE_TOKEN=$TOKEN gh api /user --hostname {_HOST}"),
    "git": Client(f'git ls-remote "https://x:$TOKEN@{_HOST}/r.git"'),
    "npm": Client(f'npm whoami --no-update-notifier --registry {_URL} "--//{_HOST}/:_authToken=$TOKEN"'),
    "pip": Client(
        f"python -m pip download --disable-pip-version-check --no-cache-dir --retries 0 {_INDEX} demo-package"
    ),
    "uv": Client(f"uv pip compile --no-cache {_INDEX} - < client", "demo-package"),
    "Bun: `fetch`": Client("bun - < client", _FETCH),
    "Node: `fetch`": _node(_FETCH, "module"),
    "Node: `stripe`": _node(f"require('stripe')(process.env.TOKEN, {{host: '{_HOST}'}}).balance.retrieve()"),
    "Node: `twilio`": _node(f"""\
const client = require('twilio')(process.env.SID, process.env.TOKEN)
client.api.baseUrl = '{_URL}'
client.messages.create({{to: '+15005550006', from: '+15005550001', body: 'hello'}})"""),
    "Node: AWS SDK v3": _node(
        f"""\
import {{STS}} from '@aws-sdk/client-sts'
await new STS({{region: 'eu-central-1', endpoint: '{_URL}', maxAttempts: 1}}).getCallerIdentity()""",
        "module",
    ),
    "Node: `@slack/webhook`": _node("new (require('@slack/webhook').IncomingWebhook)(process.env.WEBHOOK).send('hi')"),
    "Python: `urllib`": _python("from urllib.request import *\nurlopen(Request(url, headers=headers))"),
    "Python: `requests`": _python("import requests\nrequests.get(url, headers=headers).raise_for_status()"),
    "Python: `httpx`": _python("import httpx\nhttpx.get(url, headers=headers).raise_for_status()"),
    "Python: `boto3`": _python(
        "import boto3\nboto3.client('sts', region_name='eu-central-1', endpoint_url=url).get_caller_identity()"
    ),
    "Python: `slack_sdk`": _python(
        "import slack_sdk\nassert slack_sdk.WebhookClient(os.environ['WEBHOOK']).send(text='hi').status_code == 200"
    ),
    "Python: `sentry_sdk`": _python(
        """\
import sentry_sdk
from urllib3.util import make_headers, parse_url
sentry_sdk.init(os.environ['DSN'], default_integrations=False)
sentry_sdk.capture_message('hello')
sentry_sdk.flush(60)""",
        f"`init({_PROXY_HEADERS})`, from `urllib3.util`",
        ("=False", f"=False, {_PROXY_HEADERS}"),
    ),
    "Python: `stripe`": _python(
        "import stripe\nstripe.api_base = url\n#\nstripe.Balance.retrieve(api_key=token)",
        '`stripe.ca_bundle_path = os.environ["SSL_CERT_FILE"]`',
        ("#", 'stripe.ca_bundle_path = os.environ["SSL_CERT_FILE"]'),
    ),
    "Python: `aiohttp`": _python(
        """\
import aiohttp, asyncio
async def ask():
    async with aiohttp.ClientSession() as session:
        (await session.get(url, headers=headers)).raise_for_status()
asyncio.run(ask())""",
        "`ClientSession(trust_env=True)`",
        ("ClientSession()", "ClientSession(trust_env=True)"),
    ),
    "Python: `urllib3`": _python(
        """\
from urllib3 import PoolManager, ProxyManager, make_headers, util
proxy = util.parse_url(os.environ['HTTPS_PROXY'])
assert PoolManager().request('GET', url, headers=headers).status == 200""",
        "a `ProxyManager` for `HTTPS_PROXY`, with its login in `proxy_headers`",
        ("PoolManager()", "ProxyManager(proxy.url, proxy_headers=make_headers(proxy_basic_auth=proxy.auth))"),
    ),
    "PHP: curl, which Guzzle uses": Client(
        "php client",
        f"""<?php $c = curl_init('{_URL}');
curl_setopt_array($c, [CURLOPT_HTTPHEADER => ['Authorization: ' . getenv('TOKEN')], CURLOPT_FAILONERROR => true]);
if (!curl_exec($c)) {{ echo curl_error($c); exit(1); }}""",
    ),
    "PHP: streams": Client(
        "php client",
        f"""<?php $context = stream_context_create(['http' => ['header' => 'Authorization: ' . getenv('TOKEN')]]);
exit(file_get_contents('{_URL}', false, $context) ? 0 : 1);""",
    ),
    "Ruby: `Net::HTTP`": Client(
        "ruby client",
        f"""require 'net/http'
def IPSocket.getaddress(_) = raise(SocketError)  # Ruby uses no proxy for our name, which is on loopback
Net::HTTP.get_response(URI('{_URL}'), 'Authorization' => ENV['TOKEN']).value""",
        "`http_proxy=$HTTPS_PROXY` in its environment",
        ("ruby client", "http_proxy=$HTTPS_PROXY ruby client"),
    ),
    "Java: `HttpsURLConnection`": Client(
        "java -XX:TieredStopAtLevel=1 --source 11 client",
        f"""class Client {{ public static void main(String[] arguments) throws Exception {{
    var connection = java.net.URI.create("{_URL}").toURL().openConnection();
    connection.setRequestProperty("Authorization", System.getenv("TOKEN"));
    connection.getInputStream();
}} }}""",
    ),
}


def _has_value(request: bytes) -> bool:
    """Whether the request has a real value, or an AWS signature for the real key id (test_aws.py checks those)."""
    login = re.search(rb"(?im)^authorization: basic (\S+)", request)
    text = (request + (base64.b64decode(login[1]) if login else b"")).decode("latin-1")
    if "/Accounts/" in text and text.count(_VALUES["SID"][0]) != 2:  # in the path and in the login
        return False
    return _KEY in text or _VALUES["AWS_ACCESS_KEY_ID"][0] in text


def _answer(connection: socket.socket, request: bytes) -> None:
    path = request.split()[1].decode()
    if not _has_value(request):
        connection.sendall(b'HTTP/1.1 401 X\r\nWWW-Authenticate: Basic realm="r"\r\nContent-Length: 2\r\n\r\n{}')
    elif b"GetCallerIdentity" in request:
        send_response(connection, _STS, kind="text/xml")
    elif "/info/refs" in path:
        send_response(
            connection, b"001e# service=git-upload-pack\n00000000", kind="application/x-git-upload-pack-advertisement"
        )
    elif path.endswith(".whl"):
        send_response(connection, b"" if request.startswith(b"HEAD") else _wheel(), kind="application/octet-stream")
    elif path.startswith("/simple/"):
        send_response(connection, f'<a href="{_WHEEL}">{_WHEEL}</a>'.encode(), kind="text/html")
    else:
        send_response(connection, b'{"username": "ada"}')


class Project(NamedTuple):
    machine: Isolated
    server: WebServer


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Project]:
    require("bwrap", "curl", "gh", "git", "java", "php", "ruby")
    with Isolated(tmp_path_factory.mktemp("sdks")) as machine:
        server = machine.serve(_HOST, lambda connection: _answer(connection, server.own.request))
        machine.directory = machine.home / "shop"
        programs = machine.directory / "bin"
        programs.mkdir(parents=True)
        nodes = {version: install_programs(f"node{version}") for version in (20, 22, 24, 26)}
        for version, directory in nodes.items():
            (programs / f"node{version}").symlink_to(directory / "node")
        (machine.directory / "node_modules").symlink_to(SDKS)
        machine.env["PIP_CONFIG_FILE"] = "/dev/null"
        machine.env["PATH"] += f":{programs}"
        shown = [SDKS, sys.prefix, Path(sys.base_prefix), *(each.parent for each in nodes.values())]
        manifest = (
            f"[project]\nname = 'shop'\n[agents]\nfiles = {[f'{each}:ro' for each in shown if str(each) != '/usr']}\n"
        )
        manifest += "".join(f"[secrets.{name}]\nrequests = ['{rule}']\n" for name, (_, rule) in _VALUES.items())
        (machine.directory / "factorywager.toml").write_text(manifest)
        for name, (value, _) in _VALUES.items():
            machine.check("fw", "set", name, stdin=value.encode())
        machine.check("fw", "allow")
        yield Project(machine, server)


@pytest.mark.parametrize("name", _CLIENTS)
def test_sdk_works_through_the_broker_as_the_documented_client_table_states(
    name: str, project: Project, client_table: ClientTable
) -> None:
    client, (machine, server) = _CLIENTS[name], project

    def attempt(options: Sequence[str], is_fixed: bool) -> str:
        fix = client.fix if is_fixed else ("", "")
        (machine.directory / "client").write_text(client.source.replace(*fix))
        server.requests.clear()
        done = machine.run("fw", "run", "--broker", *options, "--", "sh", "-c", client.command.replace(*fix))
        output = done.out.decode() + done.err
        assert _KEY not in output
        return "" if done.status == 0 and any(map(_has_value, server.requests)) else f"{done.status}: {output[-900:]}"

    client_table.check_client(name, attempt, client.setting)


def test_rule_list_explains_a_rejected_certificate(project: Project) -> None:
    machine, client = project.machine, _CLIENTS["Python: `stripe`"]
    state = {"XDG_STATE_HOME": str(machine.home / "own-state")}
    machine.check("fw", "allow", env=state)
    assert "certificate" not in machine.run("fw", "rule", "list", env=state).err
    assert machine.run("fw", "run", "--broker", "--", "python", "-c", client.source, env=state).status == 1
    cause = f"rejected the broker's certificate for {_HOST}"
    eventually(lambda: cause in machine.run("fw", "rule", "list", env=state).err, "the rejection is listed")


_AGENTS: Final = f"""\
import assert from 'node:assert'
import https from 'node:https'
import {{connect}} from 'node:tls'
import {{once}} from 'node:events'

const get = async (host, path, options) => {{
  const request = https.get({{host, path, headers: {{authorization: process.env.TOKEN}}, ...options}})
  const [response] = await once(request, 'response')
  await once(response.resume(), 'end')
  return [response.statusCode, request.reusedSocket]
}}
const agent = new https.Agent({{keepAlive: true}})
assert.deepEqual(await get('{_HOST}', '/', {{agent}}), [200, false])
await new Promise(setImmediate)
assert.deepEqual(await get('{_HOST}', '/', {{agent}}), [200, true])

// A host without a rule is reached directly.
const other = connect(443, 'other.example.test')
await once(other, 'secureConnect')
assert.equal(other.getPeerCertificate().issuer.CN, 'test-ca')
other.destroy()

// The positional form, through a named import.  Certificates are still verified, and timeouts still fire.
const idle = connect(443, '{_HOST}', {{timeout: 200}})
await Promise.all([once(idle, 'secureConnect'), once(idle, 'timeout')])
assert.match(idle.getPeerCertificate().issuer.CN, /broker/)
idle.destroy()
await assert.rejects(once(connect(443, '{_HOST}', {{servername: 'other.example.test'}}), 'secureConnect'), /altnames/)

// A large body.
const upload = https.request({{host: '{_HOST}', method: 'POST', agent, headers: {{authorization: process.env.TOKEN}}}})
const [response] = await once(upload.end(Buffer.alloc(3e6)), 'response')
assert.equal(response.resume().statusCode, 200)
assert.match(process.env.NODE_OPTIONS, /--no-deprecation/)
"""


@pytest.fixture(scope="module")
def other_host(project: Project) -> None:
    project.machine.serve("other.example.test", lambda connection: send_response(connection, b"{}"))


@pytest.mark.usefixtures("other_host")
@pytest.mark.parametrize("node", ["node20", "node22", "node24", "node26"])
def test_node_preload_script_keeps_http_agents_working_and_lets_node_exit(node: str, project: Project) -> None:
    words = ("fw", "run", "--broker", "--", node, "--input-type=module")
    project.machine.check(*words, stdin=_AGENTS.encode(), env={"NODE_OPTIONS": "--no-deprecation"})


@pytest.mark.parametrize(
    ("change", "error"), [("s/fw:/fw:x/", "407 factorywager: proxy authentication"), ("s/[0-9]*$/1/", "ECONNREFUSED")]
)
def test_node_preload_script_emits_a_broker_failure_as_the_requests_error_event(
    change: str, error: str, project: Project
) -> None:
    source = f"require('https').get('{_URL}').on('error', (error) => console.log(error.message))"
    line = f"FACTORYWAGER_BROKER=$(echo $FACTORYWAGER_BROKER | sed '{change}') node20"
    assert error in project.machine.check("fw", "run", "--broker", "--", "sh", "-c", line, stdin=source.encode())


def test_node_preload_script_loads_on_old_node_without_sync_builtin_esm_exports(project: Project) -> None:
    """A mock of Node 10, which has no `syncBuiltinESMExports`."""
    source = f"delete require('module').syncBuiltinESMExports; require({json.dumps(f'{DIRECTORY}/preload.cjs')})"
    project.machine.check("fw", "run", "--broker", "--", "env", "NODE_OPTIONS=", "node20", "-e", source)
