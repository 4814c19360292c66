"""The definitions of `fw agent mcp`'s tools.  `mcp_tools.py` implements them, and is imported at the first call."""

from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final
lazy from pathlib import Path
lazy from traceback import format_tb

from factorywager.cli.output import adapt_program_name
from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.model import __version__
from factorywager.model.paths import get_unresolved_directory
from factorywager.model.settings import BROKER_ENV
lazy from factorywager.addons.integrations.setup.codex import load_toml

from .mcp_protocol import McpServer, ToolCall
lazy from .mcp_project import AgentProject
lazy from .mcp_tools import AgentTools

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from factorywager.cli.output import Output

    from .mcp import Options

DEFAULT_TIMEOUT: Final = 50  # seconds; the MCP SDKs, and so OpenCode and Cursor, give up after 60
MAX_TIMEOUT: Final = 3600  # `fw integrate` tells agents to wait a little longer than this

_INSTRUCTIONS: Final = """\
Use this project's secrets by name; no tool returns a secret's value. Never ask for a value in the chat, and do not \
search files for one. If a secret is missing, call `ask_for_secret` to have the user store it.
Commands started with `run` get a placeholder in each secret's environment variable. With `request`, refer to a secret \
in a header, for example `Authorization: Bearer $NAME`. A local proxy inserts the real value into requests that the \
project's rules allow.
A 403 response whose message starts with "factorywager:" means that the proxy blocked the request. If a rule is \
missing, the message includes the command that adds it. Only the user can run that command, in a terminal: show it to \
them, and retry after they have run it."""
_OUTDATED: Final = """\
warning: Codex does not pass FACTORYWAGER_PROFILE and other settings to this server, so it may use the wrong profile \
or store. Ask the user to run `fw agent install codex` and restart Codex."""


def _describe_object(required: Mapping[str, Any], **optional: Any) -> dict[str, Any]:
    return {"type": "object", "properties": {**required, **optional}, "required": [*required]}


_STRING: Final = {"type": "string"}
_STRINGS: Final = {"type": "array", "items": _STRING}
_HEADERS: Final = {"type": "object", "additionalProperties": _STRING}
_TIMEOUT: Final = {
    "type": "number",
    "description": f"time limit in seconds (default: {DEFAULT_TIMEOUT}, at most {MAX_TIMEOUT})",
}
_TIMED_OUT: Final = {"type": "boolean", "description": "whether it was stopped at the time limit"}
_SECRET: Final = _describe_object(
    {
        "name": _STRING,
        "stored": {
            "anyOf": [{"type": "boolean"}, {"type": "null"}],
            "description": "whether the secret has a value; null if it could not be read",
        },
        "requests": {**_STRINGS, "description": "requests in which the secret may be used"},
    },
    protected={"type": "boolean", "description": "only the user can unlock it, so commands and requests lack it"},
)
_TOOLS: Final[tuple[dict[str, Any], ...]] = (
    {
        "name": "list_secrets",
        "description": "List this project's secrets by name, whether each is stored, and which requests may use it.",
        "inputSchema": _describe_object({}),
        "outputSchema": _describe_object({"result": {"type": "array", "items": _SECRET}}),
        "annotations": {"readOnlyHint": True, "openWorldHint": False},
    },
    {
        "name": "run",
        "description": "Run a command in the project and wait for it to exit. Its environment has placeholders instead "
        "of secrets. At the time limit, the command is stopped and its output so far is returned.",
        "inputSchema": _describe_object(
            {
                "command": {
                    **_STRINGS,
                    "description": "the executable and its arguments; they are not run through a shell",
                }
            },
            timeout=_TIMEOUT,
        ),
        "outputSchema": _describe_object(
            {
                "status": {"type": "integer", "description": "exit status of the command; 124 if it timed out"},
                "output": {**_STRING, "description": "standard output and standard error, with secrets masked"},
            },
            timed_out=_TIMED_OUT,
            skipped={**_STRINGS, "description": "protected secrets, which the command did not get"},
        ),
        "annotations": {"destructiveHint": True},
    },
    {
        "name": "request",
        "description": "Send an HTTPS request. Write $NAME in a header to use the secret NAME. "
        "Redirects are not followed.",
        "inputSchema": _describe_object(
            {"method": _STRING, "url": {**_STRING, "description": "the URL, which must start with https://"}},
            headers={**_HEADERS, "description": "request headers; write $NAME to insert the secret NAME"},
            body=_STRING,
            timeout=_TIMEOUT,
        ),
        "outputSchema": _describe_object(
            {"status": {"type": "integer"}, "headers": _HEADERS, "text": _STRING}, timed_out=_TIMED_OUT
        ),
        "annotations": {"destructiveHint": True, "openWorldHint": True},
    },
    {
        "name": "ask_for_secret",
        "description": "Ask the user to store one of this project's secrets that is missing. You never see its value.",
        "inputSchema": _describe_object({"name": _STRING}),
        "outputSchema": _describe_object({"result": _STRING}),
        "annotations": {"destructiveHint": False, "openWorldHint": False},
    },
)
_TYPES: Final[Mapping[str, tuple[type, ...]]] = {
    "string": (str,),
    "number": (int, float),
    "array": (list,),
    "object": (dict,),
}


