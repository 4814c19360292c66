"""The records of protection keys: their format, their damage, and which of several is used."""

import json
import time
from base64 import b64decode
from hashlib import sha256
from types import SimpleNamespace

import pytest

from factorywager.errors import ArgumentValueError, AuthenticationError, CorruptError, UnavailableError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.formats.age.file import decrypt, encrypt
from factorywager.formats.age.keys import PrivateKey
from factorywager.middleware.protection.keys import RECOVERY_SHEET, KeyRecord, KeyRecords, UnlockOption, read_records
from factorywager.model import Ref, Secret
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import Options, Terms

SERVICE = "com.factorywager.protection"
SHEET, FIRST, SECOND, THIRD = (PrivateKey(bytes([byte]) * 32) for byte in b"sabc")
TERMS = Terms(Deadline(None), False)


def identify(key: PrivateKey) -> str:
    return sha256(key.public.point).hexdigest()[:12]


def make_record(key: PrivateKey, *retired: PrivateKey, created: int = 1) -> KeyRecord:
    option = UnlockOption.create(RECOVERY_SHEET, key, SHEET.public, path="/keys/sheet")
    return KeyRecord.create(key, [option], retired)._replace(created=created)


def fill_store(*records: KeyRecord, **texts: str) -> MemoryStore:
    store = MemoryStore()
    values = {name: Secret(text) for name, text in texts.items()}
    values |= {record.ref.name: record.encode() for record in records}
    run(store.set_many(SERVICE, values, TERMS, Options()))
    return store


def read_back(*records: KeyRecord, **texts: str) -> KeyRecords:
    return run(read_records(fill_store(*records, **texts), TERMS))


def test_key_record_is_encoded_in_the_json_format_that_manual_recovery_needs() -> None:
    started = int(time.time())
    record = KeyRecord.create(SECOND, make_record(SECOND).unlock_options, [FIRST], "/usr/bin/pinentry")
    text = record.encode().reveal()
    document = json.loads(text)
    assert record.ref == Ref(SERVICE, f"key-{identify(SECOND)}")
    assert "AGE-SECRET-KEY" not in text
    assert started <= document.pop("created") <= time.time()
    assert decrypt(b64decode(document["ways"][0].pop("file")), [SHEET]).decode() == f"{SECOND}\n"
    assert decrypt(b64decode(document["retired"].pop(identify(FIRST))), [SECOND]).decode() == f"{FIRST}\n"
    assert document == {
        "format": 1,
        "public": str(SECOND.public),
        "ways": [{"kind": "sheet", "path": "/keys/sheet"}],
        "retired": {},
        "pinentry": "/usr/bin/pinentry",
    }
    assert KeyRecord.decode(record.ref.name, Secret(text)) == record


@pytest.mark.parametrize(
    "fields",
    [
        {"format": 0},
        {"ways": []},
        {"ways": None},
        {"ways": ["sheet"]},
        {"ways": [{"file": "QUJD"}]},
        {"ways": [{"kind": "sheet", "file": "QU!JD"}]},
        {"retired": {"0123456789ab": "QU!JD"}},
        {"retired": []},
        {"public": "age1"},
        {"public": str(SECOND.public)},
        {"created": "yesterday"},
        {"created": float("inf")},
        {"pinentry": 1},
    ],
    ids=str,
)
def test_a_damaged_record_is_rejected(fields: dict[str, object]) -> None:
    record = make_record(FIRST)
    text = json.dumps(json.loads(record.encode().reveal()) | fields)
    with pytest.raises(CorruptError, match="is damaged") as raised:
        KeyRecord.decode(record.ref.name, Secret(text))
    assert "fw store restore" in raised.value.hint


def test_key_record_of_a_newer_format_raises_unavailable_rather_than_corrupt() -> None:
    with pytest.raises(UnavailableError, match="newer version"):
        read_back(make_record(FIRST), newer='{"format": 2}')


def test_only_the_right_identity_unlocks_the_key() -> None:
    record = make_record(FIRST)
    assert str(record.unlock(record.unlock_options[0], [THIRD, SHEET])) == str(FIRST)
    with pytest.raises(AuthenticationError):
        record.unlock(record.unlock_options[0], [THIRD])


@pytest.mark.parametrize("text", [f"{SECOND}\n".encode(), b"no key", b"\xff"], ids=["another key", "text", "bytes"])
def test_unlock_raises_corrupt_error_if_the_decrypted_data_is_not_the_record_s_key(text: bytes) -> None:
    option = UnlockOption(RECOVERY_SHEET, encrypt(text, [SHEET.public]), {})
    with pytest.raises(CorruptError, match="is damaged"):
        make_record(FIRST).unlock(option, [SHEET])


def test_list_keys_decrypts_the_retired_keys_with_the_current_one() -> None:
    keys = make_record(THIRD, FIRST, SECOND).list_keys(THIRD)
    assert {key_id: str(key) for key_id, key in keys.items()} == {
        identify(key): str(key) for key in (FIRST, SECOND, THIRD)
    }


def test_list_keys_raises_corrupt_error_if_a_retired_key_cannot_be_decrypted() -> None:
    record = make_record(THIRD)._replace(retired=make_record(SECOND, FIRST).retired)
    with pytest.raises(CorruptError, match="is damaged"):
        record.list_keys(THIRD)


@pytest.mark.parametrize("keys", [(FIRST, SECOND), (SECOND, FIRST)])
def test_find_without_a_key_id_returns_the_newest_key_record(keys: tuple[PrivateKey, PrivateKey]) -> None:
    older, newer = make_record(keys[0], created=1), make_record(keys[1], created=2)
    records = read_back(newer, older)
    assert records == ([older, newer], [], [])
    assert (records.find(), records.find(older.key_id), records.find(newer.key_id)) == (newer, older, newer)


def test_a_replaced_key_is_never_used_whatever_its_date() -> None:
    replaced, current = make_record(FIRST, created=2), make_record(SECOND, FIRST, created=1)
    records = read_back(replaced, current)
    assert records == ([current], [replaced], [])
    assert records.find() == records.find(replaced.key_id) == current


def test_damaged_key_record_leaves_the_other_keys_usable() -> None:
    record = make_record(FIRST)
    records = read_back(record, broken="{")
    assert (records.find(), records.damaged) == (record, ["broken"])
    with pytest.raises(CorruptError, match="is damaged"):
        records.find(identify(SECOND))


def test_find_raises_different_errors_for_no_key_a_damaged_key_and_a_missing_key() -> None:
    with pytest.raises(ArgumentValueError, match="has no key"):
        read_back().find()
    with pytest.raises(CorruptError, match="is damaged"):
        read_back(broken="{").find()
    with pytest.raises(CorruptError, match="is missing"):
        read_back(make_record(FIRST)).find(identify(SECOND))


def test_a_record_that_is_deleted_after_the_listing_is_ignored() -> None:
    kept = make_record(FIRST)
    store = SimpleNamespace(list=fill_store(kept, make_record(SECOND)).list, get=fill_store(kept).get)
    assert run(read_records(store, TERMS)) == ([kept], [], [])


def test_a_store_that_cannot_list_has_no_keys() -> None:
    assert run(read_records(SimpleNamespace(get=MemoryStore().get), TERMS)) == ([], [], [])
