"""Files and pipes as Windows writes them: its line end and its byte-order mark are no part of a secret."""

import pytest

from factorywager.system.files.descriptor import find_value_span
from harness.command_line import CommandLine

MARK = b"\xef\xbb\xbf"


@pytest.mark.parametrize(
    ("text", "value"),
    [
        (b"a\r\n", b"a"),
        (b"a\n", b"a"),
        (b"a\r\n\r\n", b"a\r\n"),
        (b"a\n\n", b"a\n"),
        (b"a\r", b"a\r"),
        (b"a\r\nb\r\n", b"a\r\nb"),
        (MARK + b"a\r\n", b"a"),
        (MARK, b""),
        (MARK[:2], MARK[:2]),
        (b"\r\n", b""),
        (b"", b""),
    ],
)
def test_one_trailing_newline_and_the_bom_are_stripped(text: bytes, value: bytes) -> None:
    begin, end = find_value_span(bytearray(text) + b"behind", len(text))
    assert text[begin:end] == value


@pytest.mark.parametrize("piped", [b"secret-1\r\n", MARK + b"secret-1\r\n", MARK + b"secret-1"])
def test_bom_and_crlf_are_stripped_from_a_piped_value(piped: bytes, command: CommandLine) -> None:
    command.fw("set --quiet a", stdin=piped)
    assert command.fw("get -n a").out == b"secret-1"
    command.fw("store-token --quiet", stdin=piped)
    assert command.fw("get -n tier-api-token").out == b"secret-1"


def test_a_value_in_utf_16_is_refused_with_the_way_to_convert_it(command: CommandLine) -> None:
    done = command.fw("set a", stdin="secret-1\n".encode("utf-16"), status=2)
    assert "iconv -f UTF-16 -t UTF-8" in done.err
