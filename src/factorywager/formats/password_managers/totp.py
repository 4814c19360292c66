"""`Totp`: parse a TOTP seed and its settings as authenticator apps write them, and generate codes.

Follows RFC 6238 (TOTP), RFC 4226 (truncation) and "Key Uri Format" in Google Authenticator's wiki. Steam has no
standard notation: KeePassXC writes ``encoder=steam``, Bitwarden ``steam://SEED``, Aegis, Ente and 2FAS
``otpauth://steam/``, and Steam's own URL only has ``issuer=Steam``.
"""

import hmac
import re
from base64 import b32decode, b32encode
from typing import Final, NamedTuple
from urllib.parse import quote, unquote, unquote_plus

from factorywager.errors import CorruptError

MIN_SEED_LENGTH: Final = 10  # bytes; RFC 4226 requires 16, but many sites issue 10

_HASHES: Final = {"SHA1": "sha1", "SHA256": "sha256", "SHA512": "sha512"}
_MAX_DIGITS: Final = 10  # of the 31 bits that RFC 4226 takes from the hash
_MAX_NUMBER_LENGTH: Final = 5  # digits: a period of a day
_STEAM: Final = "23456789BCDFGHJKMNPQRTVWXY"
_STEAM_LENGTH: Final = 5
_GROUP: Final = 4  # letters in each group of a setup key that is wrapped over several lines

# A URL, or the field that gopass and browserpass read.
_SEED_LINE: Final = re.compile(
    r"(?im)^[ \t]*(?:(?:t?otp|otpauth):[ \t]+)?(?P<url>(?:otpauth(?:-migration)?|steam)://[^\r\n]*)"
    r"|^totp:[ \t]+(?P<key>[^\r\n]+)"
)
# Apps do not always escape the label, so it may contain "#" and "?".
_URL: Final = re.compile(r"(?is)otpauth://(?P<kind>[a-z]+)(?:/(?P<label>.*?))?(?:\?(?P<query>&?[\w-]{1,40}=.*))?")
_SEPARATOR: Final = re.compile(r"&(?:amp;)*")
_NO_SEED: Final = "the value is not an otpauth:// URL or a base32 setup key"
_NO_SEED_HINT: Final = "store the setup key shown next to the site's QR code"


