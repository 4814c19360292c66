"""`SealedReport`: a report in a file, its seal and its signature.

The *seal* is HMAC-SHA256 with a key that stays in the store, which is needed to check it.  The *signature* covers the
seal too, and can be checked with the public key alone.  These bytes are signed:

- of text and of a page: every byte above the last line;
- of JSON: the document without ``signature``, in ASCII, with sorted names and without spaces.  A file with it must have
  the very bytes that were printed, so that no byte of it can change.

A page is sealed and signed as a whole, and the report inside by itself.

Reports of version 1.3 have format 1: a seal under a key of its own, and no seal of the page.
"""

import hmac
import re
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple
lazy from json import dumps, loads

from factorywager.errors import AuthenticationError, CorruptError, NotFoundError
from factorywager.flow import Deadline, Flow
from factorywager.model import Ref
from factorywager.model.ref import SCAN_SERVICE
from factorywager.model.stored_format import StoredFormat
from factorywager.records import keys, signing
from factorywager.records.fingerprints import Fingerprints
from factorywager.system.files.descriptor import FileErrors
from factorywager.system.files.reading import FileKind, describe_path, read_user_file_flow

lazy from .page import EMBEDDED_REPORT, html, verdict

if TYPE_CHECKING:
    from factorywager.operations import Operations
    from factorywager.records.signing import Signer, VerifyingKey

# 1 has neither `plan` nor `excluded`; 2 names neither the host nor the entries
FORMAT: Final = StoredFormat("the report", 3)
_FIRST_PAGE_SEAL_FORMAT: Final = 2  # the first format whose pages have a seal
_FIRST_SIGNED_FORMAT: Final = 3  # the first format with signatures

_LEGACY_KEY: Final = Ref(SCAN_SERVICE, "proof-key")  # of the seals of format 1

_HINT: Final = "pass a report created by `fw audit prove`"
_REPORT: Final = FileKind("a report", 64 << 20, FileErrors(hints={NotFoundError: _HINT}), _HINT)
_TIMEOUT: Final = 60.0  # seconds, if it is a pipe

_LINE: Final = rb"%b([0-9a-f]{16}) ([0-9a-f]{128})%b\n?\Z"
_TEXT_SIGNATURE: Final = re.compile(rb"\n" + _LINE % (b"signature ", b""))
_PAGE_SIGNATURE: Final = re.compile(rb"\n" + _LINE % (b"<!-- signature of this page: ", b" -->"))
_PAGE_SEAL: Final = re.compile(rb"\n<!-- seal of this page: ([0-9a-f]{64}) -->\n?\Z")


class ReportSignature(NamedTuple):
    """A signature, and the bytes that it covers.

    Attributes:
        signer: the `VerifyingKey.id` that it names.
    """

    signer: str
    value: str
    of: bytes


class SealedReport(NamedTuple):
    """The content of a file with a report.

    Attributes:
        title: the outcome, and when it was made.
        report: ``None`` if the file is text.
        signatures: all of them; empty before version 1.4.
        page: the bytes of the page around it; ``None`` if there is none.
        page_seal: of these bytes; empty if the page has none.
    """

    title: str
    report: dict[str, Any] | None
    signatures: tuple[ReportSignature, ...] = ()
    page: bytes | None = None
    page_seal: str = ""

    @property
    def is_page_unsealed(self) -> bool:
        """Whether this is a page of format 1: only the report inside is sealed, and not what the page shows."""
        return self.page is not None and self.report is not None and self.report["format"] < _FIRST_PAGE_SEAL_FORMAT


def seal(sealer: Fingerprints, signer: Signer, body: Mapping[str, Any]) -> dict[str, Any]:
    """A report with its seal and its signature."""
    sealed = {**body, "signer": signer.public.id}
    sealed["seal"] = sealer.compute("seal", _canonical(sealed))
    sealed["signature"] = signer.sign(_canonical(sealed))
    return sealed


