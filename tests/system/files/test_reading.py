"""Reading a file as text, in the forms in which people save it."""

import json

import pytest

from factorywager.system.files.reading import decode_json, decode_losslessly, encode_losslessly, read_file_text


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_read_file_text_gives_the_same_text_for_what_notepad_and_powershell_write(tmp_path, encoding):
    (tmp_path / ".env").write_bytes("CITY=Köln\r\n".encode(encoding))
    assert read_file_text(tmp_path / ".env", 100) == "CITY=Köln\r\n"


@pytest.mark.parametrize("name", ["missing", ".", "a\0b"])
def test_read_file_text_is_empty_if_the_path_is_no_readable_file(tmp_path, name):
    assert read_file_text(tmp_path / name, 100) == ""


@pytest.mark.parametrize("raw", [b"A=1\r\n", b"\xef\xbb\xbfA=1\n", b"A=1 # K\xf6ln\n", "A=1\n".encode("utf-16")])
def test_a_losslessly_decoded_file_keeps_every_byte(raw):
    assert encode_losslessly(decode_losslessly(raw), like=raw) == raw


def test_a_losslessly_decoded_file_starts_after_its_byte_order_mark():
    assert decode_losslessly(b"\xef\xbb\xbfA=1\n") == "A=1\n"


@pytest.mark.parametrize("text", ['{"a": [1, 2.5, null, true, "K\\u00f6ln \\ud800", "ö"]}', "{}\n", " [] ", "Infinity"])
def test_decode_json_agrees_with_the_standard_library(text):
    assert decode_json(text.encode()) == json.loads(text)


@pytest.mark.parametrize("raw", [b"", b'{"a": ', b"{}{}", b'"\n"', b"\xff"])
def test_decode_json_rejects_a_damaged_file(raw):
    with pytest.raises(ValueError):  # noqa: PT011 - callers catch any
        decode_json(raw)
