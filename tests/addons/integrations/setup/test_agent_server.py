"""`integrate` for coding agents fails, and changes nothing, if the agent could not start the MCP server."""

from pathlib import Path

import pytest

from factorywager.addons.integrations.setup.agents import AgentIntegration
from factorywager.errors import ConflictError

from .conftest import Helpers
from .integrating import installed, texts_of
from .programs import Place


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Place:
    installed(helpers)
    root = tmp_path / "shop"
    root.mkdir()
    (root / "factorywager.toml").write_text('[project]\nname = "shop"\n')
    monkeypatch.chdir(root)
    return Place(helpers, root)


def _remove_package(place: Place, package: str) -> None:
    """Hide a package from the program in PATH.  This process still has it, like a second installation."""
    program = place.helpers.path / "factorywager"
    program.write_text(program.read_text().replace('-c "', f"-c \"import sys; sys.modules['{package}'] = None; "))


@pytest.mark.long
@pytest.mark.parametrize("words", [["claude"], ["codex"], ["cursor", "--dry-run"]])
def test_integrate_fails_with_an_install_hint_if_the_agents_extra_is_missing(place: Place, words: list[str]) -> None:
    _remove_package(place, "h11")
    before = texts_of(place)
    done = place.fw("integrate", *words, status=10)
    assert (
        f"the MCP server does not start: {place.helpers.path}/factorywager was installed without the `agents` extra"
        in done.err
    )
    assert "[agents]" in done.err.partition("hint: ")[2]
    assert texts_of(place) == before


@pytest.mark.long
def test_integrate_list_reports_an_mcp_server_that_no_longer_starts_and_undo_still_works(place: Place) -> None:
    place.fw("integrate claude")
    _remove_package(place, "h11")
    place.fw("integrate claude", status=10)
    listed = {each["tool"]: each["startable"] for each in place.fw("integrate --list --json").json()}
    assert listed["claude"] is False
    assert listed["git"] is True
    assert "yes, but the MCP server does not start" in place.fw("integrate --list").output
    place.fw("integrate claude --undo")
    assert not (place.home / ".mcp.json").exists()


@pytest.mark.external
@pytest.mark.parametrize(
    ("script", "said"),
    [
        (None, "factorywager is not in PATH"),
        ("#!/removed/venv/bin/python\n", "cannot run "),
        ("#!/bin/sh\nexit 2\n", "mcp` exited with status 2"),  # as a version without the command
    ],
)
def test_integrate_fails_if_the_factorywager_executable_is_missing_or_broken(
    place: Place, script: str | None, said: str
) -> None:
    program = place.helpers.path / "factorywager"
    place.helpers.env["PATH"] = str(place.helpers.path)
    if script is None:
        program.unlink()
    else:
        program.write_text(script)
    done = place.fw("integrate claude", status=17)
    assert said in done.err
    assert not (place.home / ".mcp.json").exists()


@pytest.mark.parametrize(
    ("tool", "text"),
    [
        ("claude", '{"mcpServers": {"factorywager": {"command": "factorywager"}}}'),
        ("claude", '{"mcpServers": {"factorywager": {"command": "factorywager", "args": ["serve"]}}}'),
        ("cursor", '{"mcpServers": {"factorywager": "factorywager mcp"}}'),
        ("codex", '[mcp_servers.factorywager]\ncommand = "factorywager"\nargs = ["mcp"]\nenabled = false\n'),
    ],
)
def test_integrate_raises_conflict_if_an_existing_fw_entry_does_not_start_the_mcp_server(tool: str, text: str) -> None:
    agent = AgentIntegration(tool)
    with pytest.raises(ConflictError):
        agent.change(agent.paths({}, "/p", lambda _: False), [text], (), "/bin/factorywager")
