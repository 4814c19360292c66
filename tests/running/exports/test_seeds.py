"""`export --all` puts a seed in the TOTP field, and names values that the other program shows differently."""

import csv
import json
import subprocess
import time

import pytest

from factorywager.formats.password_managers.totp import Totp
from factorywager.model import Ref, Secret
from factorywager.running.commands.export_all import _convert_seed
from factorywager.running.exports.managers import MANAGERS, ExportedEntry
from harness.command_line import CommandLine
from harness.parts import require

SEED = "JBSWY3DPEHPK3PXP"
URL = f"otpauth://totp/Shop:me?secret={SEED}&digits=8&period=60"
SEEDS = {
    "url": URL,
    "entry": f"made-up\nlogin: me\n{URL}\nmore",
    "game": f"steam://{SEED}",
    "odd": f"otpauth://totp/Shop #2?secret={SEED}&amp;digits=8&algorithm=sha-256",
    "site.totp": SEED,
}
OTHERS = {"plain": SEED, "counted": URL.replace("totp", "hotp"), "braces": "x{a}y", "title": "x{TITLE}y"}
ENTRIES = [ExportedEntry("s", name, value) for name, value in (SEEDS | OTHERS).items()]


def test_bitwarden_export_puts_a_totp_seed_in_the_totp_field() -> None:
    items = {item["name"]: item for item in json.loads(MANAGERS["bitwarden"].write(ENTRIES))["items"]}
    fields = {name: (item["login"]["password"], item["login"]["totp"], item["notes"]) for name, item in items.items()}
    assert fields["url"] == (None, URL, None)
    assert fields["entry"] == ("made-up", URL, "login: me\nmore")
    assert fields["game"] == (None, f"steam://{SEED}", None)
    assert all(fields[name] == (value, None, None) for name, value in OTHERS.items())


def test_the_1password_export_puts_a_seed_in_the_otpauth_column() -> None:
    rows = csv.DictReader(MANAGERS["1password"].write(ENTRIES).splitlines(keepends=True))
    urls = {row["Username"]: row["OTPAuth"] for row in rows if row["OTPAuth"]}
    assert (urls.keys(), urls["entry"]) == (SEEDS.keys(), URL)
    assert [entry.name for entry in ENTRIES if MANAGERS["1password"].explain_change(entry)] == ["game"]


def test_pass_export_converts_a_totp_line_to_an_otpauth_url() -> None:
    assert _convert_seed(Ref("s", "a"), Secret(SEEDS["entry"]))[0].reveal() == SEEDS["entry"]
    written = _convert_seed(Ref("s", "a"), Secret(f"made-up\ntotp: {SEED}\nmore"))[0].reveal()
    assert written == f"made-up\notpauth://totp/a?secret={SEED}&algorithm=SHA1&digits=6&period=30\nmore"


@pytest.mark.long
def test_keepassxc_shows_the_same_codes_and_alters_only_reported_values(command: CommandLine) -> None:
    def run_cli(*arguments: str) -> str:
        argv, folder = [*require("keepassxc-cli"), *arguments], command.directory
        return subprocess.check_output(argv, input="pw\npw\n", text=True, cwd=folder, timeout=60).strip()

    for entry in ENTRIES:
        command.fw("set", entry.name, "--service", "s", stdin=entry.value)
    done = command.fw("export --all --format keepass --output a.xml --json")
    assert "s/title: contains a KeePass placeholder" in done.err
    run_cli("import", "--set-password", "--decryption-time", "100", "a.xml", "a.kdbx")
    for name, value in SEEDS.items():
        before = int(time.time())
        shown = run_cli("show", "-q", "--totp", "a.kdbx", f"s/{name}")
        assert shown in {Totp.parse(value).code_at(moment) for moment in range(before, int(time.time()) + 1)}
    shown_as = {name: run_cli("show", "-q", "-a", "Password", "a.kdbx", f"s/{name}") for name in OTHERS}
    altered = [name for name, value in OTHERS.items() if shown_as[name] != value]
    assert [each["name"] for each in done.json()["altered"]] == altered == ["title"]
