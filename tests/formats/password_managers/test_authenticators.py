"""Exports of authenticator apps give oathtool's codes.

The apps only run on phones, so the files are built here, in the layouts of their exports.
"""

import json
import random
import subprocess
from base64 import b32encode, b64encode
from urllib.parse import quote

import pytest

from factorywager.errors import CorruptError
from factorywager.formats.classification import judge_found_value
from factorywager.formats.found import FoundValue
from factorywager.formats.password_managers.totp import Totp
from factorywager.formats.recognition import detect_format
from factorywager.formats.registry import by_name
from factorywager.matching.members import parse_members
from harness.command_line import CommandLine
from harness.parts import require

from ..damage import check, mutated

RAW = bytes(range(118, 138))
SEED = b32encode(RAW).decode()
URL = f"otpauth://totp/Shop:me?secret={SEED}&issuer=Shop&algorithm=SHA256&digits=8&period=60"
INFO = {"secret": SEED, "algo": "SHA256", "digits": 8, "period": 60}
SETTINGS = {"algorithm": "SHA256", "digits": 8, "period": 60}


def _aegis(*entries: dict[str, object]) -> dict[str, object]:
    every = [{"type": "totp", "name": "me", "issuer": "Shop", "info": INFO} | entry for entry in entries]
    return {"version": 1, "header": {"slots": None, "params": None}, "db": {"version": 3, "entries": every}}


def _google(tail: bytes = b"") -> str:
    account = b"\x0a\x14" + RAW + b"\x12\x07Shop:me" + b"\x1a\x04Shop" + b"\x20\x02\x28\x02\x30\x02"
    return "otpauth-migration://offline?data=" + quote(b64encode(bytes([10, len(account)]) + account + tail), safe="")


EXPORTS = {
    "aegis-export.json": _aegis({}),
    "backup.2fas": {"services": [{"name": "Shop", "secret": SEED, "otp": {"tokenType": "TOTP", **SETTINGS}}]},
    "otp_accounts.json": [{"secret": SEED, "issuer": "Shop", "label": "me", "type": "TOTP", **SETTINGS}],
    "freeotp-backup.json": {
        "tokens": [INFO | {"issuerExt": "Shop", "label": "", "type": "TOTP", "secret": [(b ^ 128) - 128 for b in RAW]}]
    },
    "raivo.json": [
        {"secret": SEED, "issuer": "Shop", "kind": "TOTP", "algorithm": "SHA256", "digits": "8", "timer": "60"}
    ],
    "proton.json": {"version": 1, "entries": [{"content": {"uri": URL, "entry_type": "Totp", "name": "me"}}]},
    "stratum.json": {
        "Authenticators": [{"Type": 2, "Issuer": "Shop", "Secret": SEED, "Algorithm": 1, "Digits": 8, "Period": 60}]
    },
    "ente-auth-codes.txt": f"{URL}&codeDisplay={quote(json.dumps({'trashed': False}))}\r\n",
    "google.txt": f"# scanned\nQR-Code:{_google()}\n",
    "authenticator_export.json": {"encrypted": False, "items": [{"name": "Shop", "login": {"totp": URL}}]},
    "authenticator_export.csv": f"folder,favorite,type,name,login_uri,login_totp\n,,1,Shop,,{URL}\n",
}


def _encode(export: object) -> bytes:
    return (export if isinstance(export, str) else json.dumps(export)).encode()


def _read(raw: bytes, file: str) -> list[FoundValue]:
    return detect_format(raw, file).read(raw, file, {})


@pytest.mark.external
@pytest.mark.parametrize("file", EXPORTS)
def test_seed_from_an_authenticator_export_gives_the_same_totp_code_as_oathtool(file: str) -> None:
    period = 30 if file == "google.txt" else 60  # its format has no other
    argv = [*require("oathtool"), "--totp=sha256", "-d8", f"-s{period}", "--now=@1700000000", RAW.hex()]
    code = subprocess.run(argv, capture_output=True, text=True, check=True, timeout=60).stdout.strip()
    for mark in (b"", b"\xef\xbb\xbf"):
        (found,) = [each for each in _read(mark + _encode(EXPORTS[file]), file) if judge_found_value(each).suspicion]
        assert found.key.startswith("Shop.")
        assert Totp.parse(found.value).code_at(1_700_000_000) == code


