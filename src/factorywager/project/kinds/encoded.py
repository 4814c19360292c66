"""Structured types: JSON, PEM, JSON Web Tokens, SSH keys, UUIDs, encoded bytes and API tokens."""

import re
import time
from collections.abc import Mapping
from typing import Any, Final
lazy import binascii
lazy import json
lazy from base64 import b64decode

from factorywager.detection.tokens import TOKENS
from factorywager.model.fields import InvalidValueError, make_count_error

from .kind import KindOption, ValueKind

# RFC 7468, section 3, in its lax form: white space within the base64 text is allowed.
_PEM: Final = re.compile(r"-----BEGIN ([A-Z0-9 ]+)-----\s*\r?\n(.*?)-----END \1-----\s*", re.DOTALL)
_PEM_HEADER: Final = re.compile(r"(?:[A-Za-z-]+: [^\n]*\r?\n)+\r?\n")  # RFC 1421: `Proc-Type: 4,ENCRYPTED`

_PEM_KINDS: Final = {
    "private-key": re.compile(r"(?:[A-Z0-9]+ )*PRIVATE KEY"),
    "public-key": re.compile(r"(?:[A-Z0-9]+ )*PUBLIC KEY"),
    "certificate": re.compile(r"(?:TRUSTED |X509 )?CERTIFICATE"),
}

_SSH_PUBLIC: Final = re.compile(r"((?:ssh|ecdsa|sk-ssh|sk-ecdsa)-[a-z0-9@.-]+) ([A-Za-z0-9+/]+={0,2})(?: [^\n]*)?\n?")
_JWT: Final = re.compile(r"([A-Za-z0-9_-]+)\.([A-Za-z0-9_-]+)\.([A-Za-z0-9_-]*)")  # RFC 7515, section 7.1


def _parse_json(text: str, options: Mapping[str, Any]) -> Any:
    try:
        value = json.loads(text)
    except ValueError, RecursionError:
        raise InvalidValueError("must be valid JSON") from None
    for key in options.get("require", ()):
        if not isinstance(value, dict) or key not in value:
            raise InvalidValueError(f"must be a JSON object with the key {key!r}")
    return value


def _parse_pem(text: str, options: Mapping[str, Any]) -> str:
    offset, labels = 0, []
    while offset < len(text.rstrip()):
        block = _PEM.match(text, offset)
        if block is None:
            raise InvalidValueError("must be in PEM format (base64 between matching -----BEGIN and -----END lines)")
        _decode_base64(
            _PEM_HEADER.sub("", block[2], count=1), "+/", "must be in PEM format, but its body is not valid base64"
        )
        labels.append(block[1])
        offset = block.end()

    if not labels:
        raise InvalidValueError("must be in PEM format, but is empty")
    kind = options.get("kind")
    if kind is not None and not any(_PEM_KINDS[kind].fullmatch(label) for label in labels):
        raise InvalidValueError(f"must contain a PEM {kind.replace('-', ' ')}")
    return text


def _parse_jwt(text: str, options: Mapping[str, Any]) -> str:
    parts = _JWT.fullmatch(text)
    if parts is None:
        raise InvalidValueError("must be a JWT (three base64url parts separated by dots)")
    try:
        header, claims = (json.loads(_decode_base64(part, "-_", "")) for part in parts.groups()[:2])
    except ValueError, RecursionError:
        raise InvalidValueError("must be a JWT, but its header or claims are not valid JSON") from None
    if not isinstance(header, dict) or not isinstance(claims, dict):
        raise InvalidValueError("must be a JWT, but its header or claims are not a JSON object")
    if "alg" in options and header.get("alg") != options["alg"]:
        raise InvalidValueError(f"must be a JWT signed with {options['alg']}")
    if str(header.get("alg")).lower() == "none" and options.get("alg") != "none":
        raise InvalidValueError("must be a signed JWT, but has alg none")
    expiry = claims.get("exp")
    if isinstance(expiry, int | float) and expiry <= time.time():  # RFC 7519, section 4.1.4
        raise InvalidValueError("is an expired JWT")
    return text


def read_jwt_expiry(text: str) -> float | None:
    """Return a JWT's expiry time in seconds since 1970, or ``None`` if it has none."""
    claims = json.loads(_decode_base64(text.split(".")[1], "-_", ""))
    expiry = claims.get("exp")
    return float(expiry) if isinstance(expiry, int | float) else None


