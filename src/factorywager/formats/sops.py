"""Files that sops has encrypted, in any format.

sops authenticates all values of a file together, including those that it leaves in plaintext, and keeps the encrypted
data key beside them.  After a change to any value it can no longer decrypt the file.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from .found import Found, ValueOrigin

ENCRYPTED: Final = "the file is encrypted with sops"

_MAC: Final = re.compile(rb"""(?:\bsops_|\b)mac["']?\s{0,80}[:=]\s{0,80}["']?ENC\[AES256_GCM,""")
_METADATA: Final = re.compile(r"(?:\A|\.)sops[._]")
_GLUED_COMMENT: Final = re.compile(rb"[ \t]+#\S")
_PIPED: Final = (
    "if this is sops output, # and \\n may be misread; use `sops decrypt --output-type json` with `--format json`"
)


def is_encrypted(raw: bytes) -> bool:
    """Whether a file has the message authentication code that sops adds."""
    return b"ENC[AES256_GCM," in raw and _MAC.search(raw) is not None


def pin_values(founds: Sequence[Found]) -> list[Found]:
    """Mark all values of an encrypted file as ones that must stay.  A secret in plaintext is still reported."""
    return [found._replace(origin=ValueOrigin(ENCRYPTED, bool(_METADATA.search(found.key)))) for found in founds]


def flag_ambiguous(raw: bytes, founds: Sequence[Found]) -> list[Found]:
    """Add a remark to the values of a piped dotenv file that sops means differently.

    Nothing marks its output.  It writes quotes and ``#`` as plain characters, and a newline as ``\\n``.
    """

    def is_ambiguous(found: Found) -> bool:
        return any(
            raw[place.begin : place.begin + 1] not in (b"'", b'"')  # quoted values are too common for a remark
            and (b"\\n" in raw[place.begin : place.end] or _GLUED_COMMENT.match(raw, place.end))
            for place in found.places
        )

    return [found._replace(remarks=(*found.remarks, _PIPED)) if is_ambiguous(found) else found for found in founds]
