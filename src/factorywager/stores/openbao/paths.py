"""Map entries to KV engine paths, as ``bao kv get`` takes them: ``SERVICE/NAME``.

Slashes in a service separate folders. A slash in a name, ``%``, and unprintable characters (which OpenBao rejects) are
percent-encoded.
"""

from typing import Final
from urllib.parse import quote, unquote

from factorywager.model import Ref

ROOT_SERVICE: Final = "/"
"""The service of entries outside of any folder."""


def encode_folder(service: str) -> str:
    """The path of a service, with a slash at its end unless it is the top."""
    if service == ROOT_SERVICE:
        return ""
    parts = service.split("/")
    # a path cannot have an empty segment
    return _encode_segment(service) + "/" if "" in parts else "".join(f"{_encode_segment(part)}/" for part in parts)


def encode_path(ref: Ref) -> str:
    """The path of an entry; no two entries have the same."""
    return encode_folder(ref.service) + _encode_segment(ref.name)


def decode_ref(path: str) -> Ref | None:
    """Return the `Ref` for a path, or ``None`` if `encode_path` never produces that path."""
    folder, _, name = path.rpartition("/")
    try:
        ref = Ref(unquote(folder, errors="strict") or ROOT_SERVICE, unquote(name, errors="strict"))
    except UnicodeDecodeError:
        return None
    return ref if Ref.possible(*ref) and encode_path(ref) == path else None


def quote_path(path: str) -> str:
    """A path as part of a URL."""
    return quote(path, safe="/")


def _encode_segment(text: str) -> str:
    if text in (".", ".."):  # servers and proxies would resolve them
        return text.replace(".", "%2E")
    if text.isprintable() and "%" not in text and "/" not in text:
        return text
    return "".join(char if char.isprintable() and char not in "%/" else quote(char, safe="") for char in text)
