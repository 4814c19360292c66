"""The property of every export: a field that a user has filled is stored, or reported as a secret that stays.

The layouts follow the sample exports and importers of Bitwarden, Proton Pass and pass-import. No exporter runs here.
"""

import csv
import io
import json
import random
import string
import zipfile
from collections.abc import Callable

import pytest

from factorywager.formats.classification import judge_found_value
from factorywager.formats.found import FoundValue, rewrite_values
from factorywager.formats.recognition import detect_format

URL, USER, FOLDER = "https://bank.example/", "ann", "Private"
# None of these looks like a secret, and some look like a reference, a command or a line of a login.
SHAPES = ("{}", "my {} is old", "${{{}}}", "{{{{ {} }}}}", "!say {}", "env:{}", "<{}>", 'a "{}", b', "é {} \\")
NOTE_SHAPES = (*SHAPES, "PIN: 48213\nFirst pet: {}", "{}: old\nPassword: x", "https://a.example/{}")
LABELS = ("Memorable word", "Code", "ID", "Group", "type", "Name", "Lieblingstier", "Q1")


class Filler:
    """Makes up the contents of fields, and remembers them."""

    def __init__(self, seed: str) -> None:
        self.chance = random.Random(seed)
        self.texts: dict[str, str] = {}

    def fill(self, shapes: tuple[str, ...] = SHAPES) -> str:
        word = "".join(self.chance.choices(string.ascii_lowercase, k=7))
        self.texts[word] = self.chance.choice(shapes).format(word)
        return self.texts[word]

    def note(self) -> str:
        return self.fill(NOTE_SHAPES)

    def label(self) -> str:
        return self.chance.choice(LABELS)


def _write_csv(*rows: list[str]) -> bytes:
    stream = io.StringIO()
    csv.writer(stream).writerows(rows)
    return stream.getvalue().encode()


def _make_table(header: str, **cells: Callable[[Filler], str]) -> Callable[[Filler], bytes]:
    """In the header, `=` gives a column its metadata. Every other column is filled."""
    known = {"url": URL, "user": USER, "folder": FOLDER}

    def write(filler: Filler) -> bytes:
        columns = [column.partition("=") for column in header.split(",")]

        def fill(name: str, metadata: str, title: str) -> str:
            if metadata:
                return (known | {"title": title}).get(metadata, metadata)
            return cells.get(name, Filler.fill)(filler)

        rows = ([fill(name, metadata, title) for name, _, metadata in columns] for title in ("Bank", "Shop"))
        return _write_csv([name for name, _, _ in columns], *rows)

    return write


def _write_roboform(filler: Filler) -> bytes:
    fields = [_write_csv([filler.label(), "", "", "txt", filler.fill()]).decode().rstrip() for _ in range(3)]
    header = ["Name", "Url", "MatchUrl", "Login", "Pwd", "Note", "Folder", "RfFieldsV2"]
    return _write_csv(header, ["Bank", URL, URL, USER, filler.fill(), filler.note(), FOLDER, *fields])


def _write_enpass_csv(filler: Filler) -> bytes:
    return _write_csv(
        ["Bank", "Username", USER, "*Password", filler.fill(), filler.label(), filler.fill(), filler.note()]
    )


def _write_bitwarden(filler: Filler) -> object:
    login = {"username": USER, "password": filler.fill(), "uris": [{"uri": URL}]}
    fields = [{"name": filler.label(), "value": filler.fill(), "type": kind} for kind in (0, 1)]
    items = [
        {"name": "Bank", "type": 1, "notes": filler.note(), "login": login, "fields": fields},
        {"name": "Me", "type": 4, "identity": {"ssn": filler.fill(), "licenseNumber": filler.fill()}},
        {"name": "Old", "deletedDate": "2024-01-01", "login": {"password": filler.fill()}},
    ]
    return {"encrypted": False, "folders": [{"name": FOLDER}], "items": items}


def _write_keeper(filler: Filler) -> object:
    fields = {filler.label(): filler.fill(), "$bankAccount::1": {"routingNumber": filler.fill()}}
    record = {"uid": 1, "title": "Bank", "$type": "login", "login": USER, "login_url": URL, "password": filler.fill()}
    return {"records": [record | {"custom_fields": fields, "folders": [{"folder": FOLDER}]}]}


