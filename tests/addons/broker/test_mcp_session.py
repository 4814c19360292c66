"""The environment in which agents start `fw agent mcp`, and its handling of invalid messages."""

import json
import os
import re
from collections.abc import Iterator
from pathlib import Path
from queue import SimpleQueue

import pytest

from factorywager.addons.broker.commands.mcp_server import MAX_TIMEOUT, build_server
from factorywager.addons.integrations.setup.codex import TOOL_TIMEOUT
from factorywager.errors import CorruptError
from factorywager.model.agent_variables import FORWARDED_VARIABLES, is_store_variable
from factorywager.model.broker_variables import pack_variables
from factorywager.running import agent_variables
from factorywager.running.environment import build_environment, read_own_environment
from factorywager.system.bus import address
from factorywager.system.bus.address import BusAddress, session_bus_addresses
from harness.sources import ROOT


def test_the_keyring_is_found_although_the_agent_passes_on_few_variables(
    own_environment: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    own = tmp_path / str(os.getuid())
    own.mkdir()
    monkeypatch.setattr(address, "_RUNTIME", str(tmp_path))
    monkeypatch.setattr(address, "_has_own_home", lambda: True)
    agent_variables.restore_variables({})
    assert os.environ["XDG_RUNTIME_DIR"] != str(own)
    for name in ("DBUS_SESSION_BUS_ADDRESS", "XDG_RUNTIME_DIR"):
        monkeypatch.delenv(name, raising=False)
    agent_variables.restore_variables({})
    assert "XDG_RUNTIME_DIR" not in os.environ  # there is no session
    (own / "bus").touch()
    agent_variables.restore_variables({})
    assert session_bus_addresses() == [BusAddress(str(own / "bus"))]


def test_mcp_server_restores_the_agents_fw_variables_but_hides_store_tokens_from_commands(
    own_environment: None,
) -> None:
    os.environ["FACTORYWAGER_SERVICE"] = "from-the-entry"
    agent = {"FACTORYWAGER_PROFILE": "staging", "FACTORYWAGER_SERVICE": "x", "BAO_TOKEN": "made-up", "MODEL_KEY": "k"}
    agent_variables.restore_variables(agent)
    assert [os.environ.get(name) for name in agent] == ["staging", "from-the-entry", "made-up", None]
    assert b"BAO_TOKEN" not in build_environment(read_own_environment(), {})
    assert build_environment(read_own_environment(), {b"BAO_TOKEN": b"declared"})[b"BAO_TOKEN"] == b"declared"


def test_mcp_server_does_not_restore_variables_from_an_agent_with_a_different_home(own_environment: None) -> None:
    agent_variables.restore_variables({"HOME": "/home/somebody-else", "FACTORYWAGER_PROFILE": "staging"})
    assert "FACTORYWAGER_PROFILE" not in os.environ


@pytest.mark.parametrize(("listed", "is_warned"), [("FACTORYWAGER_STORE", True), ("FACTORYWAGER_BROKER_ENV", False)])
def test_mcp_server_suggests_agent_install_if_the_codex_config_does_not_forward_variables(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, listed: str, is_warned: bool
) -> None:
    (tmp_path / ".codex").mkdir()
    (tmp_path / ".codex/config.toml").write_text(f'[mcp_servers.factorywager]\nenv_vars = ["{listed}"]\n')
    monkeypatch.chdir(tmp_path)
    sent = SimpleQueue[bytes]()

    def send() -> Iterator[bytes]:
        yield b'{"id": 1, "method": "initialize", "params": {"clientInfo": {"name": "codex-mcp-client"}}}'
        sent.get()
        yield b'{"id": 2, "method": "tools/call", "params": {"name": "run"}}'
        assert (b"fw agent install codex" in sent.get(timeout=30)) == is_warned

    build_server(None, None, sent.put, debug=False, is_restored=False).serve(send())


def test_restore_variables_unpacks_packed_variables_and_returns_those_too_long_to_pack(own_environment: None) -> None:
    packed = pack_variables({b"MARK": b"placeholder", b"LONG": b"x" * 5000}, [b"GIVEN"]).decode()
    assert agent_variables.restore_variables({"FACTORYWAGER_BROKER_ENV": packed, "GIVEN": "made-up"}) == ["LONG"]
    assert (os.environ["MARK"], os.environ["GIVEN"]) == ("placeholder", "made-up")
    os.environ["FACTORYWAGER_BROKER_ENV"] = packed[:-8]
    with pytest.raises(CorruptError):
        agent_variables.restore_variables({})


def test_mcp_server_restores_every_environment_variable_that_a_store_backend_reads() -> None:
    stores = ROOT / "stores"
    sources = [path.read_text() for path in stores.glob("*/*.py")]
    names = {name for text in sources for name in re.findall(r'environ(?:ment)?(?:\.get\(|\[)f?"([A-Z_]+)', text)}
    names |= set(re.findall(r'^    "([A-Z_]+)",$', (stores / "programs.py").read_text(), re.MULTILINE))
    assert "AWS_PROFILE" in names
    assert {name for name in names if name not in FORWARDED_VARIABLES and not is_store_variable(name)} == set()


def test_tool_timeout_configured_for_agents_exceeds_the_maximum_command_timeout() -> None:
    assert TOOL_TIMEOUT > MAX_TIMEOUT + 30


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("{", -32700),
        ("[1]", -32600),
        ('{"id": [], "method": "ping"}', -32600),
        ('{"id": 1, "method": "resources/list"}', -32601),
        ('{"id": 1, "method": "tools/call", "params": {"name": "__init__"}}', -32602),
        ('{"id": 1, "method": "ping", "params": {"_meta": {"io.modelcontextprotocol/protocolVersion": "x"}}}', -32022),
    ],
)
def test_an_invalid_message_gets_an_error_and_the_server_goes_on(line: str, code: int) -> None:
    sent: list[bytes] = []
    build_server(None, None, sent.append, debug=False).serve([line.encode(), b'{"id": 2, "method": "ping"}'])
    assert json.loads(sent[0])["error"]["code"] == code
    assert json.loads(sent[1]) == {"jsonrpc": "2.0", "id": 2, "result": {}}
