"""Validate UTF-8 in place (Unicode 15, table 3-7), because decoding would leave a copy of the secret."""

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .secret import Secret

_UTF8 = re.compile(
    rb"(?:[\x00-\x7f]++|[\xc2-\xdf][\x80-\xbf]|\xe0[\xa0-\xbf][\x80-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]{2}"
    rb"|\xed[\x80-\x9f][\x80-\xbf]|\xf0[\x90-\xbf][\x80-\xbf]{2}|[\xf1-\xf3][\x80-\xbf]{3}"
    rb"|\xf4[\x80-\x8f][\x80-\xbf]{2})*+"
)


def is_utf8(view: memoryview) -> bool:
    return _UTF8.fullmatch(view) is not None


def is_text(secret: Secret) -> bool:
    """Whether a value is text.  No view of it is left, so that it may be wiped at once."""
    with secret.bytes as view:
        return is_utf8(view)
