"""`scan --unknown` tells private keys apart, and says which have a passphrase.  The keys come from real programs."""

import json
import struct
import subprocess
from base64 import encodebytes
from pathlib import Path

import pytest

from factorywager.detection.private_keys import list_keys
from factorywager.matching.detector import find_possible_secrets
from harness.command_line import CommandLine

pytestmark = pytest.mark.external


def _generate_key(path: Path, passphrase: str = "", form: str = "RFC4716") -> bytes:
    line = ["ssh-keygen", "-q", "-a", "1", "-t", "ecdsa", "-m", form, "-N", passphrase, "-f", str(path)]
    subprocess.run(line, check=True)
    return path.read_bytes()


@pytest.mark.parametrize("form", ["RFC4716", "PEM", "PKCS8"])
@pytest.mark.parametrize(("passphrase", "protection"), [("", "none"), ("made up", "passphrase")])
def test_list_keys_reports_whether_a_private_key_has_a_passphrase(
    form: str, passphrase: str, protection: str, tmp_path: Path
) -> None:
    key = _generate_key(tmp_path / "key", passphrase, form)
    for text in (key, key.replace(b"\n", b"\r\n"), json.dumps(key.decode()).encode()):
        assert [each.protection for each in list_keys(text)] == [protection]


def test_list_keys_reports_an_ssh_security_key_as_hardware_backed() -> None:
    """ssh-keygen needs a device for these, so the file follows PROTOCOL.key."""

    def pack(*strings: bytes) -> bytes:
        return b"".join(struct.pack(">I", len(each)) + each for each in strings)

    public = pack(b"sk-ssh-ed25519@openssh.com", bytes(32), b"ssh:")
    body = b"openssh-key-v1\0" + pack(b"none", b"none", b"") + struct.pack(">I", 1) + pack(public, bytes(64))
    key = b"-----BEGIN OPENSSH " + b"PRIVATE KEY-----\n" + encodebytes(body)
    assert [each.protection for each in list_keys(key)] == ["hardware"]


@pytest.mark.parametrize("newline", [b"\n", b"\r\n", b"\n    ", b"\\n"])
def test_token_like_line_inside_a_private_key_is_not_reported_as_a_token(newline: bytes, tmp_path: Path) -> None:
    token = b"EAAA" + b"Qm7xT2vKp9Lr4Zs8Wd3Nf6Hj1Bc5Yg0Ue2Ia7Oq"
    *lines, footer = _generate_key(tmp_path / "key").splitlines()
    inside, after = (
        [hit.kind for hit in find_possible_secrets(newline.join([*lines[:3], *rest]))]
        for rest in ([token, footer], [footer, token])
    )
    assert inside == ["private key"]
    if newline.isspace():
        assert sorted(after) == ["Square token", "private key"]


@pytest.mark.long
def test_findings_distinguish_private_keys_by_fingerprint_and_by_passphrase_protection(command: CommandLine) -> None:
    folder = command.directory / "keys"
    folder.mkdir()
    (folder / "copy").write_bytes(_generate_key(folder / "one"))
    _generate_key(folder / "two")
    _generate_key(folder / "locked", "made up")
    done = command.fw("scan --unknown --places none --json keys", status=20)
    found = {Path(each["path"]).name: each for each in done.json()["found"]}
    assert found["one"]["fingerprint"] == found["copy"]["fingerprint"] != found["two"]["fingerprint"]
    assert (found["one"]["kind"], found["locked"]["kind"]) == ("private key", "private key with a passphrase")
