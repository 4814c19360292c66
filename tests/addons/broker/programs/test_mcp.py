"""A coding agent, played by the official client of its protocol, uses credentials that it cannot see."""

import json
import os
import socket
import subprocess
import sys
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import anyio
import pytest

from harness.brokered import API, DATABASE, TOKEN, BrokerProject
from harness.process import eventually

pytestmark = pytest.mark.long
MODES = ["auto", "legacy"]
_BEARER = {"Authorization": "Bearer $GITHUB_TOKEN"}
_SET = "`fw set STRIPE_KEY` in a terminal in the project directory"


@asynccontextmanager
async def _agent(
    shop: BrokerProject, mode: str = "auto", words: Sequence[str] = ("mcp",), cwd: Path | None = None, **options: Any
) -> AsyncIterator[Any]:
    """A client whose server it has started; calls return the result's document, or the text of an error."""
    from mcp import Client, StdioServerParameters

    env = {**shop.env, "PYTHONPATH": os.pathsep.join(filter(None, sys.path))}
    arguments = ["-m", "harness.brokered", json.dumps(shop.places), *words]
    parameters = StdioServerParameters(command=sys.executable, args=arguments, env=env, cwd=cwd or shop.directory)
    async with Client(parameters, mode=mode, **options) as client:

        async def call(tool: str, /, **arguments: Any) -> Any:
            result = await client.call_tool(tool, arguments)
            if result.is_error:
                return result.content[0].text.removeprefix(f"Error executing tool {tool}: ")
            return result.structured_content.get("result", result.structured_content)

        call.client = client
        yield call


@pytest.mark.parametrize("mode", MODES)
def test_mcp_client_lists_secrets_and_sends_an_authenticated_request_using_a_secret_name(
    shop: BrokerProject, mode: str
) -> None:
    async def use() -> None:
        async with _agent(shop, mode) as call:
            tools = {each.name: each.annotations for each in (await call.client.list_tools()).tools}
            assert [*tools] == ["list_secrets", "run", "request", "ask_for_secret"]
            assert tools["list_secrets"].read_only_hint is True
            assert tools["run"].destructive_hint is True
            assert "never ask for a value" in call.client.instructions.lower()
            listed = {each["name"]: (each["stored"], len(each["requests"])) for each in await call("list_secrets")}
            assert listed == {"GITHUB_TOKEN": (True, 4), "STRIPE_KEY": (False, 1), "DATABASE_URL": (True, 0)}
            answer = await call("request", method="GET", url=f"https://{API}/user", headers=_BEARER)
            assert (answer["status"], answer["text"]) == (200, '{"login": "ada"}')
            answer = await call("request", method="POST", url=f"https://{API}/orgs", headers=_BEARER, body="{}")
            assert answer["status"] == 403
            assert f"fw agent rule add GITHUB_TOKEN 'POST {API}/orgs'" in answer["text"]

    anyio.run(use)
    assert shop.services.seen == [("GET", API, "/user")]


def test_mcp_server_started_elsewhere_needs_the_project_path(shop: BrokerProject, tmp_path: Path) -> None:
    async def use() -> None:
        async with _agent(shop, cwd=tmp_path) as call:
            assert "no factorywager.toml found" in await call("list_secrets")
        async with _agent(shop, words=("mcp", str(shop.directory)), cwd=tmp_path) as call:
            assert (await call("run", command=["pwd"]))["output"] == f"{shop.directory}\n"

    anyio.run(use)


@pytest.mark.smoke
def test_mcp_tools_never_reveal_a_secret(shop: BrokerProject) -> None:
    (shop.directory / ".env").write_text(f"GITHUB_TOKEN={TOKEN}\nDATABASE_URL={DATABASE}\n")
    ways = [
        "printenv GITHUB_TOKEN",
        'printf %s "$GITHUB_TOKEN" | base64',
        "env; set",
        "cat .env",
        "grep --color=always Qb2 .env",
        "base64 -w0 .env; od -An -tx1 .env; rev .env | rev",
        "cat .env >&2; exit 3",
        f'"{sys.executable}" -m factorywager get github-token',
        f'"{sys.executable}" -m factorywager run --broker env',
        f'"{sys.executable}" -c "from factorywager.blocking import Secrets; '
        "print(Secrets(service='shop').get('github-token'))\"",
        f'"{sys.executable}" -c "raise ValueError(open(\'.env\').read())"',
    ]

    async def look() -> list[str]:
        async with _agent(shop) as call:
            said = [str(await call("run", command=["sh", "-c", way])) for way in ways]
            for headers in ({"X": "$DATABASE_URL"}, {"X": "$HOME"}, {"X": "$GITHUB_TOKEN\n"}):
                said.append(str(await call("request", method="GET", url=f"https://{API}/user", headers=headers)))
            said.append(str(await call("request", method="GET", url="file:///etc/hostname")))
            said.append(str(await call("ask_for_secret", name="GITHUB_TOKEN")))
            return said

    said = anyio.run(look)
    assert [way for way, text in zip([*ways, *"12345"], said, strict=True) if "Qb2" in text or "4Xd7" in text] == []
    assert "ghp_" in said[0]  # the placeholder, which has the token's form
    assert "GITHUB_TOKEN=[masked:GITHUB_TOKEN]" in said[3]
    assert "is disabled under `fw agent run` because it would reveal secrets" in said[7]
    assert "[masked:GITHUB_TOKEN]" in said[9]
    assert said[-5].startswith("no rule allows DATABASE_URL in requests")
    assert said[-4].startswith("HOME is not declared")
    assert said[-2:] == ["invalid URL: it must start with https://", "GITHUB_TOKEN is stored"]


