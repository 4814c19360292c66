"""Generate random values for declarations, `fw set --generate` and `fw rotate`.

The words are the large wordlist for passphrases of the Electronic Frontier Foundation (Joseph Bonneau), under CC BY 3.0
US: https://www.eff.org/deeplinks/2016/07/new-wordlists-random-passphrases
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from ..errors import CorruptError
from ..flow import Flow
from ..model import Secret
from ..model.fields import InvalidError
from .manifest import delivered
from .manifest.compiled import Declaration

_LENGTH: Final = 32  # characters of a password (190 bits of letters and digits), or bytes
_BITS: Final = 3072  # of an RSA key; NIST SP 800-57, part 1, table 2: 128 bits of security
_TRIES: Final = 100  # passwords, until one matches the declaration's pattern
_WORDS: Final = 6  # of 7,776: 77 bits
_DRAWS: Final = 1000  # passwords, until one has characters of each class


def is_made_in(declaration: Declaration, profiles: list[str]) -> bool:
    """Whether a missing value is generated in these profiles."""
    said = declaration.generate
    return said is not None and ("in" not in said or any(profile in said["in"] for profile in profiles))


def make(
    declaration: Declaration, run: Callable[[list[str]], Flow[bytes]], told: Mapping[str, Any] | None = None
) -> Flow[Secret]:
    """A new value, in the form in which it is stored.

    Args:
        run: runs a command and returns what it prints.
        override: the table for `drawn`, in place of the declaration's own.

    Raises:
        CorruptError: the new value does not meet the declaration.
    """
    said: Mapping[str, Any] = told or declaration.generate
    problem = InvalidError("cannot be used with `field`, which requires a JSON or INI document")
    if declaration.field is None:
        for _ in range(1 if said["kind"] in ("command", "rsa") else _TRIES):
            value = (yield from run(list(said["command"]))) if said["kind"] == "command" else drawn(said)
            try:
                delivered.checked(declaration, value)
            except InvalidError as error:
                problem = error
            else:
                return Secret(_encoded(value, declaration.encoding))
    raise CorruptError(f"the value generated for {declaration.variable} {problem}")


def drawn(said: Mapping[str, Any]) -> bytes:
    """A random value, as the table ``generate`` of a manifest describes it; there is also the kind ``words``.

    A password has a small and a capital letter, a digit and a symbol, as far as its characters have them.  It is drawn
    anew until it does, so that all such passwords are equally probable.
    """
    import secrets

    length = said.get("length", _LENGTH)
    match said["kind"]:
        case "hex":
            return secrets.token_bytes(length).hex().encode()
        case "base64":
            from base64 import b64encode

            return b64encode(secrets.token_bytes(length))
        case "uuid":
            import uuid

            return str(uuid.uuid4()).encode()
        case "rsa":
            return _rsa(said.get("length", _BITS))
        case "words":
            words = _words()
            return "-".join(secrets.choice(words) for _ in range(said.get("length", _WORDS))).encode()
    import string

    characters = said.get("characters") or string.ascii_letters + string.digits
    classes = [set(characters) & set(each) for each in (string.ascii_lowercase, string.ascii_uppercase, string.digits)]
    classes = [each for each in (*classes, set(characters).difference(*classes)) if each]
    for _ in range(_DRAWS):
        password = "".join(secrets.choice(characters) for _ in range(length))
        if length < len(classes) or all(each.intersection(password) for each in classes):
            break
    return password.encode()


def _words() -> list[str]:
    from importlib.resources import files

    return files(__package__).joinpath("eff_large_wordlist.txt").read_text("ascii").split()


def _rsa(bits: int) -> bytes:
    """A private key in PEM (PKCS #8)."""
    from cryptography.hazmat.primitives import serialization
    from cryptography.hazmat.primitives.asymmetric import rsa

    key = rsa.generate_private_key(65_537, bits)
    return key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )


def _encoded(value: bytes, encoding: str | None) -> bytes:
    if encoding is None:
        return value
    if encoding == "hex":
        return value.hex().encode()
    from base64 import b64encode, urlsafe_b64encode

    return urlsafe_b64encode(value) if encoding == "base64url" else b64encode(value)
