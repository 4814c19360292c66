"""The macOS clipboard, against a mock of AppKit."""

from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess

import pytest

from factorywager.errors import PlatformError
from factorywager.model import Secret
from factorywager.system.clipboard import macos
from factorywager.system.clipboard.fingerprint import ValueFingerprint
from harness.platforms.pasteboard import TEXT, Pasteboard, compile_appkit
from harness.process import eventually

pytestmark = pytest.mark.external

Mac = Callable[..., CompletedProcess[str]]

VALUE = "made-up Paßwort €\nsecond line"


@pytest.fixture
def pasteboard(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Pasteboard:
    compile_appkit(tmp_path)
    monkeypatch.setattr(macos, "_APPKIT", str(tmp_path / "libAppKit.so"))
    monkeypatch.setenv("HOME", str(tmp_path))
    return Pasteboard(tmp_path)


@pytest.mark.long
def test_copied_secret_is_marked_as_concealed_and_cleared_after_the_timeout(mac: Mac, tmp_path: Path) -> None:
    pasteboard = Pasteboard(tmp_path)
    mac("fw", "set", "token", stdin=VALUE)
    done = mac("fw", "get", "token", "--clear", "0")
    assert done.returncode == 0, done.stderr
    assert done.stdout == "", done.stderr
    assert pasteboard.list_types() == ["org.nspasteboard.ConcealedType", TEXT]
    assert pasteboard.paste_text() == VALUE
    assert (pasteboard.folder / ".host-only").exists()
    assert mac("fw", "get", "token", "--clear", "1").returncode == 0
    eventually(lambda: not pasteboard.list_types(), "the clipboard is empty")


def test_clipboard_holds_the_value_until_other_text_is_copied(pasteboard: Pasteboard) -> None:
    clipboard, mark = macos.MacClipboard(), ValueFingerprint(Secret(VALUE))
    clipboard.put(Secret(VALUE))
    assert clipboard.holds(mark)
    pasteboard.copy_text(VALUE)
    assert clipboard.holds(mark)
    pasteboard.copy_text("a shopping list")
    assert not clipboard.holds(mark)
    clipboard.empty()
    assert not clipboard.holds(mark)


@pytest.mark.parametrize(("failure", "message"), [(".absent", "not available"), (".rejects", "rejected")])
def test_put_fails_if_the_pasteboard_is_missing_or_rejects_the_value(
    failure: str, message: str, pasteboard: Pasteboard
) -> None:
    (pasteboard.folder / failure).touch()
    with pytest.raises(PlatformError, match=message):
        macos.MacClipboard().put(Secret(VALUE))


def test_a_binary_value_leaves_the_clipboard_unchanged(pasteboard: Pasteboard) -> None:
    pasteboard.copy_text("a shopping list")
    with pytest.raises(PlatformError, match="not UTF-8"):
        macos.MacClipboard().put(Secret(b"\xff\xfe"))
    assert pasteboard.paste_text() == "a shopping list"
