"""Rotate a random value that no other system has to be told about, such as a session signing key."""

import re
from collections.abc import Mapping
from typing import Any, Final

from factorywager.addons.rotation.driver import Facts, Means
from factorywager.addons.rotation.embedded_secret import MEMBER_OPTION, extract_secret, replace_secret
from factorywager.errors import ArgumentValueError
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.project.generation import generate_random

OPTIONS: Final = {
    "kind": "password, hex, base64 or uuid (default: password; with no option set, a hex or base64 key stays one)",
    "length": "number of characters for a password, or of random bytes for other kinds (default: 32)",
    "characters": "characters to use in a password (default: letters and digits)",
    **MEMBER_OPTION,
}

_KINDS: Final = ("password", "hex", "base64", "uuid")
_HEX: Final = frozenset(b"0123456789abcdef")
# Padded base64 of at least 16 bytes, in either alphabet. The prefix is Laravel's.
_BASE64_KEY: Final = re.compile(rb"(?P<prefix>base64:)?(?=.{24})(?:[\w+/-]{4})+[\w+/-]{2}(?P<padding>==|[\w+/-]=)")
_PRIVATE_KEY: Final = re.compile(rb"-----BEGIN [A-Z0-9 ]*PRIVATE KEY")
_MAX_LENGTH: Final = 4096  # characters or bytes


def make(means: Means) -> Flow[Generated]:
    """Create the driver."""
    yield from ()
    return Generated(means.options)


def read_recipe(options: Mapping[str, Any]) -> dict[str, Any]:
    """The recipe for `generation.generate_random`.

    Raises:
        ArgumentValueError: an option is not valid.
    """
    kind, length = options.get("kind", "password"), str(options.get("length", 32))
    if kind not in _KINDS:
        raise ArgumentValueError(f"invalid `kind`: expected one of {', '.join(_KINDS)}")
    if not length.isdecimal() or not 16 <= int(length) <= _MAX_LENGTH:  # 16 hexadecimal digits would be 64 bits
        raise ArgumentValueError(f"invalid `length`: expected an integer between 16 and {_MAX_LENGTH}")
    recipe = {"kind": kind, "length": int(length)}
    return recipe | ({"characters": options["characters"]} if "characters" in options else {})


def _infer_hex_recipe(old: Secret) -> dict[str, Any] | None:
    """The recipe of a key in hexadecimal digits, which its readers decode; ``None`` for any other value."""
    with old.bytes as view:
        is_hex = 32 <= len(view) <= _MAX_LENGTH and len(view) % 2 == 0 and all(byte in _HEX for byte in view)
        return {"kind": "hex", "length": len(view) // 2} if is_hex else None


def _draw_base64_key(old: Secret) -> bytes | None:
    """A key of the same size for one in base64, which its readers decode; ``None`` for any other value."""
    with old.bytes as view:
        match = _BASE64_KEY.fullmatch(view)
        if match is None:
            return None
        prefix = bytes(match["prefix"] or b"")
        size = (len(view) - len(prefix)) // 4 * 3 - bytes(match["padding"]).count(b"=")
    key = generate_random({"kind": "base64", "length": size})
    # letters and digits are valid in both alphabets, and the old key may not show which one its reader needs
    return prefix + re.sub(rb"[+/]", lambda _: generate_random({"kind": "password", "length": 1}), key)


class Generated:
    """Generates a new random value; only the store changes. Also the base class of most other drivers.

    Args:
        options: of those in `OPTIONS`.
    """

    facts = Facts(answers=False)

    def __init__(self, options: Mapping[str, Any]) -> None:
        self._recipe = read_recipe(options)
        self._given = options.keys() - MEMBER_OPTION.keys()
        self._member = options.get("member")

    def check(self, old: Secret) -> Flow[None]:
        yield from ()
        if type(self).mint is Generated.mint:
            self.check_recipe(old)

    def check_recipe(self, old: Secret) -> None:
        """Raise an `ArgumentValueError` unless a random value can replace the secret, and follows every option."""
        self.secret(old)
        kind = self._recipe["kind"]
        if "characters" in self._given and kind != "password":
            raise ArgumentValueError(f"`characters` does not apply to the kind {kind}", hint="remove that option")
        if "length" in self._given and kind == "uuid":
            raise ArgumentValueError("`length` does not apply to the kind uuid", hint="remove that option")

    def mint(self, old: Secret, identity: str) -> Flow[Secret]:
        """The entry with a random value in the place of its secret."""
        yield from ()
        return replace_secret(old, self.draw(self.secret(old)), self._member)

    def secret(self, old: Secret) -> Secret:
        """The part of an entry that is replaced.

        Raises:
            ArgumentValueError: there is none that can be; see `extract_secret`.
        """
        secret = extract_secret(old, self._member)
        with secret.bytes as view:
            if _PRIVATE_KEY.search(view) is not None:
                raise ArgumentValueError(
                    "cannot replace a private key with a random value",
                    hint="generate a new key with `--driver ssh` or `--driver jwks`",
                )
        return secret

    def draw(self, old: Secret) -> Secret:
        """Generate a random value in the format of the old one."""
        if self._given:
            return Secret(generate_random(self._recipe))
        return Secret(_draw_base64_key(old) or generate_random(_infer_hex_recipe(old) or self._recipe))

    def install(self, new: Secret, old: Secret | None) -> Flow[None]:
        yield from ()

    def verify(self, value: Secret) -> Flow[bool]:
        yield from ()
        return True

    def drain(self, old: Secret) -> Flow[bool]:
        yield from ()
        return True

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        yield from ()
