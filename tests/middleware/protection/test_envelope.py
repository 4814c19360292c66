"""The stored form of a protected value is the one that docs/reference/protect.md describes."""

import json
from base64 import b64decode, b64encode
from hashlib import sha256
from types import SimpleNamespace

import pytest

from factorywager.errors import CorruptError, UnavailableError
from factorywager.formats.age.file import decrypt, encrypt
from factorywager.formats.age.keys import PrivateKey, Stanza
from factorywager.middleware.protection.envelope import Envelope, encrypt_value
from factorywager.model import Ref, Secret

KEY, OTHER_KEY = PrivateKey(b"a" * 32), PrivateKey(b"b" * 32)
KEY_ID = sha256(KEY.public.point).hexdigest()[:12]
REF = Ref("shop", "token")
CONTENTS = b'["shop", "token"]\nmade-up'


def build_stored_form(contents: bytes = CONTENTS, key: PrivateKey = KEY, labels: int = 1) -> bytes:
    label = SimpleNamespace(wrap=lambda _: Stanza(("fw-key", KEY_ID), b""))
    return b"fw-protected:1:" + b64encode(encrypt(contents, [key.public, *[label] * labels]))


def read_value(stored: bytes, ref: Ref = REF) -> bytes:
    value = Envelope.parse(Secret(stored)).decrypt(KEY, ref)
    return bytes(value.bytes)


@pytest.mark.parametrize("value", [b"", b"made-up", b"\ntwo\nlines\n", b"\xff\x00"])
def test_a_value_is_an_age_file_that_starts_with_its_name(value: bytes) -> None:
    ref = Ref("shop", "a name\nwith é")
    stored = encrypt_value(KEY.public, ref, Secret(value)).reveal()
    prefix, version, text = stored.split(":")
    first_line, rest = decrypt(b64decode(text), [KEY]).split(b"\n", 1)
    assert (prefix, version, json.loads(first_line), rest) == ("fw-protected", "1", list(ref), value)
    assert f"\n-> fw-key {KEY_ID}\n\n".encode() in b64decode(text)
    assert read_value(stored.encode(), ref) == value


def test_a_value_in_the_documented_form_is_read() -> None:
    stored = build_stored_form()
    assert Envelope.parse(Secret(stored)).key_id == KEY_ID
    assert read_value(stored) == b"made-up"


@pytest.mark.parametrize("ref", [Ref("shop", "other"), Ref("other", "token"), Ref("token", "shop")])
def test_decrypting_a_protected_value_under_another_name_raises_corrupt_error(ref: Ref) -> None:
    with pytest.raises(CorruptError, match="another secret"):
        read_value(build_stored_form(), ref)


DAMAGED = {
    "not base64": lambda: build_stored_form().replace(b":1:", b":1:!"),
    "not an age file": lambda: b"fw-protected:1:" + b64encode(b"something else\n"),
    "no key ID": lambda: build_stored_form(labels=0),
    "two key IDs": lambda: build_stored_form(labels=2),
    "another key": lambda: build_stored_form(key=OTHER_KEY),
    "cut": lambda: build_stored_form()[:-8],
    "no name": lambda: build_stored_form(b"made-up"),
}


@pytest.mark.parametrize("damage", DAMAGED)
def test_damaged_protected_value_raises_corrupt_error_that_suggests_fw_set(damage: str) -> None:
    with pytest.raises(CorruptError, match="protected value is damaged") as raised:
        read_value(DAMAGED[damage]())
    assert "`fw set`" in raised.value.hint


@pytest.mark.parametrize(
    ("version", "error"),
    [
        (b"2", UnavailableError),
        (b"10", UnavailableError),
        pytest.param(b"9" * 5000, UnavailableError, id="more digits than int() takes"),
        (b"0", CorruptError),
        (b"1\xff", CorruptError),
    ],
)
def test_newer_envelope_version_raises_unavailable_and_an_invalid_one_raises_corrupt(
    version: bytes, error: type[Exception]
) -> None:
    with pytest.raises(error):
        read_value(build_stored_form().replace(b":1:", b":%s:" % version))
