"""rclone's configuration: its passwords are obscured there, and other programs need them as they are."""

import pytest

from factorywager.errors import CorruptError
from factorywager.formats.classification import judge_found_value
from factorywager.formats.recognition import detect_format
from harness.command_line import CommandLine


# `rclone obscure potato`, with the random beginnings of rclone's own tests
@pytest.mark.parametrize("written", ["YWFhYWFhYWFhYWFhYWFhYXMaGgIlEQ", "YmJiYmJiYmJiYmJiYmJiYp3gcEWbAw"])
def test_rclone_obscured_value_is_decoded_only_in_password_fields(written: str) -> None:
    raw = f"[dav]\ntype = webdav\npass = {written}\n[x]\ntype = drive\nsecret = {written}\n".encode()
    found_values = detect_format(raw, "rclone.conf").read(raw, "rclone.conf", {})
    assert {found.key: found.value for found in found_values if judge_found_value(found).suspicion} == {
        "dav.pass": "potato",
        "x.secret": written,
    }


def test_password_that_is_not_obscured_is_read_literally() -> None:
    raw = "[a]\npass = größer\n[b]\npass = short\n".encode()
    assert detect_format(raw, "rclone.conf").read_values(raw, "rclone.conf", {}) == {
        "a.pass": "größer",
        "b.pass": "short",
    }


def test_migrate_stores_the_revealed_password_and_undo_restores_the_file(command: CommandLine) -> None:
    file = command.directory / "rclone.conf"
    text = "[dav]\ntype = webdav\npass = YWFhYWFhYWFhYWFhYWFhYXMaGgIlEQ\n"
    file.write_text(text)
    command.fw("migrate --secrets --replace --service com.example.a rclone.conf")
    assert command.fw("get --service com.example.a dav.pass").out == b"potato\n"
    assert file.read_text() != text
    command.fw("migrate --undo rclone.conf")
    assert file.read_text() == text


def test_an_encrypted_configuration_is_decrypted_by_rclone() -> None:
    raw = b"# Encrypted rclone configuration File\n\nRCLONE_ENCRYPT_V0:\nmade+up\n"
    with pytest.raises(CorruptError, match="encrypted") as caught:
        detect_format(raw, "rclone.conf").read(raw, "rclone.conf", {})
    assert "rclone config show | " in (caught.value.hint or "")
