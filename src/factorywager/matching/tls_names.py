"""Which option names in a connection string are about TLS, whether or not we support them."""

import re
from typing import Final, Literal

Syntax = Literal["url", "jdbc", "ado", "members"]
"""How options are written: in a URL, in a JDBC URL, in an ADO.NET connection string, or as members of a document."""

_SEPARATORS: Final = re.compile(r"[\s_.\"-]")
_ADO_MODE: Final = re.compile(r"(?i);\s*+ssl ?mode\s*+=|ssl ?mode\s*+=\s*+\w++\s*+;")
_TLS_OPTION: Final = re.compile(
    r"(?:use|require|skip|noverify|attr|enabled?|disable)?(?:ssl|tls)|channelbinding|gssenc|requireauth|verify|encrypt\Z"
    r"|rejectunauthorized|(?:root|client|server|trust|trustserver|check|ca)?cert|ca(?:file|path)|keyfile"
    r"|(?:trust|key)store|servernameindication|serversslcert"
)


def normalize_name(name: str) -> str:
    """One spelling for ``ssl-mode``, ``ssl_mode``, ``sslMode`` and ``SSL Mode``."""
    return _SEPARATORS.sub("", name).lower()


def detect_syntax(text: str, engine: str) -> Syntax:
    """The syntax of a login's options.

    Args:
        engine: the kind of server as the text names it, in lower case; or empty.
    """
    lowered = text.lower()
    if engine and f"{engine}://" in lowered:
        return "jdbc" if f"jdbc:{engine.removeprefix('jdbc:')}://" in lowered else "url"
    return "ado" if _ADO_MODE.search(text) else "members"


def is_tls_option(name: str) -> bool:
    """Whether an option affects how a client encrypts the connection or authenticates the server."""
    return _TLS_OPTION.match(normalize_name(name)) is not None
