"""Detect values that would corrupt a GNOME Keyring collection without a password, which is stored as a text file.

The daemon writes values unescaped, but unescapes them when it reads (``gkm-secret-textual.c``, version 50). A newline
in a value makes the file unreadable, so at the next start the whole collection is lost, including other programs'
entries.
"""

from collections.abc import Mapping, Sequence
from mmap import ACCESS_READ, mmap
from typing import Final
from urllib.parse import unquote

from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.home import data_home
from factorywager.model.ref import DOCTOR_SERVICE

from . import messages as api
from .conversation import Conversation
from .write_calls import create_item, encrypt_value

_PROBE: Final = Ref(DOCTOR_SERVICE, "backslash")


def find_unsafe_values(conversation: Conversation, values: Mapping[str, Secret]) -> Flow[Sequence[str]]:
    """The names of the values that the default collection would lose."""
    names = [name for name, value in values.items() if conversation.connection.daemon.would_corrupt(value)]
    collection = yield from conversation.connection.default_collection(conversation.deadline)
    path = collection and _locate_keyring_file(collection)
    if not path or not _is_text_format(path) or (yield from _writes_escapes(conversation, collection or "", path)):
        return []
    return names


def is_passwordless(collection: str) -> bool:
    """Whether GNOME Keyring keeps a collection in a text file."""
    return _is_text_format(_locate_keyring_file(collection))


def _locate_keyring_file(collection: str) -> str:
    """The file of a collection; its path has the file's name, with an underscore and two digits for odd characters."""
    name = collection.rpartition("/")[2].replace("_", "%")
    return f"{data_home()}/keyrings/{unquote(name, errors='surrogateescape')}.keyring"


def _is_text_format(path: str) -> bool:
    try:
        with open(path, "rb") as file:
            return file.read(9) == b"[keyring]"
    except OSError:  # the file is out of sight, as in a Flatpak
        return False


def _writes_escapes(conversation: Conversation, collection: str, path: str) -> Flow[bool]:
    """Return whether this daemon escapes values, as some distributions' builds do.

    It is tested by storing a backslash, which cannot damage other entries.
    """
    yield from conversation.unlock([collection])
    secret = encrypt_value(conversation.connection, Secret(b"\\"))
    item, _ = api.parse_object_and_prompt((yield from conversation.request(create_item(collection, _PROBE, secret))))
    try:
        with open(path, "rb") as file, mmap(file.fileno(), 0, access=ACCESS_READ) as text:
            return text.find(b"\nsecret=\\\n") < 0
    except OSError, ValueError:  # it is being replaced
        return False
    finally:
        conversation.connection.bus.send_without_reply(api.delete_item(item))
