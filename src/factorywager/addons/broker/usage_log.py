"""Counts how often a project's requests carried a secret, and how often one was rejected.

A file in the state directory gets one line per event; when it grows long, equal events are merged. It contains no
values. Nothing depends on it, so a record that cannot be written is dropped: a program is waiting for its response.
"""

import json
import os
import time
from collections.abc import Iterable, Mapping, Sequence
from contextlib import closing, suppress
from typing import Final, Literal, NamedTuple
lazy from hashlib import sha256

from factorywager.detection.tokens import identify_token
from factorywager.errors import FactoryWagerError
from factorywager.model.fields import InvalidValueError
from factorywager.model.home import state_directory
from factorywager.project.manifest.requests import AllowedRequest, parse_request_rule
from factorywager.system.files.lock import FileLock
from factorywager.system.files.private import make_private_directory
from factorywager.system.files.reading import read_trusted_file
from factorywager.system.files.writing import append, write_atomically

# The last two are for a host, and have no variable.  "untrusted": a client rejected the broker's certificate.
type RequestOutcome = Literal["used", "refused", "blocked", "untrusted"]

_MAX_LOG_BYTES: Final = 1 << 16  # bytes of the file; then its lines are summed up, and the latest are kept
_MAX_REQUEST_LENGTH: Final = 600  # characters
_LOCK_TIMEOUT: Final = 5.0  # seconds for the lock, which others hold for a millisecond
_LOCK_RETRY_DELAY: Final = 0.001


class RuleUse(NamedTuple):
    """A count of equal requests or blocked connections.

    Attributes:
        name: the variable.
        request: a rule that was used, a description of a request that no rule allowed, or a blocked host.
        last: seconds since the epoch.
    """

    name: str
    request: str
    outcome: RequestOutcome
    times: int
    last: int


class RuleUsageLog:
    """The log of one project's used rules, rejected requests and blocked hosts.

    Args:
        root: the project's directory.
        environment: provides ``XDG_STATE_HOME``.
    """

    def __init__(self, root: str, environment: Mapping[str, str] = os.environ) -> None:
        state = state_directory(environment)
        name = sha256(os.fsencode(root)).hexdigest()[:32]
        self._path = state and os.path.join(state, "uses", f"{name}.log")

    def record(
        self, outcome: RequestOutcome, name: str, request: str, rules: Sequence[AllowedRequest] = (), *, times: int = 1
    ) -> None:
        """Record that a request was allowed or refused, so many times.

        Any process may call this at any time, and any thread that may wait for a file.

        Args:
            request: see `RuleUse`.  Of one with a credential in it, only the beginning is kept.
            rules: the variable's.  The one that allows the request is noted in its place, so that the list stays short.
        """
        if self._path is None:
            return

        if outcome == "used" and (rule := find_matching_rule(outcome, request, rules)) is not None:
            request = str(rule)
        if identify_token(request) is not None:
            request = request.partition("/")[0]
        use = RuleUse(name, request[:_MAX_REQUEST_LENGTH], outcome, times, int(time.time()))

        with suppress(FactoryWagerError):
            make_private_directory(os.path.dirname(self._path))
            with closing(FileLock(f"{self._path}.lock")) as lock:
                end = time.monotonic() + _LOCK_TIMEOUT
                while not (has_lock := lock.try_acquire()) and time.monotonic() < end:
                    time.sleep(_LOCK_RETRY_DELAY)
                if has_lock:
                    self._add(self._path, use)

    def _add(self, path: str, use: RuleUse) -> None:
        raw = read_trusted_file(path, 2 * _MAX_LOG_BYTES) or b""
        line = (b"" if raw[-1:] in (b"", b"\n") else b"\n") + _encode_use(use)  # behind a line that was cut off
        if raw and len(raw) + len(line) <= _MAX_LOG_BYTES:
            append(path, line)
            return
        kept: list[bytes] = []
        remaining = _MAX_LOG_BYTES // 2
        for merged in sorted(_merge_uses([*_parse_uses(raw), use]), key=lambda merged: merged.last)[::-1]:
            kept.insert(0, _encode_use(merged))
            remaining -= len(kept[0])
            if remaining < 0:
                break
        write_atomically(path, b"".join(kept), 0o600)

    def read_all(self) -> list[RuleUse]:
        """Each variable and request once for each outcome, in the order in which they were first noted.

        Raises:
            AccessDeniedError, PlatformError: the file cannot be read.
        """
        return _merge_uses(_parse_uses((self._path and read_trusted_file(self._path, 2 * _MAX_LOG_BYTES)) or b""))


def find_matching_rule(outcome: RequestOutcome, request: str, rules: Sequence[AllowedRequest]) -> AllowedRequest | None:
    """The rule of this text, or the first that allows the request that the text describes."""
    try:
        wanted = parse_request_rule(request)
    except InvalidValueError:
        return None
    if wanted in rules:
        return wanted
    method = wanted.methods[0] if wanted.methods else ""
    for rule in rules:
        # the description of a request that was allowed need not name the parameter
        parameter = rule.parameter if outcome == "used" else wanted.parameter
        if rule.allows(method, wanted.host, wanted.port, wanted.path, parameter):
            return rule
    return None


def _encode_use(use: RuleUse) -> bytes:
    return json.dumps(use).encode() + b"\n"


def _parse_uses(raw: bytes) -> list[RuleUse]:
    uses = []
    for line in raw.splitlines():
        with suppress(ValueError, TypeError):  # a line that was cut off
            name, request, outcome, count, last = json.loads(line)
            if outcome in ("used", "refused", "blocked", "untrusted"):
                uses.append(RuleUse(str(name), str(request), outcome, int(count), int(last)))
    return uses


def _merge_uses(uses: Iterable[RuleUse]) -> list[RuleUse]:
    merged: dict[tuple[str, str, str], RuleUse] = {}
    for use in uses:
        before = merged.get(use[:3])
        merged[use[:3]] = (
            use if before is None else use._replace(times=before.times + use.times, last=max(before.last, use.last))
        )
    return list(merged.values())
