"""The tools of `mcp`, on the official SDK.  None gives a value, a part of one, its length or a hash."""

# Without `annotations` from `__future__`: the SDK reads those of functions that are made within `server`.

import json
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Annotated, Final

from ...errors import FactoryWagerError, UnavailableError
from ...model.installation import with_extra

try:
    from anyio.to_thread import run_sync
    from mcp.server.mcpserver import Context, Elicit, MCPServer, Resolve
    from mcp.server.mcpserver.exceptions import ToolError
    from mcp.server.mcpserver.resolve import AcceptedElicitation, ElicitationResult
    from mcp_types import ToolAnnotations
    from pydantic import BaseModel, Field
except ImportError:
    raise UnavailableError("the MCP server requires the `agents` extra", hint=with_extra("agents")) from None

from ... import __version__
from ...cli.output import name_program
from ...transports.processes import IMPORT_PATH, python
from ..client import NAMED
from ..refusal import name_command
from .mcp_programs import AgentProgram
from .mcp_project import AgentProject, SecretsNow

_INSTRUCTIONS: Final = """\
Use this project's secrets by name; no tool returns a secret's value. Never ask for a value in the chat, and do not \
search files for one. If a secret is missing, call `ask_for_secret` to have the user store it.
Commands started with `run` get a placeholder in each secret's environment variable. With `request`, refer to a secret \
in a header, for example `Authorization: Bearer $NAME`. A local proxy inserts the real value into requests that the \
project's rules allow.
A 403 response whose message starts with "factorywager:" means that the proxy blocked the request. If a rule is \
missing, the message includes the command that adds it. Only the user can run that command, in a terminal: show it to \
them, and retry after they have run it."""

_HOW: Final = "in a terminal in the project directory"
_CLIENT: Final = "import sys; sys.path.insert(0, sys.argv.pop()); from factorywager.broker.client import main; main()"


class KnownSecret(BaseModel):
    name: str
    stored: bool | None = Field(description="whether the secret has a value; null if it could not be read")
    requests: list[str] = Field(description="requests in which the secret may be used")


class Finished(BaseModel):
    status: int = Field(description="exit status of the command")
    output: str = Field(description="standard output and standard error, with secrets masked")


class Answer(BaseModel):
    status: int
    headers: dict[str, str]
    text: str


class Done(BaseModel):  # the answer to a question without fields; a client may show a docstring
    pass


@contextmanager
def _told() -> Iterator[None]:
    """Tell the agent of failures."""
    try:
        yield
    except FactoryWagerError as error:
        raise ToolError(f"{error}\n{name_program(error.hint)}" if error.hint else str(error)) from None


def server(project: AgentProject, *, debug: bool) -> MCPServer:
    """The server for one agent.

    Args:
        debug: whether it logs what it does.
    """

    def list_secrets() -> list[KnownSecret]:
        """List this project's secrets by name, with whether each is stored and which requests may use it."""
        with _told():
            now = project.now()
            return [
                KnownSecret(
                    name=name,
                    stored=None if name in now.failures else now.is_stored(name),
                    requests=[*map(str, now.manifest.declarations[name].requests)],
                )
                for name in now.statuses
            ]

    async def finished(now: SecretsNow, command: Sequence[str], given: bytes | None = None) -> Finished:
        program = AgentProgram(project.behind(now, command), now.values, given)
        try:
            status, output = await run_sync(program.run, abandon_on_cancel=True)
        finally:
            program.stop()  # the agent may have canceled the call
        return Finished(status=status, output=output)

    async def run(
        command: Annotated[
            list[str], Field(description="the executable and its arguments; they are not run through a shell")
        ],
    ) -> Finished:
        """Run a command in the project and wait for it to exit. Its environment has placeholders instead of secrets."""
        with _told():
            if not command:
                raise ToolError("`command` must not be empty")
            return await finished(await run_sync(project.now), command)

    async def request(
        method: str,
        url: Annotated[str, Field(description="the URL, which must start with https://")],
        headers: Annotated[
            dict[str, str], Field(description="request headers; write $NAME to insert the secret NAME")
        ] = {},  # noqa: B006
        body: str | None = None,
    ) -> Answer:
        """Send an HTTPS request. Write $NAME in a header to use the secret NAME. Redirects are not followed."""
        with _told():
            if not url.lower().startswith("https://"):
                raise ToolError("invalid URL: it must start with https://")
            now = await run_sync(project.now)
            for text in headers.values():
                for found in NAMED.finditer(text):
                    now.check_sendable(found[1] or found[2])
            asked = {"method": method, "url": url, "headers": headers, "body": body, "names": now.sendable}
            done = await finished(now, python("-c", _CLIENT, IMPORT_PATH), json.dumps(asked).encode())
        head, _, text = done.output.partition("\n")
        try:
            answer = json.loads(head)
            return Answer(status=answer["status"], headers=answer["headers"], text=text)
        except KeyError:
            raise ToolError(answer["error"]) from None
        except ValueError:  # it was not sent
            raise ToolError(done.output) from None

    def question(name: str, context: Context) -> Elicit[Done] | Done:
        with _told():
            if project.now().is_stored(name) or not _shows_forms(context):
                return Done()
        return Elicit(f"The agent needs {name}. Run `{name_command()} set {name}` {_HOW}, then accept.", Done)

    def ask_for_secret(name: str, answer: Annotated[ElicitationResult[Done], Resolve(question)]) -> str:
        """Ask the user to store one of this project's secrets that is missing. You never see its value."""
        with _told():
            if project.now().is_stored(name):
                return f"{name} is stored"
        if isinstance(answer, AcceptedElicitation):
            return f"{name} is not stored yet. Ask the user to run `{name_command()} set {name}` {_HOW}."
        return f"the user declined to store {name}"

    made = MCPServer(
        "factorywager", version=__version__, instructions=_INSTRUCTIONS, log_level="INFO" if debug else "CRITICAL"
    )
    made.add_tool(list_secrets, annotations=ToolAnnotations(read_only_hint=True, open_world_hint=False))
    made.add_tool(run, annotations=ToolAnnotations(destructive_hint=True))
    made.add_tool(request, annotations=ToolAnnotations(destructive_hint=True, open_world_hint=True))
    made.add_tool(ask_for_secret, annotations=ToolAnnotations(destructive_hint=False, open_world_hint=False))
    return made


def _shows_forms(context: Context) -> bool:
    """Whether the agent can ask a question; one that names no kind of question means forms."""
    abilities = context.client_capabilities
    asks = None if abilities is None else abilities.elicitation
    return asks is not None and (asks.form is not None or asks.url is None)
