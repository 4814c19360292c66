"""`mcp` and `integrate claude` on Windows, with the protocol's official client in Windows' Python as the agent."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.brokered import DATABASE, TOKEN, Services
from harness.platforms.windows_broker import WindowsBrokerProject, drop_wine_notices
from harness.platforms.windows_python import write_launchers
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

UMLAUTS = "made-up-Paßwort-für-aZ93"
# Starts the server as .mcp.json says, with the few variables that the client passes on, and those of this test.
AGENT = """\
import anyio, json, os, subprocess, sys
from mcp import Client, StdioServerParameters
from mcp.types import ElicitResult

async def person(context, question):
    subprocess.run(['factorywager', 'set', 'STRIPE_KEY'], input=sys.argv[1].encode(), check=True)
    return ElicitResult(action='accept', content={})

async def main():
    server = json.load(open('.mcp.json'))['mcpServers']['factorywager']
    env = {name: os.environ[name] for name in ('PYTHONPATH', 'SSL_CERT_FILE')}
    async with Client(StdioServerParameters(**server, env=env), elicitation_callback=person) as client:
        for tool, arguments in json.load(open('calls.json')):
            result = await client.call_tool(tool, arguments)
            found = result.content[0].text if result.is_error else result.structured_content
            print(json.dumps(found if result.is_error else found.get('result', found)))

anyio.run(main)
"""
LEAK = """\
import os, sys
text = open('leaked.txt', encoding='utf-8').read()
for encoding in ('utf-8', 'cp1252', 'cp437', 'utf-16-le'):
    sys.stdout.buffer.write(text.replace('\\n', '\\r\\n').encode(encoding))
sys.stdout.buffer.write(f"{os.environ['GITHUB_TOKEN']}\\r\\n{sys.argv[1]}".encode())
sys.exit(3)
"""


@pytest.fixture
def shop(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[WindowsBrokerProject]:
    services = Services(tmp_path)
    try:
        shop = WindowsBrokerProject(wine, tmp_path, monkeypatch, services)
        (tmp_path / "Scripts").mkdir()
        shop.env["WINEPATH"] = wine.path(tmp_path / "Scripts")
        yield shop
    finally:
        services.stop()


def test_mcp_client_can_use_every_tool_of_the_server_that_integrate_claude_configures(
    shop: WindowsBrokerProject, tmp_path: Path
) -> None:
    write_launchers(tmp_path / "Scripts", shop.python)
    shop.fw("integrate claude")
    (shop.directory / "leaked.txt").write_text(f"{TOKEN}\n{DATABASE}\n{UMLAUTS}\n", encoding="utf-8")
    (shop.directory / "hello.cmd").write_bytes(b"@echo hello %1\r\n")
    bearer = {"Authorization": "Bearer $GITHUB_TOKEN"}
    calls = [
        ("list_secrets", {}),
        ("ask_for_secret", {"name": "STRIPE_KEY"}),
        ("request", {"method": "GET", "url": f"https://{shop.host}/user", "headers": bearer}),
        ("run", {"command": [*shop.script(LEAK), 'Grüße "€" \x1a\nend']}),
        ("run", {"command": [".\\hello", "agent"]}),
    ]
    (shop.directory / "calls.json").write_text(json.dumps(calls))
    done = shop.wine.python("-c", AGENT, UMLAUTS, env=shop.env, within=280)
    assert done.status == 0, done
    listed, asked, answer, leak, batch = map(json.loads, done.out.splitlines())
    stored = {each["name"]: each["stored"] for each in listed}
    assert stored == {"GITHUB_TOKEN": True, "STRIPE_KEY": False, "DATABASE_URL": True}
    assert asked == "STRIPE_KEY is stored"
    assert isinstance(answer, dict), answer
    assert (answer["status"], answer["text"]) == (200, '{"login": "ada"}')
    assert shop.services.seen == [("GET", shop.host, "/user")]
    *masked, placeholder, first, second = drop_wine_notices(leak["output"]).split("\n")
    assert masked == ["[masked:GITHUB_TOKEN]", "[masked:DATABASE_URL]", "[masked:STRIPE_KEY]"] * 4, leak
    assert (leak["status"], placeholder[:4], first, second) == (3, "ghp_", 'Grüße "€" ', "end")
    assert (batch["status"], drop_wine_notices(batch["output"])) == (0, "hello agent\n")
    assert shop.list_temporary_files() == []


def test_messages_are_utf_8_with_plain_newlines_whatever_the_code_page(shop: WindowsBrokerProject) -> None:
    code = (
        "server = start(stdin=PIPE, stdout=PIPE)\n"
        "server.stdin.write(json.dumps({'jsonrpc': '2.0', 'id': '\\u20ac', 'method': 'ping'}, ensure_ascii=False)"
        ".encode() + b'\\n')\n"
        "line = server.stdout.readline()\n"
        "server.stdin.close()\n"
        "print(json.dumps([line.decode(), server.wait()]))\n"
    )
    line, status = json.loads(shop.drive(code, "mcp", PYTHONUTF8="0"))
    assert (json.loads(line)["id"], line[-2:], status) == ("€", "}\n", 0)


def test_integrate_fails_for_a_server_that_an_agent_cannot_start(shop: WindowsBrokerProject, tmp_path: Path) -> None:
    (tmp_path / "Scripts/factorywager.bat").write_text(f"@{shop.python} -m factorywager %*\r\n")  # as pyenv-win has
    done = shop.fw("integrate claude", status=17)
    assert "factorywager.exe is not in PATH" in done.err, done
    write_launchers(tmp_path / "Scripts", shop.python)
    with (tmp_path / "sitecustomize.py").open("a") as file:
        file.write("import sys; sys.modules['h11'] = None\n")
    done = shop.fw("integrate claude", status=10)
    assert "without the `agents` extra" in done.err, done
    assert not (shop.directory / ".mcp.json").exists()
