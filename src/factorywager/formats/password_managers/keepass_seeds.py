"""Convert a KeePass entry's TOTP seed, and the settings in its other fields, to an ``otpauth://`` URL.

KeePassXC has a URL in ``otp``, where the KeeOtp plugin has ``key=…&size=8``.  Older versions, and the Tray TOTP plugin,
have ``TOTP Seed`` and ``TOTP Settings``.  KeePass 2 has ``TimeOtp-…`` (keepass.info/help/base/placeholders.html).
"""

import re
from base64 import b64decode
from collections.abc import Mapping
from typing import Final

from factorywager.errors import CorruptError
from factorywager.formats.found import FoundValue

from .items import flag_unusable, mark_seed
from .totp import Totp, decode_seed, split_query, split_url

OTP_SETTING_FIELDS: Final = ("TimeOtp-Length", "TimeOtp-Period", "TimeOtp-Algorithm", "HmacOtp-Counter")

_NATIVE: Final = re.compile(r"(?P<kind>Time|Hmac)Otp-Secret(?:-(?P<encoding>Hex|Base32|Base64))?")
_LOOKALIKES: Final = str.maketrans("018", "OLB")  # KeePassXC reads these digits as letters, and skips other marks
_NOT_BASE32: Final = re.compile(r"[^A-Za-z2-7]")


def is_seed(label: str) -> bool:
    """Whether the field of this name holds a seed."""
    return label in ("otp", "TOTP Seed") or _NATIVE.fullmatch(label) is not None


def convert_seed(
    found_value: FoundValue, label: str, fields: Mapping[str, str], account: tuple[str, str]
) -> FoundValue:
    """A seed field's value as a URL with the entry's settings.

    Args:
        account: the entry's title and user name.
    """
    try:
        codes = _parse_totp(label, found_value.value, fields)
    except CorruptError as error:
        return flag_unusable(found_value, error)
    return mark_seed(found_value if codes is None else found_value._replace(value=codes.to_url(*account)))


def _parse_totp(label: str, value: str, fields: Mapping[str, str]) -> Totp | None:
    """The codes of a seed field; ``None`` if its value needs no conversion."""
    if (native := _NATIVE.fullmatch(label)) is not None:
        return Totp.build(
            _decode(value, native["encoding"] or "utf8"),
            kind="totp" if native["kind"] == "Time" else "hotp",
            digits=fields.get("TimeOtp-Length", "").strip(),
            period=fields.get("TimeOtp-Period", "").strip(),
            algorithm=fields.get("TimeOtp-Algorithm", "").strip(),
        )

    if value.lower().startswith("otpauth://"):
        url = split_url(value)
        secret = url.parameters.get("secret", "")
        if decode_seed(secret):
            return None
        return url._replace(parameters=url.parameters | {"secret": _repair(secret)}).to_totp()

    if label == "otp":
        parameters = split_query(value)
        if "key" not in parameters:
            return None
        return Totp.build(
            _decode(parameters["key"].replace(" ", "+"), parameters.get("encoding", "base32")),
            kind=parameters.get("encoder") or parameters.get("type", ""),
            digits=parameters.get("size", ""),
            period=parameters.get("step", ""),
            algorithm=parameters.get("otphashmode", ""),
        )

    period, _, rest = fields.get("TOTP Settings", "").partition(";")
    digits = rest.partition(";")[0].strip()  # a third part is the URL of a time server
    kind = "steam" if digits == "S" else "totp"
    return Totp.build(_decode(value, "base32"), kind=kind, digits=digits, period=period.strip())


def _decode(text: str, encoding: str) -> bytes:
    """A seed's bytes; empty if it is not in that encoding."""
    try:
        match encoding.lower():
            case "base32":
                return decode_seed(_repair(text))
            case "hex":
                return bytes.fromhex(text)
            case "base64":
                return b64decode("".join(text.split()), validate=True)
            case "utf8":
                return text.encode()
    except ValueError:
        pass
    return b""


def _repair(text: str) -> str:
    return _NOT_BASE32.sub("", text.translate(_LOOKALIKES))
