"""The proxy server that inserts values into a program's requests.

Connections to hosts without a rule are tunneled unread. For a host with a rule, the broker terminates TLS with a
certificate from the session's `CertificateAuthority`.
"""

from __future__ import annotations

import asyncio
import hmac
import re
import secrets
import socket
import ssl
import traceback
from base64 import b64decode
from collections.abc import Coroutine, Mapping
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final

from ..errors import UnavailableError
from ..model.installation import with_extra
from ..model.named_tuple import NamedTuple
from ..tools.placeholders import HOST

try:
    import h11
except ImportError:
    raise UnavailableError("the broker requires the `broker` extra", hint=with_extra("broker")) from None

from .certificates import Authority
from .credential import Credential, Credentials
from .exchange import Request
from .forwarding import Forwarding, Peer
from .hosts import HTTP, HTTPS, BlockedHost, HostPolicy
from .plain_http import PlainForwarding
from .refusal import Refusal
from .routes import Routes
from .streams import Stream, accept_clients, tunnel
from .values import Values

if TYPE_CHECKING:
    from ..transports.network_sockets import NetworkSockets
    from .postgresql_sessions import PostgreSqlSessions
    from .redis_sessions import RedisSessions

_HOST: Final = r"(?P<host>\[[0-9a-f:.]+\]|(?:[\w-]{1,63}\.)*[\w-]{1,63}\.?)"
_SERVER: Final = re.compile(rf"{_HOST}:(?P<port>[0-9]{{1,5}})", re.ASCII | re.IGNORECASE)
_LONGEST_HOST: Final = 254
_LONGEST_LOGIN: Final = 1 << 20  # bytes, with its name; a part of one is no login
_PATIENCE: Final = 20  # seconds for reading the rules again, which may wait for a store
_MOMENT: Final = 0.05  # seconds in which nothing passes a tunnel whose client waits for something else
_URL: Final = re.compile(rf"https?://{_HOST}(?::(?P<port>[0-9]{{1,5}}))?(?P<target>/[^#]*)?", re.ASCII | re.IGNORECASE)


class _Tunnel(NamedTuple):
    host: str
    port: int
    client: Stream
    server: Stream

    @property
    def arrived(self) -> int:
        return self.client.arrived + self.server.arrived


