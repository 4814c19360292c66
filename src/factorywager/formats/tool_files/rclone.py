"""rclone's configuration, whose passwords are obscured: AES-CTR with a key that is in its source.

Sources: `fs/config/obscure` and `fs/config/crypt.go` in rclone, and the options there that have ``IsPassword``.
"""

import hashlib
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Callable, Mapping
from typing import Final

lazy from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

from factorywager.formats.document import Document
from factorywager.formats.found import FoundValue, Slot, path_ends_with

from . import rawconfig

name = "rclone"

_KEY: Final = bytes.fromhex("9c935b48730a554d6bfd7c63c886a92bd390198eb8128afbf4de162b8b95f638")
_BLOCK: Final = 16  # bytes of an AES block; the obscured text begins with an IV of this size
_OBSCURED: Final = frozenset(
    {
        *("pass", "password", "password2", "api_password", "client_certificate_password", "file_password"),
        *("folder_password", "key_file_pass", "library_key", "mailbox_password", "mnemonic", "otp_secret_key"),
        "plex_password",
    }
)
_OBSCURED_BY_TYPE: Final = {"api_key": "filen", "secret": "netstorage"}  # others have them as they are
_ENCRYPTED: Final = "RCLONE_ENCRYPT_V"


def recognizes(file: str) -> bool:
    """``rclone.conf``, and the hidden file of earlier versions."""
    return path_ends_with(file, "rclone.conf", ".rclone.conf")


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every option as ``REMOTE.option``, the passwords as rclone sends them.

    Raises:
        CorruptError: the file is encrypted as a whole, or `configparser` cannot read it.
    """
    _check(raw, file)
    found_values = rawconfig.read(raw, file, environment)
    values = {found_value.key: found_value.value for found_value in found_values}
    return [
        _reveal_found(found_value) if _is_obscured(found_value.key, values) else found_value
        for found_value in found_values
    ]


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    _check(raw, file)
    values = rawconfig.read_values(raw, file, environment)
    return {key: _reveal(value) if _is_obscured(key, values) else value for key, value in values.items()}


def _check(raw: bytes, file: str) -> None:
    if _ENCRYPTED.encode() in raw:
        hint = "decrypt it with rclone: rclone config show | fw secret migrate --format rclone -"
        Document(raw, file).reject(0, "cannot read an encrypted rclone configuration", hint)


def _is_obscured(key: str, values: Mapping[str, str]) -> bool:
    remote, _, option = key.rpartition(".")
    return option in _OBSCURED or (
        option in _OBSCURED_BY_TYPE and values.get(f"{remote}.type") == _OBSCURED_BY_TYPE[option]
    )


def _reveal_found(found_value: FoundValue) -> FoundValue:
    places = tuple(Slot(place.begin, place.end, _make_obscuring_writer(place.write)) for place in found_value.slots)
    return found_value._replace(value=_reveal(found_value.value), slots=places, secret=True)


def _reveal(written: str) -> str:
    """Decode an obscured password, or return the text itself if rclone would reject it as not obscured."""
    try:
        data = urlsafe_b64decode(written + "=" * (-len(written) % 4))
        return _crypt(data[:_BLOCK], data[_BLOCK:]).decode() if len(data) >= _BLOCK else written
    except ValueError:  # includes binascii.Error and UnicodeDecodeError
        return written


def _make_obscuring_writer(write: Callable[[str], bytes]) -> Callable[[str], bytes]:
    """Return a writer that obscures text as rclone does, but with an IV derived from the text."""

    def write_obscured(text: str) -> bytes:
        iv = hashlib.sha256(text.encode()).digest()[:_BLOCK]
        return write(urlsafe_b64encode(iv + _crypt(iv, text.encode())).decode().rstrip("="))

    return write_obscured


def _crypt(iv: bytes, data: bytes) -> bytes:
    return Cipher(algorithms.AES256(_KEY), modes.CTR(iv)).encryptor().update(data)
