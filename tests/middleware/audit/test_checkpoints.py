"""Checkpoints have the form that transparency logs use, and show what a log's own files cannot."""

import base64
import errno
import os
import time
from pathlib import Path

import pytest

from factorywager.errors import AccessDeniedError, AuthenticationError, CorruptError, NotFoundError
from factorywager.flow.blocking import run
from factorywager.middleware.audit import checkpoints, pruning, recorder, switching, writing
from factorywager.middleware.audit.format import note
from factorywager.middleware.audit.format.ratchet import first_step
from factorywager.middleware.audit.format.record import INITIAL_MAC
from factorywager.middleware.audit.format.state import encode
from factorywager.middleware.audit.format.tree import MerkleTree
from factorywager.middleware.audit.reading import LogReader
from factorywager.model import Secret
from factorywager.records import signing
from factorywager.records.signing import Signer, VerifyingKey
from middleware.audit.workshop import entries, operations, state, turned_on, verdict, write

# The leaves and roots of the tests that certificate-transparency-go and Go's tlog share.
LEAVES = ["", "00", "10", "2021", "3031", "40414243", "5051525354555657", "606162636465666768696a6b6c6d6e6f"]
ROOTS = [
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
    "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d",
    "fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125",
    "aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77",
    "d37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7",
    "4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4",
    "76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef",
    "ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c",
    "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328",
]

# The example of golang.org/x/mod/sumdb/note; Ed25519 gives one signature of a text.
GO_KEY = "AYEKFALVFGyNhPJEMzD1QIDr+Y7hfZx09iUvxdXHKDFz"  # a byte for the type, then the seed
GO_TEXT = "If you think cryptography is the answer to your problem,\nthen you don't know what your problem is.\n"
GO_NOTE = (
    GO_TEXT
    + "\n\N{EM DASH} PeterNeumann "
    + "x08go/ZJkuBS9UG/SffcvIAQxVBtiFupLLr8pAcElZInNIuGUgYN1FFYC2pZSNXgKvqfqdngotpRZb6KE6RyyBwJnAM=\n"
)


@pytest.mark.parametrize("size", range(9))
def test_merkle_roots_match_certificate_transparency_test_vectors(size: int) -> None:
    tree = MerkleTree()
    tree.add(map(bytes.fromhex, LEAVES[:size]))
    assert tree.root.hex() == ROOTS[size]
    grown = MerkleTree(tree.size, tree.subtree_roots)
    grown.add(map(bytes.fromhex, LEAVES[size:]))
    assert grown.root.hex() == ROOTS[8]


def test_format_signed_note_matches_go_s_signed_note_test_vector() -> None:
    signer = Signer(Secret(base64.b64decode(GO_KEY)[1:].hex()))
    signature = bytes.fromhex(signer.sign(GO_TEXT.encode()))
    assert note.format_signed_note(GO_TEXT, "PeterNeumann", signer.public.raw, signature) == GO_NOTE


def checkpoint(directory: Path) -> str:
    """What `audit checkpoint` prints."""
    vault = operations()
    tree = pruning.build_tree(str(directory), run(switching.read_seed(vault, state())))
    return run(checkpoints.create_checkpoint(vault, state().log_id, tree))


def compare(text: str, directory: Path, key: VerifyingKey | None = None) -> None:
    vault = operations()
    signed = note.read(text)
    tree = pruning.build_tree(str(directory), run(switching.read_seed(vault, state())), signed.checkpoint.size)
    checkpoints.compare(signed, key or run(signing.get_or_create(vault)).public, state().log_id, tree)


def test_compare_accepts_a_grown_log_but_rejects_an_altered_or_wrongly_signed_checkpoint() -> None:
    directory = turned_on()
    write(20)
    kept = checkpoint(directory)
    write(20)
    compare(kept, directory)
    for changed in (kept.replace("\n2", "\n1", 1), kept.replace("A", "B").replace("a", "b")):
        with pytest.raises((AuthenticationError, CorruptError)):
            compare(changed, directory)
    with pytest.raises(AuthenticationError, match="was not signed with key"):
        compare(kept, directory, Signer(Secret("01" * 32)).public)


@pytest.mark.posix("to delete an open file")
def test_log_rewritten_with_the_key_does_not_match_the_checkpoint() -> None:
    """Whoever has the key can write a log that is whole; the kernel, too, remembers the new one."""
    directory = turned_on()
    write(20)
    kept = checkpoint(directory)
    seed = run(switching.read_seed(operations(), state()))
    before = state()
    for path in directory.glob("*.jsonl"):
        path.unlink()
    anew = before._replace(step=first_step(seed), last_mac=INITIAL_MAC, size=0)
    (directory / "state").write_bytes(encode(anew))
    write(60)
    with pytest.raises(CorruptError, match="do not match the checkpoint"):
        compare(kept, directory)


