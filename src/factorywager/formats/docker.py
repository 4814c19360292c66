"""``~/.docker/config.json``: the account of each registry, as base64 of ``user:password``, and tokens."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Final

from . import json
from .document import Document, verified, without_places
from .found import Found, Slot, ends_with
from .manifests import as_base64, of_base64

name = "docker"

_SECRETS = (".auth", ".password", ".identitytoken", ".registrytoken")
_HOST: Final = r'(?:"(?:[^"\\]|\\.)*"|[A-Za-z0-9_-]+)'
_AUTH: Final = re.compile(rf"auths\.{_HOST}\.auth")
_OLD_AUTH: Final = re.compile(rf"{_HOST}\.auth")  # in a .dockercfg, which is the member `auths` alone


def recognizes(file: str) -> bool:
    """The paths of docker and podman."""
    return ends_with(file, ".docker/config.json", ".dockercfg", "containers/auth.json")


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[Found]:
    """Every text of the file; of an ``auth``, only the password, which is written back with the same user.

    Raises:
        CorruptError: the file is not JSON.
    """
    document = Document(raw, file)
    auth = _auth(file)
    founds = [_decoded(found, auth) for found in json.leaves(document)]
    return verified(raw, founds, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return dict(_values(Document(raw, file), _auth(file)))


def _auth(file: str) -> re.Pattern[str]:
    return _OLD_AUTH if ends_with(file, ".dockercfg") else _AUTH


def _values(document: Document, auth: re.Pattern[str]) -> Iterator[tuple[str, str]]:
    for key, value in json.scalars(document).items():
        account = decode_auth(value) if auth.fullmatch(key) else None
        yield key, value if account is None else account[1]


def _decoded(found: Found, auth: re.Pattern[str]) -> Found:
    if not auth.fullmatch(found.key):
        return found._replace(secret=True) if found.key.endswith(_SECRETS) else found
    account = decode_auth(found.value)
    if account is None:  # docker would refuse the whole file for any other text there
        return without_places(found) if found.value else found
    user, password = account
    places = tuple(Slot(place.begin, place.end, _writer(user, place.write)) for place in found.places)
    remark = "decoded from the base64 user:password pair in the file"
    return found._replace(value=password, places=places, remarks=(*found.remarks, remark), secret=True)


def _writer(user: str, write: Callable[[str], bytes]) -> Callable[[str], bytes]:
    encoded = as_base64(write)
    return lambda password: encoded(f"{user}:{password}")


def decode_auth(value: str) -> tuple[str, str] | None:
    """User and password of an ``auth``, as in docker's `decodeAuth`; ``None`` for a text that it refuses, or for bytes.

    Line breaks in it are skipped, the user ends at the first colon and is not empty, and NULs around the password are
    no part of it.
    """
    user, colon, password = (of_base64(value) or "").partition(":")
    return (user, password.strip("\0")) if colon and user else None
