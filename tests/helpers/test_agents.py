"""`factorywager integrate` for coding agents: a server in the project's file, and every other byte as it was."""

from __future__ import annotations

import json
import tomllib
from pathlib import Path

import pytest

from factorywager.errors import ConflictError, CorruptError
from factorywager.tools.integrations.agents import Agent

from .conftest import Helpers
from .integrating import done_by, installed, integrate
from .programs import Place

_OURS = {"command": "factorywager", "args": ["mcp"]}
_BEFORE = '{\n  "mcpServers": {\n    "a": {}\n  }\n}\n'
_OTHER = '{"url": "https://a.example.test/\\u00e9",  "x": [1,2 , 3]}'


def _changed(tool: str, text: str | None) -> str:
    agent = Agent(tool)
    after = agent.change(agent.paths({}, "/p", lambda _: False), [text], (), "/bin/factorywager").texts[0]
    assert after is not None
    assert agent.change(agent.paths({}, "/p", lambda _: False), [after], (), "/bin/factorywager").texts[0] == after
    return after


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (
            '{\n    "mcpServers": {\n        "a": OTHER\n    },\n    "z": 1}',
            '{\n    "mcpServers": {\n        "factorywager": {\n            "command": "factorywager",\n'
            '            "args": [\n                "mcp"\n            ]\n        },\n        "a": OTHER\n    },\n'
            '    "z": 1}',
        ),
        (
            '{\r\n\t"z": "{"\r\n}\r\n',
            '{\r\n\t"mcpServers": {\r\n\t\t"factorywager": {\r\n\t\t\t"command": "factorywager",\r\n'
            '\t\t\t"args": [\r\n\t\t\t\t"mcp"\r\n\t\t\t]\r\n\t\t}\r\n\t},\r\n\t"z": "{"\r\n}\r\n',
        ),
    ],
)
def test_other_servers_stay_byte_for_byte(before: str, after: str) -> None:
    assert _changed("claude", before.replace("OTHER", _OTHER)) == after.replace("OTHER", _OTHER)


@pytest.mark.parametrize(
    "text",
    [
        None,
        "",
        "{}",
        '{"mcpServers":{}}',
        '{"a":{"mcpServers":{"b":1}},"mcpServers":{"b":{}}}',
        '{\n  "mcpServers": {\n  }\n}\n',
    ],
)
def test_any_json_gets_one_server_more(text: str | None) -> None:
    before = json.loads(text or "{}")
    for tool, server in {"claude": _OURS, "cursor": {**_OURS, "args": ["mcp", "${workspaceFolder}"]}}.items():
        servers = {**before.get("mcpServers", {}), "factorywager": server}
        assert json.loads(_changed(tool, text)) == {**before, "mcpServers": servers}


def test_codex_gets_time_to_start_the_server() -> None:
    before = 'model = "x" # c\n\n[mcp_servers.a]\ncommand = "b"'
    after = _changed("codex", before)
    assert after.startswith(f"{before}\n\n[mcp_servers.factorywager]\n")
    server = tomllib.loads(after)["mcp_servers"]["factorywager"]
    assert {**_OURS, "startup_timeout_sec": 30}.items() <= server.items()


@pytest.mark.parametrize(
    ("tool", "text", "error"),
    [
        ("claude", '{"mcpServers": {"factorywager": {"command": "other"}}}', ConflictError),
        ("claude", '{"mcpServers": []}', ConflictError),
        ("claude", "{ // c\n}", CorruptError),
        ("codex", "mcp_servers = {a = {command = 'b'}}", ConflictError),
        ("codex", "mcp_servers =", CorruptError),
    ],
)
def test_another_arrangement_is_left_alone(tool: str, text: str, error: type[Exception]) -> None:
    with pytest.raises(error):
        _changed(tool, text)


@pytest.mark.long  # starts the server
def test_each_project_is_set_up_and_restored_by_itself(
    helpers: Helpers, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    installed(helpers)
    place = Place(helpers, tmp_path)
    monkeypatch.chdir(tmp_path)
    assert "factorywager.toml" in integrate(place, "claude").err  # there is no project
    files = [tmp_path / name / ".mcp.json" for name in ("one", "two")]
    for file in files:
        file.parent.mkdir()
        (file.parent / "factorywager.toml").write_text('[project]\nname = "p"\n')
        file.write_text(_BEFORE)
        monkeypatch.chdir(file.parent)
        assert '"factorywager": {' in done_by(place, "claude", "--dry-run")
        assert file.read_text() == _BEFORE
        assert "added the FactoryWager MCP server to this project's claude configuration" in done_by(place, "claude")
        assert "claude is already set up" in done_by(place, "claude")
    listed = {each["tool"]: each["integrated"] for each in json.loads(integrate(place, "--list", "--json").out)}
    assert (listed["claude"], listed["codex"]) == (True, False)
    files[1].write_text(files[1].read_text() + "\n\n")
    done_by(place, "claude", "--undo")
    assert files[1].read_text() == f"{_BEFORE}\n\n"
    assert json.loads(files[0].read_text())["mcpServers"] == {"a": {}, "factorywager": _OURS}
    assert integrate(place, "claude", "--undo").status == 3
