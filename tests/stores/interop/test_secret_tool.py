"""libsecret's own tool finds our entries by Bun's attributes, and sees Bun's label."""

import subprocess

import pytest

from factorywager import Secrets
from harness.parts import require
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import BUN_SCHEMA

pytestmark = pytest.mark.external

SERVICE = "com.example.libsecret"


@pytest.fixture
def tool(keyring: GnomeKeyring):
    (program,) = require("secret-tool")
    keyring.start()

    def run(*args: str, stdin: str = "") -> tuple[str, int]:
        done = subprocess.run(
            [program, *args], env=keyring.bus.env, input=stdin, capture_output=True, text=True, timeout=60, check=False
        )
        return done.stdout + done.stderr, done.returncode

    return run


def test_secret_tool_finds_an_entry_written_by_the_library(tool) -> None:
    Secrets("secret-service").set(SERVICE, "token", "one")
    assert tool("lookup", "service", SERVICE, "account", "token") == ("one", 0)
    shown, _ = tool("search", "--all", "xdg:schema", BUN_SCHEMA, "service", SERVICE, "account", "token")
    assert f"label = {SERVICE}/token\n" in shown
    assert "secret = one\n" in shown
    assert f"schema = {BUN_SCHEMA}\n" in shown
    assert f"attribute.service = {SERVICE}\n" in shown
    assert "attribute.account = token\n" in shown


def test_library_reads_an_entry_that_secret_tool_stored_in_buns_schema(tool) -> None:
    secrets = Secrets("secret-service")
    attributes = ("xdg:schema", BUN_SCHEMA, "service", SERVICE, "account", "token")
    assert tool("store", "--label", f"{SERVICE}/token", *attributes, stdin="two") == ("", 0)
    assert secrets.get(SERVICE, "token") == "two"
    assert secrets.list(SERVICE)[0].name == "token"
    assert tool("clear", *attributes)[1] == 0
    assert secrets.get(SERVICE, "token") is None


def test_secret_tool_does_not_find_a_deleted_entry(tool) -> None:
    secrets = Secrets("secret-service")
    secrets.set(SERVICE, "token", "one")
    secrets.delete(SERVICE, "token")
    assert tool("lookup", "service", SERVICE, "account", "token") == ("", 1)