def _write_enpass(filler: Filler) -> object:
    fields = [
        {"label": "Kennung", "type": "username", "sensitive": 0, "value": USER},
        {"label": filler.label(), "type": "text", "sensitive": 0, "value": filler.fill()},
        {"label": "Kennwort", "type": "password", "sensitive": 1, "value": "x", "history": [{"value": filler.fill()}]},
    ]
    item = {"title": "Bank", "template_type": "login.default", "note": filler.note(), "fields": fields}
    return {"folders": [{"title": FOLDER}], "items": [item]}


def _write_proton_pass(filler: Filler) -> object:
    extra = [{"fieldName": filler.label(), "type": "text", "data": {"content": filler.fill()}}]
    content = {"itemUsername": USER, "urls": [URL], "socialSecurityNumber": filler.fill()}
    data = {"metadata": {"name": "Bank", "note": filler.note()}, "extraFields": extra, "content": content}
    return {"vaults": {"a": {"name": FOLDER, "items": [{"state": 1, "data": data, "files": [filler.fill()]}]}}}


def _write_dashlane(filler: Filler) -> object:
    login = {"title": "Bank", "domain": "bank.example", "login": USER, "password": filler.fill()}
    return {"AUTHENTIFIANT": [login], "BANKSTATEMENT": [{"BankAccountIBAN": filler.fill()}]}


def _write_true_key(filler: Filler) -> object:
    login = {"name": "Bank", "url": URL, "login": USER, "password": "x", "memo": filler.note()}
    return {"logins": [login], "documents": [{"title": "Safe", "content": filler.note()}]}


def _write_op_item(filler: Filler) -> object:
    fields = [{"label": "username", "value": USER}, {"type": "STRING", "label": filler.label(), "value": filler.fill()}]
    return {"title": "Bank", "category": "LOGIN", "vault": {"name": FOLDER}, "urls": [{"href": URL}], "fields": fields}


def _write_unknown(filler: Filler) -> object:
    return [{"name": "Bank", "url": URL, "username": USER, "password": "x", "first pet": filler.fill()}]


def _write_1pux(filler: Filler) -> bytes:
    values = [{"string": filler.fill()}, {"concealed": filler.fill()}, {"address": {"street": filler.fill()}}]
    details = {
        "loginFields": [{"designation": "username", "value": USER}, {"name": "answer", "value": filler.fill()}],
        "notesPlain": filler.note(),
        "sections": [{"fields": [{"title": filler.label(), "value": value} for value in values]}],
        "passwordHistory": [{"value": filler.fill()}],
        "future": {"member": [filler.fill()]},
    }
    items = [{"overview": {"title": "Bank"}, "details": details}, {"item": {"details": {"password": filler.fill()}}}]
    stream = io.BytesIO()
    with zipfile.ZipFile(stream, "w") as archive:
        archive.writestr("export.data", json.dumps({"accounts": [{"vaults": [{"items": items}]}]}))
    return stream.getvalue()


def _write_aegis(filler: Filler) -> object:
    info = {"secret": "JBSWY3DPEHPK3PXP", "algo": "SHA1"}
    return {"db": {"entries": [{"type": "totp", "issuer": "Bank", "note": filler.note(), "info": info}]}}


def _write_toml(filler: Filler) -> bytes:
    return f'[[logins]]\nname = "Bank"\nurl = "{URL}"\npassword = "x"\npet = {json.dumps(filler.fill())}\n'.encode()


