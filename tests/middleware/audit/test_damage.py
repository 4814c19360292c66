"""Whatever is done to a log's files shows, and the answer says where."""

import random
import shutil

import pytest

from factorywager.middleware.audit import anchors, switching, writing
from factorywager.middleware.audit.format.checking import RecordPosition, check_segment
from factorywager.middleware.audit.format.ratchet import advance_to, first_step, next_step
from factorywager.middleware.audit.format.record import (
    INITIAL_MAC,
    MAC_SLICE,
    decode_record,
    draft_record,
    encode_record,
)
from factorywager.middleware.audit.log import AuditLog
from harness.in_process import fw
from harness.plugin.kernel_keys import remove_audit_keys
from harness.plugin.repeats import often
from middleware.audit.workshop import lines, put, state, store, turned_on, verdict, write

SEED = bytes(range(32))


def made(number: int, *, clear: bool = False) -> list[bytes]:
    """The lines of a log."""
    from middleware.audit.workshop import read_of

    step, before, found = first_step(SEED), INITIAL_MAC, []
    for each in range(number):
        found.append(encode_record(read_of(each), step, before, 1_800_000_000_000_000 + each, clear_names=clear))
        step, before = next_step(step), found[-1][MAC_SLICE]
    return found


def checked(content: bytes, limit: int = 1000) -> list[tuple[int, int, int, int]]:
    return [
        tuple(damage)
        for damage in check_segment(content, RecordPosition(first_step(SEED), INITIAL_MAC), limit).damaged_ranges
    ]


def test_advance_to_derives_the_same_keys_as_repeated_next_step() -> None:
    step = start = first_step(SEED)
    for number in range(100):
        assert advance_to(start, number) == step
        step = next_step(step)


def test_advancing_the_key_chain_discards_the_previous_record_s_key() -> None:
    step = first_step(SEED)
    key = step.key
    assert key not in next_step(step).keys
    assert key not in advance_to(step, 40).keys


def test_secret_names_in_an_audit_record_are_readable_only_with_the_audit_key() -> None:
    hidden = made(1)[0]
    assert b"entry-0" not in hidden
    assert decode_record(hidden, first_step(SEED)).members["of"]["names"] == ["entry-0"]
    assert "of" not in decode_record(hidden, None).members
    assert b"entry-0" in made(1, clear=True)[0]


