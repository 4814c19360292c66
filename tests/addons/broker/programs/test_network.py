"""The sandbox's network, with real clients on an isolated machine."""

import json
import socket
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.isolated import Isolated, send_response
from harness.parts import require
from harness.runner import Result
from harness.servers.web_server import WebServer

pytestmark = [pytest.mark.long, pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the sandbox")]

_VALUE = "made-up-9Xk2Lq7Wd4Rt8Zb1"
_MANIFEST = """\
[project]
name = "shop"

[secrets.TOKEN]
requests = ["api.example.test", "*.eu.example.test:8443"]

[agents]
hosts = ["docs.example.test", "git.example.test:22", "localhost:11434"]
"""
_CONTAINED = ("fw", "run", "--broker", "--contain", "--")
_NO_VARIABLES = 'exec env -i PATH=/usr/bin:/bin HOME=/tmp TOKEN="$TOKEN" "$@"'
_URL = "https://api.example.test/"
_CLIENTS = {
    "curl": ("client.sh", f'curl -sS -H "Authorization: $TOKEN" {_URL}'),
    "ruby": (
        "client.rb",
        f'require "net/http"; print Net::HTTP.get(URI("{_URL}"), {{"Authorization" => ENV["TOKEN"]}})',
    ),
    "php": (
        "client.php",
        f'<?php echo file_get_contents("{_URL}", false, stream_context_create(["http" => '
        '["header" => "Authorization: " . getenv("TOKEN")]]));',
    ),
    "java": (
        "Client.java",
        f'class Client {{ public static void main(String[] a) throws Exception {{ var c = java.net.URI.create("{_URL}")'
        '.toURL().openConnection(); c.setRequestProperty("Authorization", System.getenv("TOKEN"));'
        "c.getInputStream().transferTo(System.out); System.out.flush(); } }",
    ),
}


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Isolated]:
    require("bwrap", "curl")
    with Isolated(tmp_path) as made:
        made.directory = made.home / "shop"
        made.directory.mkdir()
        (made.directory / "factorywager.toml").write_text(_MANIFEST)
        made.check("fw", "set", "TOKEN", stdin=_VALUE.encode())
        made.check("fw", "allow")
        yield made


def serve_text(machine: Isolated, name: str, port: int = 443, *, tls: bool = True) -> WebServer:
    return machine.serve(name, lambda client: send_response(client, f"{name}:{port}\n".encode()), port=port, tls=tls)


def run_script(machine: Isolated, script: str) -> Result:
    """Run a script in the sandbox, without the proxy and CA variables."""
    return machine.run(*_CONTAINED, "sh", "-c", _NO_VARIABLES, "sh", "sh", "-c", script)


def allow_host(machine: Isolated, host: str) -> None:
    terminal = machine.open_terminal("fw", "rule", "add", "--host", host)
    terminal.expect("Add this rule?")
    terminal.type("y\n")
    assert terminal.end() == 0, terminal.screen


@pytest.mark.parametrize("program", _CLIENTS)
def test_http_client_in_the_sandbox_reaches_the_broker_without_proxy_or_ca_variables(
    machine: Isolated, program: str
) -> None:
    require(program)
    api = serve_text(machine, "api.example.test")
    name, source = _CLIENTS[program]
    (machine.directory / name).write_text(source)
    done = run_script(machine, f"{'sh' if program == 'curl' else program} {name}")
    assert done.out == b"api.example.test:443\n", done
    assert _VALUE.encode() in api.requests[0]


def test_node_with_a_custom_https_agent_and_dns_resolver_goes_through_the_broker(machine: Isolated) -> None:
    require("node")
    api = serve_text(machine, "api.example.test")
    script = """const https = require("https"), headers = {authorization: process.env.TOKEN};
    require("dns").resolve4("api.example.test", (error, [host]) => https.get(
        {host, headers: {...headers, host: "api.example.test"}, agent: new https.Agent()},
        answer => answer.pipe(process.stdout)))"""
    done = machine.run(*_CONTAINED, "node", "-e", script)
    assert done.out == b"api.example.test:443\n", done
    assert _VALUE.encode() in api.requests[0]


def test_allowed_ports_work_while_the_command_listens_on_them(machine: Isolated) -> None:
    require("perl")
    ruled = serve_text(machine, "a.eu.example.test", 8443)
    servers = [serve_text(machine, "docs.example.test", 80, tls=False), serve_text(machine, "docs.example.test")]
    unlisted = serve_text(machine, "docs.example.test", 8080, tls=False)
    get = 'curl -sS --cacert ca.pem -H "Authorization: $TOKEN" http://docs.example.test https://docs.example.test'
    (machine.directory / "ca.pem").write_bytes(machine.authority.file.read_bytes())
    listen = "perl -MIO::Socket -e '$s = IO::Socket::INET->new(LocalPort => 8443, Listen => 1) or die; system @ARGV'"
    done = run_script(
        machine,
        f"""{listen} curl -sS -H "Authorization: $TOKEN" https://a.eu.example.test:8443
        {get}; curl -sS http://docs.example.test:8080""",
    )
    assert done.out.decode().splitlines() == [
        "a.eu.example.test:8443",
        "docs.example.test:80",
        "docs.example.test:443",
        "factorywager: docs.example.test:8080 is not an allowed host",
        "to allow it, run: fw agent rule add --host docs.example.test:8080",
    ], done
    assert [_VALUE.encode() in each.requests[0] for each in (ruled, *servers)] == [True, False, False]
    assert unlisted.connections == 0


