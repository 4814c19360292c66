"""Find the PEM blocks that a value holds on one line, as an app has them once it has restored their newlines."""

import re
from typing import Final

# A value that was copied from JSON twice, or through a shell, has more than one backslash.
_ESCAPED_NEWLINE: Final = re.compile(rb"\\++(?:r\\++)?n")
# OpenVPN's labels have lower case and hyphens, which RFC 7468 allows.
PEM_LABEL: Final = rb"(?:[A-Za-z0-9 ]|-(?!-))++"
_ESCAPED_BLOCK: Final = re.compile(
    rb"-----BEGIN %b-----%b(?:[^-]|-(?!----))*+-----END %b-----" % (PEM_LABEL, _ESCAPED_NEWLINE.pattern, PEM_LABEL)
)


def list_readings(value: bytes) -> list[bytes]:
    r"""Return what every mask hides for a value: itself, and each PEM block in it with a newline for each ``\n``."""
    return [value, *(_ESCAPED_NEWLINE.sub(b"\n", block) for block in _ESCAPED_BLOCK.findall(value))]
