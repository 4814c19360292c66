"""Requests to AWS about access keys: the signing region, and retries while AWS is busy."""

import json
import re
import socket
from collections.abc import Callable, Iterator

import pytest

from addons.rotation.campaign import SERVICE, operations
from factorywager.addons.rotation import drivers
from factorywager.addons.rotation.driver import Means
from factorywager.errors import CorruptError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from harness.servers.web_server import WebServer

KEY = {"AccessKeyId": "MADEUPMADEUPMADEUP", "SecretAccessKey": "madeupmadeupmadeup"}
LINES = "aws_access_key_id = {AccessKeyId}\naws_secret_access_key = {SecretAccessKey}\n".format(**KEY)
BUSY = b"<ErrorResponse><Error><Code>Throttling</Code></Error></ErrorResponse>"


@pytest.fixture
def served() -> Iterator[Callable[[int], WebServer]]:
    """A double of AWS that accepts every key, and has too much to do for the first requests."""
    servers: list[WebServer] = []

    def start(busy: int = 0) -> WebServer:
        def answer(connection: socket.socket) -> None:
            status, body = (b"400 Bad Request", BUSY) if len(servers[0].requests) <= busy else (b"200 OK", b"<Arn/>")
            connection.sendall(b"HTTP/1.1 %b\r\nContent-Length: %d\r\n\r\n%b" % (status, len(body), body))

        servers.append(WebServer(answer))
        return servers[0]

    yield start
    for server in servers:
        server.stop()


def accepts(server: WebServer, value: str, environment: dict[str, str]) -> bool:
    means = Means(Ref(SERVICE, "key"), {}, ".", operations(), {"AWS_ENDPOINT_URL_STS": server.url, **environment})
    return run(run(drivers.make("aws", means)).verify(Secret(value)))


def test_request_is_retried_while_aws_is_busy(served: Callable[..., WebServer]) -> None:
    server = served(busy=2)
    assert accepts(server, json.dumps(KEY), {})
    assert len(server.requests) == 3


@pytest.mark.parametrize(
    ("value", "environment", "region"),
    [
        (LINES, {}, "us-east-1"),
        (LINES, {"AWS_REGION": "cn-northwest-1"}, "cn-north-1"),
        (f"{LINES}region = us-gov-east-1\n", {"AWS_REGION": "eu-central-1"}, "us-gov-west-1"),
    ],
    ids=["none", "environment", "entry"],
)
def test_aws_driver_signs_requests_for_the_iam_region_of_the_aws_partition(
    value: str, environment: dict[str, str], region: str, served: Callable[..., WebServer]
) -> None:
    server = served()
    assert accepts(server, value, environment)
    assert re.findall(rb"Credential=\w+/\d+/([a-z0-9-]+)/sts/", server.requests[0]) == [region.encode()]


@pytest.mark.external
def test_aws_driver_creates_no_key_if_the_stored_json_has_escape_sequences(served: Callable[..., WebServer]) -> None:
    """AWS, a mock here, shows a secret only once, and the escaped one would not be replaced by it."""
    server = served()
    value = json.dumps({**KEY, "SecretAccessKey": "madeup/madeupmadeup"}).replace("/", "\\/")
    environment = {"AWS_ENDPOINT_URL_STS": server.url, "AWS_ENDPOINT_URL_IAM": server.url}
    driver = run(drivers.make("aws", Means(Ref(SERVICE, "key"), {}, ".", operations(), environment)))
    with pytest.raises(CorruptError, match="contains escape sequences"):
        run(driver.mint(Secret(value), "1-example"))
    assert server.requests == []
