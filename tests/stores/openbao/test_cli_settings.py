"""`fw get` and the real `vault kv get` or `bao kv get` run in the same environment, against a real server.

The gateway and the proxy in front of the server are mocks.  Host names are resolved only by that proxy.
"""

import contextlib
import json
import os
import socket
import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.runner import Result, Status
from harness.servers.openbao import TOKEN, Development
from harness.servers.proxy import Proxy
from harness.servers.web_server import Authority, WebServer

pytestmark = pytest.mark.long

SERVICE = "com.example.settings"
VALUE = b"made-up-value"
HOST = "vault.example.test"
_FAILURES = (2, 4, 7, 10, 17)  # invalid setting, access denied, bad credentials, unavailable, TLS or proxy error


class Shell:
    """An environment with the server's address and token, in which both programs run.

    Its methods take variables without their prefix: ``ADDR`` stands for ``VAULT_ADDR`` or ``BAO_ADDR``.
    """

    def __init__(self, server: Development, command: CommandLine, cleanup: contextlib.ExitStack) -> None:
        self.server, self.command, self.cleanup = server, command, cleanup
        self.directory = command.directory
        self.config = Path.home() / f".{server.prefix.lower()}"
        self.mount = "secret"

    def run_both(self, settings: dict[str, str], status: Status = 0) -> tuple[bool, Result]:
        """Whether the CLI read the secret, and what `fw` did."""
        variables = {"ADDR": self.server.address, "TOKEN": TOKEN, **settings}
        env = {f"{self.server.prefix}_{name}": text for name, text in variables.items() if text}
        theirs = subprocess.run(
            [self.server.program, "kv", "get", "-field=value", f"{self.mount}/{SERVICE}/db"],
            env={"PATH": os.environ["PATH"], "HOME": str(Path.home()), **env},
            cwd=self.directory,
            capture_output=True,
            timeout=120,
            check=False,
        )
        ours = self.command.fw(f"--store openbao:///{self.mount} get --service {SERVICE} db", env=env, status=status)
        assert TOKEN not in ours.err
        assert "made-up" not in ours.err
        assert "Traceback" not in ours.err
        return theirs.stdout == VALUE, ours

    def accepts(self, **settings: str) -> None:
        theirs, ours = self.run_both(settings)
        assert theirs is True, ours.err
        assert ours.out.rstrip(b"\n") == VALUE, ours.err

    def rejects(self, message: str, *, cli_accepts: bool = False, **settings: str) -> None:
        theirs, ours = self.run_both(settings, status=_FAILURES)
        assert (theirs, ours.out) == (cli_accepts, b"")
        assert message.replace("PREFIX", self.server.prefix) in ours.err

    def start_gateway(self, context: ssl.SSLContext | None = None, prefix: str = "", needs: bytes = b"") -> WebServer:
        """A reverse proxy that serves the API below a prefix, to requests that contain ``needs``."""

        def forward(connection: socket.socket) -> None:
            method, _, rest = gateway.own.request.partition(b" ")
            if not rest.startswith(f"{prefix}/v1/".encode()) or needs.lower() not in rest.lower():
                status = 404 if needs.lower() in rest.lower() else 403
                connection.sendall(b"HTTP/1.1 %d X\r\nContent-Length: 6\r\n\r\n<html>" % status)
                return
            with socket.create_connection(("127.0.0.1", self.server.port)) as real:
                real.sendall(method + b" " + rest[len(prefix) :].replace(b"\r\n", b"\r\nConnection: close\r\n", 1))
                connection.sendall(b"".join(iter(lambda: real.recv(65536), b"")))

        gateway = WebServer(forward, context)
        self.cleanup.callback(gateway.stop)
        return gateway

    def start_proxy(self, target: int) -> Proxy:
        proxy = Proxy(target)
        self.cleanup.callback(proxy.stop)
        return proxy

    def write_helper(self, script: str = f"#!/bin/sh\n[ $1 = get ] && printf {TOKEN}") -> Path:
        helper = self.directory / "helper"
        helper.write_text(script)
        helper.chmod(0o700)
        self.config.write_text(f'token_helper = "{helper}"\n')
        return helper


