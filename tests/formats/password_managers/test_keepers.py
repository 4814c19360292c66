"""Password managers' own files: KeePass databases as pykeepass and KeePassXC have them, 1Password's archive."""

import io
import json
import logging
import random
import zipfile
from hashlib import sha256

import pytest

from factorywager.errors import AuthenticationError, CorruptError, TooLongError
from factorywager.formats.classification import judge_found_value
from factorywager.formats.found import FoundValue
from factorywager.formats.password_managers import keepass, onepassword
from harness.plugin.repeats import often

from .. import kdbx
from ..damage import XML, check, mutated

pytestmark = pytest.mark.external


def unlock(raw: bytes, file: str) -> list[FoundValue]:
    return keepass.unlock(raw, file, kdbx.PASSWORD)


def read(raw: bytes, file: str) -> list[FoundValue]:
    return onepassword.read(raw, file, {})


@pytest.fixture(scope="module")
def database() -> bytes:
    return kdbx.database()


def test_history_and_recycle_bin_of_keepass_are_no_secrets_that_stay(database: bytes) -> None:
    judgements = map(judge_found_value, unlock(database, "any.kdbx"))
    assert [judgement for judgement in judgements if judgement.must_stay and judgement.suspicion] == []


def test_text_in_an_auto_type_sequence_and_data_of_plugins_are_secrets(database: bytes) -> None:
    sequences = ("{USERNAME}{TAB}4711{ENTER}", "^a{DELAY 50}{PASSWORD}~")
    data = {"Answer": "Rex", "BrowserHideEntry": "true", "KeePassXC-Browser Settings": '{"Allow": []}'}
    windows = "".join(f"<Association><KeystrokeSequence>{keys}</KeystrokeSequence></Association>" for keys in sequences)
    items = "".join(f"<Item><Key>{key}</Key><Value>{value}</Value></Item>" for key, value in data.items())
    added = f"<AutoType>{windows}</AutoType><CustomData>{items}</CustomData></Entry>"
    seal = kdbx.Seal(database)
    found_values = unlock(seal.sealed(seal.inside.replace(b"</Entry>", added.encode(), 1)), "any.kdbx")
    secrets = [
        found.value for found in found_values if ".settings." in found.key and judge_found_value(found).suspicion
    ]
    assert secrets == [sequences[0], "Rex"]


@pytest.mark.smoke
@pytest.mark.long
def test_keepass_entries_are_read_and_recycle_bin_and_history_are_excluded(database: bytes) -> None:
    found_values = unlock(database, "any.kdbx")
    stay = {
        found.key: judge_found_value(found).exclusion_reason
        for found in found_values
        if judge_found_value(found).must_stay
    }
    assert stay == {
        **dict.fromkeys(('"Recycle Bin.Old".UserName', '"Recycle Bin.Old".Password'), "in the recycle bin"),
        "Mail[0].former[0].Password": "a previous version",
    }
    assert {found.key: found.value for found in found_values if found.key not in stay} == {
        '"work.GitHub".UserName': "somebody",
        '"work.GitHub".Password': "hunter2",
        '"work.GitHub".URL': "https://github.com",
        '"work.GitHub".Notes': "two\nlines",
        '"work.GitHub".PAT': "ghp_schön🔑",
        "Mail[0].UserName": "one",
        "Mail[0].Password": "first",
        "Mail[1].UserName": "two",
        "Mail[1].Password": "second",
    }
    assert not any(found.slots for found in found_values)


@pytest.mark.long
@pytest.mark.parametrize("password", ["wrong", None])
def test_keepass_unlock_raises_authentication_error_for_a_wrong_or_missing_password(
    database: bytes, password: str | None
) -> None:
    with pytest.raises(AuthenticationError):
        keepass.unlock(database, "any.kdbx", password)


@pytest.mark.long
def test_keepass_read_requires_a_password_and_a_valid_database(database: bytes) -> None:
    with pytest.raises(AuthenticationError, match="a password is required"):
        keepass.read(database, "any.kdbx", {})
    with pytest.raises(CorruptError):
        keepass.read(b"no database", "any.kdbx", {})


