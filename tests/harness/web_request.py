"""What the tests of HTTP share: a request that carries a secret, and errors that must not show it."""

import socket
import traceback
from collections.abc import Callable

import pytest

from factorywager.errors import FactoryWagerError
from factorywager.flow import Deadline, Flow
from factorywager.system.http import HttpClient, HttpRequest, HttpResponse
from harness.servers.web_server import Script

SECRET = "s3cr3t-do-not-show"
SHORT, AMPLE = 0.3, 20.0  # seconds

OK = b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello"


def flow(request: HttpRequest) -> Flow[HttpResponse]:
    return (yield request)


def says(data: bytes) -> Script:
    return lambda connection: connection.sendall(data)


def once(data: bytes) -> Script:
    """Say it and end the connection."""

    def script(connection: socket.socket) -> None:
        connection.sendall(data)
        connection.shutdown(socket.SHUT_RDWR)

    return script


def get(client: HttpClient, url: str, seconds: float = AMPLE, **more) -> HttpRequest:
    headers = {"Authorization": SECRET}
    return HttpRequest(client, "GET", url, Deadline(seconds), headers=headers, **more)


def shows_no_secret(error: BaseException) -> None:
    """Neither it, nor what it was made from."""
    chain: BaseException | None = error
    while chain is not None:
        assert SECRET not in str(chain) + repr(chain) + repr(vars(chain))
        chain = chain.__cause__ or chain.__context__
    assert SECRET not in "".join(traceback.format_exception(error))


def refused(
    kind: type[FactoryWagerError], drive: Callable[[HttpRequest], HttpResponse], request: HttpRequest
) -> FactoryWagerError:
    with pytest.raises(kind) as raised:
        drive(request)
    shows_no_secret(raised.value)
    return raised.value
