"""`Scanner`: runs streams of any length through the search, one after another, in a single buffer."""

import os
from bisect import bisect_left, insort
from collections import Counter
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final

from factorywager.detection.tokens import identify_token_in_buffer
from factorywager.flow.time_slices import Steps
from factorywager.matching.copies import UNKNOWN, Hit
from factorywager.matching.forms import KEY_LINE_KIND
from factorywager.model.paths import identify_path
from factorywager.records.fingerprints import SHOWN_DIGITS
lazy from factorywager.detection.private_keys import MAX_KEY_SIZE, inspect_key

from .finding import MAX_LISTED, Finding, Findings, HitLocation, ScanTarget
from .identity import CanonicalPaths, make_keyless_id
from .installed_files import InstalledFiles
from .locator import FileLocator, Locator, Window
from .places import place_of

if TYPE_CHECKING:
    from factorywager.detection.private_keys import DetectedKey
    from factorywager.matching.detector import SecretDetector
    from factorywager.model import Ref
    from factorywager.records.fingerprints import Fingerprints

    from .legacy_baseline import LegacyFindings
    from .searcher import Searcher
    from .stored_values import StoredValue

_BUFFER_SIZE: Final = 4 << 20  # bytes of the buffer, besides what is kept from one filling to the next

_MAX_IDENTICAL_COPIES: Final = 2 * MAX_LISTED  # copies of a value in one target that are looked at one by one
_MAX_OVERLAPPING: Final = 16  # stored values in one place that are compared with a suspicion
_NEXT_LINE: Final = 256  # bytes; with less between them, two lines of a key belong to one copy
_PROTECTIONS: Final = {"none": "", "passphrase": " with a passphrase", "hardware": " backed by hardware"}
_REVOKE_PROTECTED: Final = "This file alone is not enough to use the key. If it was published, replace the key pair."
_MAX_CACHED_IDS: Final = 10_000  # identities; a file has few, and each may have thousands of findings

# Fills the buffer from its beginning, as `io.RawIOBase.readinto` does, and returns the number of bytes: 0 at the end,
# ``None`` if there are none yet.
ReadInto = Callable[[memoryview], int | None]