def damaged_databases(database: bytes, times: int) -> None:
    chance = random.Random("keepass")
    for _ in range(times):
        raw = bytearray(database)
        for _ in range(chance.randint(1, 3)):
            raw[chance.randrange(len(raw))] = chance.randrange(256)
        if chance.random() < 0.3:
            del raw[chance.randrange(len(raw)) :]
        assert not check(unlock, bytes(raw)) or bytes(raw) == database


def damaged_inside(database: bytes, times: int) -> None:
    """What nobody but a program that has the password can have damaged: the seal is whole."""
    chance = random.Random("inside")
    seal = kdbx.Seal(database)
    assert unlock(seal.sealed(seal.inside), "any.kdbx") == unlock(database, "any.kdbx")
    good = sum(check(unlock, seal.sealed(mutated(seal.inside, chance, XML))) for _ in range(times))
    assert 0 < good < times


@pytest.mark.smoke
@pytest.mark.long
@pytest.mark.parametrize("disabled", [False, True])
def test_undecryptable_protected_value_raises_corrupt_error(
    database: bytes, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch, disabled: bool
) -> None:
    """Also where the program's own configuration of `logging` has disabled the loggers that there were."""
    monkeypatch.setattr(logging.getLogger("pykeepass.kdbx_parsing.common"), "disabled", disabled)
    seal = kdbx.Seal(database)
    begin = seal.inside.index(b'Protected="True">') + len(b'Protected="True">')
    with pytest.raises(CorruptError, match=r"^any\.kdbx: a protected value"):
        unlock(seal.sealed(seal.inside[:begin] + seal.inside[begin + 4 :]), "any.kdbx")
    assert not caplog.records


def work(database: bytes, field: bytes, value: int) -> bytes:
    """The database that asks for this much: an UInt64 of its key derivation."""
    end = next(end for end in range(len(database)) if database[end : end + 32] == sha256(database[:end]).digest())
    begin = database.index(b"\1\0\0\0" + field + b"\x08\0\0\0") + 9
    header = database[:begin] + value.to_bytes(8, "little") + database[begin + 8 : end]
    return header + sha256(header).digest() + database[end + 32 :]


@pytest.mark.smoke
@pytest.mark.long
@pytest.mark.parametrize(("field", "value"), [(b"I", 1 << 60), (b"M", 1 << 60), (b"I", 5 << 20)])
def test_excessive_key_derivation_cost_is_rejected_up_front(database: bytes, field: bytes, value: int) -> None:
    def reserve_memory(size: int) -> None:
        pytest.fail("the key derivation was about to begin")

    with pytest.raises(TooLongError, match=r"any\.kdbx"):
        keepass.unlock(work(database, field, value), "any.kdbx", kdbx.PASSWORD, reserve_memory=reserve_memory)


@pytest.mark.long
def test_fuzzed_keepass_files_are_rejected_cleanly(database: bytes) -> None:
    damaged_databases(database, often(50_000))


@pytest.mark.long
def test_fuzzed_keepass_xml_is_parsed_or_rejected_cleanly(database: bytes) -> None:
    damaged_inside(database, often(50_000))


EXPORT = {
    "accounts": [
        {
            "vaults": [
                {
                    "items": [
                        {
                            "state": "active",
                            "overview": {"title": "GitHub"},
                            "details": {
                                "loginFields": [
                                    {"designation": "username", "value": "somebody"},
                                    {"designation": "password", "value": "hunter2"},
                                    {"designation": "", "name": "answer", "fieldType": "P", "value": "blue"},
                                ],
                                "notesPlain": "two\nlines",
                                "sections": [
                                    {
                                        "title": "Tokens",
                                        "fields": [
                                            {"title": "PAT", "id": "1", "value": {"concealed": "ghp_made-up"}},
                                            {"title": "PAT", "id": "2", "value": {"string": "another"}},
                                            {"title": "key", "id": "3", "value": {"sshKey": {"privateKey": "PEM"}}},
                                            {"title": "when", "id": "4", "value": {"date": 1}},
                                        ],
                                    }
                                ],
                            },
                        },
                        {"state": "archived", "overview": {"title": "Old"}, "details": {"password": "still used"}},
                        {"state": "deleted", "overview": {"title": "Gone"}, "details": {"password": "gone"}},
                        {
                            "overview": {"title": "API"},
                            "details": {"password": "schön🔑", "passwordHistory": [{"value": "old", "time": 1}]},
                        },
                    ]
                }
            ]
        }
    ]
}


