"""Makes the placeholder for a secret without a rule, which only lets the app start.  No I/O.

It comes from the declaration alone. The real value is not read, and the broker never learns of the placeholder.
"""

import json
from base64 import b64encode
from contextlib import suppress
from secrets import token_hex
from typing import TYPE_CHECKING, Any, Final
from uuid import uuid4

from factorywager.model.fields import InvalidValueError
from factorywager.project.kinds.registry import parse_type
from factorywager.project.manifest.conversion import validate_value

from .placeholder import make_placeholder
from .shapes import encode_json

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from factorywager.project.manifest.compiled import Declaration

_MARK: Final = "fw_withheld"
_HOST: Final = "fw-withheld.invalid"  # RFC 2606 reserves this domain, so nothing answers there
_KEY_BYTES: Final = 32  # as Fernet and AES-256 need
_URL_WORDS: Final = ("URL", "URI", "DSN")
# A word in a variable's name, and the scheme that it suggests. The first match counts.
_SCHEMES: Final = {
    "MYSQL": "mysql", "MONGO": "mongodb", "MONGODB": "mongodb", "REDIS": "redis", "CACHE": "redis", "AMQP": "amqp",
    "RABBITMQ": "amqp", "BROKER": "redis", "SMTP": "smtp", "EMAIL": "smtp", "POSTGRES": "postgresql",
    "DATABASE": "postgresql", "DB": "postgresql",
}  # fmt: skip


def make_inert_placeholder(declaration: Declaration, sample: str = "") -> str | None:
    """Return a text that the declaration accepts, and that opens nothing; ``None`` if there is none.

    Args:
        sample: the variable's value in an example file, which may show the scheme of a URL.
    """
    for text in _propose_texts(declaration, declaration.example or sample):
        with suppress(InvalidValueError):
            validate_value(declaration, text.encode())
            return text
    return None


def _propose_texts(declaration: Declaration, sample: str) -> Iterator[str]:
    kind, options = parse_type(declaration.type)
    if kind.name == "list":
        kind, options = parse_type(options.get("of", "string"))

    words = declaration.variable.upper().split("_")
    # An import declares no types, so the name has to show a URL.
    if kind.name == "url" or words[-1] in _URL_WORDS or "://" in sample:
        yield from _propose_urls(_choose_scheme(options, words, sample), options)

    if kind.name == "bytes":
        key = bytes(options.get("length", _KEY_BYTES))
        yield key.hex() if options.get("encoding") == "hex" else b64encode(key).decode()
    yield f"{_MARK}_{declaration.variable.lower()}_{token_hex(16)}"
    yield from _propose_typed(kind.name, options)

    # For limits on the length or the characters.
    shortest = max(options.get("min_length", 1), declaration.min_length or 1)
    for character in "1a":
        yield character * options.get("length", shortest)
    # For a pattern.
    if declaration.example:
        yield declaration.example


def _choose_scheme(options: Mapping[str, Any], words: list[str], sample: str) -> str:
    scheme, separator, _ = sample.partition("://")
    if not separator:
        scheme = next((scheme for word, scheme in _SCHEMES.items() if word in words), "https")
    allowed = options.get("schemes") or [scheme]
    return scheme if scheme in allowed else str(allowed[0])


def _propose_urls(scheme: str, options: Mapping[str, Any]) -> Iterator[str]:
    required = options.get("require", ())
    port = ":1" if "port" in required else ""
    query = f"?{_MARK}=1" if "query" in required else ""
    # A number is a valid path for Redis and Sentry, and a database's name for the others.
    for login in (f"fw:{_MARK}", "fw"):
        yield f"{scheme}://{login}@{_HOST}{port}/1{query}"


def _propose_typed(kind: str, options: Mapping[str, Any]) -> list[str]:
    match kind:
        case "token":
            return [make_placeholder(kind, issuer=options.get("issuer", "github"))]
        case "json":
            return [json.dumps(dict.fromkeys(options.get("require", ()), _MARK))]
        case "jwt":
            header = encode_json({"alg": options.get("alg", "HS256"), "typ": "JWT"})
            return [f"{header}.{encode_json({'sub': _MARK})}.{token_hex(16)}"]
        case "pem" | "ssh-key":
            labels = ("PRIVATE KEY", "PUBLIC KEY", "CERTIFICATE")
            return [f"-----BEGIN {label}-----\nAAAA\n-----END {label}-----\n" for label in labels]
        case "enum":
            return list(options["values"])
        case "int" | "float" | "duration":
            number = options.get("min", options.get("max", 1))
            return [str(number), f"{number}s"]
    return [_HOST, f"fw@{_HOST}", str(uuid4())]
