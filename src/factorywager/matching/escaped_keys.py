"""Find the PEM blocks that a value holds on one line, as an app has them once it has restored their newlines."""

from __future__ import annotations

import re
from typing import Final

# A value that was copied from JSON twice, or through a shell, has more than one backslash.
_ESCAPED_NEWLINE: Final = re.compile(rb"\\++(?:r\\++)?n")
_ESCAPED_BLOCK: Final = re.compile(
    rb"-----BEGIN [A-Z0-9 ]++-----%b(?>[^-]|-(?!----))*+-----END [A-Z0-9 ]++-----" % _ESCAPED_NEWLINE.pattern
)


def list_unescaped_keys(value: bytes) -> list[bytes]:
    r"""Return each PEM block in a value whose newlines are written as ``\n``, with real newlines."""
    return [_ESCAPED_NEWLINE.sub(b"\n", block) for block in _ESCAPED_BLOCK.findall(value)]
