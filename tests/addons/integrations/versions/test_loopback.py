"""What keeps the tools of these tests from other hosts."""

import socket
from pathlib import Path

import pytest

from harness.loopback import alone

pytestmark = pytest.mark.external  # some systems give an ordinary user no network namespace


def test_tests_in_this_folder_have_only_the_loopback_interface() -> None:
    assert [line.partition(":")[0].strip() for line in Path("/proc/net/dev").read_text().splitlines()[2:]] == ["lo"]
    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()) as client:
        server.accept()[0].close()
        assert client.recv(1) == b""


def test_harness_reports_an_exception_raised_inside_its_network_namespace() -> None:
    with pytest.raises(pytest.fail.Exception, match="ValueError: made up"):
        alone(_fail)


def _fail() -> None:
    raise ValueError("made up")
