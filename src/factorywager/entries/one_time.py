"""`OneTimeCodes`: the codes of an authenticator app, from an ``otpauth://`` URL or a bare secret.

Sources: RFC 6238 (TOTP), over RFC 4226 (truncation); "Key Uri Format" of Google Authenticator's wiki; `encoder=steam`
as KeePassXC writes it.
"""

from __future__ import annotations

import hmac
from base64 import b32decode
from typing import Final, NamedTuple
from urllib.parse import parse_qs, urlsplit

from ..errors import CorruptError

SCHEME: Final = "otpauth://"

_HASHES: Final = {"SHA1": "sha1", "SHA256": "sha256", "SHA512": "sha512"}
_DIGITS: Final = ("6", "7", "8")
_LONGEST_PERIOD: Final = 5  # digits: a day
_STEAM: Final = "23456789BCDFGHJKMNPQRTVWXY"
_STEAM_LENGTH: Final = 5


class OneTimeCodes(NamedTuple):
    """The codes of one account.

    Attributes:
        digits: of a code; Steam's have a length of their own.
        period: seconds for which a code is valid.
        steam: whether they are Steam's, of letters and digits.
    """

    secret: bytes
    digits: int = 6
    period: int = 30
    hash: str = "sha1"
    steam: bool = False

    def __repr__(self) -> str:
        return f"OneTimeCodes({self.digits} digits, {self.period} s)"

    @classmethod
    def read(cls, value: str) -> OneTimeCodes:
        """The account that a value describes.

        A value of several lines, as `pass` keeps them, may have the URL in any of them.

        Raises:
            CorruptError: it is neither such a URL nor a secret in base32, or the codes count logins (HOTP).
        """
        url = next((line for line in value.split("\n") if line.startswith(SCHEME)), None)
        if url is None:
            return cls(_decoded(value))
        try:
            parts = urlsplit(url.strip())
        except ValueError:  # it may repeat a part of the value, so it must not be the next one's context
            parts = urlsplit("")
        if not parts.netloc:
            raise CorruptError("invalid otpauth:// URL", hint="store the URL from the QR code")
        if parts.netloc.lower() != "totp":
            raise CorruptError(
                "counter-based codes (HOTP) are not supported",
                hint="use an authenticator app, or switch the account to time-based codes (TOTP)",
            )
        said = {key.lower(): texts[0] for key, texts in parse_qs(parts.query).items()}
        name = said.get("algorithm", "SHA1").upper().replace("-", "")
        digits, period = said.get("digits", "6"), said.get("period", "30")
        steam = said.get("encoder") == "steam"
        if name not in _HASHES or not (digits in _DIGITS or steam):
            raise CorruptError("the otpauth:// URL has an algorithm or number of digits that RFC 6238 does not define")
        if not (period.isdecimal() and len(period) <= _LONGEST_PERIOD and int(period)):
            raise CorruptError("invalid period in the otpauth:// URL: expected a number of seconds")
        return cls(_decoded(said.get("secret", "")), 0 if steam else int(digits), int(period), _HASHES[name], steam)

    def at(self, seconds: float) -> str:
        """The code that is valid at a moment, in seconds since 1970."""
        digest = hmac.digest(self.secret, (int(seconds) // self.period).to_bytes(8, "big"), self.hash)
        at = digest[-1] & 0x0F
        number = int.from_bytes(digest[at : at + 4], "big") & 0x7FFF_FFFF
        if not self.steam:
            return f"{number % 10**self.digits:0{self.digits}}"
        code = ""
        for _ in range(_STEAM_LENGTH):
            number, letter = divmod(number, len(_STEAM))
            code += _STEAM[letter]
        return code


def _decoded(text: str) -> bytes:
    """A secret as services show it: in groups of one length, in lower case, and without padding."""
    groups = text.replace("-", " ").rstrip("= \n").upper().split()
    letters = "".join(groups)
    try:
        secret = b32decode(letters + "=" * (-len(letters) % 8))
    except ValueError:
        secret = b""
    if not secret or len({len(group) for group in groups[:-1]}) > 1:  # several words, such as a passphrase
        raise CorruptError(
            "the value is not an otpauth:// URL or a base32 setup key",
            hint="store the setup key shown next to the site's QR code",
        )
    return secret
