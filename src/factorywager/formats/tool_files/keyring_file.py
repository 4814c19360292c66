"""``keyring_pass.cfg``, python-keyring's fallback file on machines without a keyring. Each service is an INI section.

`keyrings.alt` escapes service and user names (``_2E`` for a dot), and writes passwords as base64 on separate lines. INI
option names are lowercased, so user names are too.
"""

import re
from collections.abc import Mapping
from typing import Final

from factorywager.errors import CorruptError
from factorywager.formats.document import join_key_path
from factorywager.formats.found import FoundValue, Slot, ValueOwner
from factorywager.formats.structured.kube_manifests import decode_base64_text, make_base64_writer

from . import rawconfig

name = "keyring"

_FILES: Final = ("keyring_pass.cfg", "crypted_pass.cfg")
_ESCAPED: Final = re.compile(rb"_([0-9A-Fa-f]{2})")
_KEY: Final = re.compile(r"(?P<service>[A-Za-z0-9_]+)\.(?P<user>[A-Za-z0-9_]+)")
_ENCRYPTED: Final = '{"salt":'  # how each value of the encrypted file begins


def recognizes(file: str) -> bool:
    """The names that python-keyring gives its files."""
    return file.replace("\\", "/").rpartition("/")[2].lower() in _FILES


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every password, as ``SERVICE.USER``; it belongs into the service of that name.

    Raises:
        CorruptError: `configparser` cannot read the file, or it is encrypted.
    """
    return [_decode_found(found_value, file) for found_value in rawconfig.read(raw, file, environment)]


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return {
        join_key_path(_owner(key)): _password(value, file)
        for key, value in rawconfig.read_values(raw, file, environment).items()
    }


def _decode_found(found_value: FoundValue, file: str) -> FoundValue:
    owner = _owner(found_value.key)
    places = tuple(Slot(place.begin, place.end, make_base64_writer(place.write)) for place in found_value.slots)
    value = _password(found_value.value, file)
    return found_value._replace(key=join_key_path(owner), value=value, slots=places, secret=True, owner=owner)


def _owner(key: str) -> ValueOwner:
    parts = _KEY.fullmatch(key)
    if parts is None:
        return ValueOwner("", key)
    return ValueOwner(
        *(
            _ESCAPED.sub(lambda code: bytes([int(code[1], 16)]), part.encode()).decode(errors="replace")
            for part in parts.groups()
        )
    )


def _password(value: str, file: str) -> str:
    text = decode_base64_text(value)
    if text is None:
        raise CorruptError(f"{file}: a password is not valid base64", hint=_COPY_MANUALLY_HINT)
    if text.startswith(_ENCRYPTED):
        raise CorruptError(
            f"{file}: the passwords are encrypted, and only python-keyring can decrypt them", hint=_COPY_MANUALLY_HINT
        )
    return text


_COPY_MANUALLY_HINT: Final = "copy each password with: keyring get SERVICE USER | fw set --service SERVICE USER"
