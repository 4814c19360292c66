"""`BlockedHosts`: records the blocked servers, for `fw agent rule list` and for the summary of a run.

A host name is text that the command chose, so it is limited in length and number, and secrets are removed from it.
"""

import json
import os
import re
import sys
import threading
from collections.abc import Callable, Iterable, Sequence
from typing import Final

from factorywager.detection.tokens import identify_token

from .hosts import HTTP, HTTPS, format_server
from .usage_log import RuleUsageLog

_MAX_SERVERS: Final = 50  # servers in one run
_MAX_NAME_LENGTH: Final = 120  # characters of a name
_MIN_SECRET_LENGTH: Final = 8  # a shorter value, such as "test", is a part of many names
_RANDOM: Final = re.compile(r"[a-z0-9_]{28}")  # longer than words are


class BlockedHosts:
    """The servers that a command was blocked from reaching during one run.

    Args:
        root: the project's directory.
        report: the descriptor of the file that `sandbox.network` reads, if the command is sandboxed.
        is_allowed: whether the project allows a host and port by now.
    """

    def __init__(self, root: str, report: int | None, is_allowed: Callable[[str, int], bool]) -> None:
        self._is_allowed = is_allowed
        self._uses = RuleUsageLog(root)
        self._report = report
        self._lock = threading.Lock()
        self._servers: dict[str, tuple[str, int]] = {}
        self._has_more = False
        self._closed_ports: Sequence[int] = ()

    def record(self, host: str, port: int, secrets: Iterable[str]) -> str:
        """Record a blocked connection, and return the name under which it is shown."""
        server = format_server(redact_host(host, secrets), port)
        if port == HTTP and self._is_allowed(host, HTTPS):
            server += f":{HTTP}"
        with self._lock:
            if is_kept := server in self._servers or len(self._servers) < _MAX_SERVERS:
                self._servers[server] = host, port
            self._has_more |= not is_kept
            self._write_report()
        if is_kept:
            self._uses.record("blocked", "", server)
        return server

    def forget_allowed(self) -> None:
        with self._lock:
            self._servers = {name: server for name, server in self._servers.items() if not self._is_allowed(*server)}
            self._write_report()

    def report_closed_ports(self, ports: Sequence[int]) -> None:
        with self._lock:
            self._closed_ports = ports
            self._write_report()

    def _write_report(self) -> None:
        if self._report is not None and sys.platform != "win32":
            report = {"blocked": [*self._servers], "more": self._has_more, "closed": self._closed_ports}
            os.pwrite(self._report, json.dumps(report).encode() + b"\n", 0)


def redact_host(host: str, secrets: Iterable[str]) -> str:
    """A host name with ``*`` in place of each label that may be a secret, or a part of one."""
    lowered = [secret.lower() for secret in secrets if len(secret) >= _MIN_SECRET_LENGTH]
    for secret in lowered:
        host = host.replace(secret, "*")

    labels = ["*" if _may_be_secret(label, lowered) else label for label in host.split(".")]
    name = ".".join(labels)
    return name if len(name) <= _MAX_NAME_LENGTH else f"*.{name[-_MAX_NAME_LENGTH:].partition('.')[2]}"


def _may_be_secret(label: str, secrets: Sequence[str]) -> bool:
    # `redact_host` has found a whole secret in this label.
    if "*" in label:
        return True
    # A secret may be split over several labels.
    if len(label) >= 2 * _MIN_SECRET_LENGTH and any(label in secret for secret in secrets):
        return True
    if _RANDOM.search(label):
        return True
    # The host is in lower case, but a token such as AWS's AKIA... is recognized only in upper case.
    return bool(identify_token(label) or identify_token(label.upper()))
