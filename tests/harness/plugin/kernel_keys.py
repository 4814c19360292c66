"""Remove the kernel keys of the tests' audit logs.

Each log has one until the next reboot, and an ordinary user may have 200 keys. After that, their `fw run` fails.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from unittest.mock import patch

from factorywager.middleware.audit import anchors
from factorywager.system.keyctl import keyctl

_UNLINK = 9  # keyctl(2); the link to an invalidated key would still count towards the quota


@contextmanager
def remove_audit_keys() -> Iterator[None]:
    """Remove those of the logs that this process writes within the block, and so never the developer's own."""
    logs = set()
    make_writer = anchors.make_kernel_writer

    def record_log(log: str) -> Callable[[bytes], None]:
        logs.add(log)
        return make_writer(log)

    with patch.object(anchors, "make_kernel_writer", record_log):
        yield
    for log in logs:
        serial = keyctl(anchors._SEARCH, anchors._USER_KEYRING, b"user", anchors._key(log), 0)
        if serial > 0:
            keyctl(_UNLINK, serial, anchors._USER_KEYRING)