class Broker:
    """The proxy server. Subclasses extend `create_injector`, `serve_client` and `answer_connect`.

    Args:
        password, authority: made before; ``None``: new ones.
        places, trusted, proxy, no_proxy, http_proxy: see `Routes`.
        policy: decides about servers that no rule names; by default, all pass.

    Attributes:
        password: whoever has it may use the broker: ``http://fw:PASSWORD@127.0.0.1:PORT`` is the proxy's URL.
        authority: the certificate, as PEM, that the program has to trust.
        environment: the variables that hold TLS defaults for databases, such as ``PGSSLMODE``.

    Raises:
        ArgumentValueError: the proxy is one that cannot be used.
    """

    def __init__(
        self,
        credentials: Credentials,
        *,
        password: str | None = None,
        authority: Authority | None = None,
        places: Mapping[tuple[str, int], int] | None = None,
        trusted: str | None = None,
        proxy: str | None = None,
        no_proxy: str = "",
        http_proxy: str | None = None,
        policy: HostPolicy | None = None,
    ) -> None:
        self.password = password or secrets.token_urlsafe(24)
        self._authority = authority or Authority()
        self.authority = self._authority.pem
        self.environment: dict[str, str] = {}
        self._policy = policy or HostPolicy()
        self._routes = Routes(places, trusted, proxy, no_proxy, http_proxy, policy)
        self._credentials = credentials
        self._tasks: set[asyncio.Task[None]] = set()
        self._refreshing: asyncio.Task[Any] | None = None
        self._tunnels: dict[asyncio.Task[Any], _Tunnel] = {}

    async def serve(self, listener: socket.socket, network: NetworkSockets | None = None) -> None:
        """Serve the clients of a socket until this is cancelled; then end their connections, and keep all records.

        Args:
            network: the sockets of a sandbox, whose direct connections are served too.
        """
        values = self.prepare_values()

        def start(work: Coroutine[Any, Any, None]) -> None:
            task = asyncio.create_task(work)
            self._tasks.add(task)
            task.add_done_callback(self._ended)

        if network is not None:
            from .direct import DirectConnections

            def accepted(stream: Stream, host: str, port: int) -> None:
                start(self._serve_direct(stream, host, port, values))

            start(DirectConnections(network, accepted).serve(self._policy, self._refresh_policy))
        try:
            await accept_clients(listener, lambda stream: start(self.serve_client(stream, values)))
        finally:
            for task in self._tasks:
                task.cancel()
            await asyncio.gather(*self._tasks, return_exceptions=True)
            await values.close()

    def prepare_values(self) -> Values:
        """Return what puts the credentials into requests, and load what the first such request needs."""
        self._routes.prepare()
        return Values(self._credentials)

    def _speaker(self, begun: bytes) -> PostgreSqlSessions | RedisSessions | None:
        """What speaks a client's protocol, if that is not HTTP, which begins with a letter.  Few programs need them."""
        if begun.startswith(b"\0"):  # the length of the first message
            return self._postgresql
        return self._redis if begun.startswith((b"*", b"\x16")) else None  # a command, or TLS

    @cached_property
    def _postgresql(self) -> PostgreSqlSessions:
        from .postgresql_sessions import PostgreSqlSessions

        return PostgreSqlSessions(self._routes, self.environment, lambda: self._authority.context("127.0.0.1"))

    @cached_property
    def _redis(self) -> RedisSessions:
        from .redis_sessions import RedisSessions

        return RedisSessions(self._routes, self.environment, lambda: self._authority.context("127.0.0.1"))

    def _ended(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        error = None if task.cancelled() else task.exception()
        if error is not None:  # a fault of this program; an error's text could quote a request
            last = traceback.extract_tb(error.__traceback__)[-1]
            what = f"{type(error).__name__} in {last.name}, line {last.lineno} of {last.filename}"
            task.get_loop().call_exception_handler(
                {"message": f"the broker closed a connection after an internal error: {what}"}
            )

    async def serve_client(self, stream: Stream, values: Values) -> None:
        """Answer one client."""
        client = Peer(stream, h11.SERVER)
        forwarding, plain = Forwarding(client, self._routes), PlainForwarding(client, self._routes)

        async def answer(request: Request) -> bool:
            try:
                self.check_password(request)
                if request.method != "CONNECT":
                    is_plain = request.target.lower().startswith("http://")
                    asked = parse_proxy_request(request, HTTP if is_plain else HTTPS)
                    await self._check_server(asked.host, asked.port, values, has_tls=not is_plain)
                    return await (plain if is_plain else forwarding).forward(asked)
                await self.answer_connect(client, request, values)
                return False
            except Refusal as refusal:
                return await forwarding.refuse(refusal, request)

        try:
            stream.put_back(begun := await stream.read())
            if speaker := self._speaker(begun):
                await speaker.serve(stream, values)
            else:
                await forwarding.serve(answer)
        except OSError:  # the client has gone, or does not trust the certificate
            pass
        finally:
            plain.close()
            stream.close()

    async def _serve_direct(self, stream: Stream, host: str, port: int, values: Values) -> None:
        """Treat a connection that was redirected to the broker like CONNECT."""
        from .explanation import TLS, peek_greeting

        try:
            await self._refresh_policy()
            if host == "localhost" and values.may_reach("127.0.0.1", port):
                host = "127.0.0.1"
            has_tls = values.may_reach(host, port) and (await peek_greeting(stream, port)).startswith(TLS)
            try:
                await self._check_server(host, port, values, has_tls=has_tls)
                if has_tls:
                    await self._intercept(stream, host, port, values)
                elif port == HTTP and self._routes.find_proxy(host, port, plain=True):  # few allow CONNECT to port 80
                    plain = PlainForwarding(Peer(stream, h11.SERVER), self._routes)
                    await plain.serve(plain.forward, host, port)
                else:
                    await self._tunnel(stream, host, port, await self._routes.connect(host, port, direct=port == HTTP))
            except Refusal as refusal:
                await self._explain(stream, host, port, refusal, values)
        except OSError:  # the client has gone, or does not trust the certificate
            pass
        finally:
            stream.close()

    async def _explain(self, stream: Stream, host: str, port: int, refusal: Refusal, values: Values) -> None:
        from .explanation import explain_refusal

        await explain_refusal(stream, host, port, refusal, self._authority, self._routes, values)

    async def _refresh_policy(self) -> None:
        """Wait for the rules that the user has just allowed."""
        if self._policy.has_changed():
            reading = asyncio.get_running_loop().run_in_executor(None, self._policy.refresh)
            self._refreshing = asyncio.create_task(asyncio.wait({reading}, timeout=_PATIENCE))
        if self._refreshing is not None and not self._refreshing.done():
            await asyncio.shield(self._refreshing)

    def check_password(self, request: Request) -> None:
        for name, value in request.headers:
            if name.lower() == b"proxy-authorization":
                scheme, _, login = value.partition(b" ")
                try:
                    password = b64decode(login).partition(b":")[2]
                except ValueError:
                    continue
                if scheme.lower() == b"basic" and hmac.compare_digest(password, self.password.encode()):
                    return
        raise Refusal(407, "proxy authentication required: use the password in HTTPS_PROXY")

    async def _check_server(self, host: str, port: int, values: Values, *, has_tls: bool = True) -> None:
        await self._refresh_policy()
        for look_again in (True, False):
            if (has_tls and values.may_reach(host, port)) or self._policy.passes(host, port):
                return
            if look_again:
                await values.doubted()
        raise BlockedHost(await asyncio.to_thread(self._policy.record_blocked, host, port))

    async def answer_connect(self, client: Peer, request: Request, values: Values) -> None:
        """Lead a client to a server, or answer in the server's place."""
        host, port = _address(_SERVER.fullmatch(request.target))
        stream = client.stream
        if host == HOST:
            await accept_tunnel(client)
            await stream.secure(self._authority.context(host))
            return await self._take_logins(Peer(stream, h11.SERVER), values)
        try:
            await self._check_server(host, port, values)
            server = None if values.may_reach(host, port) else await self._routes.connect(host, port)
        except BlockedHost as refusal:
            await accept_tunnel(client)
            return await self._explain(stream, host, port, refusal, values)
        try:
            await accept_tunnel(client)
        except BaseException:
            if server is not None:
                server.close()
            raise
        if server is None:
            return await self._intercept(stream, host, port, values)
        return await self._tunnel(stream, host, port, server)

    async def _tunnel(self, stream: Stream, host: str, port: int, server: Stream) -> None:
        """Pass everything on unread."""
        task = asyncio.current_task()
        assert task is not None
        self._tunnels[task] = _Tunnel(host, port, stream, server)
        try:
            await tunnel(stream, server)
        finally:
            del self._tunnels[task]

    async def _intercept(self, stream: Stream, host: str, port: int, values: Values) -> None:
        """Begin TLS in the place of a server that a rule names, and forward the requests."""
        try:
            await stream.secure(self._authority.context(host))
        except ssl.SSLError as error:
            return values.note_untrusted(host, port, error)
        if stream.protocol == "h2":
            from .http2 import Http2  # few programs need it

            return await Http2(stream, host, port, values).serve(self._routes)
        forwarding = Forwarding(Peer(stream, h11.SERVER), self._routes, values)
        return await forwarding.serve(forwarding.forward, host, port)

    async def _take_logins(self, client: Peer, values: Values) -> None:
        """Answer a helper with placeholders for the logins of tools."""
        forwarding = Forwarding(client, self._routes)

        async def answer(request: Request) -> bool:
            events = await client.body(_LONGEST_LOGIN)
            try:
                login = values.logins.take(b"".join(each.data for each in events if isinstance(each, h11.Data)))
            except Refusal as refusal:
                return await forwarding.refuse(refusal, request)
            await self._end_quiet_tunnels(login)
            text = login.placeholder.encode()
            head = h11.Response(status_code=200, headers=[(b"Content-Length", str(len(text)).encode())])
            await client.send(head, h11.Data(data=text), h11.EndOfMessage())
            return client.goes_on()

        await forwarding.serve(answer)

    async def _end_quiet_tunnels(self, login: Credential) -> None:
        """Have a tool that waits for its login make a new connection, in which the broker can see its requests.

        Most have one by then, because they ask for the login when a request without one was refused.  A tunnel stays if
        its client waits for an answer, or gets one now.  The first request of a connection is an exception: what the
        server sends at the end of TLS's handshake can pass for its answer.
        """
        before = {
            task: tunnel.arrived
            for task, tunnel in self._tunnels.items()
            if login.requests[0].reaches(tunnel.host, tunnel.port) and tunnel.server.heard > tunnel.client.heard
        }
        if not before:
            return
        await asyncio.sleep(_MOMENT)
        quiet = {
            task for task, arrived in before.items() if task in self._tunnels and self._tunnels[task].arrived == arrived
        }
        if quiet:
            for task in quiet:
                task.cancel()
            await asyncio.wait(quiet)
            await asyncio.sleep(0)  # `asyncio` closes a socket one step later


async def accept_tunnel(client: Peer) -> None:
    """Answer that the connection leads to the server from here on."""
    client.http.next_event()  # the end of the request
    await client.send(h11.Response(status_code=200, headers=[], reason=b"Connection established"))
    client.stream.put_back(client.http.trailing_data[0])


def _address(found: re.Match[str] | None, default_port: int = HTTPS) -> tuple[str, int]:
    """The server that a client asks a proxy for."""
    port = int(found["port"] or default_port) if found is not None else 0
    if found is None or not 0 < port < 65536 or len(found["host"]) > _LONGEST_HOST:
        raise Refusal(400, "invalid proxy request: expected CONNECT with a host and port, or an absolute URL")
    return found["host"].strip("[]").lower(), port


def parse_proxy_request(request: Request, default_port: int) -> Request:
    """The request to a server, from one that a proxy gets.

    Raises:
        Refusal: it is for no HTTP or HTTPS URL.
    """
    found = _URL.fullmatch(request.target)
    host, port = _address(found, default_port)
    target = (found and found["target"]) or "/"
    headers = [each for each in request.headers if each[0].lower() != b"host"]  # RFC 9112, 3.2.2: the URL's counts
    return Request(request.method, target, headers, host, port)
