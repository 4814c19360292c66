"""Identity files as a way to open the key. The plugin is a mock, in one test on a software TPM."""

import os
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.errors import ArgumentValueError, AuthenticationError, CanceledError, LockedError, UnavailableError
from factorywager.formats.age.identities import read_identities
from factorywager.formats.age.plugins import PluginIdentity
from factorywager.middleware.protection import prompter as prompts
from factorywager.middleware.protection.key_files import KeyFile, unwrap_with_key_file, wrap_to_key_file
from factorywager.middleware.protection.prompter import UserPrompter
from factorywager.model import Secret
from factorywager.system import age_plugin
from factorywager.system.terminal.prompts import Prompts
from harness.age_keys import create_age_key, create_ssh_key, run_age
from harness.mocks.age_plugin_mock import PIN, encode_bech32, generate_key, install_plugin
from harness.parts import require
from harness.process import Process, eventually

KEY = b"made-up key\n"


class Screen:
    """Stands in for the terminal, which test_prompts.py covers."""

    def __init__(self) -> None:
        self.answers: list[str] = []
        self.text = ""

    def tell(self, text: str) -> None:
        self.text += text

    def passphrase(self, question: str) -> Secret:
        self.text += f"{question}\n"
        if not self.answers:
            raise CanceledError("no value was entered")
        return Secret(self.answers.pop(0))

    def confirm(self, question: str) -> bool:
        return self.passphrase(question).reveal() == "y"


@pytest.fixture
def screen(monkeypatch: pytest.MonkeyPatch) -> Screen:
    screen = Screen()
    monkeypatch.setattr(prompts, "is_in_foreground", lambda: True)
    for name in ("tell", "passphrase", "confirm"):
        monkeypatch.setattr(Prompts, name, staticmethod(getattr(screen, name)))
    return screen


