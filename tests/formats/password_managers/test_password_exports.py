"""Exports of password managers, written by hand in each exporter's layout; KeePassXC's comes from the real program."""

import io
import json
import subprocess
import zipfile
from pathlib import Path

import pytest

from factorywager.errors import CorruptError
from factorywager.formats.classification import judge_found_value
from factorywager.formats.found import FoundValue, rewrite_values
from factorywager.formats.recognition import detect_format
from harness.command_line import CommandLine
from harness.parts import require

SEED = "otpauth://totp/Forge?secret=JBSWY3DPEHPK3PXP"
KEEPASS = '"Account","Login Name","Password","Web Site","Comments"\r\n'
BROWSER = "name,url,username,password,note\n"
SERVICE = ("--service", "com.example.logins")


def _read_secrets(text: str | bytes, file: str = "a.csv") -> dict[str, FoundValue]:
    raw = text.encode() if isinstance(text, str) else text
    found_values = detect_format(raw, file).read(raw, file, {})
    return {found.title or found.key: found for found in found_values if judge_found_value(found).suspicion}


def _read_values(text: str | bytes, file: str = "a.csv") -> dict[str, str]:
    return {name: found.value for name, found in _read_secrets(text, file).items()}


@pytest.mark.parametrize("password", ["Tr0ub\\4dor", "ends\\", "\\\\host\\x", 'a","b', 'a\\"b', '""', "two\nlines"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_keepass_escapes_are_read(password: str, encoding: str) -> None:
    written = password.replace("\\", "\\\\").replace('"', '\\"')
    raw = f'{KEEPASS}"Wiki","bob","{written}","",""\r\n'.encode(encoding)
    (found,) = _read_secrets(raw).values()
    assert found.value == password
    assert bool(found.remarks) == ("\\" in password)
    assert _read_values(rewrite_values(raw, [(found, "a\\b")])) == {"Wiki.Password": "a\\b"}


@pytest.mark.parametrize(
    ("text", "password", "warns"),
    [
        (KEEPASS + '"Wiki","bob","a\\pb","",""\n', "a\\pb", False),
        (KEEPASS + '"Wiki","bob","a""b\\\\c","",""\n', 'a"b\\\\c', True),
        (KEEPASS.replace('"', "") + "Wiki,bob,a\\\\b,,\n", "a\\\\b", True),
        ('Title,Password,Tags\n"Wiki","a\\pb","\\"x\\""\n', "a\\pb", False),
        ('Title,Password\n"Wiki","a\\\\b"\n', "a\\\\b", False),
    ],
)
def test_backslashes_that_are_not_keepass_escapes_are_kept(text: str, password: str, warns: bool) -> None:
    found = _read_secrets(text)["Wiki.Password"]
    assert found.value == password
    assert bool(found.remarks) == warns


@pytest.mark.long
def test_keepassxc_csv_backslashes_are_read_literally(tmp_path: Path) -> None:
    (program,) = require("keepassxc-cli")
    password, database = 'a\\\\b\\"c\\', tmp_path / "a.kdbx"

    def call(*words: str | Path, typed: str = "") -> bytes:
        return subprocess.run(
            [program, *words], input=f"pw\n{typed}\n".encode(), capture_output=True, check=True
        ).stdout

    call("db-create", "-q", "-p", "-t", "100", database, typed="pw")
    call("add", "-q", "-p", "-u", "alice", database, "Gmail", typed=password)
    call("add", "-q", "-p", "-u", "bob", database, "gmail", typed="other")
    expected = {"Gmail.alice.Password": password, "gmail.bob.Password": "other"}
    assert _read_values(call("export", "-q", "-f", "csv", database)) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (
            '\ufeff"Secret Name","Description","Secret URL","SecretData","Notes","CustomData","Tags","Classification",'
            '"Favorite","ChamberName"\n'
            'Wiki,,,"SecretType:Web Account\nUser Name:bob\nPassword: pw-1\n",,"",,P,0,Work,\n',
            {"Wiki.SecretData.Password": " pw-1"},
        ),
        (
            '"alias(alias)","base station password(password)","name(name)","number(ccnum)","Password","Title",'
            '"verification number(cvv)",\n,"pw-1","x","4111",,"Home","123",\n',
            {
                'Home."base station password(password)"': "pw-1",
                'Home."name(name)"': "x",
                'Home."number(ccnum)"': "4111",
                'Home."verification number(cvv)"': "123",
            },
        ),
        ('"UUID","TITLE","SCOPE","1: WIRELESS PASSWORD"\n,"Home",,"pw-1"\n', {'Home."1: WIRELESS PASSWORD"': "pw-1"}),
        (
            "Company,Holder,CurrentPassword,HasPassword\nAcme,bob,pw-1,yes\n",
            {"Acme.Holder": "bob", "Acme.CurrentPassword": "pw-1"},
        ),
        (BROWSER + "Wiki,,bob,pw-1,1111 2222\n", {"Wiki.password": "pw-1", "Wiki.note": "1111 2222"}),
        ("name,password,cardnumber,cvc\nVisa,,4111,123\n", {"Visa.cardnumber": "4111", "Visa.cvc": "123"}),
        ("name,email,notes\nBob,bob@example.com,call back\n", {}),
    ],
    ids=["Zoho", "1Password 7, macOS", "1Password 7, Windows", "CurrentPassword", "Chrome", "NordPass", "no export"],
)
def test_csv_exports_yield_the_expected_secrets(text: str, expected: dict[str, str]) -> None:
    assert _read_values(text) == expected


