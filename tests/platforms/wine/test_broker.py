"""`run --broker` on Windows: Windows' Python is the client, and the servers are on loopback."""

import ssl
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.detection.login import Login
from harness.brokered import DATABASE, TOKEN, Services
from harness.platforms.windows_broker import WindowsBrokerProject, drop_wine_notices
from harness.platforms.wine import Wine
from harness.servers.ports import free_ports
from harness.servers.postgres import Postgres
from harness.servers.web_server import WebServer

pytestmark = pytest.mark.long  # Windows starts slowly

CLIENT = """\
import json, os, subprocess, sys, urllib.error, urllib.request
API, FW = os.environ['API'], [sys.executable, '-m', 'factorywager']
def get(url, name='GITHUB_TOKEN'):
    request = urllib.request.Request(url, headers={'Authorization': f'Bearer {os.environ[name]}'})
    try:
        with urllib.request.urlopen(request, timeout=60) as answer: return [answer.status, answer.read().decode()]
    except urllib.error.HTTPError as error: return [error.code, error.read().decode()]
    except urllib.error.URLError as error: return [None, str(error.reason)]
def say(*values): print(json.dumps(values), flush=True)
"""
ADA = [200, '{"login": "ada"}']


@pytest.fixture
def shop(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[WindowsBrokerProject]:
    services = Services(tmp_path)
    try:
        shop = WindowsBrokerProject(wine, tmp_path, monkeypatch, services)
        yield shop
        assert shop.list_temporary_files() == []
    finally:
        services.stop()


def _said(shop: WindowsBrokerProject, code: str, *options: str, **env: str) -> list:
    return shop.behind(CLIENT + code, *options, env=env).json()


def test_broker_injects_the_token_while_clients_see_only_a_placeholder(shop: WindowsBrokerProject) -> None:
    shop.fw("audit on")
    code = (
        "import httpx\n"
        "answer = httpx.get(f'{API}/user', auth=('me', os.environ['GITHUB_TOKEN']))\n"
        "say(get(f'{API}/user'), [answer.status_code, answer.text], get(f'{API}/orgs'), dict(os.environ))\n"
        "sys.exit(42)\n"
    )
    done = shop.behind(CLIENT + code, status=42)
    by_urllib, by_httpx, rejected, environment = done.json()
    assert by_urllib == by_httpx == ADA
    assert rejected[0] == 403
    assert rejected[1].endswith(
        f'factorywager agent rule add GITHUB_TOKEN "GET {shop.host}/orgs"\n'
    )  # cmd.exe's quotes
    assert shop.services.seen == [("GET", shop.host, "/user")] * 2
    assert environment["GITHUB_TOKEN"].startswith("ghp_")
    assert [value for value in (TOKEN, DATABASE) if value in done.output] == []
    first, *_, last = drop_wine_notices(done.err).splitlines()
    assert first == "python.exe gets placeholders for GITHUB_TOKEN and STRIPE_KEY"
    assert last == "python.exe is not sandboxed and can still read the store directly"
    rules = shop.fw("rule list").text
    assert "used twice" in rules
    assert "blocked once" in rules
    assert f"run python.exe ({shop.host}, 2 requests)" in shop.fw("audit show").text
    shop.fw("audit verify")
    assert [path for path in shop.local.rglob("*") if path.is_file() and TOKEN.encode() in path.read_bytes()] == []


def test_broker_uses_a_value_stored_during_the_run_and_blocks_get(shop: WindowsBrokerProject) -> None:
    code = (
        "before = get(f'{API}/charges', 'STRIPE_KEY')\n"
        "subprocess.run([*FW, 'set', 'stripe-key'], input=os.environ['LATER'].encode(), check=True)\n"
        "asked = subprocess.run([*FW, 'get', 'stripe-key'], capture_output=True, text=True)\n"
        "say(before, get(f'{API}/charges', 'STRIPE_KEY'), asked.stdout, asked.stderr)\n"
    )
    shop.services.value = "made-up-later-aZ93"
    before, after, out, err = _said(shop, code, LATER=shop.services.value)
    assert before[0] == 403
    assert "is not stored yet" in before[1]
    assert after == ADA
    assert out == ""
    assert "is disabled under `factorywager agent run`" in err


def test_other_hosts_are_tunneled_or_rejected_and_plain_http_gets_no_value(shop: WindowsBrokerProject) -> None:
    def reply(connection) -> None:
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok")

    listed, unlisted = (WebServer(reply, shop.services.authority.server()) for _ in range(2))
    plain, (closed,) = WebServer(reply), free_ports(1)
    urls = [listed.url, plain.url, unlisted.url, f"https://127.0.0.1:{closed}"]
    try:
        shop.extend(f'[agents]\nothers = "refuse"\nhosts = ["127.0.0.1:{listed.port}", "127.0.0.1:{closed}"]\n')
        tunneled, direct, rejected, unreachable = _said(shop, f"say(*map(get, {urls!r}))")
    finally:
        for server in (listed, unlisted, plain):
            server.stop()
    assert tunneled == direct == [200, "ok"]
    assert [TOKEN.encode() in request for request in (*listed.requests, *plain.requests)] == [False, False]
    assert rejected[0] == 403
    assert "rule add GITHUB_TOKEN" in rejected[1]
    assert unlisted.connections == 0
    assert "cannot connect to 127.0.0.1: " in unreachable[1]
    assert "refused" in unreachable[1]


def test_broker_ca_bundle_has_windows_trusted_roots_and_no_unix_ca_files(shop: WindowsBrokerProject) -> None:
    company = ssl.PEM_cert_to_DER_cert(shop.services.authority.file.read_text())
    install = (
        "import ctypes, sys\n"
        "crypt, der = ctypes.windll.crypt32, bytes.fromhex(sys.argv[1])\n"
        "crypt.CertOpenSystemStoreW.restype = ctypes.c_void_p\n"
        "store = ctypes.c_void_p(crypt.CertOpenSystemStoreW(None, sys.argv[2]))\n"
        "assert crypt.CertAddEncodedCertificateToStore(store, 1, der, len(der), 3, None), ctypes.WinError()\n"
        "crypt.CertCloseStore(store, 0)\n"
    )
    del shop.env["SSL_CERT_FILE"]
    code = (
        "import ssl\n"
        "from factorywager.addons.broker.environment import collect_ca_bundle\n"
        "bundle = open(os.environ['NODE_EXTRA_CA_CERTS']).read()\n"
        f"say(get(f'{{API}}/user'), {ssl.DER_cert_to_PEM_cert(company)!r} in bundle, 'KEY-' in bundle)\n"
        "assert collect_ca_bundle({}).paths == []\n"  # Wine's drive Z: has /etc/ssl
    )
    for store, is_trusted in (("CA", False), ("ROOT", True), ("Disallowed", False)):
        done = shop.wine.python("-c", install, company.hex(), store)
        assert done.status == 0, done
        answer, is_in_bundle, has_key = _said(shop, code)
        assert answer[0] == (200 if is_trusted else 502), store
        assert is_in_bundle == is_trusted, store
        assert has_key is False, store


def test_broker_replaces_existing_proxy_variables_case_insensitively(shop: WindowsBrokerProject) -> None:
    (shop.directory / "other.env").write_text("Https_Proxy=http://127.0.0.1:1\nNo_Proxy=example.test\nGrpc_Proxy=x\n")
    code = (
        "names = subprocess.run('set', shell=True, capture_output=True).stdout.decode('latin-1').upper().splitlines()\n"
        "names = [line.partition('=')[0] for line in names]\n"
        "say(get(f'{API}/user'), sorted(name for name in names if name.endswith('_PROXY')))\n"
    )
    assert _said(shop, code, "--env-file", "other.env") == [ADA, ["HTTPS_PROXY", "NODE_USE_ENV_PROXY", "NO_PROXY"]]


def test_broker_works_with_mask_and_watch(shop: WindowsBrokerProject) -> None:
    code = "say(get(f'{API}/user'), os.environ['DATABASE_URL'])"
    assert _said(shop, code, "--mask", "--watch", "--give", "database_url") == [ADA, "[masked:DATABASE_URL]"]


def test_clients_that_reset_do_not_stop_the_broker_or_show_in_the_output(shop: WindowsBrokerProject) -> None:
    code = (
        "import socket, struct\n"
        "place = '127.0.0.1', int(os.environ['HTTPS_PROXY'].rpartition(':')[2])\n"
        "for _ in range(50):\n"
        "    with socket.create_connection(place) as client:\n"
        "        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('hh', 1, 0))\n"
        "kept = [socket.create_connection(place) for _ in range(600)]\n"  # select() takes 512
        "say(get(f'{API}/user'))\n"
    )
    done = shop.behind(CLIENT + code, "--quiet")
    assert done.json() == [ADA]
    assert drop_wine_notices(done.err) == ""


def test_broker_ca_bundle_file_is_deleted_when_run_is_killed(shop: WindowsBrokerProject) -> None:
    program = "import os, sys; print(os.environ['SSL_CERT_FILE'], flush=True); sys.stdin.read()"
    code = (
        "run = start(stdin=PIPE, stdout=PIPE)\n"
        "path = run.stdout.readline().decode().strip()\n"
        "print(os.path.exists(path))\n"
        "run.kill()\n"
        "print(eventually(lambda: not os.path.exists(os.path.dirname(path))))\n"
    )
    assert shop.drive(code, "run", "--broker", "--", *shop.script(program)).split() == ["True", "True"]


def test_broker_run_that_fails_before_starting_the_command_leaves_no_temporary_file(shop: WindowsBrokerProject) -> None:
    shop.fw("run --broker -- no-such-command", status=127)
    done = shop.behind("", env={"HTTPS_PROXY": "socks5://127.0.0.1:1"}, status=2)
    assert "unsupported proxy URL in HTTPS_PROXY" in done.err, done
    done = shop.behind("print('started')", "--contain", status=17)
    assert done.out == b""
    assert "the sandbox is only available on Linux" in done.err
    assert "WSL 2" in done.err


@pytest.mark.xdist_group("postgres")
def test_a_database_url_leads_to_postgresql_through_the_broker(shop: WindowsBrokerProject) -> None:
    """The client writes the protocol's messages itself, since the Windows Python has no driver."""
    app, postgres = Login("app", "made-up-app-4Xd7"), Postgres()
    code = (
        "import socket, urllib.parse\n"
        "from factorywager.addons.databases.postgresql import messages\n"
        "url = urllib.parse.urlsplit(os.environ['DATABASE_URL'])\n"
        "def sized(body): return (len(body) + 4).to_bytes(4, 'big') + body\n"
        "with socket.create_connection((url.hostname, url.port), 60) as client:\n"
        "    client.sendall(sized(b'\\0\\3\\0\\0user\\0app\\0database\\0postgres\\0\\0'))\n"
        "    client.recv(100)\n"
        "    client.sendall(b'p' + sized(url.password.encode() + b'\\0'))\n"
        "    begun = b''\n"
        "    while not begun.endswith(b'Z' + sized(b'I')): begun += client.recv(4096) or sys.exit(begun)\n"
        "    text = \"select current_user || ' tls=' || ssl from pg_stat_ssl where pid = pg_backend_pid()\"\n"
        "    client.sendall(messages.query(text) + b'X' + sized(b''))\n"
        "    say(url.geturl(), client.makefile('rb').read().decode('latin-1'))\n"
    )
    try:
        postgres.query(f"create role app login password '{app.password}'")
        url = f"{postgres.url(app)}?sslmode=verify-full&sslrootcert={shop.wine.path(postgres.authority.file)}"
        shop.fw("set database-url --yes", stdin=url)
        shop.extend(f'requests = ["127.0.0.1:{postgres.port}"]\n')
        given, answer = _said(shop, code)
    finally:
        postgres.stop()
    assert app.password not in given
    assert "app tls=true" in answer