def build_server(
    output: Output, options: Options, write: Callable[[bytes], object], *, debug: bool, is_restored: bool = True
) -> McpServer:
    """The server for one agent.

    Args:
        debug: whether to print the traceback of an internal error.
        is_restored: whether the agent's environment could be read, to restore the variables that it has removed.
    """

    def call_tool(call: ToolCall) -> Mapping[str, Any]:
        if not is_restored and call.client.startswith("codex") and _is_codex_entry_outdated():
            call.warnings.append(_OUTDATED)
        arguments = _check_arguments(call)
        result: Mapping[str, Any] = getattr(AgentTools(AgentProject(output, options), call), call.name)(**arguments)
        return result

    def describe_error(error: Exception) -> str:
        if isinstance(error, FactoryWagerError):
            return f"{error}\n{adapt_program_name(error.hint)}" if error.hint else str(error)
        if debug:
            output.note("".join(format_tb(error.__traceback__)))
        return f"internal error ({type(error).__name__}); this is a bug in FactoryWager"  # its text may have a value

    info = {"name": "factorywager", "version": __version__}
    return McpServer(info, _INSTRUCTIONS, _TOOLS, call_tool, describe_error, write)


def _is_codex_entry_outdated() -> bool:
    """Whether the nearest Codex configuration with our server lacks the variable that leads to the broker."""
    current = Path(get_unresolved_directory())
    for directory in (current, *current.parents, Path.home()):
        path = directory / ".codex" / "config.toml"
        with suppress(OSError, ValueError, LookupError, TypeError, AttributeError, FactoryWagerError):
            entry = load_toml(path.read_text("utf-8"), str(path))["mcp_servers"]["factorywager"]
            return BROKER_ENV not in entry.get("env_vars", ())
    return False


def _check_arguments(call: ToolCall) -> dict[str, Any]:
    """The arguments of a call, without those that are null.

    Raises:
        ArgumentValueError: they do not match the tool's schema.
    """
    schema = next(tool["inputSchema"] for tool in _TOOLS if tool["name"] == call.name)
    known = schema["properties"]
    # Gemini CLI adds `wait_for_previous` to every tool's schema, for its own scheduler
    arguments = {
        name: value for name, value in call.arguments.items() if value is not None and name != "wait_for_previous"
    }

    for name in schema["required"]:
        if name not in arguments:
            raise ArgumentValueError(f"missing argument: `{name}`")
    for name, value in arguments.items():
        if name not in known:
            raise ArgumentValueError(f"unknown argument: `{name}`", hint=f"use only: {', '.join(known) or 'none'}")
        _check_type(name, value, known[name]["type"])

    if not 0 < arguments.get("timeout", DEFAULT_TIMEOUT) <= MAX_TIMEOUT:
        raise ArgumentValueError(f"`timeout` is in seconds, and must be more than 0 and at most {MAX_TIMEOUT}")
    return arguments


def _check_type(name: str, value: object, kind: str) -> None:
    """Reject an argument that is not of this JSON Schema type. Arrays and objects may hold only strings."""
    items: Iterable[object]
    if isinstance(value, dict):
        items = value.values()
    elif isinstance(value, list):
        items = value
    else:
        items = ()

    # The exact type is compared, because `isinstance` would take `true` for a number.
    if type(value) not in _TYPES[kind] or not all(isinstance(item, str) for item in items):
        expected = f"an {kind} of strings" if kind in ("array", "object") else f"a {kind}"
        raise ArgumentValueError(f"`{name}` must be {expected}")
