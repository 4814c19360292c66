"""Which commands create the store's fingerprint key (read-only ones never do), and what works without it."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest

from factorywager.addons.scan import baseline, proof, sealing
from factorywager.addons.scan.scan import ScanReport, Scope, scan, scan_for_baseline
from factorywager.errors import ArgumentValueError, AuthenticationError, UnavailableError
from factorywager.flow import Flow, blocking
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.records import keys, signing
from factorywager.stores.memory import MemoryStore

_VALUE = "madeup_0123456789abcdefghijklmnop"


@pytest.fixture
def run(operations: Operations, keep: Callable[..., None], tmp_path: Path) -> Callable[..., Any]:
    """``run(service, …)`` runs one of scan's services over a directory with the value in it."""
    keep(entry=_VALUE)
    (tmp_path / "tree").mkdir()
    (tmp_path / "tree" / "f").write_text(_VALUE)

    def run(service: Callable[..., Flow[Any]], *more: object, **scope: Any) -> Any:
        return blocking.run(service(operations, Scope([str(tmp_path / "tree")], **scope), *more))

    return run


def _has_key(operations: Operations) -> bool:
    return blocking.run(operations.exists(keys.FINGERPRINT_KEY_REF))


@pytest.mark.parametrize(
    "service", [scan, lambda *args: proof.build_unsealed_report(*args, "1")], ids=["scan", "review"]
)
def test_scan_and_unsealed_report_do_not_create_the_fingerprint_key(
    service: Callable[..., Flow[Any]], operations: Operations, run: Callable[..., Any]
) -> None:
    run(service)
    assert not _has_key(operations)


def test_fingerprints_differ_between_scans_if_the_store_has_no_fingerprint_key(run: Callable[..., Any]) -> None:
    one, other = run(scan), run(scan)
    assert one.key_id is None
    assert one.findings[0].fingerprint != other.findings[0].fingerprint


def test_within_one_run_equal_values_have_equal_fingerprints(run: Callable[..., Any], tmp_path: Path) -> None:
    (tmp_path / "tree" / "g").write_text(f"\n{_VALUE}")
    first, second = run(scan).findings
    assert first.fingerprint == second.fingerprint
    assert first.id != second.id


@pytest.mark.parametrize("maker", [scan_for_baseline, lambda *args: proof.prove(*args, "1")], ids=["accept", "prove"])
def test_baseline_scan_and_prove_create_the_fingerprint_key_that_later_scans_use(
    maker: Callable[..., Flow[Any]], operations: Operations, run: Callable[..., Any]
) -> None:
    run(maker)
    assert _has_key(operations)
    one, other = run(scan), run(scan)
    assert one.key_id is not None
    assert one.findings == other.findings
    blocking.run(operations.internally("a test").delete(keys.FINGERPRINT_KEY_REF))
    run(maker)
    assert run(scan).key_id not in (None, one.key_id)


def _written(path: Path, report: ScanReport) -> baseline.Baseline:
    blocking.run(baseline.write(str(path), report))
    return blocking.run(baseline.read(str(path)))


def test_baseline_accepts_its_findings_and_contains_no_secret(run: Callable[..., Any], tmp_path: Path) -> None:
    known = _written(tmp_path / "baseline", run(scan_for_baseline))
    report = run(scan, baseline=known)
    assert (report.findings, report.accepted) == ([], 1)
    text = (tmp_path / "baseline").read_text()
    assert _VALUE not in text
    _written(tmp_path / "baseline", run(scan_for_baseline))
    assert (tmp_path / "baseline").read_text() == text


def test_baseline_without_a_key_applies_until_the_secret_changes(
    run: Callable[..., Any], operations: Operations, keep: Callable[..., None], tmp_path: Path
) -> None:
    known = _written(tmp_path / "baseline", run(scan))
    assert known.key_id is None
    assert run(scan, baseline=known).accepted == 1
    assert not _has_key(operations)

    run(scan_for_baseline)  # makes the key
    report = run(scan, baseline=known)
    assert (report.findings, report.accepted) == ([], 1)

    keep(entry="another-made-up-value-7Q")
    (tmp_path / "tree" / "f").write_text("another-made-up-value-7Q")
    assert len(run(scan, baseline=known).findings) == 1


