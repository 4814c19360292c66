"""Recognize sops-encrypted files in any format, and parse sops's dotenv output.

sops authenticates all values of a file together, including those that it leaves in plaintext, and keeps the encrypted
data key beside them.  After a change to any value it can no longer decrypt the file.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final
lazy import json

from factorywager.errors import CorruptError

from .found import FoundValue, ValueOrigin

ENCRYPTED: Final = "the file is encrypted with sops"

_MAC: Final = re.compile(rb"""(?:\bsops_|\b)mac["']?\s{0,80}[:=]\s{0,80}["']?ENC\[AES256_GCM,""")
_METADATA: Final = re.compile(r"(?:\A|\.)sops[._]")
_TYPES: Final = {"yaml": rb"^sops:[ \t]*\r?$", "ini": rb"^\[sops\]", "dotenv": rb"^sops_mac="}
_QUOTED: Final = re.compile(r"""'[^']*'|"(?:\\.|[^"\\])*\"""", re.DOTALL)
_DATA: Final = re.compile(r"ENC\[AES256_GCM,data:([A-Za-z0-9+/]*)")
_PIPED: Final = (
    "if this is sops output, the value was misread, because sops treats spaces and # as part of a value and \\n as a "
    "newline; pass the encrypted file to `fw secret migrate` instead"
)


def is_encrypted(raw: bytes) -> bool:
    """Whether a file has the message authentication code that sops adds."""
    return b"ENC[AES256_GCM," in raw and _MAC.search(raw) is not None


def mark_unmovable(found_values: Sequence[FoundValue]) -> list[FoundValue]:
    """Mark all values of an encrypted file as ones that must stay.  A secret in plaintext is still reported."""
    return [
        found_value._replace(origin=ValueOrigin(ENCRYPTED, bool(_METADATA.search(found_value.key))))
        for found_value in found_values
    ]


def detect_type(raw: bytes) -> str | None:
    """The ``--input-type`` of an encrypted file, which its name need not show; ``None`` for any other file."""
    if not is_encrypted(raw):
        return None
    if (root := _parse_json(raw)) is not None:
        return "json" if isinstance(root.get("sops"), dict) else None
    return next((name for name, mark in _TYPES.items() if re.search(mark, raw, re.MULTILINE)), None)


def is_whole_file(raw: bytes, file: str) -> bool:
    """Whether sops has encrypted a file as one value, as it does if it does not know the name's ending."""
    return not file.lower().endswith(".json") and set(_parse_json(raw) or ()) == {"data", "sops"}


def count_documents(raw: bytes) -> int:
    """The number of documents in an encrypted YAML file; each has its own metadata."""
    return len(re.findall(_TYPES["yaml"], raw, re.MULTILINE))


def strip_marker(file: str) -> str:
    """A file's name without the part that marks it as encrypted: ``.env.production`` for ``.env.production.enc``."""
    return re.sub(r"(?i)(?<=[^/\\])[.-](?:enc|encrypted|sops)(?=\.[^/\\]*\Z|\Z)", "", file)


def read_dotenv(plain: bytes, file: str) -> dict[str, str]:
    """The variables of sops's dotenv output.  Quotes, ``#`` and spaces are part of a value, and ``\\n`` is a newline.

    Raises:
        CorruptError: it is not such output.
    """
    try:
        lines = [line.partition("=") for line in plain.decode().split("\n") if line and not line.startswith("#")]
    except UnicodeDecodeError:
        raise CorruptError(f"{file}: a value is not UTF-8 text", hint="encode binary values with base64") from None
    if not all(sign for _, sign, _ in lines):
        raise CorruptError(f"{file}: expected NAME=VALUE on every line that sops printed")
    return {name: value.replace("\\n", "\n") for name, _, value in lines}


def is_plaintext_of(plain: Mapping[str, str], raw: bytes) -> bool:
    """Whether these results of `read_dotenv` are from an encrypted dotenv file, as far as that shows without its key.

    sops leaves the names readable, and a ciphertext of AES-GCM is exactly as long as its value.
    """
    if detect_type(raw) != "dotenv":
        return False
    try:
        encrypted = read_dotenv(raw, "")
    except CorruptError:
        return False
    return all(name in encrypted and _may_decrypt_to(encrypted[name], value) for name, value in plain.items())


def _may_decrypt_to(written: str, value: str) -> bool:
    data = _DATA.match(written)
    if data is None:  # it is empty, or sops was told to leave it
        return written == value
    return len(data[1]) * 3 // 4 == len(value.encode())  # base64 without its padding


def flag_ambiguous(raw: bytes, found_values: Sequence[FoundValue]) -> list[FoundValue]:
    """Add a remark to the values of a piped dotenv file that sops means differently.  Nothing marks its output."""
    if b"\n\n" in raw:  # sops prints no empty lines
        return list(found_values)
    try:
        sops_values = read_dotenv(raw, "")
    except CorruptError:
        return list(found_values)
    return [
        found_value._replace(remarks=(*found_value.remarks, _PIPED))
        if _is_misread(found_value.value, sops_values.get(found_value.key, found_value.value).removesuffix("\r"))
        else found_value
        for found_value in found_values
    ]


def _is_misread(value: str, sops_value: str) -> bool:
    # fnox, varlock and Doppler quote their values, and hardly any real value starts and ends with a quote.
    if _QUOTED.fullmatch(sops_value):
        return False
    return value != sops_value


def _parse_json(raw: bytes) -> dict[str, Any] | None:
    try:
        root = json.loads(raw)
    except ValueError, RecursionError:
        return None
    return root if isinstance(root, dict) else None
