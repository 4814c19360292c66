"""`Baseline`: findings that were reviewed and accepted, as ``scan --write-baseline`` wrote them.

Format 1 computes IDs differently (see `legacy_baseline`), and does not record which key made them.
"""

from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple
lazy from json import dumps, loads

from factorywager.errors import ArgumentValueError, CorruptError, NotFoundError
from factorywager.flow import Deadline, Flow, Work
from factorywager.model.stored_format import StoredFormat
from factorywager.system.files.descriptor import FileErrors
from factorywager.system.files.reading import FileKind, describe_path, read_user_file_flow
from factorywager.system.files.writing import check_can_write, write_atomically

from .document import finding_document
from .identity import is_keyless
lazy from .legacy_baseline import LegacyFindings

if TYPE_CHECKING:
    from factorywager.records.fingerprints import Fingerprints

    from .scan import ScanReport

FORMAT: Final = StoredFormat("the scan baseline", 2)
_IMPLIED_FORMAT: Final = 2  # `scan --json`, and the first baselines of this format, name their key but no format

_HINT: Final = "run `fw scan --write-baseline FILE` to create a baseline"
_BASELINE: Final = FileKind("a baseline", 64 << 20, FileErrors(hints={NotFoundError: _HINT}), _HINT)
_TIMEOUT: Final = 60.0  # seconds, if it is a pipe


class Baseline(NamedTuple):
    """Accepted findings.

    Attributes:
        path: of the file.
        identities: of the findings.
        key_id: identifies the key that made the identities; ``None`` if the store had no key.
        earlier: the findings that a file of format 1 accepts, which has neither identities nor a key.
    """

    path: str
    identities: frozenset[str]
    key_id: str | None
    earlier: LegacyFindings | None = None

    @property
    def has_key(self) -> bool:
        """Whether a store's key made the identities."""
        return self.key_id is not None or self.earlier is not None

    def check(self, fingerprints: Fingerprints, key_id: str | None) -> None:
        """Make sure that findings can be recognized.

        Args:
            fingerprints: those of this scan.
            key_id: of their key.

        Raises:
            ArgumentValueError: the baseline was made with another key.
        """
        if self.earlier is not None:
            if not self.earlier.match_key(fingerprints):
                raise ArgumentValueError(
                    f"{self.path}: this baseline was created by version 1.3 with a key that is not in this store",
                    hint="use the store that created it, "
                    "or run `fw scan --write-baseline FILE` to create a new baseline",
                )
            return

        if not all(map(is_keyless, self.identities)) and self.key_id is None:
            raise ArgumentValueError(
                f"{self.path}: this report cannot be used as a baseline because its IDs were valid for one run only",
                hint=_HINT,
            )
        if self.key_id != key_id:
            raise ArgumentValueError(
                f"{self.path}: this baseline was created with a different store's key",
                hint="use the store that created it, or run `fw scan --write-baseline FILE` to create a new baseline",
            )


def read(path: str) -> Flow[Baseline]:
    """The baseline in a file: from ``scan --write-baseline``, or from ``scan --json``.

    Raises:
        NotFoundError, AccessDeniedError, PlatformError, TooLongError, DeadlineError: the file cannot be read.
        CorruptError: the file is something else.
        UnavailableError: a later version made the baseline.
    """
    deadline = Deadline(_TIMEOUT)
    raw = (yield from read_user_file_flow(path, _BASELINE, deadline)).raw
    try:
        document = loads(raw)
        number = document.get("format", _IMPLIED_FORMAT if "fingerprint_key" in document else None)
        if FORMAT._replace(what=describe_path(path)).check_version(number) == 1:
            return Baseline(path, frozenset(), None, LegacyFindings(document["found"]))
        key_id = document["fingerprint_key"]
        if key_id is not None and not isinstance(key_id, str):
            raise TypeError
        return Baseline(path, frozenset(str(finding["id"]) for finding in document["found"]), key_id)
    except ValueError, TypeError, KeyError, AttributeError, RecursionError:
        raise CorruptError(f"{describe_path(path)}: not a valid baseline file", hint=_HINT) from None


def write(path: str, report: ScanReport) -> Flow[None]:
    """Write a baseline that accepts everything a report found, in place of what the file held.

    The same findings make the same text, so that version control shows what changed.

    Raises:
        AccessDeniedError, StorageFullError, PlatformError: the file cannot be written.
    """
    findings = [finding._replace(exposure=None) for finding in report.findings]
    accepted = sorted(map(finding_document, findings), key=lambda finding: (finding["id"], finding["offset"]))
    text = dumps({"format": FORMAT.number, "fingerprint_key": report.key_id, "found": accepted}, indent=2) + "\n"
    yield Work(lambda: write_atomically(str(Path(path).absolute()), text.encode(), 0o644), Deadline(_TIMEOUT))


def check_write(path: str) -> Flow[None]:
    """Raise the errors that `write` would raise, before anything is searched."""
    yield Work(lambda: check_can_write(str(Path(path).absolute())), Deadline(_TIMEOUT))
