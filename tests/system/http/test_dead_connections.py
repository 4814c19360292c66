"""After a sleep, all pooled connections are dead, although they look open."""

import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from factorywager.errors import UnavailableError
from factorywager.system.http import HttpClient
from harness.web_request import AMPLE, OK, get

pytestmark = pytest.mark.external

_POOLED = 3


def test_only_one_request_fails_if_all_pooled_connections_are_dead(serve, client: HttpClient) -> None:
    forgotten: list[socket.socket] = []
    all_connected = threading.Barrier(_POOLED, timeout=AMPLE)

    def answer(connection: socket.socket) -> None:
        if connection in forgotten:
            connection.shutdown(socket.SHUT_RDWR)
            return
        if len(forgotten) < _POOLED:
            forgotten.append(connection)
            all_connected.wait()
        connection.sendall(OK)

    url = serve(answer).url
    with ThreadPoolExecutor(_POOLED) as workers:
        list(workers.map(lambda _: get(client, url).perform(), range(_POOLED)))
    with pytest.raises(UnavailableError):
        get(client, url).perform()
    assert get(client, url).perform().status == 200
