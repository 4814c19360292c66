"""`find_seed`: the seed of one-time codes in an exported secret, for the TOTP field of another password manager."""

import re
from typing import Final

from factorywager.errors import CorruptError
from factorywager.formats.password_managers.totp import MIN_SEED_LENGTH, Totp, find_seed_line, split_url
from factorywager.model.named_tuple import NamedTuple

# A setup key alone looks like a password, so the secret's name must say what it is.
_SEED_NAME: Final = re.compile(r"(?i)(?:^|[^a-z])(?:t?otp|2fa|mfa|one-time password)(?:[^a-z](?:seed|secret|key))?\Z")
# A URL that every program reads in the same way.
_PORTABLE: Final = re.compile(
    r"otpauth://totp/[^?#\s]+(?:(?:\?|&)(?:secret=[A-Z2-7]+|(?:digits|period)=[0-9]+|algorithm=SHA(?:1|256|512)"
    r"|(?:issuer|image)=[^&#?\s]*))+"
)


class ExportedSeed(NamedTuple):
    """A seed, and the rest of its secret.

    Attributes:
        url: an ``otpauth://`` URL.
        before, after: the text around the seed's line.
    """

    codes: Totp
    url: str
    before: str = ""
    after: str = ""

    def __repr__(self) -> str:
        return "ExportedSeed(…)"

    @property
    def password(self) -> str:
        """The first line, unless that is the seed."""
        return self.before.partition("\n")[0].removesuffix("\r")

    @property
    def notes(self) -> str:
        """All other lines."""
        return (self.before.partition("\n")[2] + self.after.lstrip("\r\n")).rstrip("\r\n")


def find_seed(name: str, value: str) -> ExportedSeed | None:
    """The seed in a secret; ``None`` if it has none that `fw secret otp` can use."""
    line = find_seed_line(value)
    if line is None and not _SEED_NAME.search(name):
        return None

    try:
        codes = Totp.parse(value)
    except CorruptError:
        return None

    if line is None:
        return ExportedSeed(codes, codes.to_url("", name)) if len(codes.secret) >= MIN_SEED_LENGTH else None

    url = (line["url"] or "").strip()
    if not url.lower().startswith("otpauth:"):
        if len(codes.secret) < MIN_SEED_LENGTH:  # such as `totp: none`
            return None
        url = codes.to_url("", name)
    elif codes.steam or not _PORTABLE.fullmatch(url):
        parts = split_url(url)
        url = codes.to_url(parts.issuer, parts.account or name)
    return ExportedSeed(codes, url, value[: line.start()], value[line.end() :])