def test_csv_without_a_header_row_is_rejected_even_if_a_cell_contains_the_word_password() -> None:
    with pytest.raises(CorruptError, match="no header row"):
        _read_values("github,bob,MyPassword\n")


def test_proton_pass_export_yields_logins_notes_and_cards() -> None:
    def item(name: str, note: str = "", extra: tuple[object, ...] = (), **content: object) -> object:
        return {"data": {"metadata": {"name": name, "note": note}, "extraFields": extra, "content": content}}

    hidden = {"fieldName": "PUK", "type": "hidden", "data": {"content": "87654321"}}
    items = [
        item("Router", itemUsername="admin", password="pw-1", urls=[], totpUri=SEED),
        item("Router", itemEmail="bob@example.com", password="pw-2"),
        item("Codes", "1111 2222", (hidden, {"fieldName": "2FA", "type": "totp", "data": {"totpUri": SEED}})),
        item("Visa", number="4111", verificationNumber="123", pin="0000", cardholderName="Bob"),
    ]
    export = {"vaults": {"Qm7Zx2Lk9Rt4Yw8Bn3Hc5Vd1==": {"name": "Personal", "items": items}}}
    assert _read_values(json.dumps(export), "data.json") == {
        "Router.admin.password": "pw-1",
        "Router.admin.totpUri": SEED,
        'Router."bob@example.com".password': "pw-2",
        "Codes.note": "1111 2222",
        "Codes.PUK": "87654321",
        "Codes.totpUri": SEED,
        "Visa.number": "4111",
        "Visa.verificationNumber": "123",
        "Visa.pin": "0000",
        "Visa.cardholderName": "Bob",
    }


def _zip(name: str, content: object) -> bytes:
    stream = io.BytesIO()
    with zipfile.ZipFile(stream, "w") as archive:
        archive.writestr(name, json.dumps(content))
    return stream.getvalue()


def test_items_with_the_same_title_are_distinguished_by_username() -> None:
    logins = {"Gmail": "alice", "gmail": "bob"}
    items: list[object] = [
        {"name": name, "login": {"username": user, "password": "pw"}} for name, user in logins.items()
    ]
    found = _read_values(json.dumps({"encrypted": False, "items": items}), "bitwarden.json")
    assert list(found) == ["Gmail.alice.login.password", "gmail.bob.login.password"]
    items = [
        {
            "state": "archived",
            "overview": {"title": name},
            "details": {"loginFields": [{"designation": "username", "value": user}], "password": "pw"},
        }
        for name, user in logins.items()
    ]
    found = _read_values(_zip("export.data", {"accounts": [{"vaults": [{"items": items}]}]}), "a.1pux")
    assert list(found) == ["archived.Gmail.alice.password", "archived.gmail.bob.password"]


def test_username_that_looks_like_a_secret_is_not_used_in_the_name() -> None:
    text = BROWSER + "Api,,x7Kq2Lm9Rt4Zw8Bn3Hc5,pw-1,\nApi,,bob,pw-2,\n"
    assert not any("x7Kq" in name for name in _read_values(text))


def test_zipped_export_is_rejected_with_a_hint_to_unzip() -> None:
    with pytest.raises(CorruptError) as caught:
        _read_values(_zip("Proton Pass/data.json", {}), "export.zip")
    assert "unzip" in str(caught.value.hint)


def _migrate(command: CommandLine, *rows: str, status: int = 0) -> list[str]:
    """Migrate an export, and return the stored names."""
    (command.directory / "a.csv").write_text(BROWSER + "".join(f"{row},\n" for row in rows))
    command.fw("migrate a.csv --secrets", *SERVICE, status=status)
    return sorted(command.fw("list --names", *SERVICE).text.split())


@pytest.mark.long
def test_migrating_a_newer_export_adds_new_accounts_without_renaming_existing_ones(command: CommandLine) -> None:
    alice, bob, carol = (f"mail,,{user},pw-of-{user}" for user in ("alice", "bob", "carol"))
    assert _migrate(command, alice) == ["mail.password"]
    assert _migrate(command, bob, alice) == ["mail.bob.password", "mail.password"]
    names = ["mail.bob.password", "mail.carol.password", "mail.password"]
    assert _migrate(command, carol.replace("mail", "Mail"), alice, bob) == names


@pytest.mark.long
def test_migrate_reuses_the_numbered_secret_names_that_an_earlier_release_created(command: CommandLine) -> None:
    alice, bob, carol = (f"mail,,{user},pw-of-{user}" for user in ("alice", "bob", "carol"))
    numbered = ["mail[0].password", "mail[1].password"]
    for name, value in zip(numbered, (b"pw-of-alice", b"pw-of-bob"), strict=True):
        command.fw("set", name, *SERVICE, stdin=value)
    assert _migrate(command, alice, f"{bob}-changed", status=12) == numbered
    assert _migrate(command, carol, alice, bob) == ["mail.carol.password", *numbered]
