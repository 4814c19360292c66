"""Java's ``cacerts``: Java reads neither the system's CA bundle nor any CA variable."""

import os
import re
import struct
from binascii import a2b_base64
from collections.abc import Mapping
from contextlib import suppress
from hashlib import sha1
from typing import Final

_JKS: Final = b"\xfe\xed\xfe\xed\0\0\0\2"  # magic number and version; see OpenJDK's JavaKeyStore.java
_DIGEST_PREFIX: Final = "changeit".encode("utf-16-be") + b"Mighty Aphrodite"  # the standard password, and a constant
_DIGEST_SIZE: Final = 20
_TRUSTED_CERTIFICATE: Final = 2


def list_keystores(environment: Mapping[bytes, bytes]) -> list[str]:
    """The paths that ``cacerts`` may have in the system's JDKs, and in those of JAVA_HOME and PATH."""
    homes = [os.fsdecode(environment.get(b"JAVA_HOME", b""))]
    for folder in os.fsdecode(environment.get(b"PATH", b"")).split(":"):
        if os.path.isfile(java := os.path.join(folder, "java")):
            homes.append(os.path.dirname(os.path.dirname(os.path.realpath(java))))
    with suppress(OSError):
        homes += [f"/usr/lib/jvm/{name}" for name in os.listdir("/usr/lib/jvm")]
    paths = [f"{home}/{jre}lib/security/cacerts" for home in dict.fromkeys(homes) if home for jre in ("", "jre/")]
    # A link in the project could lead to another keystore, which has private keys.
    return [path for path in paths if os.path.isfile(path) and os.path.realpath(path).endswith("/cacerts")]


def add_certificates(keystore: bytes, bundle: bytes, /) -> bytes:
    """A JKS keystore with the certificates of a PEM bundle, and with the old entries if it was one already.

    Every JDK reads JKS, even those that ship PKCS #12.
    """
    count, entries = 0, b""
    if keystore.startswith(_JKS):
        count, entries = int.from_bytes(keystore[8:12]), keystore[12:-_DIGEST_SIZE]
    added: list[bytes] = []
    for text in re.findall(b"-----BEGIN CERTIFICATE-----([^-]+)-----END", bundle):
        with suppress(ValueError):
            if (certificate := a2b_base64(text))[-32:] not in entries:  # the end of its signature
                alias = f"factorywager-{len(added)}".encode()
                head = struct.pack(f">IH{len(alias)}sQH5s", _TRUSTED_CERTIFICATE, len(alias), alias, 0, 5, b"X.509")
                added.append(head + struct.pack(">I", len(certificate)) + certificate)
    data = b"".join([_JKS, struct.pack(">I", count + len(added)), entries, *added])
    return data + sha1(_DIGEST_PREFIX + data, usedforsecurity=False).digest()
