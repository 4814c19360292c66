"""`hold_bundle`: the broker's CA bundle as a temporary file on Windows.  It has certificates only, no key.

Windows could delete the file when the broker is killed, but OpenSSL cannot open such a file (``FILE_SHARE_DELETE``).
So each broker keeps its own file open, which prevents its deletion, and deletes those of brokers that are gone.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from glob import iglob
from tempfile import gettempdir, mkstemp
from typing import Final

from ..transports.files.descriptor import PLAIN

_PREFIX: Final = "factorywager-ca-"


@contextmanager
def hold_bundle(pem: bytes) -> Iterator[str]:
    """The path of a file with these certificates, for the duration of the block.

    Raises:
        AccessDeniedError, StorageFullError, PlatformError: it cannot be written.
    """
    with ExitStack() as opened:
        try:
            for name in iglob(f"{_PREFIX}*.pem", root_dir=gettempdir()):
                _delete_unused(os.path.join(gettempdir(), name))
            descriptor, path = mkstemp(".pem", _PREFIX)
            opened.callback(_delete_unused, path)
            with open(descriptor, "wb") as file:
                file.write(pem)
                opened.enter_context(open(path, "rb"))  # some programs cannot read a file that is open for writing
        except OSError as error:
            raise PLAIN.of(error, "the directory for temporary files", "write to") from None
        yield path


def _delete_unused(path: str) -> None:
    with suppress(OSError):
        os.unlink(path)
