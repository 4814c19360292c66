"""`export --all`: every entry, as another password manager has it then; KeePassXC and `pass` are the real ones."""

import csv
import json
import os
import pty
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path
from xml.etree import ElementTree

import pytest
from pykeepass import PyKeePass

from factorywager.flow.blocking import run
from factorywager.formats.password_managers import bitwarden
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.running.exports.managers import MANAGERS, ExportedEntry
from factorywager.stores.store import Options
from factorywager.stores.vault.store import VaultStore
from harness.command_line import CommandLine
from harness.parts import require

pytestmark = pytest.mark.external

_ENTRIES = {
    Ref("com.example.a", "token"): "made-up <&> \"1\" 'x', ;=%",
    Ref("com.example.a", "git:https://alice@example.com"): "first\r\nsecond\n\n é\t😀",
    Ref("com.example.b", "token"): " spaces ",
    Ref("team/prod", "-key"): "-----BEGIN MADE UP-----\n" + "x" * 3000 + "\n-----END MADE UP-----\n",
}
_DATED, _SOON = Ref("com.example.a", "token"), datetime(2031, 3, 1, tzinfo=UTC)


@pytest.fixture
def full(command: CommandLine) -> CommandLine:
    store = VaultStore(command.env["FACTORYWAGER_HOME"])
    for ref, value in _ENTRIES.items():
        run(Operations(store).set(ref, Secret(value), Options(_SOON if ref == _DATED else None)))
    store.close()
    return command


def _exported(command: CommandLine, form: str, file: str) -> Path:
    done = command.fw("export --all --format", form, "--output", file)
    assert done.out == b""
    assert f"Exported 4 secrets to {file}. The file is not encrypted" in done.err
    path = command.directory / file
    assert path.stat().st_mode & 0o777 == 0o600
    return path


def test_keepass_xml_export_contains_every_entry(full: CommandLine) -> None:
    root = ElementTree.parse(_exported(full, "keepass", "all.xml")).getroot()
    found = {}
    for group in root.findall("Root/Group/Group"):
        for entry in group.findall("Entry"):
            texts = {each.findtext("Key"): each.findtext("Value") for each in entry.findall("String")}
            found[Ref(group.findtext("Name") or "", texts["Title"] or "")] = texts["Password"]
    assert found == _ENTRIES


@pytest.mark.long
def test_keepassxc_imports_the_keepass_export_with_all_entries_and_expiry_dates(full: CommandLine) -> None:
    (program,) = require("keepassxc-cli")
    file, database = _exported(full, "keepass", "all.xml"), full.directory / "all.kdbx"
    argv = [program, "import", "--set-password", "--decryption-time", "100", str(file), str(database)]
    subprocess.run(argv, input=b"made-up\nmade-up\n", capture_output=True, check=True, timeout=60)
    entries = PyKeePass(str(database), password="made-up").entries
    assert {Ref(entry.parentgroup.name, entry.title): entry.password for entry in entries} == _ENTRIES
    assert [entry.expiry_time for entry in entries if entry.expires] == [_SOON]


def test_bitwarden_json_export_contains_every_entry_with_its_folder(full: CommandLine) -> None:
    raw = _exported(full, "bitwarden", "all.json").read_bytes()
    values = bitwarden.read_values(raw, "bitwarden.json", {})
    assert {value for key, value in values.items() if key.endswith("login.password")} == {*_ENTRIES.values()}
    document = json.loads(raw)
    folders = {folder["id"]: folder["name"] for folder in document["folders"]}
    items = {Ref(folders[item["folderId"]], item["name"]): item["login"]["password"] for item in document["items"]}
    assert items == _ENTRIES


def test_csv_export_for_1password_contains_every_entry_and_notes_expiry_dates(full: CommandLine) -> None:
    with _exported(full, "1password", "all.csv").open(newline="", encoding="utf-8") as file:
        rows = list(csv.DictReader(file))
    assert {row["Title"]: row["Password"] for row in rows} == {str(ref): value for ref, value in _ENTRIES.items()}
    assert [row["Notes"] for row in rows if row["Notes"]] == ["expires 2031-03-01T00:00:00+00:00"]


@pytest.mark.long
def test_export_to_pass_writes_every_entry_and_overwrites_none(
    full: CommandLine, tmp_path_factory: pytest.TempPathFactory
) -> None:
    program, gpg = require("pass", "gpg")
    home = tmp_path_factory.mktemp("gpg")  # a short path, for its sockets
    home.chmod(0o700)
    full.env |= {"GNUPGHOME": str(home), "PASSWORD_STORE_DIR": str(full.directory / "kept")}
    without = full.fw("export --all --format pass", status=3)
    assert "pass init" in without.err

    def done(*argv: str) -> bytes:
        return subprocess.run(argv, env=full.env, capture_output=True, check=True, timeout=60).stdout

    try:
        done(gpg, "--batch", "--passphrase", "", "--quick-gen-key", "me@example.com", "default", "default", "never")
        done(program, "init", "me@example.com")
        for _ in range(2):  # the second time, all is there
            said = full.fw("export --all --format pass --json")
            assert said.json()["entries"] == 4, said.err
        names = ["com.example.a/token", "com.example.a/git:https:%2F%2Falice@example.com", "com.example.b/token"]
        read = [done(program, "show", name).decode().removesuffix("\n") for name in [*names, "team/prod/%2Dkey"]]
        assert read == [*_ENTRIES.values()]
        full.fw("set --service com.example.b token", stdin="newer")
        said = full.fw("export --all --format pass", status=22)
        assert "com.example.b/token: already exists in pass with a different value" in said.err
        assert done(program, "show", "com.example.b/token") == b" spaces \n"
    finally:
        subprocess.run(["gpgconf", "--kill", "all"], env=full.env, check=False, timeout=60)


def test_explain_rejection_reports_entries_that_a_manager_cannot_store() -> None:
    long, name = "x" * 7440, "n" * 688
    cases = {
        ("keepass", "a\x01b", "n"): "control characters",
        ("bitwarden", long, "n"): "7,439 bytes",
        ("bitwarden", "x", name): "the name is too long",
        ("1password", long, name): None,
    }
    for (form, value, called), why in cases.items():
        said = MANAGERS[form].explain_rejection(ExportedEntry("s", called, value))
        assert (said is None) if why is None else (why in str(said))
    assert json.loads(MANAGERS["bitwarden"].write([ExportedEntry("s", "n", long[1:])]))["items"][0]["notes"] == long[1:]


def test_export_all_rejects_a_terminal_an_existing_file_and_invalid_options(full: CommandLine) -> None:
    assert full.fw("export --all --format bitwarden").out.startswith(b'{\n  "encrypted": false')
    _exported(full, "keepass", "all.xml")
    full.fw("export --all --format keepass --output all.xml", status=12)
    full.fw("export --all --format keepass --output all.xml --force")
    for refused in (["--all"], ["--format", "keepass"], ["--all", "--format", "keepass", "--json"]):
        full.fw("export", *refused, status=2)
    ours, theirs = pty.openpty()
    argv = [sys.executable, "-m", "factorywager", "export", "--all", "--format", "keepass"]
    done = subprocess.run(argv, env=full.env, stdout=theirs, stderr=subprocess.PIPE, check=False, timeout=60)
    assert done.returncode == 2
    assert b"--output FILE" in done.stderr
    os.close(ours)
    os.close(theirs)
