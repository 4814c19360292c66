"""The broker's parser of the Redis commands that a client sends before it logs in."""

import asyncio
from typing import Any

import pytest

from factorywager.addons.broker.databases.redis_sessions import _CommandReader


def _parse(data: bytes) -> list[bytes]:
    no_stream: Any = None
    reader = _CommandReader(no_stream)
    reader.rest = data
    return asyncio.run(reader.next())


def test_parser_returns_a_command_as_a_list_of_arguments() -> None:
    assert _parse(b"*2\r\n$4\r\nAUTH\r\n$2\r\npw\r\n") == [b"AUTH", b"pw"]


@pytest.mark.parametrize("start", [b"*", b"*1\r\n$"])
@pytest.mark.parametrize("digits", [0, 6, 5000])
def test_parser_raises_connection_reset_for_an_invalid_length_prefix(start: bytes, digits: int) -> None:
    with pytest.raises(ConnectionResetError):
        _parse(start + b"9" * digits + b"\r\n")