def seal_page(operations: Operations, report: Mapping[str, Any], shown: Callable[[str], str]) -> Flow[str]:
    """A sealed report as an HTML page, which is sealed and signed as a whole.

    Args:
        shown: see `page.html`.
    """
    page = html(report, shown)
    sealer = yield from keys.get_or_create(operations)
    try:
        signer = yield from signing.get_or_create(operations)
        try:
            page = f"{page}\n<!-- seal of this page: {sealer.compute('page', page.encode())} -->"
            return f"{page}\n<!-- signature of this page: {signer.public.id} {signer.sign(page.encode())} -->"
        finally:
            signer.wipe()
    finally:
        sealer.wipe()


def sign_text(operations: Operations, text: str) -> Flow[str | None]:
    """A text with a signature as its last line; ``None`` if the store has no key for it.  Writes nothing."""
    signer = yield from signing.find(operations)
    if signer is None:
        return None
    try:
        return f"{text}\nsignature {signer.public.id} {signer.sign(text.encode())}"
    finally:
        signer.wipe()


def verify_with(key: VerifyingKey, sealed: SealedReport) -> None:
    """Check the signatures of a report.  Needs no store.

    Raises:
        AuthenticationError: the report was changed, was signed with another key, or has no signature.
    """
    if not sealed.signatures:
        raise AuthenticationError(
            "this report is not signed",
            hint="reports from before version 1.4 have only a seal; "
            "verify it without --key, using the store that sealed it",
        )
    for signature in sealed.signatures:
        if signature.signer != key.id or not key.verifies(signature.of, signature.value):
            raise AuthenticationError(
                "the signature does not match", hint="the report was modified, or was signed with a different key"
            )


def verify(operations: Operations, sealed: SealedReport) -> Flow[None]:
    """Check the seals and the signatures of a report, and of the page around it.  Writes nothing.

    Raises:
        AuthenticationError: the report or the page was changed, or another store sealed it.
    """
    if sealed.report is not None:
        yield from _verify_seals(operations, sealed, sealed.report)
    if sealed.report is None or sealed.report["format"] >= _FIRST_SIGNED_FORMAT:
        signer = yield from signing.find(operations)
        if signer is None:
            raise AuthenticationError(
                "this store has never signed a report",
                hint="verify the report with the store that signed it, or pass its public key with --key",
            )
        try:
            verify_with(signer.public, sealed)
        finally:
            signer.wipe()


def _verify_seals(operations: Operations, sealed: SealedReport, report: Mapping[str, Any]) -> Flow[None]:
    added = ("seal", "signature") if report["format"] >= _FIRST_SIGNED_FORMAT else ("seal",)
    text = _canonical({name: value for name, value in report.items() if name not in added})
    expected = (yield from _compute_legacy_seals(operations, text)) if report["format"] == 1 else []

    page_seal = None
    sealer = yield from keys.find(operations)
    if sealer is not None:
        expected.append(sealer.compute("seal", text))
        page_seal = None if sealed.page is None else sealer.compute("page", sealed.page)
        sealer.wipe()

    if not expected:
        raise AuthenticationError(
            "this store has never sealed a report", hint="verify the report with the store that sealed it"
        )
    if not any(_equal(candidate, str(report.get("seal"))) for candidate in expected):
        raise AuthenticationError(
            "the seal does not match", hint="the report was modified, or was sealed by a different store"
        )
    if page_seal is not None and not sealed.is_page_unsealed and not _equal(page_seal, sealed.page_seal):
        raise AuthenticationError(
            "the page's seal does not match: the embedded report is authentic, "
            "but the visible text may have been modified",
            hint="run `fw audit prove --html` to create a new report",
        )


def _compute_legacy_seals(operations: Operations, text: bytes) -> Flow[list[str]]:
    """The seal that version 1.3 made; none if the store does not have its key."""
    key = yield from operations.get(_LEGACY_KEY)
    if key is None:
        return []
    with key.lease() as view:
        return [hmac.digest(view, text, "sha256").hex()]