class Totp(NamedTuple):
    """Generates the time-based one-time passwords of one account.

    Attributes:
        digits: the length of a code.
        period: how long a code is valid, in seconds.
        steam: whether to generate Steam's alphanumeric codes.
    """

    secret: bytes
    digits: int = 6
    period: int = 30
    hash: str = "sha1"
    steam: bool = False

    def __repr__(self) -> str:
        return f"Totp({self.digits} digits, {self.period} s)"

    @classmethod
    def parse(cls, value: str) -> Totp:
        """Parse an ``otpauth://`` URL, a ``steam://`` URL or a base32 setup key.

        A value of several lines, as `pass` keeps them, may have the URL in any of them.

        Raises:
            CorruptError: it is neither a URL nor a setup key, or its kind of code is not supported.
        """
        line = find_seed_line(value)
        if line is None or line["key"]:
            return cls(_read_setup_key(value if line is None else line["key"]))
        scheme, _, rest = line["url"].strip().partition("://")
        if scheme.lower() == "steam":
            return cls.build(decode_seed(rest), kind="steam")
        if scheme.lower() == "otpauth-migration":
            raise CorruptError(
                "the value is an export from Google Authenticator",
                hint="import its accounts with `fw get NAME | fw secret migrate --secrets -`",
            )
        return split_url(line["url"]).to_totp()

    @classmethod
    def build(cls, secret: bytes, *, kind: str = "", digits: str = "", period: str = "", algorithm: str = "") -> Totp:
        """Create a generator from settings as an app writes them. An empty setting gets its default.

        Raises:
            CorruptError: a setting is invalid or not supported.
        """
        kind = kind.lower() or "totp"
        if kind == "hotp":
            raise CorruptError(
                "counter-based codes (HOTP) are not supported",
                hint="use an authenticator app, or switch the account to time-based codes (TOTP)",
            )
        if kind not in ("totp", "steam"):
            raise CorruptError("only TOTP and Steam codes are supported", hint="use an authenticator app")
        if not secret:
            raise CorruptError(_NO_SEED, hint=_NO_SEED_HINT)

        name = (algorithm or "SHA1").upper().replace("-", "").removeprefix("HMAC")
        if name not in _HASHES:
            raise CorruptError("unsupported algorithm for one-time codes: expected SHA1, SHA256 or SHA512")

        length = _STEAM_LENGTH if kind == "steam" else _read_number(digits or "6")
        if not 0 < length <= _MAX_DIGITS:
            raise CorruptError(f"invalid length of one-time codes: expected 1 to {_MAX_DIGITS} digits")

        seconds = _read_number(period or "30")
        if not seconds:
            raise CorruptError("invalid period of one-time codes: expected a number of seconds")
        return cls(secret, length, seconds, _HASHES[name], kind == "steam")

    @property
    def setup_key(self) -> str:
        """The seed in base32, without padding."""
        return b32encode(self.secret).decode().rstrip("=")

    def to_url(self, issuer: str, account: str = "") -> str:
        """The ``otpauth://`` URL with every setting, as KeePassXC reads it."""
        label = ":".join(quote(part, safe="@") for part in (issuer, account) if part) or "account"
        url = f"otpauth://totp/{label}?secret={self.setup_key}"
        url += f"&issuer={quote(issuer, safe='')}" if issuer else ""
        url += f"&algorithm={self.hash.upper()}&digits={self.digits}&period={self.period}"
        return url + ("&encoder=steam" if self.steam else "")

    def code_at(self, seconds: float) -> str:
        """The code that is valid at a moment, in seconds since 1970."""
        digest = hmac.digest(self.secret, (int(seconds) // self.period).to_bytes(8, "big"), self.hash)
        offset = digest[-1] & 0x0F
        number = int.from_bytes(digest[offset : offset + 4], "big") & 0x7FFF_FFFF
        if not self.steam:
            return f"{number % 10**self.digits:0{self.digits}}"
        code = ""
        for _ in range(_STEAM_LENGTH):
            number, letter = divmod(number, len(_STEAM))
            code += _STEAM[letter]
        return code


class SeedUrl(NamedTuple):
    """The parts of an ``otpauth://`` URL.

    Attributes:
        kind: ``totp``, ``hotp``, ``steam``, or whatever else it says.
        parameters: see `split_query`.
    """

    kind: str
    issuer: str
    account: str
    parameters: dict[str, str]

    def __repr__(self) -> str:
        return "SeedUrl(…)"

    def to_totp(self) -> Totp:
        """Its seed and settings; raises what `Totp.build` raises."""
        secret, digits, period, algorithm, encoder = (
            self.parameters.get(name, "").partition("#")[0].strip()
            for name in ("secret", "digits", "period", "algorithm", "encoder")
        )
        kind = encoder or self.kind
        if self.kind == "hotp":
            kind = self.kind
        elif kind == "totp" and self.issuer.lower() == "steam" and digits in ("", str(_STEAM_LENGTH)):
            kind = "steam"
        return Totp.build(decode_seed(secret), kind=kind, digits=digits, period=period, algorithm=algorithm)


def find_seed_line(value: str) -> re.Match[str] | None:
    """The first line of a value that holds a seed, in its group ``url`` or ``key``."""
    return _SEED_LINE.search(value)


def split_url(url: str) -> SeedUrl:
    """Take an ``otpauth://`` URL apart.

    Raises:
        CorruptError: it is not one.
    """
    parts = _URL.fullmatch(url.strip())
    if parts is None:
        raise CorruptError("invalid otpauth:// URL", hint="store the URL from the QR code")
    parameters = split_query(parts["query"] or "")
    issuer, account = split_label(unquote(parts["label"] or ""), parameters.get("issuer", ""))
    return SeedUrl(parts["kind"].lower(), issuer, account, parameters)


def split_label(label: str, issuer: str) -> tuple[str, str]:
    """The issuer and the account, from ``Issuer:account`` and an issuer that is stated separately."""
    prefix, colon, account = label.partition(":")
    return issuer.strip() or (prefix.strip() if colon else ""), (account if colon else label).strip()


def split_query(query: str) -> dict[str, str]:
    """The first value of each parameter, by its name in lower case; ``&amp;`` from a web page separates them too."""
    pairs = [pair.partition("=") for pair in _SEPARATOR.split(query)]
    return {name.strip().lower(): unquote_plus(value) for name, _, value in reversed(pairs)}


def decode_seed(text: str) -> bytes:
    """A seed in base32, in either case, with or without spaces and padding; empty if it is not base32."""
    letters = "".join(text.replace("-", " ").split()).rstrip("=").upper()
    try:
        return b32decode(letters + "=" * (-len(letters) % 8))
    except ValueError:
        return b""


def _read_setup_key(text: str) -> bytes:
    """A seed as sites show it: in one piece, or in groups of one length."""
    groups = text.replace("-", " ").rstrip("= \r\n").split()
    is_words = len({len(group) for group in groups[:-1]}) > 1  # such as a passphrase
    is_lines = "\n" in text.strip() and any(len(group) > _GROUP for group in groups)  # such as a password and a note
    secret = decode_seed(text)
    if not secret or is_words or is_lines:
        raise CorruptError(_NO_SEED, hint=_NO_SEED_HINT)
    return secret


def _read_number(text: str) -> int:
    """A small whole number; 0 for any other text."""
    return int(text) if text.isdecimal() and len(text) <= _MAX_NUMBER_LENGTH else 0
