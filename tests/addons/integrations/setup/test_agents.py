"""`factorywager integrate` for coding agents: a server in the project's file, and every other byte as it was."""

import json
import tomllib
from pathlib import Path

import pytest

from factorywager.addons.integrations.setup.agents import AgentIntegration
from factorywager.addons.integrations.setup.difference import format_diff
from factorywager.errors import ConflictError, CorruptError
from factorywager.formats.structured.json_editing import load_json
from factorywager.model.agent_variables import FORWARDED_VARIABLES
from factorywager.model.settings import SETTINGS

from .conftest import Helpers
from .integrating import installed
from .programs import Place

_OURS = {"command": "factorywager", "args": ["mcp"]}
_BEFORE = '{\n  "mcpServers": {\n    "a": {}\n  }\n}\n'
_OTHER = '{"url": "https://a.example.test/\\u00e9",  "x": [1,2 , 3]}'


def _changed(tool: str, text: str | None) -> str:
    agent = AgentIntegration(tool)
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
def test_integrate_keeps_other_mcp_servers_in_the_config_byte_for_byte(before: str, after: str) -> None:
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
def test_integrate_adds_its_server_to_any_json_config(text: str | None) -> None:
    before = json.loads(text or "{}")
    for tool, server in {"claude": _OURS, "cursor": {**_OURS, "args": ["mcp", "${workspaceFolder}"]}}.items():
        servers = {**before.get("mcpServers", {}), "factorywager": server}
        assert json.loads(_changed(tool, text)) == {**before, "mcpServers": servers}


def test_integrate_codex_adds_the_mcp_server_with_a_30_second_startup_timeout() -> None:
    before = 'model = "x" # c\n\n[mcp_servers.a]\ncommand = "b"'
    after = _changed("codex", before)
    assert after.startswith(f"{before}\n\n[mcp_servers.factorywager]\n")
    server = tomllib.loads(after)["mcp_servers"]["factorywager"]
    assert {**_OURS, "startup_timeout_sec": 30, "required": True}.items() <= server.items()
    assert {setting.variable for setting in SETTINGS} <= {*server["env_vars"]}


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize(
    "listed", ["", 'env_vars = ["MINE"] # kept\n', 'env_vars = [\n  "FACTORYWAGER_HOME", "MINE",\n]\n']
)
def test_integrate_codex_adds_the_timeout_and_env_vars_to_an_outdated_mcp_server_entry(
    listed: str, newline: str
) -> None:
    entry = f'command = "factorywager"\nargs = ["mcp"]\nrequired = false\n{listed}'
    before = f"\ufeff[mcp_servers.factorywager]\n{entry}[other]\nx = 1".replace("\n", newline)
    after = _changed("codex", before)
    assert after.count("\n") == after.count(newline)
    document = tomllib.loads(after.removeprefix("\ufeff"))
    server = document["mcp_servers"]["factorywager"]
    assert server["required"] is False
    assert server["tool_timeout_sec"] == 3660
    assert document["other"] == {"x": 1}
    assert sorted(server["env_vars"]) == sorted([*FORWARDED_VARIABLES, *(["MINE"] if listed else [])])


def test_integrate_codex_rejects_env_vars_that_are_an_array_of_tables() -> None:
    entry = 'command = "factorywager"\nargs = ["mcp"]\n[[mcp_servers.factorywager.env_vars]]\nname = "MINE"\n'
    with pytest.raises(ConflictError, match="env_vars"):
        _changed("codex", f"[mcp_servers.factorywager]\n{entry}")


@pytest.mark.parametrize(("tool", "key"), [("gemini", "mcpServers"), ("opencode", "mcp"), ("cursor", "mcpServers")])
def test_comments_and_trailing_commas_are_kept(tool: str, key: str) -> None:
    head, rest = f'\ufeff// mine\r\n{{\r\n  "{key}": {{', '\r\n    "a": {"x": [1,],}, /* b */\r\n  },\r\n}\r\n'
    after = _changed(tool, head + rest)
    assert (after[: len(head)], after[-len(rest) :], after.count("\n")) == (head, rest, after.count("\r\n"))
    assert [*load_json(after)[key]] == ["factorywager", "a"]


def test_integrate_opencode_uses_the_existing_config_file_and_adds_no_duplicate_server() -> None:
    agent = AgentIntegration("opencode")
    assert agent.paths({}, "/p", lambda path: path == "/p/opencode.jsonc") == ["/p/opencode.jsonc"]
    texts = ["{}", _changed("opencode", None)]
    assert [*agent.change(["/p/opencode.json", "/p/opencode.jsonc"], texts, (), "").texts] == texts


def test_config_diff_hides_another_mcp_servers_token_on_the_edited_line() -> None:
    before = '{"mcp": {"a": {"environment": {"TOKEN": "made-up-7Qb2"},}}} // one line'
    assert "7Qb2" not in "".join(format_diff(before, _changed("opencode", before)))


def test_mcp_server_wrapped_in_fw_run_is_not_mistaken_for_fws_own_server() -> None:
    text = '{"mcpServers": {"a": {"command": "factorywager", "args": ["run", "--", "a"]}}}'
    assert not AgentIntegration("gemini").has_entry(text, "settings.json")
    assert AgentIntegration("gemini").has_entry(_changed("gemini", text), "settings.json")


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
def test_integrate_rejects_a_conflicting_or_malformed_config(tool: str, text: str, error: type[Exception]) -> None:
    with pytest.raises(error):
        _changed(tool, text)


@pytest.mark.long  # starts the server
@pytest.mark.smoke
def test_integrate_claude_and_its_undo_change_only_the_current_projects_config(
    helpers: Helpers, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    installed(helpers)
    place = Place(helpers, tmp_path)
    monkeypatch.chdir(tmp_path)
    assert "factorywager.toml" in place.fw("integrate claude", status=3).err  # there is no project
    files = [tmp_path / name / ".mcp.json" for name in ("one", "two")]
    for file in files:
        file.parent.mkdir()
        (file.parent / "factorywager.toml").write_text('[project]\nname = "p"\n')
        file.write_text(_BEFORE)
        monkeypatch.chdir(file.parent)
        shown = place.fw("integrate claude --dry-run").output
        assert '"factorywager": {' in shown
        assert shown.count("{") == shown.count("}")
        assert file.read_text() == _BEFORE
        assert (
            "Added the FactoryWager MCP server to this project's claude configuration"
            in place.fw("integrate claude").output
        )
        assert "claude is already set up" in place.fw("integrate claude").output
    listed = {each["tool"]: each["integrated"] for each in place.fw("integrate --list --json").json()}
    assert listed["claude"] is True
    assert listed["codex"] is False
    files[1].write_text(files[1].read_text() + "\n\n")
    place.fw("integrate claude --undo")
    assert files[1].read_text() == f"{_BEFORE}\n\n"
    assert json.loads(files[0].read_text())["mcpServers"] == {"a": {}, "factorywager": _OURS}
    place.fw("integrate claude --undo", status=3)
