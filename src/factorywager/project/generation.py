"""Generate random values for declarations, `fw set --generate` and `fw rotate`.

The words are the large wordlist for passphrases of the Electronic Frontier Foundation (Joseph Bonneau), under CC BY 3.0
US: https://www.eff.org/deeplinks/2016/07/new-wordlists-random-passphrases
"""

from collections.abc import Callable, Mapping
from typing import Any, Final
lazy import secrets
lazy import string
lazy import uuid
lazy from base64 import b64encode, urlsafe_b64encode
lazy from importlib.resources import files

lazy from cryptography.hazmat.primitives import serialization
lazy from cryptography.hazmat.primitives.asymmetric import rsa

from factorywager.errors import CorruptError
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.model.fields import InvalidValueError

from .manifest import conversion
from .manifest.compiled import Declaration

_DEFAULT_LENGTH: Final = 32  # characters of a password (190 bits of letters and digits), or bytes
_DEFAULT_RSA_BITS: Final = 3072  # of an RSA key; NIST SP 800-57, part 1, table 2: 128 bits of security
_MAX_PATTERN_ATTEMPTS: Final = 100  # passwords, until one matches the declaration's pattern
_DEFAULT_WORD_COUNT: Final = 6  # of 7,776: 77 bits
_MAX_CLASS_ATTEMPTS: Final = 1000  # passwords, until one has characters of each class


def is_generated_in(declaration: Declaration, profiles: list[str]) -> bool:
    """Whether a missing value is generated in these profiles."""
    spec = declaration.generate
    return spec is not None and ("in" not in spec or any(profile in spec["in"] for profile in profiles))


def generate_value(
    declaration: Declaration, run: Callable[[list[str]], Flow[bytes]], override: Mapping[str, Any] | None = None
) -> Flow[Secret]:
    """A new value, in the form in which it is stored.

    Args:
        run: runs a command and returns what it prints.
        override: the table for `generate_random`, in place of the declaration's own.

    Raises:
        CorruptError: the new value does not meet the declaration.
    """
    spec = override or declaration.generate
    assert spec is not None
    problem = InvalidValueError("cannot be used with `field`, which requires a JSON or INI document")
    if declaration.field is None:
        attempts = 1 if spec["kind"] in ("command", "rsa") else _MAX_PATTERN_ATTEMPTS
        for _ in range(attempts):
            value = (yield from run(list(spec["command"]))) if spec["kind"] == "command" else generate_random(spec)
            try:
                conversion.validate_value(declaration, value)
            except InvalidValueError as error:
                problem = error
            else:
                return Secret(_encode(value, declaration.encoding))
    raise CorruptError(f"the value generated for {declaration.variable} {problem}")


def generate_random(spec: Mapping[str, Any]) -> bytes:
    """A random value, as the table ``generate`` of a manifest describes it; there is also the kind ``words``.

    A password has a lowercase and an uppercase letter, a digit and a symbol, as far as its characters have them.  It is
    regenerated until it does, so that all such passwords are equally probable.
    """
    length = spec.get("length", _DEFAULT_LENGTH)
    match spec["kind"]:
        case "hex":
            return secrets.token_bytes(length).hex().encode()
        case "base64":
            return b64encode(secrets.token_bytes(length))
        case "uuid":
            return str(uuid.uuid4()).encode()
        case "rsa":
            return _generate_rsa_key(spec.get("length", _DEFAULT_RSA_BITS))
        case "words":
            words = _read_wordlist()
            return "-".join(secrets.choice(words) for _ in range(spec.get("length", _DEFAULT_WORD_COUNT))).encode()
    characters = spec.get("characters") or string.ascii_letters + string.digits
    classes = [
        set(characters) & set(alphabet) for alphabet in (string.ascii_lowercase, string.ascii_uppercase, string.digits)
    ]
    classes = [group for group in (*classes, set(characters).difference(*classes)) if group]
    for _ in range(_MAX_CLASS_ATTEMPTS):
        password = "".join(secrets.choice(characters) for _ in range(length))
        if length < len(classes) or all(group.intersection(password) for group in classes):
            break
    return password.encode()


def _read_wordlist() -> list[str]:
    return files(__package__).joinpath("eff_large_wordlist.txt").read_text("ascii").split()


def _generate_rsa_key(bits: int) -> bytes:
    """A private key in PEM (PKCS #8)."""
    key = rsa.generate_private_key(65_537, bits)
    return key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )


def _encode(value: bytes, encoding: str | None) -> bytes:
    if encoding is None:
        return value
    if encoding == "hex":
        return value.hex().encode()
    return urlsafe_b64encode(value) if encoding == "base64url" else b64encode(value)
