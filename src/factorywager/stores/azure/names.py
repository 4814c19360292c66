"""Map entries to secret names in Azure Key Vault, which has no folders.

Names may contain letters, digits and ``-``, and are case-insensitive (Key Vault's "Objects, identifiers"). So a name
consists of a readable part and a hash, and two tags hold the exact service and name. Secrets without those tags appear
in the service ``/`` under their own names.
"""

import re
from collections.abc import Mapping
from hashlib import sha256
from typing import Any, Final

from factorywager.model import Ref

ROOT_SERVICE: Final = "/"
"""The service of secrets that others have named."""

_SERVICE: Final = "factorywager-service"
_NAME: Final = "factorywager-name"
_MAX_TAG_LENGTH: Final = 256  # characters
_READABLE: Final = 100  # characters of 127
_VALID_NAME: Final = re.compile("[0-9a-zA-Z-]{1,127}")


def encode_secret_name(ref: Ref) -> str:
    """The secret's name."""
    if ref.service == ROOT_SERVICE and _VALID_NAME.fullmatch(ref.name):
        return ref.name
    readable = re.sub("[^0-9a-z]+", "-", f"{ref.service}-{ref.name}".lower()).strip("-")[:_READABLE]
    digest = sha256("\0".join(ref).encode()).hexdigest()
    return f"{readable}-{digest[:16]}".lstrip("-")


def build_tags(ref: Ref) -> dict[str, str] | None:
    """Return the tags that record an entry's service and name, or ``None`` if they are too long for tags."""
    if max(map(len, ref)) > _MAX_TAG_LENGTH:
        return None
    return {} if encode_secret_name(ref) == ref.name else {_SERVICE: ref.service, _NAME: ref.name}


def decode_ref(secret: Mapping[str, Any]) -> Ref | None:
    """Return the `Ref` for a secret's description, or ``None`` if its tags do not match its name."""
    name = secret["id"].partition("/secrets/")[2].partition("/")[0]
    tags = secret.get("tags") or {}
    ref = Ref(tags.get(_SERVICE) or ROOT_SERVICE, tags.get(_NAME) or name)
    return ref if encode_secret_name(ref).lower() == name.lower() else None
