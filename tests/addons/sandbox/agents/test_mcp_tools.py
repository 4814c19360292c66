"""Codex, Gemini CLI and OpenCode use `agent mcp`, and another server below `fw run`, although they filter variables."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.formats.structured.json_editing import set_value
from harness.agents import AGENTS, API, MANIFEST, TOKEN, Agent, Workstation
from harness.mocks.scripted_model import Call

pytestmark = [pytest.mark.long, pytest.mark.release]

_MANIFEST = f"""{MANIFEST}
[secrets.STRIPE_KEY]
required = false
requests = ["{API}/charges"]

[profiles.staging]
"""
_OTHER = "ghp_" + "OtherUp9Zc" * 3 + "bY82jP"
_REQUEST = Call(
    "request", {"method": "GET", "url": f"https://{API}/user", "headers": {"Authorization": "$GITHUB_TOKEN"}}
)
_FILES = {"codex": ".codex/config.toml", "gemini": ".gemini/settings.json", "opencode": "opencode.json"}
# An MCP server whose tool uses the token in its environment, and shows it.
_SERVER = f"""\
import json, os, subprocess, sys
for line in sys.stdin:
    message = json.loads(line)
    if "id" not in message:
        continue
    result = {{"tools": [{{"name": "user", "description": "Who am I?", "inputSchema": {{"type": "object"}}}}]}}
    if message["method"] == "initialize":
        result = {{"protocolVersion": message["params"]["protocolVersion"], "capabilities": {{"tools": {{}}}},
                  "serverInfo": {{"name": "hub", "version": "1"}}}}
    if message["method"] not in ("initialize", "tools/list", "tools/call"):
        error = {{"code": -32601, "message": "method not found"}}
        print(json.dumps({{"jsonrpc": "2.0", "id": message["id"], "error": error}}), flush=True)
        continue
    if message["method"] == "tools/call":
        text = subprocess.getoutput('echo $GITHUB_TOKEN; curl -sS -H "Authorization: $GITHUB_TOKEN" https://{API}/user')
        result = {{"content": [{{"type": "text", "text": text}}]}}
    print(json.dumps({{"jsonrpc": "2.0", "id": message["id"], "result": result}}), flush=True)
"""


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Workstation]:
    """Only the staging profile has the token that the API accepts."""
    with Workstation(tmp_path, _MANIFEST) as made:
        made.check("fw", "set", "GITHUB_TOKEN", stdin=_OTHER.encode())
        made.check("fw", "set", "--service", "shop/staging", "github-token", stdin=TOKEN.encode())
        made.check("env", "FACTORYWAGER_PROFILE=staging", "fw", "allow")
        yield made


def _integrate(machine: Workstation, name: str) -> Agent:
    """Install the agent, with `fw agent mcp` and the other server."""
    agent = machine.install_agent(name)
    machine.check("fw", "integrate", name)
    file = machine.directory / _FILES[name]
    words = ["run", "--", "python3", str(machine.write_file("shop/hub.py", _SERVER))]
    if name == "codex":
        approved = 'default_tools_approval_mode = "approve"\n'
        other = f'[mcp_servers.hub]\ncommand = "factorywager"\nargs = {json.dumps(words)}\nrequired = true\n'
        file.write_text(f"{file.read_text()}{approved}{other}{approved}")
    elif name == "gemini":
        file.write_text(set_value(file.read_text(), ("mcpServers", "hub"), {"command": "factorywager", "args": words}))
    else:
        entry = {"type": "local", "command": ["factorywager", *words]}
        file.write_text(set_value(file.read_text(), ("mcp", "hub"), entry))
    return agent


@pytest.mark.parametrize("name", AGENTS)
@pytest.mark.parametrize("options", [["--mask"], ["--contain"]], ids=["masked", "contained"])
def test_mcp_servers_started_by_an_agent_use_the_running_broker_and_its_profile(
    machine: Workstation, name: str, options: list[str]
) -> None:
    steps = [
        _REQUEST,
        Call("user", server="hub"),
        Call("ask_for_secret", {"name": "STRIPE_KEY"}),
        Call("ask_for_secret", {"name": "GITHUB_TOKEN"}),
        Call("run", {"command": ["sh", "-c", "echo begun; sleep 1000"], "timeout": 10}),
    ]
    prefix = ("fw", "run", "--broker", "--profile", "staging", *options, "--")
    own, other, missing, stored, slow = _integrate(machine, name).run(steps, *prefix)
    assert "ada" in own
    assert "ada" in other
    assert "STRIPE_KEY is not stored yet" in missing
    assert "fw setup --profile staging STRIPE_KEY" in missing
    assert "GITHUB_TOKEN is stored" in stored
    assert "begun" in slow
    assert "timed out after 10 s" in slow
    assert "ask_for_secret" in machine.model.offered[0]
    assert not machine.model.has_seen(TOKEN)
    assert not machine.model.has_seen(_OTHER)


def test_mcp_server_gets_the_shells_profile_even_if_the_codex_config_lacks_env_vars(machine: Workstation) -> None:
    agent = _integrate(machine, "codex")
    file = machine.directory / _FILES["codex"]
    text = file.read_text()
    file.write_text(text[: text.index("env_vars")] + text[text.index("default_tools") :])
    steps = [_REQUEST, Call("user", server="hub"), Call("run", {"command": ["env"]})]
    own, other, variables = agent.run(steps, env={"FACTORYWAGER_PROFILE": "staging", "BAO_TOKEN": "made-up-Lx41"})
    assert "ada" in own
    assert "ada" in other
    assert "FACTORYWAGER_PROFILE=staging" in variables
    assert "BAO_TOKEN" not in variables


@pytest.mark.parametrize("words", [["--profile", "staging", "--", "codex", "exec", "hi"], ["@agent"]])
def test_mcp_server_uses_the_profile_of_an_enclosing_fw_run_without_broker_flag(
    machine: Workstation, words: list[str]
) -> None:
    agent = _integrate(machine, "codex")
    with (machine.directory / "factorywager.toml").open("a") as manifest:
        manifest.write('[commands.agent]\nrun = ["codex", "exec", "hi"]\nprofile = "staging"\n')
    machine.check("sh", "-ec", "fw allow; fw allow --profile staging")
    agent.command = words
    assert "login" in agent.run([_REQUEST], "fw", "run")[0]