@pytest.fixture(params=["hashicorp", "server"], ids=["vault", "bao"])
def shell(request: pytest.FixtureRequest, command: CommandLine) -> Iterator[Shell]:
    server = request.getfixturevalue(request.param)
    assert server.api("POST", f"secret/data/{SERVICE}/db", {"data": {"value": VALUE.decode()}})[0] == 200
    with contextlib.ExitStack() as cleanup:
        yield Shell(server, command, cleanup)


only_vault = pytest.mark.parametrize("shell", ["hashicorp"], indirect=True)
only_bao = pytest.mark.parametrize("shell", ["server"], indirect=True)


@pytest.mark.parametrize(
    ("address", "variable", "asked"),
    [(f"https://{HOST}", "PROXY_ADDR", f"{HOST}:443"), ("", "HTTP_PROXY", "127.0.0.1:8200")],
    ids=["port", "address"],
)
def test_default_address_and_port_match_the_official_cli(shell: Shell, address: str, variable: str, asked: str) -> None:
    authority = Authority(shell.directory)
    proxy = shell.start_proxy(shell.start_gateway(authority.server(asked.partition(":")[0])).port)
    shell.accepts(ADDR=address, CACERT=str(authority.file), **{variable: proxy.url})
    assert set(proxy.asked) == {asked}


def test_connection_errors_include_the_servers_host_and_port(shell: Shell) -> None:
    proxy = shell.start_proxy(shell.server.port)
    proxy.status = 403
    shell.rejects(f"{HOST}:443", ADDR=f"https://{HOST}", PROXY_ADDR=proxy.url)
    shell.rejects("check the proxy in PREFIX_PROXY_ADDR", ADDR=f"https://{HOST}", PROXY_ADDR=proxy.url)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        place = f"127.0.0.1:{closed.getsockname()[1]}"
        shell.rejects(place, ADDR=f"http://{place}")


def test_address_path_prefix_is_parsed_like_the_official_cli(shell: Shell) -> None:
    url = shell.start_gateway(prefix="/team%20a/vault").url
    shell.accepts(ADDR=f"{url}/team%20a/vault")
    shell.accepts(ADDR=f"{url.upper()}//team a/x/../vault/")
    shell.rejects(f"no OpenBao or Vault API found at {url}/other", ADDR=f"{url}/other")
    shell.rejects("address in PREFIX_ADDR is invalid", ADDR=f"{url}/%zz")
    shell.rejects("address in PREFIX_ADDR is invalid", ADDR=url.removeprefix("http://"))


def test_unix_socket_addresses_work_like_the_official_cli(shell: Shell) -> None:
    shell.accepts(ADDR=f"unix://{shell.server.socket}")
    (shell.directory / "a,b.sock").symlink_to(shell.server.socket)
    shell.accepts(ADDR=f"unix://{shell.directory}/missing", AGENT_ADDR="unix://a,b.sock")
    shell.rejects(f"{shell.server.socket}2 failed: no such file", ADDR=f"unix://{shell.server.socket}2")
    shell.rejects("too long", ADDR=f"unix://{shell.directory}/{'a' * 120}")


def test_intermediate_ca_certificate_is_trusted_without_its_root_ca(shell: Shell) -> None:
    root = Authority(shell.directory, "root")
    (shell.directory / "cas/issuing").mkdir(parents=True)
    issuing = Authority(shell.directory, "issuing", root)
    (shell.directory / "cas/issuing/ca.crt").write_bytes(issuing.file.read_bytes())
    url = shell.start_gateway(issuing.server()).url
    shell.accepts(ADDR=url, CACERT="issuing.pem")
    shell.accepts(ADDR=url, CAPATH="cas")
    shell.accepts(ADDR=url, CACERT_BYTES=f"# Société\r\n{issuing.file.read_text()}")
    sibling = str(Authority(shell.directory, "sibling", root).file)
    shell.rejects("PREFIX_CACERT replaces the system's CAs", ADDR=url, CACERT=sibling)
    works = shell.server.prefix == "BAO"  # only bao combines them
    theirs, ours = shell.run_both({"ADDR": url, "CACERT": sibling, "CAPATH": "cas"}, status=0 if works else _FAILURES)
    assert (VALUE in ours.out) == theirs == works
    shell.rejects("cannot load", ADDR=url, CACERT="missing.pem")
    shell.rejects("cannot load", ADDR=url, CACERT_BYTES="-----BEGIN nothing")