def test_ssh_reaches_an_allowed_port_and_gets_a_hint_for_a_blocked_one(machine: Isolated) -> None:
    require("ssh")

    def greet(listener: socket.socket) -> None:
        with listener.accept()[0] as client:
            client.sendall(b"SSH-2.0-made_up\r\n")
            client.recv(100)

    with machine.listen("git.example.test", 22) as listener:
        threading.Thread(target=greet, args=(listener,), daemon=True).start()
        done = run_script(machine, "ssh -v git.example.test 2>&1 | grep 'remote software'; ssh other.test 2>&1")
    assert b"remote software version made_up" in done.out, done
    assert b"to allow it, run: fw agent rule add --host other.test:22" in done.out


@pytest.mark.smoke
def test_sandbox_reaches_only_the_localhost_ports_listed_in_the_manifest(machine: Isolated) -> None:
    serve_text(machine, "localhost", 11434, tls=False)
    other = serve_text(machine, "localhost", 11435, tls=False)
    urls = "http://localhost:11434 http://127.0.0.1:11434 'http://[::1]:11434' http://localhost:11435"
    done = machine.run(
        *_CONTAINED, "sh", "-c", f"curl -sS {urls}; curl --noproxy '' -x $HTTPS_PROXY http://localhost:11435"
    )
    assert done.out.decode().splitlines()[:4] == [
        *["localhost:11434"] * 3,
        "factorywager: localhost:11435 is not an allowed host",
    ], done
    assert other.connections == 0


@pytest.mark.smoke
def test_blocked_host_is_reported_to_the_client_in_the_exit_summary_and_in_rule_list(machine: Isolated) -> None:
    blocked = serve_text(machine, "blocked.test")
    script = "curl -sS https://blocked.test; curl -sS --noproxy '*' https://blocked.test https://$TOKEN.leak.test"
    done = machine.run(*_CONTAINED, "sh", "-c", script)
    assert done.out.decode().count("to allow it, run: fw agent rule add --host blocked.test\n") == 2, done
    assert "the sandbox blocked blocked.test; to allow it, run: fw agent rule add --host blocked.test" in done.err
    hosts = json.loads(machine.check("fw", "rule", "list", "--json"))["hosts"]
    assert {each["host"]: each["blocked"] for each in hosts if not each["listed"]} == {
        "blocked.test": 2,
        "*.leak.test": 1,
    }
    assert blocked.connections == 0


@pytest.mark.parametrize("options", [["--contain"], []])
def test_host_allowed_while_the_command_runs_is_reachable_without_a_restart(
    machine: Isolated, options: list[str]
) -> None:
    with (machine.directory / "factorywager.toml").open("a") as file:
        file.write('others = "refuse"\n')
    machine.check("fw", "allow")
    serve_text(machine, "new.test")
    serve_text(machine, "localhost", 9000, tls=False)
    local = "curl -s --retry 20 --retry-connrefused http://localhost:9000"
    script = f"curl -sS https://new.test; read -r line; curl -sS https://new.test; {local}"
    terminal = machine.open_terminal("fw", "run", "--broker", *options, "--", "sh", "-c", script)
    terminal.expect("fw agent rule add --host new.test")
    allow_host(machine, "new.test")
    allow_host(machine, "localhost:9000")
    terminal.type("\n")
    terminal.expect("new.test:443")
    terminal.expect("localhost:9000")
    assert terminal.end() == 0
    assert "the sandbox blocked" not in terminal.screen
    assert "blocked" not in machine.check("fw", "rule", "list")


def test_direct_connections_go_through_the_company_proxy(machine: Isolated) -> None:
    proxy = machine.serve("proxy.test", lambda client: send_response(client, b"no", 503), port=3128, tls=False)
    variables = dict.fromkeys(("HTTPS_PROXY", "HTTP_PROXY"), "http://proxy.test:3128")
    script = """curl -s --noproxy '*' -H 'Host: other.test' http://docs.example.test/a https://docs.example.test
    curl -s --request-target @other.test/ http://docs.example.test"""
    done = machine.run(*_CONTAINED, "sh", "-c", script, env=variables)
    assert [each.split(b"\r\n")[:2] for each in proxy.requests] == [
        [b"GET http://docs.example.test/a HTTP/1.1", b"Host: docs.example.test"],
        [b"CONNECT docs.example.test:443 HTTP/1.1", b"Host: docs.example.test:443"],
    ]
    assert b"did not connect to docs.example.test: 503" in done.out


def test_without_nftables_the_proxy_and_local_ports_still_work(machine: Isolated) -> None:
    serve_text(machine, "api.example.test")
    serve_text(machine, "localhost", 11434, tls=False)
    # A mock: the kernel is asked for a netlink protocol that it does not have.
    code = "import factorywager.addons.broker.sandbox_network.redirection as it; it._NETFILTER = 31; "
    code += "import factorywager.cli.main as main"
    command = ["curl", "-sS", _URL, "http://localhost:11434"]
    done = machine.run(sys.executable, "-c", f"{code}; main.program()", *_CONTAINED[1:], *command)
    assert done.out.split() == [b"api.example.test:443", b"localhost:11434"], done
    assert "nftables is not available" in done.err