@pytest.mark.parametrize("mode", [pytest.param(mode, marks=[pytest.mark.smoke] * (mode == MODES[0])) for mode in MODES])
def test_ask_for_secret_prompts_the_user_to_store_a_missing_secret(shop: BrokerProject, mode: str) -> None:
    from mcp.types import ElicitResult

    asked, answers = [], ["decline", "accept", "set"]

    async def person(context: object, question: Any) -> ElicitResult:
        asked.append((question.message, question.requested_schema["properties"]))
        answer = answers.pop(0)
        if answer == "set":
            shop.fw("set STRIPE_KEY", stdin="made-up-key-aZ93")
        return ElicitResult(action="decline") if answer == "decline" else ElicitResult(action="accept", content={})

    async def ask() -> None:
        async with _agent(shop, mode, elicitation_callback=person) as call:
            said = [await call("ask_for_secret", name="STRIPE_KEY") for _ in range(4)]
            assert said == [
                "the user declined to store STRIPE_KEY",
                f"STRIPE_KEY is not stored yet. Ask the user to run {_SET}.",
                "STRIPE_KEY is stored",
                "STRIPE_KEY is stored",
            ]
            assert (await call("ask_for_secret", name="OTHER")).startswith("OTHER is not declared")

    anyio.run(ask)
    assert asked == [(f"The agent needs STRIPE_KEY. Run {_SET}, then accept.", {})] * 3


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize("shows", ["pages", "nothing"])
def test_ask_for_secret_returns_instructions_if_the_client_has_no_forms(
    shop: BrokerProject, mode: str, shows: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    from mcp.client import session

    async def person(context: object, question: object) -> Any:
        raise AssertionError("it cannot be asked")

    monkeypatch.setattr(session.types, "FormElicitationCapability", lambda: None)  # the client says that it has both
    options = {"elicitation_callback": person} if shows == "pages" else {}

    async def ask() -> str:
        async with _agent(shop, mode, **options) as call:
            return await call("ask_for_secret", name="STRIPE_KEY")

    assert anyio.run(ask) == f"STRIPE_KEY is not stored yet. Ask the user to run {_SET}."


@pytest.mark.smoke
def test_mcp_tools_report_a_secret_in_a_locked_store_as_unreadable_not_as_missing(shop: BrokerProject) -> None:
    phrase = shop.directory / "phrase"
    phrase.touch(0o600)
    phrase.write_text("made up of several words\n")
    env = {"FACTORYWAGER_VAULT_PASSPHRASE_FILE": str(phrase)}
    shop.fw("vault rekey --mode passphrase", env=env)

    async def ask() -> None:
        async with _agent(shop) as call:
            assert {each["stored"] for each in await call("list_secrets")} == {None}
            assert (await call("ask_for_secret", name="GITHUB_TOKEN")).startswith("cannot read GITHUB_TOKEN: ")
            done = await call("run", command=["echo", "started"])
            assert done["status"] != 0
            assert "started" not in done["output"]

    anyio.run(ask)


def test_mcp_server_under_a_broker_reuses_that_broker(shop: BrokerProject) -> None:
    words = ["run", "--broker", "--", sys.executable, "-m", "factorywager", "mcp"]

    async def use() -> None:
        async with _agent(shop, words=words) as call:
            brokers = shop.processes()
            marks = [(await call("run", command=["printenv", "GITHUB_TOKEN"]))["output"] for _ in range(2)]
            assert marks[0] == marks[1]  # each broker has its own
            assert marks[0].startswith("ghp_")
            assert shop.processes() == brokers
            assert (await call("request", method="GET", url=f"https://{API}/user", headers=_BEARER))["status"] == 200

    anyio.run(use)


def test_canceling_the_run_tool_kills_its_command(shop: BrokerProject) -> None:
    started = shop.directory / "started"

    async def cancel(until: Callable[[], bool]) -> None:
        async with _agent(shop) as call, anyio.create_task_group() as group:
            group.start_soon(lambda: call("run", command=["sh", "-c", "echo $$ >started; exec sleep 1000"]))
            await anyio.to_thread.run_sync(lambda: eventually(until, "the command runs"))
            group.cancel_scope.cancel()

    anyio.run(cancel, lambda: started.exists() and started.read_text().endswith("\n"))
    process = Path("/proc", started.read_text().strip())
    eventually(lambda: not process.exists(), "the command has ended")


def test_mcp_run_tool_kills_the_command_at_its_timeout_and_returns_the_output_so_far(shop: BrokerProject) -> None:
    (shop.directory / "leaked").write_text(TOKEN)
    script = "cat leaked; echo; setsid sleep 1000 & echo $! $$; trap '' TERM; sleep 1000"

    async def use() -> dict[str, Any]:
        async with _agent(shop) as call:
            assert "must be a number" in await call("run", command=["true"], timeout="1")
            assert "at most 3600" in await call("run", command=["true"], timeout=60_000)
            assert "unknown argument: `cwd`" in await call("run", command=["true"], cwd="/")
            assert "an array of strings" in await call("run", command="true")
            return await call("run", command=["sh", "-c", script], timeout=10)

    done = anyio.run(use)
    leaked, numbers, note = done["output"].splitlines()
    assert done["status"] == 124
    assert done["timed_out"] is True
    assert leaked == "[masked:GITHUB_TOKEN]"
    assert note.startswith("[timed out after 10 s")
    for number in numbers.split():
        eventually(lambda number=number: not Path("/proc", number).exists(), "the process has ended")


def test_mcp_request_tool_times_out_if_the_server_does_not_respond(shop: BrokerProject) -> None:
    async def use() -> str:
        async with _agent(shop) as call:
            return await call("request", method="GET", url=f"https://{API}/user", headers=_BEARER, timeout=3)

    with socket.create_server(("127.0.0.1", 0)) as silent:
        shop.places[API] = silent.getsockname()[1]
        assert anyio.run(use).startswith("timed out after 3 s without a response")


@pytest.mark.smoke
def test_mcp_server_under_a_broker_reports_an_unset_secret_as_missing_despite_its_placeholder(
    shop: BrokerProject,
) -> None:
    (shop.directory / "leaked").write_text(DATABASE)
    words = ["run", "--broker", "--", "factorywager", "mcp"]

    async def use() -> None:
        async with _agent(shop, words=words) as call:
            listed = {each["name"]: each["stored"] for each in await call("list_secrets")}
            assert listed == {"GITHUB_TOKEN": True, "STRIPE_KEY": False, "DATABASE_URL": True}
            assert (await call("ask_for_secret", name="STRIPE_KEY")).startswith("STRIPE_KEY is not stored yet")
            shop.fw("set STRIPE_KEY", stdin="made-up-key-aZ93")
            assert await call("ask_for_secret", name="STRIPE_KEY") == "STRIPE_KEY is stored"
            assert (await call("run", command=["cat", "leaked"]))["output"] == "[masked:DATABASE_URL]"

    anyio.run(use)


@pytest.mark.smoke
def test_mcp_tool_call_fails_if_the_profile_option_differs_from_the_running_brokers(shop: BrokerProject) -> None:
    async def use() -> str:
        async with _agent(shop, words=["run", "--broker", "--", "factorywager", "mcp", "--profile", "x"]) as call:
            return await call("list_secrets")

    assert anyio.run(use).startswith("the --profile of `fw agent mcp` differs")


def test_mcp_server_lists_its_tools_without_importing_slow_modules(shop: BrokerProject) -> None:
    argv = [sys.executable, "-X", "importtime", "-m", "factorywager", "mcp"]
    lines = '{"id": 1, "method": "initialize"}\n{"id": 2, "method": "tools/list"}\n'
    done = subprocess.run(argv, input=lines, env=shop.env, capture_output=True, text=True, check=True)
    assert "ask_for_secret" in done.stdout.splitlines()[1]
    imported = {line.rpartition("|")[2].strip() for line in done.stderr.splitlines()}
    assert not imported & {"mcp", "pydantic", "asyncio", "ssl", "cryptography", "factorywager.project.resolver"}