def test_tls_server_name_and_client_certificate_work_like_the_official_cli(shell: Shell) -> None:
    authority = Authority(shell.directory)
    certificate, key = authority.issue("client")
    tls = {"ADDR": shell.start_gateway(authority.server(HOST, clients=True)).url, "CACERT": str(authority.file)}
    shell.accepts(**tls, TLS_SERVER_NAME=HOST, CLIENT_CERT=certificate, CLIENT_KEY=key)
    shell.rejects("not trusted", **tls, CLIENT_CERT=certificate, CLIENT_KEY=key)
    shell.rejects("PREFIX_CLIENT_KEY", **tls, TLS_SERVER_NAME=HOST, CLIENT_CERT=certificate)
    if shell.server.prefix == "BAO":
        contents = {"CLIENT_CERT_BYTES": Path(certificate).read_text(), "CLIENT_KEY_BYTES": Path(key).read_text()}
        shell.accepts(**tls, TLS_SERVER_NAME=HOST, **contents)


def test_requests_include_a_user_agent_header(shell: Shell) -> None:
    shell.accepts(ADDR=shell.start_gateway(needs=b"\r\nUser-Agent: ").url)


def test_mfa_variable_is_sent_as_a_header(shell: Shell) -> None:
    shell.accepts(ADDR=shell.start_gateway(needs=b"\r\nX-Vault-MFA: totp:123456\r\n").url, MFA="totp:123456")


@only_vault
def test_vault_headers_are_validated_and_sent(shell: Shell) -> None:
    gateway = shell.start_gateway(needs="\r\nX-Gate: made-up é\r\n".encode())
    shell.accepts(ADDR=gateway.url, HEADERS='{"X-Gate": "made-up é", "Host": "other", "Content-Length": "9"}')
    assert not any(b"other" in request for request in gateway.requests)
    shell.rejects(f"a proxy or firewall in front of {gateway.url}", ADDR=gateway.url)
    for invalid in ("X-Gate: made-up", "[]", '{"A": 1}', '{"A b": "c"}', '{"A": "b\\nC: d"}', '{"X-Vault-A": "b"}'):
        shell.rejects("VAULT_HEADERS", HEADERS=invalid)


def test_token_helper_is_run_like_the_official_cli(shell: Shell) -> None:
    (Path.home() / ".vault-token").write_text("outdated")
    address = f"{shell.server.address}/"
    shell.write_helper(f'#!/bin/sh\n[ "$1 $VAULT_ADDR" = "get {address}" ] && printf {TOKEN}')
    shell.accepts(TOKEN="", ADDR=address)
    server = {"ADDR": address, "AGENT_ADDR": shell.server.address}
    works = shell.server.prefix == "VAULT"  # bao passes the agent's address, vault the server's
    theirs, ours = shell.run_both({"TOKEN": "", **server}, status=0 if works else _FAILURES)
    assert (VALUE in ours.out) == theirs == works
    shell.config = shell.config.rename(Path.home() / "elsewhere.hcl")
    shell.accepts(TOKEN="", ADDR=address, CONFIG_PATH="~/elsewhere.hcl")
    settings = {"CONFIG_PATH": str(shell.config)}
    shell.write_helper("#!/bin/sh\necho made-up; echo made-up >&2; exit 3")
    shell.rejects("exited with status 3", TOKEN="", **settings)
    shell.accepts(**settings)  # the variable comes first
    shell.write_helper("#!/bin/sh\n")
    shell.rejects("no OpenBao token found", TOKEN="", **settings)
    (shell.directory / "helper").unlink()
    shell.rejects("was not found", TOKEN="", **settings)


@pytest.mark.parametrize(
    ("text", "valid"),
    [
        ('# a "note"\r\n// token_helper = "x"\r\ntoken_helper="HELPER" # more\r\n', True),
        ('/* one\n two */ "token_helper" = "/HELPER",', True),
        ('{"token_helper": "HELPER"}', True),
        ("token_helper = HELPER", False),
        ("token_helper = 'HELPER'", False),
        ('token_helper = "HELPER"\nother = "made-up"', False),
        ('{"token_helper": "HELPER", "other": "made-up"}', False),
        ('\N{BYTE ORDER MARK}token_helper = "HELPER"', False),
        ("made-up-ansible-password\n", False),
    ],
)
def test_config_file_is_parsed_like_the_official_cli(shell: Shell, text: str, valid: bool) -> None:
    helper = shell.write_helper()
    shell.config.write_bytes(text.replace("HELPER", str(helper)).encode())
    if valid:
        shell.accepts(TOKEN="")
    else:
        shell.rejects(f"invalid CLI configuration in {shell.config}", TOKEN="")