def test_log_pruned_while_auditing_is_off_still_verifies(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(writing, "_SEGMENT_BYTES", 2_000)
    directory = turned_on()
    write(40)
    seed = run(switching.read_seed(operations(), state()))
    run(switching.turn_off(dry_run=False))
    run(pruning.prune(str(directory), pruning.find_prunable(str(directory), seed, time.time() + 1)))
    assert verdict().faults == []


def test_a_compressed_log_is_checked_and_read_as_before(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(writing, "_SEGMENT_BYTES", 2_000)
    directory = turned_on()
    write(40)
    kept, before, said = checkpoint(directory), verdict(), entries()
    packed = pruning.compress_segments(str(directory))
    assert packed == sorted(path.name.removesuffix(".gz") for path in directory.glob("*.gz"))
    assert len(list(directory.glob("*.jsonl"))) == 1
    for _ in range(2):  # the second one compares what the first has found whole
        assert (verdict().records, verdict().faults) == (before.records, [])
    assert [entry.record for entry in entries()] == [entry.record for entry in said]
    compare(kept, directory)
    one = directory / f"{packed[1]}.gz"
    one.write_bytes(one.read_bytes()[:-9])
    assert ["missing" in str(fault) for fault in verdict().faults] == [True]


def test_compress_segments_dry_run_lists_the_log_segments_without_compressing_them(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(writing, "_SEGMENT_BYTES", 2_000)
    directory = turned_on()
    write(40)
    planned = pruning.compress_segments(str(directory), dry_run=True)
    assert planned
    assert not list(directory.glob("*.gz"))
    assert pruning.compress_segments(str(directory)) == planned


def test_a_pruned_log_can_still_be_checked(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(writing, "_SEGMENT_BYTES", 2_000)
    directory = turned_on()
    write(40)
    kept = checkpoint(directory)
    seed = run(switching.read_seed(operations(), state()))
    for _ in range(2):
        old = pruning.find_prunable(str(directory), seed, time.time() + 1)
        assert old.segments
        run(pruning.prune(str(directory), old))
        assert len(list(directory.glob("*.jsonl"))) <= 2
        assert verdict().faults == []
        write(40)
        compare(checkpoint(directory), directory)
    with pytest.raises(NotFoundError, match="have been pruned"):
        compare(kept, directory)


def test_a_prune_that_was_killed_is_finished_by_the_next(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(writing, "_SEGMENT_BYTES", 2_000)
    directory = turned_on()
    write(60)
    seed = run(switching.read_seed(operations(), state()))
    old = pruning.find_prunable(str(directory), seed, time.time() + 1)
    with monkeypatch.context() as killed:
        killed.setattr(pruning, "remove", lambda path, failures: None)
        run(pruning.prune(str(directory), old))
    Path(old.segments[0].path).unlink()
    assert verdict().faults == []
    kept = checkpoint(directory)
    write(40)
    compare(kept, directory)
    run(pruning.prune(str(directory), pruning.find_prunable(str(directory), seed, time.time() + 1)))
    assert verdict().faults == []
    compare(checkpoint(directory), directory)


def test_prune_and_compress_fail_if_a_segment_cannot_be_deleted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(writing, "_SEGMENT_BYTES", 2_000)
    directory = turned_on()
    write(60)
    seed = run(switching.read_seed(operations(), state()))
    recorder.get_active_log(str(directory)).close()  # that read has opened a segment, which Windows could not delete
    old = pruning.find_prunable(str(directory), seed, time.time() + 1)
    with monkeypatch.context() as disk:
        disk.setattr(os, "unlink", _refuse)
        with pytest.raises(AccessDeniedError, match="read-only"):
            run(pruning.prune(str(directory), old))
        with pytest.raises(AccessDeniedError, match="read-only"):
            pruning.compress_segments(str(directory))
    run(pruning.prune(str(directory), pruning.find_prunable(str(directory), seed, time.time() + 1)))
    assert not [each for each in old.segments if Path(each.path).exists()]
    assert verdict().faults == []


def _refuse(path: str) -> None:
    raise OSError(errno.EROFS, os.strerror(errno.EROFS), path)


def test_a_log_can_be_read_while_it_is_pruned_and_compressed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(writing, "_SEGMENT_BYTES", 2_000)
    directory = turned_on()
    write(60)
    seed = run(switching.read_seed(operations(), state()))
    before = [entry.record for entry in LogReader(str(directory), seed).iter_newest_first()]
    latest = LogReader(str(directory), seed).iter_newest_first()
    first = next(latest)
    pruning.compress_segments(str(directory))
    assert [entry.record for entry in (first, *latest)] == before
    latest = LogReader(str(directory), seed).iter_newest_first()
    next(latest)
    run(pruning.prune(str(directory), pruning.find_prunable(str(directory), seed, time.time() + 1)))
    assert [*latest]


def test_wrong_timestamps_do_not_make_a_recent_segment_prunable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(writing, "_SEGMENT_BYTES", 2_000)
    directory = turned_on()
    with monkeypatch.context() as clock:
        write(1)
        clock.setattr(writing, "time_ns", lambda: 10**18)
        while len(list(directory.glob("*.jsonl"))) == 1:
            write(1)
    seed = run(switching.read_seed(operations(), state()))
    assert pruning.find_prunable(str(directory), seed, time.time() - 3600).segments == []
