"""What the broker says on systems other than Linux."""

from types import SimpleNamespace

import pytest

from factorywager.addons.broker import rejection
from harness.command_line import CommandLine


@pytest.mark.long
def test_contain_fails_on_macos_and_is_not_recommended_there(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n')
    done = command.on_a_mac("run", "--broker", "--contain", "--", "echo", "started", status=17)
    assert done.out == b""
    assert "the sandbox is only available on Linux" in done.err
    assert "use `fw agent run` without --sandbox" in done.err
    done = command.on_a_mac("run", "--broker", "--", "echo", "started")
    assert done.out == b"started\n"
    assert done.err == "echo is not sandboxed and can still read the store directly\n"


@pytest.mark.parametrize(
    ("path", "is_offered"),
    [("/a&b", True), ("/a%2Fb%2Fc", True), ("/a'b", True), ('/a"b', False), ("/$(b)", False), ("/%PATH%", False)],
)
def test_rule_command_is_suggested_on_windows_only_if_safe_to_paste_into_cmd_and_powershell(
    path: str, is_offered: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The agent chooses the path, and the user pastes the command."""
    monkeypatch.setattr(rejection, "os", SimpleNamespace(name="nt"))
    command = rejection.format_rule_command("TOKEN", f"GET a.test{path}")
    assert command == (f'factorywager agent rule add TOKEN "GET a.test{path}"' if is_offered else "")