@pytest.fixture
def plugin(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    path = install_plugin(tmp_path / "bin")
    monkeypatch.setenv("PATH", f"{path.parent}{os.pathsep}{os.environ['PATH']}")
    return path


def add_key(directory: Path, text: str | None = None) -> tuple[KeyFile, str]:
    """Return the way, and the warnings."""
    (directory / "key").write_text(text or generate_key()[0])
    warnings: list[str] = []
    return wrap_to_key_file(KEY, str(directory / "key"), UserPrompter(""), warnings.append), "".join(warnings)


@pytest.mark.parametrize(
    ("name", "comments"),
    [
        ("yubikey", "#       Serial: 1, Slot: 1\n#   PIN policy: Once\n# Touch policy: Always\n#    Recipient: {}\n"),
        ("tpm", "# Created: 2026-01-01\n# Recipient: {}\n\n"),
        ("se", "# created: 2026-01-01\n# access control: any biometry\n# public key: {}\n"),
        ("fido2-hmac", "# public key: {}\n# public key (pq safe): age1pq1qqqqqq\n"),
    ],
    ids=["yubikey", "tpm", "se", "fido2-hmac"],
)
def test_read_identities_parses_each_plugins_file_layout(name: str, comments: str) -> None:
    public, line = encode_bech32(f"age1{name}", bytes(33)), encode_bech32(f"age-plugin-{name}-", bytes(400)).upper()
    found = read_identities(f"{comments.format(public)}{line}\n{line}\n".encode(), "key", list, pytest.fail)
    assert found == [PluginIdentity(name, line, public), PluginIdentity(name, line, "")]
    assert line not in repr(found)


@pytest.mark.long
@pytest.mark.parametrize("has_comment", [pytest.param(True, marks=pytest.mark.smoke), False])
def test_a_plugin_without_pin_or_touch_is_warned_of(
    tmp_path: Path, plugin: Path, screen: Screen, has_comment: bool
) -> None:
    text = generate_key()[0]
    way, warning = add_key(tmp_path, text if has_comment else text.split()[-1])
    assert "neither a PIN nor a touch" in warning
    assert (way.plugin, run_age("-d", "-i", way.path, stdin=way.wrapped).stdout) == (str(plugin), KEY)
    with pytest.raises(LockedError):
        unwrap_with_key_file(way, UserPrompter("", allowed=False))


@pytest.mark.smoke
@pytest.mark.long
def test_unlocking_runs_the_age_plugin_recorded_with_the_key_and_shows_its_messages(
    tmp_path: Path, plugin: Path, screen: Screen, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("MOCK_PLUGIN", "touch")
    way, warning = add_key(tmp_path)
    other = install_plugin(tmp_path / "other")
    other.write_text("#!/bin/sh\nexit 1\n")
    monkeypatch.setenv("PATH", str(other.parent))
    screen.text = ""
    assert (unwrap_with_key_file(way, UserPrompter("purpose")), warning) == (KEY, "")
    assert screen.text == "purpose\nTouch your key?[2J\n"


@pytest.mark.long
def test_missing_crashing_or_hanging_age_plugin_raises_unavailable_error(
    tmp_path: Path, plugin: Path, screen: Screen, monkeypatch: pytest.MonkeyPatch
) -> None:
    way, _ = add_key(tmp_path)

    def check_failure(behaviour: str, message: str) -> None:
        monkeypatch.setenv("MOCK_PLUGIN", behaviour)
        with pytest.raises(UnavailableError, match=message):
            unwrap_with_key_file(way, UserPrompter(""))

    screen.answers = ["n"]
    check_failure("unplugged", "its device is not connected")
    assert "Insert your key (y: Plugged in, n: Skip)" in screen.text
    check_failure("crash", "exited unexpectedly")
    check_failure("garbage", "invalid reply")
    monkeypatch.setattr(age_plugin, "PLUGIN_TIMEOUT", 0.1)
    check_failure("hang", "did not respond within 0.1 s")
    plugin.unlink()
    check_failure("", "age-plugin-mock is not installed")
    os.unlink(way.path)
    check_failure("", "not found")


@pytest.mark.smoke
@pytest.mark.long
def test_a_wrong_pin_is_asked_again_and_never_shown(
    tmp_path: Path, plugin: Path, screen: Screen, monkeypatch: pytest.MonkeyPatch
) -> None:
    way, _ = add_key(tmp_path)
    monkeypatch.setenv("MOCK_PLUGIN", "pin")
    screen.answers = ["123456"] * 3
    with pytest.raises(AuthenticationError, match=r"wrong PIN \*\*\*"):
        unwrap_with_key_file(way, UserPrompter(""))
    assert screen.answers == []
    assert "123456" not in screen.text
    with pytest.raises(CanceledError):
        unwrap_with_key_file(way, UserPrompter(""))


@pytest.mark.smoke
@pytest.mark.long
def test_a_key_is_not_added_unless_it_decrypts(tmp_path: Path, plugin: Path, screen: Screen) -> None:
    (text, public), (_, other) = generate_key(), generate_key()
    with pytest.raises(UnavailableError, match="does not decrypt the key"):
        add_key(tmp_path, text.replace(public, other))
    with pytest.raises(ArgumentValueError, match="found a public key"):
        add_key(tmp_path, public)
    with pytest.raises(ArgumentValueError, match="not a key"):
        wrap_to_key_file(KEY, text.split()[-1], UserPrompter(""), pytest.fail)


@pytest.mark.smoke
@pytest.mark.long
def test_only_a_key_file_without_a_passphrase_is_warned_of(tmp_path: Path, screen: Screen) -> None:
    way, warning = add_key(tmp_path, create_age_key()[0])
    assert "has no passphrase" in warning
    assert run_age("-d", "-i", way.path, stdin=way.wrapped).stdout == unwrap_with_key_file(way, UserPrompter("")) == KEY
    create_ssh_key(tmp_path / "id", "-t", "ed25519", "-a", "1", passphrase="made up")
    screen.answers = ["made up"] * 2
    way, warning = add_key(tmp_path, (tmp_path / "id").read_text())
    assert (unwrap_with_key_file(way, UserPrompter("")), warning) == (KEY, "")


@pytest.fixture
def tpm(monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    swtpm, _ = require("swtpm", "tpm2_unseal")
    with tempfile.TemporaryDirectory(prefix="fw-tpm-") as folder:  # a socket's path must be short
        sockets = ["--server", f"type=unixio,path={folder}/tpm", "--ctrl", f"type=unixio,path={folder}/tpm.ctrl"]
        state = ["--tpmstate", f"dir={folder}", "--flags", "not-need-init,startup-clear"]
        server = Process([swtpm, "socket", "--tpm2", *state, *sockets], env={"PATH": os.environ["PATH"]})
        try:
            monkeypatch.setenv("TPM2TOOLS_TCTI", f"swtpm:path={folder}/tpm")
            probe = ["tpm2_getrandom", "1"]
            eventually(lambda: not subprocess.run(probe, capture_output=True, check=False).returncode, "swtpm listens")
            yield os.environ["TPM2TOOLS_TCTI"]
        finally:
            server.stop()


@pytest.mark.smoke
@pytest.mark.long
def test_a_tpm_checks_the_pin_and_locks_out(tmp_path: Path, plugin: Path, screen: Screen, tpm: str) -> None:
    screen.answers = ["1", PIN, PIN]
    way, warning = add_key(tmp_path, generate_key(tpm)[0])
    assert (unwrap_with_key_file(way, UserPrompter("")), warning, screen.text.count("wrong PIN")) == (KEY, "", 1)
    screen.answers = ["2", "3", "4", PIN, PIN]
    for _ in range(2):
        with pytest.raises(AuthenticationError) as raised:
            unwrap_with_key_file(way, UserPrompter(""))
    assert "locked out" in raised.value.message
    assert screen.answers  # it stopped asking
