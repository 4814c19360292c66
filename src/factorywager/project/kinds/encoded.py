"""Structured types: JSON, PEM, JSON Web Tokens, SSH keys, UUIDs, encoded bytes and API tokens."""

from __future__ import annotations

import re
import time
from collections.abc import Mapping
from typing import Any, Final

from ...detection.tokens import TOKENS
from ...model.fields import InvalidError
from .kind import Kind, Option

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


def _json(text: str, options: Mapping[str, Any]) -> Any:
    import json

    try:
        value = json.loads(text)
    except (ValueError, RecursionError):
        raise InvalidError("must be valid JSON") from None
    for key in options.get("require", ()):
        if not isinstance(value, dict) or key not in value:
            raise InvalidError(f"must be a JSON object with the key {key!r}")
    return value


def _pem(text: str, options: Mapping[str, Any]) -> str:
    at, labels = 0, []
    while at < len(text.rstrip()):
        block = _PEM.match(text, at)
        if block is None:
            raise InvalidError("must be in PEM format (base64 between matching -----BEGIN and -----END lines)")
        _decoded(
            _PEM_HEADER.sub("", block[2], count=1), "+/", "must be in PEM format, but its body is not valid base64"
        )
        labels.append(block[1])
        at = block.end()
    if not labels:
        raise InvalidError("must be in PEM format, but is empty")
    kind = options.get("kind")
    if kind is not None and not any(_PEM_KINDS[kind].fullmatch(label) for label in labels):
        raise InvalidError(f"must contain a PEM {kind.replace('-', ' ')}")
    return text


def _jwt(text: str, options: Mapping[str, Any]) -> str:
    import json

    parts = _JWT.fullmatch(text)
    if parts is None:
        raise InvalidError("must be a JWT (three base64url parts separated by dots)")
    try:
        header, claims = (json.loads(_decoded(part, "-_", "")) for part in parts.groups()[:2])
    except (ValueError, RecursionError):
        raise InvalidError("must be a JWT, but its header or claims are not valid JSON") from None
    if not isinstance(header, dict) or not isinstance(claims, dict):
        raise InvalidError("must be a JWT, but its header or claims are not a JSON object")
    if "alg" in options and header.get("alg") != options["alg"]:
        raise InvalidError(f"must be a JWT signed with {options['alg']}")
    if str(header.get("alg")).lower() == "none" and options.get("alg") != "none":
        raise InvalidError("must be a signed JWT, but has alg none")
    ends = claims.get("exp")
    if isinstance(ends, int | float) and ends <= time.time():  # RFC 7519, section 4.1.4
        raise InvalidError("is an expired JWT")
    return text


def end_of_jwt(text: str) -> float | None:
    """The end of a JSON web token, in seconds since 1970; ``None`` if it has none."""
    import json

    claims = json.loads(_decoded(text.split(".")[1], "-_", ""))
    ends = claims.get("exp")
    return float(ends) if isinstance(ends, int | float) else None


def _ssh_key(text: str, options: Mapping[str, Any]) -> str:
    public = _SSH_PUBLIC.fullmatch(text)
    if public is not None:
        data = _decoded(public[2], "+/", "must be an SSH key, but its body is not valid base64")
        if data[4:].startswith(public[1].encode()):  # RFC 4253, section 6.6: it begins with its algorithm's name
            return text
    elif _PEM_KINDS["private-key"].search(text[:80]):
        return _pem(text, {"kind": "private-key"})
    raise InvalidError("must be an SSH key")


def _uuid(text: str, options: Mapping[str, Any]) -> str:
    if not re.fullmatch(r"[0-9A-Fa-f]{8}-(?:[0-9A-Fa-f]{4}-){3}[0-9A-Fa-f]{12}", text):  # RFC 9562, section 4
        raise InvalidError("must be a UUID")
    return text


def _bytes(text: str, options: Mapping[str, Any]) -> bytes:
    match options.get("encoding", "base64"):
        case "hex":
            if len(text) % 2 or not re.fullmatch("[0-9A-Fa-f]*", text):
                raise InvalidError("must be hexadecimal")
            data = bytes.fromhex(text)
        case "base64url":
            data = _decoded(text, "-_", "must be valid base64url")
        case _:
            data = _decoded(text, "+/", "must be valid base64")
    if "length" in options and len(data) != options["length"]:
        raise InvalidError(f"must decode to {options['length']} bytes, not {len(data)}")
    return data


def _token(text: str, options: Mapping[str, Any]) -> str:
    issuer = options.get("issuer")
    for token in TOKENS:
        if (issuer is None or issuer_of(token.name) == issuer) and re.fullmatch(token.pattern, text):
            return text
    raise InvalidError(f"must be {describe_token(issuer)}")


def describe_token(issuer: str | None) -> str:
    """What an issuer's tokens look like, for messages: ``a valid Stripe key (such as sk_live_… or sk_test_…)``."""
    token = next((each for each in TOKENS if issuer_of(each.name) == issuer), None)
    if token is None:
        return "an API key or token in a known format"
    prefixes = [f"{mark}…" for mark in token.marks if token.pattern.startswith(mark[:2])][:2]
    examples = f" (such as {' or '.join(prefixes)})" if prefixes else ""
    return f"a valid {token.name.split()[0]} {'key' if 'key' in token.name else 'token'}{examples}"


def issuer_of(name: str) -> str:
    """The issuer of a token, as a manifest names it: the first word of the token's name."""
    return name.split(maxsplit=1)[0].lower()


def _decoded(text: str, alphabet: str, complaint: str) -> bytes:
    """Base64 with or without its padding and with white space, as PEM and JSON web tokens have it."""
    import binascii
    from base64 import b64decode

    packed = re.sub(r"\s", "", text).rstrip("=")
    try:
        return b64decode(packed + "=" * (-len(packed) % 4), altchars=alphabet.encode(), validate=True)
    except (binascii.Error, ValueError):
        raise InvalidError(complaint) from None


KINDS: Final = (
    Kind("json", "a JSON document", _json, {"require": Option("texts", "keys that the top-level object must have")}),
    Kind(
        "pem",
        "one or more PEM blocks",
        _pem,
        {"kind": Option("text", "kind of block that must be present", tuple(_PEM_KINDS))},
    ),
    Kind("jwt", "a JSON Web Token (JWT)", _jwt, {"alg": Option("text", "required signing algorithm")}),
    Kind("ssh-key", "an OpenSSH private or public key", _ssh_key),
    Kind("uuid", "a UUID", _uuid),
    Kind(
        "bytes",
        "encoded bytes",
        _bytes,
        {
            "encoding": Option("text", "encoding (default: base64)", ("base64", "base64url", "hex")),
            "length": Option("integer", "exact number of bytes after decoding"),
        },
    ),
    Kind(
        "token",
        "an API key or token in a known format",
        _token,
        {
            "issuer": Option(
                "text",
                "provider that issues it, such as stripe or github",
                tuple(sorted({issuer_of(token.name) for token in TOKENS})),
            )
        },
    ),
)
