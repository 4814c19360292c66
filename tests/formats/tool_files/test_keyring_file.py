"""The file in which python-keyring keeps passwords on servers: read as it reads them, and left whole for it."""

import base64

import pytest

from factorywager.errors import CorruptError
from factorywager.formats.recognition import detect_format
from harness.command_line import CommandLine

from ..tools import SAMPLES, python_keyring

FILE = "keyring_pass.cfg"
TEXT = (SAMPLES / "keyring-1").read_text()  # as keyrings.alt 5 writes it


def test_migrate_of_a_multi_service_keyring_file_moves_only_the_selected_services_passwords(
    command: CommandLine,
) -> None:
    file = command.directory / FILE
    file.write_text(TEXT)
    refused = command.fw("migrate --secrets", FILE, status=2)
    assert "several services: com.a, com.b" in refused.err
    assert "--service com.a" in refused.err
    done = command.fw("migrate --secrets --replace --json --service com.a", FILE)
    document = done.json()
    assert [(each["name"], each["outcome"]) for each in document["entries"]] == [
        ("bob", "migrated"),
        ("eve_x", "migrated"),
    ]
    assert [each["why"] for each in document["left"]] == ["it belongs to the service com.b"]
    assert command.fw("get -n --service com.a bob").out == b"bobpw-991xyz"
    assert command.fw("get -n --service com.a eve_x").text == "pw-2 ü"
    assert python_keyring(str(file)) == {
        '"com.a".bob': "fw://com.a/bob",
        '"com.a".eve_x': "fw://com.a/eve_x",
        '"com.b".bob': "x3",
    }
    command.fw("migrate --undo", FILE)
    assert file.read_text() == TEXT


def test_migrate_of_a_single_service_keyring_file_needs_no_service_option(command: CommandLine) -> None:
    (command.directory / FILE).write_text(TEXT.partition("[com_2Eb]")[0])
    command.fw("migrate --secrets", FILE)
    assert command.fw("get -n --service com.a bob").out == b"bobpw-991xyz"


def test_encrypted_python_keyring_file_is_rejected_with_a_hint_to_use_keyring_get() -> None:
    sealed = base64.b64encode(b'{"salt": "x", "IV": "y", "password_encrypted": "z"}').decode()
    raw = f"[com_2Ea]\nbob = \n\t{sealed}\n".encode()
    with pytest.raises(CorruptError, match="encrypted") as caught:
        detect_format(raw, "crypted_pass.cfg").read(raw, "crypted_pass.cfg", {})
    assert "keyring get SERVICE USER" in (caught.value.hint or "")