def _equal(expected: str, actual: str) -> bool:
    return hmac.compare_digest(expected.encode(), actual.encode("utf-8", "replace"))


def read(path: str) -> Flow[SealedReport]:
    """The report in a file: JSON, HTML or signed text.

    Raises:
        NotFoundError, AccessDeniedError, PlatformError, TooLongError, DeadlineError: the file cannot be read.
        CorruptError: the file is something else.
        UnavailableError: a later version made the report.
    """
    deadline = Deadline(_TIMEOUT)
    raw = (yield from read_user_file_flow(path, _REPORT, deadline)).raw
    return parse_report(raw, describe_path(path))


def parse_report(raw: bytes, name: str) -> SealedReport:
    """The report in the bytes of a file.

    Raises:
        CorruptError: they are something else.
        UnavailableError: a later version made the report.
    """
    text = _TEXT_SIGNATURE.search(raw)
    if text is not None:
        signed_bytes = raw[: text.start()]
        title = signed_bytes.partition(b"\n")[0].decode("utf-8", "replace")
        return SealedReport(title, None, (ReportSignature(text[1].decode(), text[2].decode(), signed_bytes),))
    carried = EMBEDDED_REPORT.search(raw)
    try:
        report = loads(carried[1] if carried else raw, object_pairs_hook=_reject_duplicate_keys)
        if "seal" not in report or not isinstance(report["format"], int):
            raise ValueError
        FORMAT._replace(what=name).check_version(report["format"])
        if not isinstance(report["scan"]["found"], list):
            raise ValueError
        title = f"{verdict(report)} - {report['made']}"
        signatures = (_extract_signature(report),) if report["format"] >= _FIRST_SIGNED_FORMAT else ()
    except ValueError, TypeError, KeyError, AttributeError, RecursionError:
        raise CorruptError(
            f"{name}: not a sealed or signed `fw audit prove` report",
            hint="create one with `fw audit prove --json` or `--html`; "
            "to sign text reports, run `fw audit prove --public-key` first",
        ) from None
    if carried is not None:
        return _parse_page(title, report, signatures, raw)
    if signatures and raw not in (printed := _format_json(report), printed + b"\n"):
        raise CorruptError(
            f"{name}: this report was reformatted (its whitespace or escapes changed)",
            hint="verify the file exactly as `fw audit prove --json` printed it",
        )
    return SealedReport(title, report, signatures)


def _parse_page(
    title: str, report: dict[str, Any], signatures: tuple[ReportSignature, ...], raw: bytes
) -> SealedReport:
    signed = _PAGE_SIGNATURE.search(raw)
    if signed is not None:
        raw = raw[: signed.start()]
        signatures += (ReportSignature(signed[1].decode(), signed[2].decode(), raw),)
    elif signatures:
        signatures += (ReportSignature("", "", raw),)  # matches nothing
    match = _PAGE_SEAL.search(raw)
    page, page_seal = (raw, "") if match is None else (raw[: match.start()], match[1].decode())
    return SealedReport(title, report, signatures, page, page_seal)


def _extract_signature(report: Mapping[str, Any]) -> ReportSignature:
    body = {name: value for name, value in report.items() if name != "signature"}
    return ReportSignature(str(report.get("signer")), str(report.get("signature")), _canonical(body))


def _reject_duplicate_keys(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """Build a JSON object, rejecting duplicate keys: a person reads the first, but a program the last."""
    members = dict(pairs)
    if len(members) != len(pairs):
        raise ValueError
    return members


def _canonical(body: Mapping[str, Any]) -> bytes:
    return dumps(body, sort_keys=True, separators=(",", ":")).encode()


def _format_json(report: Mapping[str, Any]) -> bytes:
    """The report as ``--json`` prints it."""
    return dumps(report, indent=2).encode()