def test_every_flipped_bit_is_found() -> None:
    whole = b"\n".join(made(30)) + b"\n"
    assert not checked(whole)
    for _ in range(often(10_000)):
        place = random.randrange(len(whole) * 8)
        flipped = bytearray(whole)
        flipped[place // 8] ^= 1 << place % 8
        number = whole.count(b"\n", 0, place // 8)
        assert checked(bytes(flipped))[0][2] == number, f"bit {place}"


def test_verify_rereads_every_log_segment_and_finds_damage_in_an_old_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(writing, "_SEGMENT_BYTES", 2_000)
    directory = turned_on()
    write(40)
    (directory / "checked").write_bytes(b"the cache of 1.6.0")
    found = verdict()
    assert (found.faults, found.end) == ([], state().step.number)
    third = directory / "00000003.jsonl"
    whole = third.read_bytes()
    third.write_bytes(whole.replace(b'"end":"ok"', b'"end":"no"', 1))
    assert [fault.where for fault in verdict().faults] == [third.name]
    third.write_bytes(whole.replace(b'{"n":', b'{"n":9999999999', 1))  # a segment that claims to begin far away
    assert {fault.where for fault in verdict().faults} == {third.name}
    third.unlink()
    assert any(fault.missing for fault in verdict().faults)


def test_removed_inserted_swapped_and_repeated_lines_are_found() -> None:
    whole = made(60)
    for _ in range(often(10_000)):
        changed = list(whole)
        start = random.randrange(1, 50)
        size = random.randrange(1, 9)
        match random.randrange(4):
            case 0:
                del changed[start : start + size]
            case 1:
                changed[start:start] = random.sample(whole, size)
            case 2:
                changed[start], changed[start + size] = changed[start + size], changed[start]
            case 3:
                changed[start:start] = changed[start : start + size]
        (first_line, *_), *_ = checked(b"\n".join(changed) + b"\n")
        assert first_line == next(
            at for at, (one, two) in enumerate(zip(changed, whole, strict=False), 1) if one != two
        )


def test_check_segment_accepts_the_records_after_a_tampered_one() -> None:
    changed = made(60)
    changed[20] = changed[20].replace(b'"ok"', b'"no"')
    found = check_segment(b"\n".join(changed) + b"\n", RecordPosition(first_step(SEED), INITIAL_MAC), 60)
    assert len(found.valid_lines) == 59
    assert [tuple(damage) for damage in found.damaged_ranges] == [(21, 1, 20, 1)]


def test_verify_rejects_huge_record_numbers_without_deriving_their_keys() -> None:
    absurd = [b'{"n":%d,"t":1,"op":"get","code":"%032d"}' % (10**12, 0)] * 1000
    assert checked(b"\n".join(absurd) + b"\n", limit=100)[0] == (1, 1000, 0, 0)


@pytest.mark.parametrize("kept", [0, 1, 5, 30])
def test_verify_detects_a_truncated_log(kept: int) -> None:
    directory = turned_on()
    write(40)
    total = state().step.number
    assert verdict().faults == []
    put(directory, lines(directory)[:kept])
    found = verdict()
    assert found.confirmed_by is None
    assert found.faults[0][3:] == (kept, total - kept)


@pytest.mark.external  # many containers have no kernel keyring
def test_verify_detects_a_log_directory_replaced_by_an_older_copy() -> None:
    directory = turned_on()
    write(10)
    shutil.copytree(directory, directory.with_name("before"))
    middle = state().step.number
    write(10)
    end = state().step.number
    shutil.rmtree(directory)
    directory.with_name("before").rename(directory)
    (fault,) = verdict().faults
    assert (fault.where, fault.first, fault.missing) == ("the kernel", middle, end - middle)


@pytest.mark.external  # many containers have no kernel keyring
def test_verify_detects_an_in_place_rollback_under_a_running_writer() -> None:
    directory = turned_on()
    log = AuditLog(switching.get_log_directory())
    write(10, log)
    before = {path: path.read_bytes() for path in directory.iterdir()}
    write(10, log)
    end = state().step.number
    for path, content in before.items():
        path.write_bytes(content)
    write(30, log)
    (fault,) = verdict().faults
    assert (fault.where, fault.first + fault.missing) == ("the kernel", end)


@pytest.mark.external  # many containers have no kernel keyring
def test_verify_detects_a_rollback_after_more_records_were_written() -> None:
    """The next writer notices, before the kernel remembers its records instead."""
    directory = turned_on()
    write(10)
    shutil.copytree(directory, directory.with_name("before"))
    write(10)
    end = state().step.number
    shutil.rmtree(directory)
    directory.with_name("before").rename(directory)
    write(30)
    (fault,) = verdict().faults
    assert (fault.where, fault.first + fault.missing) == ("the kernel", end)


def test_verify_reports_a_deleted_log() -> None:
    fw("audit verify", status=3)  # there has never been one
    shutil.rmtree(turned_on())
    assert "the whole audit log is missing" in fw("audit verify", status=14).err


@pytest.mark.parametrize("kept", [None, 30])
def test_audit_verify_passes_after_accept_flag_and_fails_again_on_new_damage(kept: int | None) -> None:
    directory = turned_on()
    write(40)
    content = lines(directory)
    content[20] = content[20].replace(b'"ok"', b'"no"')
    put(directory, content[:kept])
    assert "audit verify --accept" in fw("audit verify", status=14).err
    fw("audit verify --accept")
    assert "(accepted)" in fw("audit verify").text
    write(5)
    content = lines(directory)
    content[10] = content[10].replace(b'"ok"', b'"no"')
    put(directory, content)
    fw("audit verify", status=14)


def test_forged_acceptance_record_does_not_hide_tampering() -> None:
    directory = turned_on()
    write(10)
    content = lines(directory)
    content[5] = content[5].replace(b'"ok"', b'"no"')
    put(directory, content)
    (fault,) = verdict().faults
    forged = encode_record(
        draft_record("accepted", {"faults": [list(fault)]}),
        first_step(SEED),
        INITIAL_MAC,
        1_800_000_000_000_000,
        clear_names=True,
    )
    put(directory, [*content, forged.replace(b'{"n":0,', b'{"n":99,') + b"\n"])
    assert fault in verdict().faults


def test_store_anchor_detects_a_rollback_after_more_records_were_written(monkeypatch: pytest.MonkeyPatch) -> None:
    """Where the kernel remembers nothing, as after a start of the machine."""
    monkeypatch.setattr(anchors, "read_from_kernel", lambda log: None)
    monkeypatch.setattr(anchors, "_INTERVAL_RECORDS", 20)
    directory = turned_on()
    before = {path: path.read_bytes() for path in directory.iterdir()}
    write(30)
    store()  # which remembers the log then
    remembered = verdict().confirmed_by
    assert remembered is not None
    for path, content in before.items():
        path.write_bytes(content)
    write(60)
    store("another")
    (fault,) = verdict().faults
    assert (fault.where, fault.first) == ("vault", remembered.anchor.number - 1)


@pytest.mark.external  # many containers have no kernel keyring
def test_remove_audit_keys_test_helper_clears_the_log_s_anchor_from_the_kernel_keyring() -> None:
    with remove_audit_keys():
        turned_on()
        write(1)
        assert anchors.read_from_kernel(state().log_id) is not None
    assert anchors.read_from_kernel(state().log_id) is None
