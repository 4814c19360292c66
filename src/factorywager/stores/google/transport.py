"""`GoogleAuthTransport`: sends google-auth's requests over the store's connections and the configured proxy.

google-auth's own transports would need `requests`, or urllib3 and `packaging`.
"""

from collections.abc import Mapping
from typing import Any, Final

from google.auth.exceptions import TransportError
from google.auth.transport import Request, Response

from factorywager.errors import FactoryWagerError
from factorywager.flow import Deadline
from factorywager.system.http import HttpClient, HttpRequest, HttpResponse

_TIMEOUT: Final = 120.0  # seconds, as google-auth's transports have it


class _AuthResponse(Response):
    def __init__(self, reply: HttpResponse) -> None:
        self._reply = reply

    @property
    def status(self) -> int:
        return self._reply.status

    @property
    def headers(self) -> Mapping[str, str]:
        return dict(self._reply.headers.items())

    @property
    def data(self) -> bytes:
        return bytes(self._reply.body)


class GoogleAuthTransport(Request):
    """A `google.auth.transport.Request` that uses the store's HTTP client."""

    def __init__(self, client: HttpClient) -> None:
        self._client = client

    def __call__(
        self,
        url: str,
        method: str = "GET",
        body: bytes | str | None = None,
        headers: Mapping[str, str] | None = None,
        timeout: float | None = None,
        **_: Any,
    ) -> _AuthResponse:
        data = body.encode() if isinstance(body, str) else body
        deadline = Deadline(timeout or _TIMEOUT)
        try:
            return _AuthResponse(HttpRequest(self._client, method, url, deadline, headers=headers, body=data).perform())
        except FactoryWagerError as error:
            raise TransportError(error.message) from None  # type: ignore[no-untyped-call, unused-ignore]
