"""Support for format 1 baselines, which version 1.3 wrote.

Their IDs are made from the value, the encoding, and the path as it was typed. They differ from today's IDs, but they
show whether this store's key made them, and each new finding is compared with them as it is found.
"""

import hmac
import os
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final

from factorywager.records.fingerprints import SHOWN_DIGITS

from .finding import ScanTarget
from .identity import CanonicalPaths

if TYPE_CHECKING:
    from factorywager.records.fingerprints import Fingerprints

_ANY: Final = ""  # in place of the kind of an unknown secret: version 1.3 knew fewer kinds

# Encodings that had a different name in some places in version 1.3.
_FORMER_KINDS: Final = {"json": ("json", "shell"), "percent": ("percent", "url")}


class LegacyFindings:
    """The findings that the file lists under ``found``.

    Raises:
        KeyError, TypeError, AttributeError: that is something else.
    """

    def __init__(self, findings: Iterable[Mapping[str, Any]]) -> None:
        self._made: list[tuple[str, tuple[str, str, str]]] = []  # each identity, and the parts that it is made of
        self._accepted: set[tuple[str, str, str]] = set()
        identities = CanonicalPaths()
        for finding in findings:
            place, path, blob = finding["place"], finding["path"], finding["object"]
            fingerprint, kind = finding["fingerprint"], finding["kind"]
            in_git = place == "git" and blob
            self._made.append((finding["id"], (fingerprint, kind, blob if in_git else path)))
            where = blob if in_git else identities.of(ScanTarget(place, path))
            self._accepted.add((fingerprint, kind if finding["entries"] else _ANY, where))

    def match_key(self, fingerprints: Fingerprints) -> bool:
        """Whether this key made them."""
        keyed = _make_hmac(fingerprints)
        return all(
            _fingerprint(keyed, fingerprint.encode(), kind.encode(), os.fsencode(path)) == identity
            for identity, (fingerprint, kind, path) in self._made
        )

    def contains(self, fingerprints: Fingerprints, value: memoryview, kind: str | None, where: str) -> bool:
        """Whether a finding is among them.

        Args:
            kind: ``None`` for an unknown secret.
            where: the place, as `CanonicalPaths` names it, or the object in git.
        """
        kinds = (_ANY,) if kind is None else _FORMER_KINDS.get(kind, (kind,))
        fingerprint = _fingerprint(_make_hmac(fingerprints), value)
        return any((fingerprint, name, where) in self._accepted for name in kinds)


def _make_hmac(fingerprints: Fingerprints) -> hmac.HMAC:
    with fingerprints.copy_key().lease() as view:
        key = bytearray(view)
    try:
        return hmac.new(key, digestmod="sha256")
    finally:
        key[:] = bytes(len(key))


def _fingerprint(keyed: hmac.HMAC, *parts: bytes | memoryview) -> str:
    """A fingerprint as version 1.3 made it."""
    hasher = keyed.copy()
    for part in parts:
        hasher.update(len(part).to_bytes(8))
        hasher.update(part)
    return hasher.hexdigest()[:SHOWN_DIGITS]