def _parse_ssh_key(text: str, options: Mapping[str, Any]) -> str:
    public = _SSH_PUBLIC.fullmatch(text)
    if public is not None:
        data = _decode_base64(public[2], "+/", "must be an SSH key, but its body is not valid base64")
        if data[4:].startswith(public[1].encode()):  # RFC 4253, section 6.6: it begins with its algorithm's name
            return text
    elif _PEM_KINDS["private-key"].search(text[:80]):
        return _parse_pem(text, {"kind": "private-key"})
    raise InvalidValueError("must be an SSH key")


def _parse_uuid(text: str, options: Mapping[str, Any]) -> str:
    if not re.fullmatch(r"[0-9A-Fa-f]{8}-(?:[0-9A-Fa-f]{4}-){3}[0-9A-Fa-f]{12}", text):  # RFC 9562, section 4
        raise InvalidValueError("must be a UUID")
    return text


def _parse_bytes(text: str, options: Mapping[str, Any]) -> bytes:
    match options.get("encoding", "base64"):
        case "hex":
            if len(text) % 2 or not re.fullmatch("[0-9A-Fa-f]*", text):
                raise InvalidValueError("must be hexadecimal")
            data = bytes.fromhex(text)
        case "base64url":
            data = _decode_base64(text, "-_", "must be valid base64url")
        case _:
            data = _decode_base64(text, "+/", "must be valid base64")
    if "length" in options and len(data) != options["length"]:
        raise make_count_error(f"must decode to {{}}, not {len(data)}", options["length"], "byte")
    return data


def _parse_token(text: str, options: Mapping[str, Any]) -> str:
    issuer = options.get("issuer")
    for token in TOKENS:
        if (issuer is None or parse_issuer(token.name) == issuer) and re.fullmatch(token.pattern, text):
            return text
    raise InvalidValueError(f"must be {describe_token(issuer)}")


def describe_token(issuer: str | None) -> str:
    """What an issuer's tokens look like, for messages: ``a valid Stripe key (such as sk_live_… or sk_test_…)``."""
    token = next((candidate for candidate in TOKENS if parse_issuer(candidate.name) == issuer), None)
    if token is None:
        return "an API key or token in a known format"
    prefixes = [f"{marker}…" for marker in token.marks if token.pattern.startswith(marker[:2])][:2]
    examples = f" (such as {' or '.join(prefixes)})" if prefixes else ""
    return f"a valid {token.name.split()[0]} {'key' if 'key' in token.name else 'token'}{examples}"


def parse_issuer(name: str) -> str:
    """The issuer of a token, as a manifest names it: the first word of the token's name."""
    return name.split(maxsplit=1)[0].lower()


def _decode_base64(text: str, alphabet: str, message: str) -> bytes:
    """Base64 with or without its padding and with white space, as PEM and JSON web tokens have it."""
    compact = re.sub(r"\s", "", text).rstrip("=")
    try:
        return b64decode(compact + "=" * (-len(compact) % 4), altchars=alphabet.encode(), validate=True)
    except binascii.Error, ValueError:
        raise InvalidValueError(message) from None


KINDS: Final = (
    ValueKind(
        "json",
        "a JSON document",
        _parse_json,
        {"require": KindOption("texts", "keys that the top-level object must have")},
    ),
    ValueKind(
        "pem",
        "one or more PEM blocks",
        _parse_pem,
        {"kind": KindOption("text", "kind of block that must be present", tuple(_PEM_KINDS))},
    ),
    ValueKind("jwt", "a JSON Web Token (JWT)", _parse_jwt, {"alg": KindOption("text", "required signing algorithm")}),
    ValueKind("ssh-key", "an OpenSSH private or public key", _parse_ssh_key),
    ValueKind("uuid", "a UUID", _parse_uuid),
    ValueKind(
        "bytes",
        "encoded bytes",
        _parse_bytes,
        {
            "encoding": KindOption("text", "encoding (default: base64)", ("base64", "base64url", "hex")),
            "length": KindOption("integer", "exact number of bytes after decoding"),
        },
    ),
    ValueKind(
        "token",
        "an API key or token in a known format",
        _parse_token,
        {
            "issuer": KindOption(
                "text",
                "provider that issues it, such as stripe or github",
                tuple(sorted({parse_issuer(token.name) for token in TOKENS})),
            )
        },
    ),
)
