"""A password in a URL whose percent-encoded bytes are not UTF-8 is kept exactly, or rejected."""

import os
import sys
from base64 import b64encode
from pathlib import Path

import pytest

from factorywager.addons.integrations.setup.index_urls import strip_passwords
from factorywager.api.database import parse_url
from factorywager.errors import ArgumentValueError
from factorywager.model import Secret
from factorywager.system.http_network import parse_proxy_url
from harness.command_line import CommandLine
from harness.parts import require


def test_database_url_is_rejected() -> None:
    with pytest.raises(ArgumentValueError, match="not UTF-8"):
        parse_url(Secret("postgresql://bob:p%E4ss@db.example/shop"))


@pytest.mark.parametrize(("written", "sent"), [("p%E4ss", b"p\xe4ss"), ("p%C3%A4ss", b"p\xc3\xa4ss")])
def test_proxy_gets_the_bytes_of_its_password(written: str, sent: bytes) -> None:
    proxy = parse_proxy_url(f"http://bob:{written}@proxy.example:3128", "HTTPS_PROXY")
    assert f"Basic {b64encode(b'bob:' + sent).decode()}" in proxy


@pytest.mark.parametrize(("written", "stays"), [("p%E4ss", True), ("p%C3%A4ss", False)])
def test_index_url_keeps_a_password_that_is_not_text(written: str, stays: bool) -> None:
    text, _ = strip_passwords("pip.conf", f"index-url = https://bob:{written}@h.example/\n", ["index-url"], str)
    assert (written in text) == stays


def test_integrate_git_stops_and_keeps_the_login(command: CommandLine) -> None:
    require("git")
    command.env["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{command.env['PATH']}"
    file = Path(command.env["HOME"], ".git-credentials")
    file.write_text("https://bob:p%E4ss@h.example\n")
    assert "not UTF-8" in command.fw("integrate git", status=ArgumentValueError.exit_status).err
    assert file.read_text() == "https://bob:p%E4ss@h.example\n"
