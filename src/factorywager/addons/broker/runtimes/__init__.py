"""Settings that make Node and PHP use the broker, where the proxy and CA variables are not enough."""

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.model.settings import BROKER_HOSTS

if TYPE_CHECKING:
    from factorywager.project.manifest.requests import AllowedRequest

DIRECTORY: Final = os.path.dirname(os.path.abspath(__file__))
_PRELOAD: Final = os.path.join(DIRECTORY, "preload.cjs").replace(os.sep, "/")


def configure_runtimes(environment: Mapping[bytes, bytes], rules: Sequence[AllowedRequest]) -> dict[bytes, bytes]:
    """The variables to add to a command's environment.

    Args:
        rules: those for HTTPS requests.
    """
    if not rules:
        return {}
    # With `=`, because Next.js joins the values of two `--require PATH` options into one path.
    option = os.fsencode(f'--require="{_PRELOAD}"' if " " in _PRELOAD else f"--require={_PRELOAD}")
    scanned = environment.get(b"PHP_INI_SCAN_DIR")
    directories = [] if scanned == b"" else [scanned or b""]  # an empty entry stands for PHP's default directory
    return {
        BROKER_HOSTS.encode(): ",".join(sorted({f"{rule.host}:{rule.port}" for rule in rules})).encode(),
        b"NODE_OPTIONS": b" ".join([option, environment.get(b"NODE_OPTIONS", b"")]).rstrip(),
        b"PHP_INI_SCAN_DIR": os.pathsep.encode().join([*directories, os.fsencode(DIRECTORY)]),
    }
