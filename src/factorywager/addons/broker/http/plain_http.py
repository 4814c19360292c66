"""`PlainHttpForwarder`: forwards plain HTTP requests.  No secret is ever added to one."""

import h11

from factorywager.addons.broker.hosts import HTTP
from factorywager.addons.broker.rejection import Rejection

from .exchange import AdmittedRequest, ClientRequest
from .forwarding import Forwarder, HttpPeer


class PlainHttpForwarder(Forwarder):
    """Forwards `http://` requests directly, or through the user's HTTP proxy."""

    def _admit_unchanged(self, request: ClientRequest) -> AdmittedRequest:
        if not request.target.startswith("/"):  # in a URL for a proxy, it could change the host
            raise Rejection(400, "invalid HTTP/1.1 request")

        name = f"[{request.host}]" if ":" in request.host else request.host
        server = name if request.port == HTTP else f"{name}:{request.port}"
        names = {name.lower() for name, _ in request.headers}
        dropped = {b"host", b"proxy-authorization", b"proxy-connection"}
        if b"transfer-encoding" in names:  # RFC 9112, 6.1
            dropped.add(b"content-length")
        headers = [
            (b"Host", server.encode()),
            *(header for header in request.headers if header[0].lower() not in dropped),
        ]

        proxy = self._routes.find_proxy(request.host, request.port, plain=True)
        if proxy is None:
            return AdmittedRequest(request.target, headers, (), {})
        if proxy.authorization is not None:
            headers.append((b"Proxy-Authorization", proxy.authorization.encode()))
        return AdmittedRequest(f"http://{server}{request.target}", headers, (), {})

    async def _connect(self, host: str, port: int) -> HttpPeer:
        return HttpPeer(await self._routes.connect(host, port, plain=True), h11.CLIENT)