def archive(export: bytes, name: str = "export.data") -> bytes:
    stream = io.BytesIO()
    with zipfile.ZipFile(stream, "w", zipfile.ZIP_DEFLATED) as file:
        file.writestr("export.attributes", "{}")
        file.writestr(name, export)
    return stream.getvalue()


def test_1password_items_are_read_and_deleted_or_old_passwords_are_excluded() -> None:
    found_values = onepassword.read(archive(json.dumps(EXPORT).encode()), "any.1pux", {})
    assert {found.key: found.value for found in found_values} == {
        "GitHub.username": "somebody",
        "GitHub.password": "hunter2",
        "GitHub.answer": "blue",
        "GitHub.notes": "two\nlines",
        "GitHub.Tokens.PAT": "ghp_made-up",
        "GitHub.Tokens.PAT'": "another",
        "GitHub.Tokens.key.sshKey.privateKey": "PEM",
        "GitHub.Tokens.when": "1",
        "API.password": "schön🔑",
        "API.former[0]": "old",
        "archived.Old.password": "still used",
        "deleted.Gone.password": "gone",
    }
    taken = {found.key for found in found_values if judge_found_value(found).suspicion}
    assert taken >= {"GitHub.password", "API.password", "archived.Old.password", "GitHub.answer"}
    stay = {
        found.key: judge_found_value(found).exclusion_reason
        for found in found_values
        if judge_found_value(found).must_stay
    }
    assert stay == {"API.former[0]": "a previous password", "deleted.Gone.password": "the item is deleted"}


@pytest.mark.parametrize("export", [b"[]", b"null", b'{"accounts": {}}', b'{"accounts": [1, {"vaults": [[]]}]}'])
def test_1password_export_with_an_unexpected_shape_yields_no_values(export: bytes) -> None:
    assert onepassword.read(archive(export), "any.1pux", {}) == []


@pytest.mark.parametrize(
    "raw",
    [b"", b"PK\3\4", archive(b"no JSON"), archive(b"{}", "other"), archive(b"[" * 100_000), archive(b"\xff")],
    ids=["empty", "cut off", "no JSON", "no export.data", "nested", "no text"],
)
def test_invalid_1password_archive_is_rejected(raw: bytes) -> None:
    with pytest.raises(CorruptError, match=r"any\.1pux"):
        onepassword.read(raw, "any.1pux", {})


def test_1password_archive_with_an_impossible_offset_is_rejected() -> None:
    stream = io.BytesIO()
    with zipfile.ZipFile(stream, "w") as file:
        file.writestr("export.data", "{}")
        file.filelist[0].header_offset = 1 << 63
    with pytest.raises(CorruptError, match=r"any\.1pux"):
        onepassword.read(stream.getvalue(), "any.1pux", {})


@pytest.mark.long
def test_1password_decompression_bomb_is_rejected() -> None:
    with pytest.raises(TooLongError):
        onepassword.read(archive(b" " * (65 << 20)), "any.1pux", {})


def damaged_archives(times: int) -> None:
    chance = random.Random("1password")
    export = json.dumps(EXPORT).encode()
    good = archive(export)
    for _ in range(times):
        raw = bytearray(good)
        for _ in range(chance.randint(1, 4)):
            raw[chance.randrange(len(raw))] = chance.randrange(256)
        check(read, bytes(raw))
    whole = sum(check(read, archive(mutated(export, chance))) for _ in range(times))
    assert 0 < whole < times


def test_fuzzed_1password_archives_are_parsed_or_rejected_cleanly() -> None:
    damaged_archives(1_000)


@pytest.mark.long
def test_fuzzed_1password_archives_are_parsed_or_rejected_cleanly_long_run() -> None:
    damaged_archives(often(50_000))
