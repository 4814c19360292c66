"""`DownloadBroker`: the broker of an install.  Its credentials allow downloads and nothing else."""

import json
import os
import re
import sys
from base64 import b64decode
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

import h11

from factorywager.addons.broker.credential import BrokerCredential
from factorywager.addons.broker.hosts import HTTP, LOOPBACK_NAMES, HostPolicy, format_server, is_listed
from factorywager.addons.broker.http.exchange import AdmittedRequest, ClientRequest, Headers
from factorywager.addons.broker.http.forwarding import HttpPeer
from factorywager.addons.broker.http.plain_http import PlainHttpForwarder
from factorywager.addons.broker.injector import CredentialInjector
from factorywager.addons.broker.proxy import Broker, accept_tunnel, parse_proxy_request
from factorywager.addons.broker.rejection import Rejection
from factorywager.addons.broker.routes import Connector
from factorywager.addons.broker.streams import Stream
from factorywager.project.manifest.requests import AllowedRequest

_FETCH: Final = "/**/git-upload-pack"
_MAX_REPORTED: Final = 5
_AUDIT: Final = re.compile(r"/-/npm/v1/security/(?:advisories/bulk|audits|audits/quick)\Z")
_PLAIN_REQUEST: Final = re.compile(rb"[A-Z]+ http://")
# Some servers take the method from these.
_OVERRIDES: Final = frozenset({b"x-http-method", b"x-http-method-override", b"x-method-override"})


class DownloadPolicy(HostPolicy):
    """The credentials of an install, and the servers that it may reach: public ones, and the user's registries.

    Args:
        handover: see `InstallSandbox.describe`.
        report: the descriptor from which `run` reads the blocked servers.
    """

    suggests_rules = False  # a script chose the server

    def __init__(self, handover: Mapping[str, Any], report: int | None) -> None:
        self._hosts, self._report = handover["hosts"], report
        self._blocked: list[str] = []
        self._trusted = {(_normalize_host(host), port) for host, port in handover["servers"]}

        self._credentials = [
            BrokerCredential(
                f"the credentials for {servers[0][0]}",
                placeholder,
                value.encode("utf-8", "surrogateescape"),
                [
                    AllowedRequest((method,), host, port, path, "")
                    for host, port in servers
                    for method, path in (("GET", ""), ("POST", _FETCH))
                ],
                is_login=True,
            )
            for placeholder, value, servers in handover["logins"]
            if servers
        ]

        with_login = {(host, port) for _, _, servers in handover["logins"] for host, port in servers}
        self.plain = {(host, port) for host, port in handover["plain"]} & with_login

    def must_be_public(self, host: str, port: int) -> bool:
        return (_normalize_host(host), port) not in self._trusted and not is_listed(self._hosts, host, port)

    def record_blocked(self, host: str, port: int) -> str:
        server = format_server(host, port)
        if self._report is not None and server not in self._blocked and len(self._blocked) < _MAX_REPORTED:
            self._blocked.append(server)
            if sys.platform != "win32":
                report = json.dumps({"blocked": self._blocked, "more": False, "closed": []})
                os.pwrite(self._report, f"{report}\n".encode(), 0)
        return server

    def get_cached(self) -> Sequence[BrokerCredential]:
        return self._credentials

    reload = get_cached

    def record_use(self, outcome: str, name: str, request: str) -> None:
        """There is no project to keep records for."""


def _normalize_host(host: str) -> str:
    return "localhost" if host in LOOPBACK_NAMES else host


class _DownloadInjector(CredentialInjector):
    """Puts credentials only into the ``Authorization`` header of a download."""

    async def admit(self, request: ClientRequest) -> AdmittedRequest:
        path, _, query = request.target.partition("?")
        others = [header for header in request.headers if header[0].lower() != b"authorization"]
        # `npm audit` is not a download, but it is sent without its login instead of being rejected.
        if request.method == "POST" and _AUDIT.search(path):
            logins = []
        else:
            logins = [header for header in request.headers if header[0].lower() == b"authorization"]

        # Any other request with one of our placeholders, such as that of `npm publish`, is rejected.
        is_download = _is_download(request.method, path, query, others)
        if not is_download and any(b"fw_registry_" in _decode_login(value) for _, value in logins):
            raise Rejection(403, f"--sandbox allows only downloads with your credentials for {request.server}")

        # Only the Authorization header may get a value, so the query, the body and most headers bypass `admit`.
        framing = [
            header for header in others if header[0].lower() in (b"host", b"content-length", b"transfer-encoding")
        ]
        head = await super().admit(request._replace(target=path, headers=[*framing, *logins], body=b""))
        rest = [header for header in others if header not in framing and not header[0].lower().startswith(b"proxy-")]
        return head._replace(target=request.target, headers=[*head.headers, *rest], body=request.body)


