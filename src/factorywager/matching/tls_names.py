"""Which option names in a connection string are about TLS, whether or not we support them."""

from __future__ import annotations

import re
from typing import Final

_SEPARATORS: Final = re.compile(r"[\s_.\"-]")
_TLS_OPTION: Final = re.compile(
    r"(?:use|require|skip|noverify|attr|enabled?|disable)?(?:ssl|tls)|channelbinding|gssenc|requireauth|verify|encrypt\Z"
    r"|rejectunauthorized|(?:root|client|server|trust|trustserver|check|ca)?cert|ca(?:file|path)|keyfile"
    r"|(?:trust|key)store|servernameindication"
)


def normalize_name(name: str) -> str:
    """One spelling for ``ssl-mode``, ``ssl_mode``, ``sslMode`` and ``SSL Mode``."""
    return _SEPARATORS.sub("", name).lower()


def is_tls_option(name: str) -> bool:
    """Whether an option affects how a client encrypts the connection or authenticates the server."""
    return _TLS_OPTION.match(normalize_name(name)) is not None
