"""Each type accepts the values that real programs use, and no error message shows a value."""

import json
import subprocess
from base64 import urlsafe_b64encode
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.serialization import (
    BestAvailableEncryption,
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
)
from hypothesis import example, given
from hypothesis import strategies as st

from factorywager.model.fields import InvalidValueError
from factorywager.project.kinds.registry import KINDS, TypeSpecificationError, parse_type
from harness.parts import require


def _part(value: object) -> str:
    return urlsafe_b64encode(json.dumps(value).encode()).decode().rstrip("=")


_JWT = f"{_part({'alg': 'HS256', 'typ': 'JWT'})}.{_part({'sub': 'made-up'})}.c2lnbmF0dXJl"

RIGHT: list[tuple[Any, str, object]] = [
    ("string", "", ""),
    ({"string": {"min_length": 2, "max_length": 3}}, "äö", "äö"),
    ({"string": {"length": 6, "characters": "digits"}}, "012345", "012345"),
    ("int", "-12", -12),
    ({"int": {"min": 1, "max": 3}}, "3", 3),
    ("float", "1e3", 1000.0),
    ("float", ".5", 0.5),
    ("bool", "Yes", True),
    ("bool", "0", False),
    ({"enum": ["dev", "prod"]}, "prod", "prod"),
    ("duration", "1h30m", 5400.0),
    ("duration", "250ms", 0.25),
    ({"url": {"schemes": ["postgresql"], "require": ["host", "user", "password"]}}, "postgresql://u:p%40@h/db", None),
    ("url", "https://[::1]:8443/", None),
    ("host", "db.internal", None),
    ("host", "2001:db8::1", None),
    ("host", "127.0.0.1", None),
    ("port", "65535", 65535),
    ("email", "platform@example.com", None),
    ({"path": {"absolute": True}}, "/srv/made-up", None),
    ({"json": {"require": ["type"]}}, '{"type": "service_account"}', {"type": "service_account"}),
    ("jwt", _JWT, None),
    ({"jwt": {"alg": "HS256"}}, _JWT, None),
    ("uuid", "123e4567-e89b-12d3-a456-426614174000", None),
    ({"bytes": {"length": 3}}, "AQID", b"\1\2\3"),
    ({"bytes": {"encoding": "hex", "length": 2}}, "Ff00", b"\xff\0"),
    ({"bytes": {"encoding": "base64url"}}, "-_8", b"\xfb\xff"),
    ({"token": "stripe"}, "sk_test_" + "a1" * 12, None),
    ("token", "ghp_" + "A1b2" * 9, None),
    ({"list": {"of": "port"}}, "1, 2,3", [1, 2, 3]),
    ({"list": {"of": {"int": {"max": 5}}, "separator": ";"}}, "1;5", [1, 5]),
    ("list", "", []),
]