def test_migrate_names_accounts_and_reports_those_without_codes(command: CommandLine) -> None:
    export = _aegis(
        {"note": "recovery: 1111"},
        {"issuer": "Game", "type": "steam"},
        {"issuer": "Game", "name": "you"},
        {"issuer": "Bank", "type": "hotp"},
        {"issuer": "Mail", "type": "yandex"},
    )
    (command.directory / "a.json").write_bytes(_encode(export))
    done = command.fw("migrate a.json --secrets --json", status=20)
    report = done.json()
    assert [each["name"] for each in report["entries"]] == ["shop.otp", "shop.notes", "game.me.otp", "game.you.otp"]
    assert {each["variable"]: each["why"] for each in report["left"]} == {
        "Bank.otp": "counter-based codes (HOTP) are not supported",
        "Mail.otp": "only TOTP and Steam codes are supported",
    }
    assert [len(command.fw("otp", name).out.strip()) for name in ("shop.otp", "game.me.otp")] == [8, 5]


def test_utf_16_url_list_is_read_and_trashed_accounts_are_excluded() -> None:
    text = f"{URL}&codeDisplay={quote(json.dumps({'trashed': True}))}\n{URL}\n"
    stays = {
        found.key: judge_found_value(found).exclusion_reason for found in _read(text.encode("utf-16"), "codes.txt")
    }
    assert stays == {"trash.Shop.otp": "in the trash", "Shop.otp": ""}


def test_google_authenticator_export_with_missing_qr_codes_gets_a_warning() -> None:
    first, second = _google(b"\x18\x02\x20\x00"), _google(b"\x18\x02\x20\x01")
    assert _read(first.encode(), "a")[0].remarks == ("the file has only 1 of this export's 2 QR codes",)
    assert [found.remarks for found in _read(f"{first}\n{second}".encode(), "a")] == [(), ()]


@pytest.mark.parametrize(
    ("file", "export", "said"),
    [
        ("a.json", {"version": 1, "header": {"slots": [{"type": 1}]}, "db": "bWFkZQ=="}, "encrypted"),
        ("a.2fas", {"services": [], "servicesEncrypted": "a:b:c"}, "encrypted"),
        ("a.txt", {"version": 1, "kdfParams": {"salt": "a"}, "encryptedData": "b"}, "encrypted"),
        ("a.json", {"version": 1, "salt": "a", "content": "b"}, "encrypted"),
        ("otp_accounts_2024.json.aes", "\0\1", "encrypted"),
        ("raivo-otp-export.zip", "PK\3\4", "encrypted"),
        ("a.txt", f"{URL}\n{SEED}\n", "line 2: expected an otpauth:// URL"),
        ("a.txt", _google()[:-12], "line 1: invalid or incomplete"),
    ],
)
def test_an_unreadable_export_is_rejected(file: str, export: object, said: str) -> None:
    with pytest.raises(CorruptError, match=said) as raised:
        _read(_encode(export), file)
    assert SEED not in str(raised.value)


@pytest.mark.long
def test_damaged_exports_are_parsed_or_rejected_cleanly() -> None:
    chance, form = random.Random("authenticator"), by_name("authenticator")
    exports = [_encode(export) for export in EXPORTS.values()] * 200
    whole = sum(check(lambda raw, file: form.read(raw, file, {}), mutated(raw, chance)) for raw in exports)
    assert 0 < whole < len(exports)


def test_parse_members_finds_the_seed_in_a_stored_export() -> None:
    whole = parse_members(json.dumps(EXPORTS["aegis-export.json"], indent=1))
    assert whole is not None
    assert SEED in [found.value for found in whole.values if found.slots]
