"""A copy of a part of a stored value is reported as a copy of the entry."""

import base64
import json
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.scan.baseline import Baseline
from factorywager.addons.scan.scan import ScanReport
from harness.parts import require


def _found(report: ScanReport) -> list[tuple[str, str, tuple[str, ...]]]:
    return [(Path(each.target.path).name, each.kind, each.members) for each in report.findings]


def test_password_field_of_a_stored_json_value_is_found(
    keep: Callable[..., None], search: Callable[..., ScanReport], tmp_path: Path
) -> None:
    document = {"username": "app", "password": "Vx8Rm2Kq9TzL", "host": "db.example.com"}
    keep(database=json.dumps(document))
    (tmp_path / "a.env").write_text("DB_PASSWORD=Vx8Rm2Kq9TzL\nDB_HOST=db.example.com\n")
    (tmp_path / "b.json").write_text(json.dumps(document, indent=2))
    (tmp_path / "c.json").write_text(json.dumps(document))  # one finding, although the password is in it
    assert _found(search(tmp_path)) == [
        ("a.env", "plain", ("password",)),
        ("b.json", "plain", ("password",)),
        ("c.json", "plain", ()),
    ]


def test_secret_is_found_without_its_surrounding_whitespace(
    keep: Callable[..., None], search: Callable[..., ScanReport], tmp_path: Path
) -> None:
    keep(token="Kq9vT2xLw8Zr\n\n")
    (tmp_path / "a.json").write_text('{"t":"Kq9vT2xLw8Zr"}')
    assert _found(search(tmp_path)) == [("a.json", "plain", ())]


@pytest.mark.external
@pytest.mark.parametrize("algorithm", ["rsa", "ed25519"])
def test_private_key_is_found_in_other_formats(
    algorithm: str, keep: Callable[..., None], search: Callable[..., ScanReport], tmp_path: Path
) -> None:
    require("openssl")

    def openssl(*arguments: str, key: bytes = b"") -> bytes:
        return subprocess.run(["openssl", *arguments], input=key, capture_output=True, check=True, timeout=60).stdout

    key = openssl("genpkey", "-algorithm", algorithm)
    keep(key=key.decode())
    lines = key.split()[3:-3]  # without the words of the marks
    files = {
        "one line": b"KEY=" + b" ".join(key.splitlines()),
        "without marks": b"".join(lines),
        "binary": openssl("pkey", "-outform", "DER", key=key),
        "Kubernetes Secret": base64.b64encode(json.dumps({"private_key": key.decode()}).encode()),
    }
    if algorithm == "rsa":
        files["PKCS #1"] = openssl("rsa", "-traditional", key=key)
        files["one of its lines"] = b"log: " + lines[7]
    for name, text in files.items():
        (tmp_path / name).write_bytes(text)
    (tmp_path / "public").write_bytes(openssl("pkey", "-pubout", key=key))
    assert sorted({name for name, _, _ in _found(search(tmp_path))}) == sorted(files)


def test_baseline_for_one_json_field_does_not_accept_another(
    keep: Callable[..., None], search: Callable[..., ScanReport], tmp_path: Path
) -> None:
    keep(database=json.dumps({"password": "Vx8Rm2Kq9TzL", "token": "Kq9vT2xLw8Zr"}))
    (tmp_path / "f").write_text("Vx8Rm2Kq9TzL")
    accepted = frozenset(each.id for each in search(tmp_path).findings)
    (tmp_path / "f").write_text("Vx8Rm2Kq9TzL Kq9vT2xLw8Zr")
    found = search(tmp_path, baseline=Baseline("baseline", accepted, None)).findings
    assert [each.members for each in found] == [("token",)]