WRONG: list[tuple[Any, str, str]] = [
    ({"string": {"length": 1}}, "hunter2", "must be exactly 1 character long, not 7"),
    ({"string": {"min_length": 16}}, "hunter2", "must be at least 16 characters long, not 7"),
    ({"string": {"characters": "digits"}}, "12a", "must contain only digits"),
    ("int", "1.0", "must be an integer"),
    ("int", "٣", "must be an integer"),
    ("float", "nan", "must be a number"),
    ({"float": {"max": 1}}, "1.5", "must be at most 1"),
    ("bool", "maybe", "must be a boolean"),
    ({"enum": ["dev", "prod"]}, "prd", "must be one of: dev, prod"),
    ("duration", "90", "must be a duration"),
    ("regex", "(", "must be a valid Python regular expression"),
    ("url", "example.com", "starts with a scheme"),
    ("url", "mailto:a@example.com", "starts with a scheme"),
    ({"url": {"schemes": ["https"]}}, "http://h", "the scheme https"),
    ({"url": {"require": ["password"]}}, "pg://u@h", "with a password"),
    ({"url": {"forbid_password": True}}, "pg://u:p@h", "without a password"),
    ("url", "pg://h:99999999", "must be a valid URL"),
    ("url", "https://a b", "must be a URL without spaces"),
    ("host", "1.2.3", "must be a hostname or an IP address"),
    ("host", "-a.example", "must be a hostname or an IP address"),
    ("port", "0", "must be a port"),
    ("port", "65536", "must be a port"),
    ("email", "a@b@c", "must be an email address"),
    ("json", "{", "must be valid JSON"),
    ("json", "[" * 100_000, "must be valid JSON"),
    ({"json": {"require": ["type"]}}, "[]", "with the key 'type'"),
    ("pem", "made up", "must be in PEM format"),
    ("jwt", "a.b.c", "must be a JWT"),
    ("jwt", f"{_part({'alg': 'none'})}.{_part({})}.", "must be a signed JWT"),
    ({"jwt": {"alg": "RS256"}}, _JWT, "must be a JWT signed with RS256"),
    ("jwt", f"{_part({'alg': 'HS256'})}.{_part({'exp': 1})}.c2ln", "is an expired JWT"),
    ("uuid", "123e4567e89b12d3a456426614174000", "must be a UUID"),
    ("bytes", "A", "must be valid base64"),
    ({"token": "github"}, "sk_test_" + "a1" * 12, "must be a valid GitHub token (such as ghp_…"),
    ({"list": {"of": "port"}}, "1,x", "item 2 must be a port"),
    ("uuid", "123e4567-e89b-12d3-a456-426614174000\n", "must not end with whitespace"),
    ("port", " 80", "must not start with whitespace"),
]


@pytest.mark.parametrize(("type_", "text", "value"), RIGHT)
def test_a_valid_value_is_accepted(type_: Any, text: str, value: object) -> None:
    assert parse_type(type_).convert(text) == (text if value is None else value)


@pytest.mark.parametrize(("type_", "text", "message"), WRONG)
def test_an_invalid_value_is_rejected(type_: Any, text: str, message: str) -> None:
    with pytest.raises(InvalidValueError, match=message.replace("(", r"\(")):
        parse_type(type_).convert(text)


def test_a_regex_that_python_warns_about_is_accepted_silently(recwarn: pytest.WarningsRecorder) -> None:
    for text in ("[[a]b", "(x|([a&&b]))"):
        assert parse_type("regex").convert(text).pattern == text
    assert not recwarn.list


def test_every_type_is_tried_with_right_and_wrong_values() -> None:
    def names(cases: list[Any]) -> set[str]:
        return {case[0] if isinstance(case[0], str) else next(iter(case[0])) for case in cases}

    assert names(RIGHT) | {"regex", "pem", "ssh-key"} == set(KINDS)
    assert names(WRONG) | {"path", "string", "ssh-key"} == set(KINDS)


@given(st.sampled_from(sorted(KINDS)), st.text("QXZJ{}[]:/.-@=", min_size=4, max_size=40))
@example("pem", "----")
def test_no_message_shows_a_part_of_the_value(name: str, text: str) -> None:
    message = ""
    try:
        parse_type({name: {"values": ["only"]}} if name == "enum" else name).convert(text)
    except InvalidValueError as error:
        message = str(error)
    # Only these words of the PEM type have four such characters of their own.
    message = message.replace("matching -----BEGIN and -----END lines", "")
    assert not any(text[at : at + 4] in message for at in range(len(text) - 3))


@pytest.mark.long
@given(
    st.recursive(
        st.none() | st.booleans() | st.integers() | st.text(),
        lambda each: st.lists(each) | st.dictionaries(st.text(), each),
    )
)
def test_parse_type_raises_only_type_specification_error_on_any_input(specification: object) -> None:
    with suppress(TypeSpecificationError):
        parse_type(specification)


_KEYS = [
    rsa.generate_private_key(public_exponent=65537, key_size=1024),
    ec.generate_private_key(ec.SECP256R1()),
    ed25519.Ed25519PrivateKey.generate(),
]