TABLES = {
    "Chrome": _make_table("name=title,url=url,username=user,password,note", note=Filler.note),
    "Firefox": _make_table("url=url,username=user,password,httpRealm=x,guid=x,timeCreated=1,timePasswordChanged=1"),
    "Safari": _make_table("Title=title,URL=url,Username=user,Password,Notes,OTPAuth", Notes=Filler.note),
    "KeePassXC": _make_table("Group=folder,Title=title,Username=user,Password,URL=url,Notes,TOTP,Icon=0,Created=1"),
    "1Password 7": _make_table("Title=title,ainfo=user,Password,reminder answer,1: ID(id2),uuid=x"),
    "Dashlane": _make_table("username=user,username2=user,title=title,password,note,url=url,category=folder,otpSecret"),
    "Dashlane's notes": _make_table("title=title,note"),
    "Proton Pass": _make_table("type=login,name=title,url=url,email=user,password,note,totp,createTime=1,vault=folder"),
    "True Key": _make_table(
        "kind=login,name=title,url=url,login=user,password,memo,content,number,tk_export_version=1",
        memo=Filler.note,
        content=Filler.note,
    ),
    "Bitwarden": _make_table(
        "folder=folder,type=login,name=title,notes,fields,reprompt=0,login_uri=url,login_username=user,login_password",
        notes=Filler.note,
        fields=lambda filler: "\n".join(f"{filler.label()}: {filler.fill()}" for _ in range(2)),
    ),
    "LastPass": _make_table(
        "url=url,username=user,password,totp,extra,name=title,grouping=folder,fav=0",
        extra=lambda filler: f"NoteType:Server\nPassword:x\n{filler.label()}:{filler.fill()}\nNotes:{filler.note()}",
    ),
    "Zoho": _make_table(
        "Password Name=title,Password URL=url,SecretData,CustomData,Folder Name=folder",
        SecretData=lambda filler: f"SecretType:Bank\nUser Name:{USER}\nPassword:x\n{filler.label()}:{filler.fill()}",
        CustomData=lambda filler: f"{filler.label()}:{filler.fill()}",
    ),
    "NordPass": _make_table(
        "name=title,url=url,username=user,password,zipcode,address1,folder=folder,type=password,custom_fields",
        custom_fields=lambda filler: json.dumps(
            [{"type": kind, "label": filler.label(), "value": filler.fill()} for kind in ("text", "hidden")]
        ),
    ),
    "RoboForm": _write_roboform,
    "Enpass": _write_enpass_csv,
}
EXPORTS: dict[str, Callable[[Filler], object]] = {
    **{f"{name}.csv": write for name, write in TABLES.items()},
    "Bitwarden.json": _write_bitwarden,
    "Keeper.json": _write_keeper,
    "Enpass.json": _write_enpass,
    "Proton Pass.json": _write_proton_pass,
    "Dashlane.json": _write_dashlane,
    "True Key.json": _write_true_key,
    "op item get.json": _write_op_item,
    "Aegis.json": _write_aegis,
    "unknown.json": _write_unknown,
    "unknown.yaml": _write_unknown,
    "unknown.toml": _write_toml,
    "1Password.1pux": _write_1pux,
}


def _read_export(file: str, seed: int) -> tuple[bytes, dict[str, str], list[FoundValue]]:
    """An export, the contents of its fields by their random words, and what `fw` takes for secrets."""
    if file.endswith(".yaml"):
        pytest.importorskip("yaml")
    filler = Filler(f"{file} {seed}")
    export = EXPORTS[file](filler)
    raw = export if isinstance(export, bytes) else json.dumps(export).encode()
    found_values = detect_format(raw, file).read(raw, file, {})
    return raw, filler.texts, [found for found in found_values if judge_found_value(found).suspicion]


@pytest.mark.parametrize("file", EXPORTS)
def test_each_filled_field_of_an_export_is_a_secret_with_its_exact_value(file: str) -> None:
    for seed in range(12):
        _, texts, secrets = _read_export(file, seed)
        assert set(texts.values()) <= {found.value for found in secrets}


@pytest.mark.parametrize("file", EXPORTS)
def test_metadata_of_an_export_is_not_a_secret(file: str) -> None:
    _, _, secrets = _read_export(file, 0)
    assert {found.value for found in secrets}.isdisjoint({URL, USER, FOLDER, "Bank", "login", "0", "1"})


@pytest.mark.parametrize("file", [file for file in EXPORTS if file not in ("1Password.1pux", "Aegis.json")])
def test_blanking_the_secrets_of_an_export_leaves_no_filled_field(file: str) -> None:
    for seed in range(3):
        raw, texts, secrets = _read_export(file, seed)
        blanked = rewrite_values(raw, [(found, "") for found in secrets]).decode()
        assert [word for word in texts if word in blanked] == []
