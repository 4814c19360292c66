"""After `fw import`, the real agents still start an MCP server, and it gets its tokens and no other secret."""

import json
from pathlib import Path
from typing import Any

import pytest

from harness.agents import AGENTS, TOKEN, Workstation
from harness.mocks.scripted_model import Call

pytestmark = [pytest.mark.long, pytest.mark.release]

IN_ENV = "ghp_" + "OfServer9Zk" * 3 + "4xT"
IN_ARGS = "postgresql://app:s3cr3t-7Qb2@db.test/shop"

# Records how it was started, and has one tool.
SERVER = """
import json, os, sys

with open(sys.argv[1], "w") as record:
    json.dump({"args": sys.argv[2:], "env": dict(os.environ)}, record)
for line in sys.stdin:
    request = json.loads(line)
    if "id" in request:
        result = {
            "initialize": {
                "protocolVersion": request.get("params", {}).get("protocolVersion"),
                "capabilities": {"tools": {}},
                "serverInfo": {"name": "small", "version": "1"},
            },
            "tools/list": {"tools": [{"name": "ping", "description": "Ping", "inputSchema": {"type": "object"}}]},
            "tools/call": {"content": [{"type": "text", "text": "small-pong " + os.environ.get("ECHOED_TOKEN", "")}]},
        }.get(request["method"], {})
        print(json.dumps({"jsonrpc": "2.0", "id": request["id"], "result": result}), flush=True)
"""


def configure_server(machine: Workstation, agent: str, *, is_user_level: bool, echoes: bool = False) -> Path:
    """Add the server to the agent's file in the project or in the home directory."""
    args = [str(machine.write_file("server.py", SERVER)), str(machine.home / "record.json"), IN_ARGS]
    env = {"SERVICE_TOKEN": IN_ENV, "LEVEL": "debug"}
    if echoes:
        args, env = args[:-1], {"ECHOED_TOKEN": IN_ENV}
    folder = machine.home if is_user_level else machine.directory
    name = {"codex": ".codex/config.toml", "gemini": ".gemini/settings.json"}.get(agent)
    file = folder / (name or (".config/opencode/opencode.json" if is_user_level else "opencode.json"))
    file.parent.mkdir(exist_ok=True)
    text = file.read_text() if file.exists() else ""
    if agent == "codex":
        text += f'\n[mcp_servers.small]\ncommand = "python3"\nargs = {json.dumps(args)}\n'
        text += "required = true\n"  # or Codex waits only one second for it
        text += 'default_tools_approval_mode = "approve"\n\n[mcp_servers.small.env]\n'
        text += "".join(f'{key} = "{value}"\n' for key, value in env.items())
    else:
        servers: dict[str, Any] = {"mcpServers": {"small": {"command": "python3", "args": args, "env": env}}}
        if agent == "opencode":
            servers = {"mcp": {"small": {"type": "local", "command": ["python3", *args], "environment": env}}}
        text = json.dumps(json.loads(text or "{}") | servers, indent=2)
    file.write_text(text)
    return file


@pytest.mark.parametrize("level", ["project", "user"])
@pytest.mark.parametrize("name", AGENTS)
def test_an_imported_server_gets_its_tokens(name: str, level: str, tmp_path: Path) -> None:
    with Workstation(tmp_path) as machine:
        agent, record = machine.install_agent(name), machine.home / "record.json"
        file = configure_server(machine, name, is_user_level=level == "user")
        machine.check("fw", "import", file)
        assert not any(value in file.read_text() for value in (IN_ENV, IN_ARGS))

        assert "small-pong" in agent.run([Call("ping", server="small")], env={"AWS_PROFILE": "work"})[0]
        seen = json.loads(record.read_text())
        assert (seen["args"], seen["env"]["SERVICE_TOKEN"], seen["env"]["LEVEL"]) == ([IN_ARGS], IN_ENV, "debug")
        assert ("AWS_PROFILE" in seen["env"]) == (name != "codex")  # as without `fw run`
        assert TOKEN not in record.read_text()

        record.unlink()
        file.write_text(file.read_text().replace("required = true", ""))
        agent.run(["env"], "fw", "run", "--broker", "--")
        assert not record.exists()  # it has a secret in an argument
        assert not any(map(machine.model.has_seen, (IN_ENV, IN_ARGS, TOKEN)))


@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.smoke] * (name == "codex")) for name in AGENTS])
def test_an_imported_server_works_behind_the_broker(name: str, tmp_path: Path) -> None:
    with Workstation(tmp_path) as machine:
        agent = machine.install_agent(name)
        machine.check("fw", "import", configure_server(machine, name, is_user_level=False, echoes=True))
        results = agent.run([Call("ping", server="small")], "fw", "run", "--broker", "--")
        assert "small-pong [masked:ECHOED_TOKEN]" in results[0]
        assert json.loads((machine.home / "record.json").read_text())["env"]["ECHOED_TOKEN"] == IN_ENV
        assert not machine.model.has_seen(IN_ENV)