@pytest.mark.parametrize("key", _KEYS, ids=lambda key: type(key).__name__)
@pytest.mark.parametrize("locked", [False, True])
@pytest.mark.parametrize("form", [PrivateFormat.PKCS8, PrivateFormat.OpenSSH, PrivateFormat.TraditionalOpenSSL])
def test_the_pem_type_accepts_openssl_keys_and_rejects_damaged_ones(
    key: Any, form: PrivateFormat, locked: bool
) -> None:
    if form is PrivateFormat.TraditionalOpenSSL and isinstance(key, ed25519.Ed25519PrivateKey):
        return  # there is no such form
    if form is PrivateFormat.OpenSSH and locked:
        return  # ssh-keygen writes these, below
    encryption = BestAvailableEncryption(b"made-up") if locked else NoEncryption()
    text = key.private_bytes(Encoding.PEM, form, encryption).decode()
    assert parse_type({"pem": {"kind": "private-key"}}).convert(text) == text
    assert parse_type("pem").convert(text.replace("\n", "\r\n"))
    with pytest.raises(InvalidValueError, match="must contain a PEM certificate"):
        parse_type({"pem": {"kind": "certificate"}}).convert(text)
    for damaged in (text.replace("-----END", "-----AND"), text[: len(text) // 2], text.replace("\n", "", 1)):
        with pytest.raises(InvalidValueError):
            parse_type("pem").convert(damaged)
    public = key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode()
    assert parse_type({"pem": {"kind": "public-key"}}).convert(public) == public


@pytest.mark.long
@pytest.mark.parametrize("algorithm", ["ed25519", "ecdsa", "rsa"])
@pytest.mark.parametrize("passphrase", ["", "made-up"])
def test_the_ssh_key_type_accepts_ssh_keygen_keys_and_rejects_damaged_ones(
    algorithm: str, passphrase: str, tmp_path: Path
) -> None:
    require("ssh-keygen")
    file = tmp_path / "key"
    subprocess.run(
        ["ssh-keygen", "-q", "-t", algorithm, "-N", passphrase, "-C", "a comment", "-f", file], check=True, timeout=60
    )
    for path in (file, file.with_suffix(".pub")):
        assert parse_type("ssh-key").convert(path.read_text())
    kind, text, comment = file.with_suffix(".pub").read_text().split(maxsplit=2)
    for damaged in (f"ssh-dss {text} {comment}", f"{kind} {text[8:]}", f"{kind}{text}", "made up"):
        with pytest.raises(InvalidValueError):
            parse_type("ssh-key").convert(damaged)


@pytest.mark.parametrize(
    ("specification", "message", "path", "suggestion"),
    [
        ("itn", "unknown type 'itn'", (), "int"),
        ("Integer", "unknown type 'Integer'", (), "int"),
        ({"int": {"mni": 1}}, "int has no option 'mni'", ("int", "mni"), "min"),
        ({"int": {"min": "1"}}, "min must be a number", ("int", "min"), None),
        ({"int": {"min": True}}, "min must be a number", ("int", "min"), None),
        ({"url": {"require": ["usr"]}}, "require must be one of", ("url", "require"), "user"),
        ({"url": {"schemes": "https"}}, "schemes must be an array of strings", ("url", "schemes"), None),
        ({"enum": {}}, "type enum requires a list of values", ("enum",), None),
        ({"list": {"of": {"int": {"mn": 1}}}}, "int has no option 'mn'", ("list", "of", "int", "mn"), "min"),
        ({"token": "gihub"}, "issuer must be one of", ("token", "issuer"), "github"),
        (3, "type must be a name such as", (), None),
        ({"int": 3}, "the options for type int must be a table", ("int",), None),
    ],
)
def test_an_invalid_type_specification_fails_with_its_path_and_a_suggestion(
    specification: object, message: str, path: tuple[str, ...], suggestion: str | None
) -> None:
    with pytest.raises(TypeSpecificationError, match=message) as caught:
        parse_type(specification)
    assert caught.value.path == path
    assert caught.value.suggestion == suggestion