def test_token_file_is_used_if_no_helper_is_configured(shell: Shell) -> None:
    saved = shell.directory / "token"
    saved.touch(0o600)
    saved.write_text(f"{TOKEN}\n")
    (Path.home() / ".vault-token").symlink_to(saved)
    shell.config.write_text('# token_helper = "/bin/false"\n')
    shell.accepts(TOKEN="")
    shell.write_helper("#!/bin/sh\nexit 1")
    shell.accepts(TOKEN="", CONFIG_PATH=os.devnull)
    shell.rejects("is a directory", TOKEN="", CONFIG_PATH=str(shell.directory))
    if shell.server.prefix == "VAULT":
        shell.accepts(TOKEN="", CONFIG_PATH="missing", TOKEN_PATH=str(shell.config))  # vault ignores the second


@only_bao
def test_token_is_read_from_baos_token_path_or_helper(shell: Shell) -> None:
    (Path.home() / ".vault").write_text('token_helper = "/bin/false"')  # for another server
    (shell.directory / "sink").write_text(TOKEN)
    shell.accepts(TOKEN="", TOKEN_PATH="sink")
    shell.write_helper(f"printf {TOKEN}")  # no #! line
    shell.accepts(TOKEN="")


@only_bao
def test_namespace_can_be_set_by_variable_or_mount_prefix(shell: Shell) -> None:
    """Vault has namespaces only in its Enterprise edition."""
    api, inside = shell.server.api, {"X-Vault-Namespace": "team"}
    assert api("POST", "sys/namespaces/team", {})[0] == 200
    assert api("POST", "sys/mounts/apps", {"type": "kv"}, headers=inside)[0] == 204
    assert api("POST", f"apps/{SERVICE}/db", {"value": VALUE.decode()}, headers=inside)[0] == 204
    shell.mount = "apps"
    for spelling in ("team", "/team/"):
        shell.accepts(NAMESPACE=spelling)
    shell.rejects("namespace not found", NAMESPACE="other")
    shell.mount = "team/apps"
    shell.accepts()


def test_get_and_list_detect_a_kv_version_1_mount_and_set_asks_for_an_explicit_version(shell: Shell) -> None:
    api = shell.server.api
    api("POST", "sys/mounts/old", {"type": "kv"})
    api("POST", f"old/{SERVICE}/db", {"value": VALUE.decode()})
    policy = {"path": {f"old/{SERVICE}/*": {"capabilities": ["read", "list", "update", "delete"]}}}
    api("PUT", "sys/policies/acl/old", {"policy": json.dumps(policy)})
    token = api("POST", "auth/token/create", {"policies": ["old"]})[1]["auth"]["client_token"]
    shell.mount = "old"
    shell.accepts(TOKEN=token)
    env = {"VAULT_ADDR": shell.server.address, "VAULT_TOKEN": token}
    store = ("--store", "openbao:///old")
    assert b"db" in shell.command.fw(*store, "list", "--service", SERVICE, env=env).out
    done = shell.command.fw(*store, "set", "--service", SERVICE, "db", stdin="new", env=env, status=10)
    assert "?version=1" in done.err
    assert api("GET", f"old/{SERVICE}/db")[1]["data"] == {"value": VALUE.decode()}


def test_unsafe_settings_are_rejected_even_if_the_official_cli_accepts_them(shell: Shell) -> None:
    secure = shell.server.secure_address
    shell.rejects("PREFIX_SKIP_VERIFY is not supported", cli_accepts=True, ADDR=secure, SKIP_VERIFY="true")
    shell.accepts(ADDR=secure, SKIP_VERIFY="true", CACERT=str(shell.server.authority.file))
    shell.write_helper()
    shell.config.write_text('token_helper = "helper"')
    shell.rejects("not an absolute path", cli_accepts=True, TOKEN="")
    shell.config.unlink()
    with_password = shell.server.address.replace("//", "//me:made-up@")
    shell.rejects("user name and password in the URL", cli_accepts=True, ADDR=with_password)