def test_report_with_per_run_fingerprints_is_rejected_as_a_baseline(run: Callable[..., Any], tmp_path: Path) -> None:
    (tmp_path / "tree" / "g").write_text("token = ghp_" + "a1B2c3D4" * 4 + "e5F6")  # in no entry
    known = _written(tmp_path / "baseline", run(scan, unknown=True))
    with pytest.raises(ArgumentValueError, match="valid for one run"):
        run(scan, baseline=known)


def test_scan_rejects_a_baseline_created_with_a_different_store(run: Callable[..., Any], tmp_path: Path) -> None:
    elsewhere = Operations(MemoryStore())
    known = _written(tmp_path / "baseline", blocking.run(scan_for_baseline(elsewhere, Scope([str(tmp_path)]))))
    with pytest.raises(ArgumentValueError, match="a different store"):
        run(scan, baseline=known)
    run(scan_for_baseline)
    with pytest.raises(ArgumentValueError, match="a different store"):
        run(scan, baseline=known)


def test_baseline_accepts_a_secret_in_an_uncompressed_archive(run: Callable[..., Any], tmp_path: Path) -> None:
    """The secret is also in the archive's raw bytes, where it is reported only if no member is."""
    (tmp_path / "tree" / "f").unlink()
    with ZipFile(tmp_path / "tree" / "packed", "w") as archive:
        archive.writestr("member", _VALUE)
    known = _written(tmp_path / "baseline", run(scan_for_baseline))
    assert run(scan, baseline=known).findings == []


def test_baseline_report_and_keys_of_a_newer_version_are_rejected(
    operations: Operations, run: Callable[..., Any], tmp_path: Path
) -> None:
    path = tmp_path / "baseline"
    _written(path, run(scan_for_baseline))
    path.write_text(path.read_text().replace('"format": 2', '"format": 3'))
    report = json.dumps({**run(lambda *args: proof.prove(*args, "1")), "format": 4})
    with pytest.raises(UnavailableError, match="baseline: written by a newer version of factorywager") as caught:
        blocking.run(baseline.read(str(path)))
    assert caught.value.hint == "upgrade factorywager"
    with pytest.raises(UnavailableError, match="report: written by a newer version of factorywager"):
        sealing.parse_report(report.encode(), "report")
    for key in (keys.FINGERPRINT_KEY_REF, signing.SIGNING_KEY_REF):
        blocking.run(operations.internally("a test").set(key, Secret("2:" + "0" * 64)))
    for obtain in (keys.find, keys.get_or_create, signing.find, signing.get_or_create):
        with pytest.raises(UnavailableError, match="written by a newer version of factorywager"):
            blocking.run(obtain(operations))


def _sealed(made: dict[str, Any]) -> sealing.SealedReport:
    return sealing.parse_report(json.dumps(made, indent=2).encode(), "report")


def test_verifying_a_sealed_report_fails_in_a_store_without_the_key_and_creates_no_key(
    operations: Operations, run: Callable[..., Any]
) -> None:
    made = run(lambda *args: proof.prove(*args, "1"))
    blocking.run(sealing.verify(operations, _sealed(made)))
    elsewhere = Operations(MemoryStore())
    with pytest.raises(AuthenticationError, match="never sealed"):
        blocking.run(sealing.verify(elsewhere, _sealed(made)))
    assert not _has_key(elsewhere)
    assert "seal" not in run(lambda *args: proof.build_unsealed_report(*args, "1"))


def test_internal_keys_are_not_searched_for(operations: Operations, run: Callable[..., Any], tmp_path: Path) -> None:
    run(scan_for_baseline)
    with blocking.run(operations.require(keys.FINGERPRINT_KEY_REF)).lease() as key:
        (tmp_path / "tree" / "key").write_bytes(bytes(key))
    report = run(scan)
    assert [each.refs for each in report.findings] == [(Ref("com.example.scan", "entry"),)]