def _is_download(method: str, path: str, query: str, headers: Headers) -> bool:
    # A header such as X-HTTP-Method can turn a GET into a PUT.
    if any(name.lower() in _OVERRIDES for name, _ in headers):
        return False
    # So can ?_method=PUT, and a GET with ?service=git-receive-pack starts a `git push`.
    if re.search("_method=|=git-receive-pack", query):
        return False
    # `git fetch` downloads with a POST.
    if method == "POST":
        return path.endswith(_FETCH[3:])
    return method in ("GET", "HEAD")


def _decode_login(header: bytes) -> bytes:
    scheme, _, login = header.partition(b" ")
    with suppress(ValueError):
        if scheme.lower() == b"basic":
            return b64decode(login + b"==")
    return header


class _PlainDownloadForwarder(PlainHttpForwarder):
    """Also adds credentials, if the user's own configuration names the registry with ``http://``."""

    def __init__(
        self, client: HttpPeer, routes: Connector, values: CredentialInjector, servers: Collection[tuple[str, int]]
    ) -> None:
        super().__init__(client, routes)
        self._with_logins, self._servers = values, servers

    async def forward(self, request: ClientRequest) -> bool:
        self._values = self._with_logins if (request.host, request.port) in self._servers else None
        return await super().forward(request)

    async def _connect(self, host: str, port: int) -> HttpPeer:
        if (host, port) not in self._servers:
            return await super()._connect(host, port)
        return HttpPeer(await self._routes.connect(host, port), h11.CLIENT)  # the request is not written for a proxy


class DownloadBroker(Broker):
    """The broker for `fw run --sandbox`, which adds registry credentials only to downloads.

    Args:
        handover, report: see `DownloadPolicy`.
        options: those of `Broker`.
    """

    def __init__(self, handover: Mapping[str, Any], report: int | None, options: Mapping[str, Any]) -> None:
        self._downloads = DownloadPolicy(handover, report)
        overrides = {
            "policy": self._downloads,
            "trusted": f"{options['trusted'] or ''}{handover['authorities']}" or None,
            "proxy": options["proxy"] or handover["proxy"] or None,
        }
        super().__init__(self._downloads, **{**options, **overrides})

    def create_injector(self) -> CredentialInjector:
        if self._downloads.get_cached():  # else every connection is a tunnel, and loading the CAs would be wasted
            self._routes.prepare()
        return _DownloadInjector(self._downloads)

    async def serve_client(self, stream: Stream, values: CredentialInjector) -> None:
        try:
            if self._downloads.plain:
                stream.unread(first_bytes := await stream.read())
                if _PLAIN_REQUEST.match(first_bytes):
                    return await self._serve_plain(stream, values)
            await super().serve_client(stream, values)
        except OSError:  # the client has gone
            pass
        finally:
            stream.close()

    async def answer_connect(self, client: HttpPeer, request: ClientRequest, values: CredentialInjector) -> None:
        """Node's `fetch` asks for a tunnel even for plain HTTP."""
        host, _, port = request.target.lower().rpartition(":")
        if not port.isdecimal() or (host, int(port)) not in self._downloads.plain:
            return await super().answer_connect(client, request, values)
        await accept_tunnel(client)
        forwarding = self._make_plain(client.stream, values)
        return await forwarding.serve(forwarding.forward, host, int(port))

    async def _serve_plain(self, stream: Stream, values: CredentialInjector) -> None:
        forwarding = self._make_plain(stream, values)

        async def answer(request: ClientRequest) -> bool:
            try:
                self.check_password(request)
                if not request.target.startswith("http://"):
                    raise Rejection(400, "invalid proxy request: use a new connection for HTTPS")
                return await forwarding.forward(parse_proxy_request(request, HTTP))
            except Rejection as rejection:
                return await forwarding.reject(rejection, request)

        await forwarding.serve(answer)

    def _make_plain(self, stream: Stream, values: CredentialInjector) -> _PlainDownloadForwarder:
        return _PlainDownloadForwarder(HttpPeer(stream, h11.SERVER), self._routes, values, self._downloads.plain)