class Scanner:
    """Feeds data to the searcher and the detector, and turns their hits into findings.

    Args:
        earlier: findings that are accepted, too, if a baseline of format 1 was given.
        has_key: whether the fingerprints are made with the store's key, and not with one of this run.

    Attributes:
        window: shared by everything that reads a target; nothing is kept in it between two targets.
        with_embedded_data: the targets in the last stream that may have compressed data within their text.
    """

    def __init__(
        self,
        searcher: Searcher,
        values: list[StoredValue],
        fingerprints: Fingerprints,
        findings: Findings,
        detector: SecretDetector | None = None,
        earlier: LegacyFindings | None = None,
        *,
        has_key: bool = True,
    ) -> None:
        self.findings = findings
        self._reach = max(searcher.reach, 0 if detector is None else detector.reach)
        self.window = Window(_BUFFER_SIZE + 2 * self._reach)
        self._view = memoryview(self.window.buffer)
        self.with_embedded_data: list[ScanTarget] = []

        self._searcher = searcher
        self._values = values
        first: dict[tuple[Ref, ...], int] = {}
        self._entries = [first.setdefault(stored.refs, number) for number, stored in enumerate(values)]
        self._fingerprints = fingerprints
        self._detector = detector
        self._earlier = earlier
        self._has_key = has_key
        self._installed = InstalledFiles(findings)
        self._identities = CanonicalPaths()

        self._remembered: dict[tuple[str, str, str], str] = {}  # the identities of what was found last
        # Each value's fingerprint and how it is revoked, by `Hit.value_index`.
        self._known: dict[int, tuple[str, str | None]] = {}

    def search(self, target: ScanTarget, size: int) -> None:
        """Search a target that is in the first ``size`` bytes of the buffer as a whole."""
        self.findings.bytes += size
        self.with_embedded_data = []
        with self._view[:size] as data:
            hits = self._hits(data, 0, size, is_one=True)
        if hits or self._searcher.packed:
            self.window.begin(size)
            locator = FileLocator(target)
            locator.advance(self.window)
            self._report(locator, hits, {})
            self._note_embedded(locator)

    def stream(self, locator: Locator, read: ReadInto, filled: int = 0) -> Steps[None]:
        """Search a stream that begins with the first ``filled`` bytes of the buffer and goes on with what is read."""
        window = self.window
        window.begin(filled)
        reach = self._reach
        done = 0  # the position up to which every anchor was dealt with
        ends: dict[int, tuple[int, bool]] = {}
        ended = False
        self.findings.bytes += filled
        self.with_embedded_data = []

        while not ended:
            while window.filled < len(window.buffer):
                with self._view[window.filled :] as rest:
                    count = read(rest)
                if count is None:
                    yield
                    continue
                if not count:
                    ended = True
                    break
                window.filled += count
                self.findings.bytes += count

            upto = window.filled if ended else window.filled - reach
            keep = 0 if ended else max(0, upto - reach)
            locator.advance(window)
            with self._view[: window.filled] as data:
                hits = self._hits(data, done, upto, is_one=locator.is_one)
            self._report(locator, hits, ends)
            self._note_embedded(locator)

            locator.forget(window, keep)
            window.forget(keep)
            done = upto - keep
            yield

    def _hits(self, data: memoryview, after: int, upto: int, *, is_one: bool) -> list[Hit]:
        if self._detector is None:
            return self._searcher.search(data, after, upto, _MAX_IDENTICAL_COPIES if is_one else None)
        return self._searcher.search(data, after, upto) + self._detector.search(data, after, upto)

    def _note_embedded(self, locator: Locator) -> None:
        for end in self._searcher.packed:
            location = locator.locate(self.window, Hit(UNKNOWN, "", end - 1, end))  # none in binary data
            if location is not None and location.target not in self.with_embedded_data:
                self.with_embedded_data.append(location.target)

    def _report(self, locator: Locator, hits: list[Hit], ends: dict[int, tuple[int, bool]]) -> None:
        # identities of findings that are listed often enough, by target if need be
        unlisted: dict[tuple[int, str, ScanTarget | None], str] = {}
        more: Counter[str] = Counter()
        for hit in self._drop_overlaps(hits, ends):
            identity = unlisted.get((hit.value_index, hit.kind, None))
            if identity is None:
                location = locator.locate(self.window, hit)
                if location is None or (hit.is_unknown and self._installed.has(location.target)):
                    continue
                if not hit.is_unknown and _is_original(self._values[hit.value_index], location.target):
                    continue
                identity = unlisted.get((hit.value_index, hit.kind, location.target))
                if identity is None:
                    finding = self._finding(hit, location)
                    if not hit.is_unknown:
                        stored = self._values[hit.value_index]
                        finding = finding._replace(
                            is_revoked=stored.is_revoked, members=stored.members, sources=stored.sources
                        )
                    if not self.findings.add(finding) and not hit.is_unknown:
                        unlisted[hit.value_index, hit.kind, None if locator.is_one else location.target] = finding.id
                    more[finding.id] += hit.omitted_copies
                    continue
            more[identity] += 1 + hit.omitted_copies

        for identity, times in more.items():
            if times:
                self.findings.count(identity, times)

    def _drop_overlaps(self, hits: list[Hit], ends: dict[int, tuple[int, bool]]) -> Iterator[Hit]:
        """Drop overlapping hits of one entry, except the first.  A stored value wins over a mere suspicion.

        Args:
            ends: the end of each entry's last hit in the stream, and whether that was a line of a key; it is kept
                up to date.
        """
        has_unknown = bool(hits) and hits[-1].is_unknown
        spans: list[tuple[int, int]] = []  # of stored values, which come first; in order, except for overlaps
        for hit in hits:
            begin, end = self.window.base + hit.begin, self.window.base + hit.end
            entry = hit.value_index if hit.is_unknown else self._entries[hit.value_index]
            last, was_line = ends.get(entry, (0, False))
            if was_line and begin < last + _NEXT_LINE:
                ends[entry] = max(end, last), True  # more of the same copy
                continue
            if begin < last:
                continue

            if has_unknown and hit.is_unknown:
                if _overlaps(spans, begin, end):
                    continue
            elif has_unknown:
                insort(spans, (begin, end))
            ends[entry] = end, hit.kind == KEY_LINE_KIND
            yield hit

    def _finding(self, hit: Hit, location: HitLocation) -> Finding:
        target = location.target
        if target.place == "file":
            target = target._replace(place=place_of(target.path))

        key = self._inspect_key(hit)
        if hit.is_unknown:
            with self._view[hit.begin : hit.end] as value:
                fingerprint, revoke = self._fingerprint("value", value), hit.revoke_hint
            refs: tuple[Ref, ...] = ()
            is_replaced = False
        else:
            fingerprint, revoke = self._known_value(hit.value_index)
            refs, is_replaced = self._values[hit.value_index].refs, self._values[hit.value_index].is_replaced

        where = target.blob if target.place == "git" and target.blob else self._identities.of(target)
        identity = self._identity(fingerprint, hit.kind, where, None if hit.is_unknown else hit.value_index)
        if refs:
            self.findings.locations[identity] = where

        kind = hit.kind
        if key is not None:  # the hit is only its header, which is all that older baselines know of it
            is_accepted = self.findings.is_accepted(identity)
            kind, fingerprint = kind + _PROTECTIONS[key.protection], self._fingerprint("value", key.body)
            revoke = revoke if key.protection == "none" else _REVOKE_PROTECTED
            identity = self._identity(fingerprint, kind, where, None)
            if is_accepted:
                self.findings.accept(identity)

        if self._earlier is not None and self._was_accepted(self._earlier, hit, where):
            self.findings.accept(identity)
        return Finding(
            target=target,
            kind=kind,
            line=location.line,
            offset=location.offset,
            refs=refs,
            fingerprint=fingerprint,
            id=identity,
            revoke=revoke,
            is_replaced=is_replaced,
        )

    def _inspect_key(self, hit: Hit) -> DetectedKey | None:
        if not hit.is_unknown or hit.kind not in ("private key", "PuTTY private key"):
            return None
        return inspect_key(self._view[hit.begin : min(hit.begin + MAX_KEY_SIZE, self.window.filled)].tobytes(), 0)

    def _was_accepted(self, earlier: LegacyFindings, hit: Hit, where: str) -> bool:
        if hit.is_unknown:
            with self._view[hit.begin : hit.end] as value:
                return earlier.contains(self._fingerprints, value, None, where)
        with self._values[hit.value_index].value.bytes as value:
            return earlier.contains(self._fingerprints, value, hit.kind, where)

    def is_accepted_in(self, finding: Finding, path: str) -> bool:
        """Whether the baseline holds a finding in git's history as one in the file that had this path."""
        stored = None
        if finding.refs and not self._has_key:  # an entry may have several values: old ones, and members
            numbers = range(len(self._values))
            stored = next(number for number in numbers if self._known_value(number)[0] == finding.fingerprint)
        _, mark, member = finding.target.path.partition("!")
        identity = self._identity(finding.fingerprint, finding.kind, f"{path}{mark}{member}", stored)
        return self.findings.is_accepted(identity)

    def list_stored_values(self) -> dict[str, StoredValue]:
        """The stored values that were found so far, by fingerprint."""
        return {fingerprint: self._values[number] for number, (fingerprint, _) in self._known.items()}

    def find_fingerprints(self, data: bytes) -> set[str]:
        """The fingerprints of the stored values that a text has, in any encoding. Reports nothing."""
        return {self._known_value(hit.value_index)[0] for hit in self._searcher.search(data)}

    def _identity(self, fingerprint: str, kind: str, where: str, stored: int | None) -> str:
        if stored is not None and not self._has_key:
            refs, _, modified, _, _, members, *_ = self._values[stored]
            if modified is not None:
                return make_keyless_id(refs[0], members[0] if members else "", modified, kind, where)
        identity = self._remembered.get((fingerprint, kind, where))
        if identity is None:
            if len(self._remembered) >= _MAX_CACHED_IDS:
                self._remembered.clear()
            identity = self._fingerprint("finding", fingerprint.encode(), kind.encode(), os.fsencode(where))
            self._remembered[fingerprint, kind, where] = identity
        return identity

    def _known_value(self, stored: int) -> tuple[str, str | None]:
        if stored not in self._known:
            with self._values[stored].value.bytes as view:
                token = identify_token_in_buffer(view)
                self._known[stored] = (self._fingerprint("value", view), None if token is None else token.revoke_hint)
        return self._known[stored]

    def _fingerprint(self, kind: str, *parts: bytes | memoryview) -> str:
        return self._fingerprints.compute(kind, *parts)[:SHOWN_DIGITS]

    def close(self) -> None:
        """Zero the buffer."""
        self._view.release()
        self.window.wipe()


def _is_original(stored: StoredValue, target: ScanTarget) -> bool:
    """Whether this is where the project gets the value from: its source file, or a process's environment."""
    if stored.file is not None:
        return target.place == "file" and identify_path(target.path) == identify_path(stored.file)
    return stored.sources == ("env",) and target.place == "process" and target.path.endswith("/environ")


def _overlaps(spans: list[tuple[int, int]], begin: int, end: int) -> bool:
    """Whether one of the last spans that begin before ``end`` reaches beyond ``begin``."""
    upto = bisect_left(spans, (end, 0))
    return any(known_end > begin for _, known_end in spans[max(0, upto - _MAX_OVERLAPPING) : upto])
