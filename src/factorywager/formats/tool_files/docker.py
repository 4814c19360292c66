"""``~/.docker/config.json``: the account of each registry, as base64 of ``user:password``, and tokens."""

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Final

from factorywager.formats.document import Document, drop_unsafe_slots, mark_unrewritable
from factorywager.formats.found import FoundValue, Slot, path_ends_with
from factorywager.formats.structured import json
from factorywager.formats.structured.kube_manifests import decode_base64_text, make_base64_writer

name = "docker"

_SECRETS = (".auth", ".password", ".identitytoken", ".registrytoken")
_HOST: Final = r'(?:"(?:[^"\\]|\\.)*"|[A-Za-z0-9_-]+)'
_AUTH: Final = re.compile(rf"auths\.{_HOST}\.auth")
_OLD_AUTH: Final = re.compile(rf"{_HOST}\.auth")  # in a .dockercfg, which is the member `auths` alone


def recognizes(file: str) -> bool:
    """The paths of docker and podman."""
    return path_ends_with(file, ".docker/config.json", ".dockercfg", "containers/auth.json")


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every text of the file; of an ``auth``, only the password, which is written back with the same user.

    Raises:
        CorruptError: the file is not JSON.
    """
    document = Document(raw, file)
    auth = _auth(file)
    found_values = [_decode_found(found_value, auth) for found_value in json.read_leaves(document)]
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return dict(_values(Document(raw, file), _auth(file)))


def _auth(file: str) -> re.Pattern[str]:
    return _OLD_AUTH if path_ends_with(file, ".dockercfg") else _AUTH


def _values(document: Document, auth: re.Pattern[str]) -> Iterator[tuple[str, str]]:
    for key, value in json.read_scalars(document).items():
        account = decode_auth(value) if auth.fullmatch(key) else None
        yield key, value if account is None else account[1]


def _decode_found(found_value: FoundValue, auth: re.Pattern[str]) -> FoundValue:
    if not auth.fullmatch(found_value.key):
        return found_value._replace(secret=True) if found_value.key.endswith(_SECRETS) else found_value
    account = decode_auth(found_value.value)
    if account is None:  # docker would reject the whole file for any other text there
        return mark_unrewritable(found_value) if found_value.value else found_value
    user, password = account
    places = tuple(Slot(place.begin, place.end, _writer(user, place.write)) for place in found_value.slots)
    remark = "decoded from the base64 user:password pair in the file"
    return found_value._replace(value=password, slots=places, remarks=(*found_value.remarks, remark), secret=True)


def _writer(user: str, write: Callable[[str], bytes]) -> Callable[[str], bytes]:
    encoded = make_base64_writer(write)
    return lambda password: encoded(f"{user}:{password}")


def decode_auth(value: str) -> tuple[str, str] | None:
    """Decode user and password like docker's `decodeAuth`; ``None`` if invalid or not text.

    Line breaks in it are skipped, the user ends at the first colon and is not empty, and NULs around the password are
    no part of it.
    """
    user, colon, password = (decode_base64_text(value) or "").partition(":")
    return (user, password.strip("\0")) if colon and user else None
