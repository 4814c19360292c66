"""`McpServer`: the part of the Model Context Protocol that a server with only tools needs, over standard streams.

Codex waits one second for a server's tools, and importing the official SDK takes longer than that.  This speaks the
revisions that start with `initialize`, and 2026-07-28, in which each request has the client's capabilities.
"""

import json
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from itertools import count
from queue import SimpleQueue
from typing import Any, Final

_WITH_HANDSHAKE: Final = ("2024-11-05", "2025-03-26", "2025-06-18", "2025-11-25")
_STATELESS: Final = "2026-07-28"
_META: Final = "io.modelcontextprotocol/"
_CACHING: Final = {"cacheScope": "private", "ttlMs": 0}
_PARSE_ERROR, _INVALID_REQUEST, _UNKNOWN_METHOD, _INVALID_PARAMS, _UNSUPPORTED = -32700, -32600, -32601, -32602, -32022
_QUESTION: Final = "question"  # the key of a tool's only input request
_STOP_TIMEOUT: Final = 15.0  # seconds for a call to stop its command when the server exits


class _ProtocolError(Exception):
    def __init__(self, code: int, message: str, **more: object) -> None:
        self.document = {"code": code, "message": message, **more}


class _InputRequired(Exception):  # noqa: N818 - it is a result: the client asks the user, then repeats the call
    pass


class ToolCall:
    """One call of a tool, which runs on its own thread.

    Attributes:
        name, arguments: as the client sent them.
        client: the name that the agent gives itself.
        canceled: set when the client has canceled the call or disconnected.
        replies: the client's responses to our requests; empty for an error or a cancellation.
        warnings: texts that the agent gets after the result.
    """

    def __init__(self, server: McpServer, params: Mapping[str, Any], client: Mapping[str, Any]) -> None:
        self.name: str = params["name"]
        self.arguments = _get_object(params, "arguments")
        self.client = str(_get_object(client, "clientInfo").get("name"))
        self.canceled = threading.Event()
        self.replies = SimpleQueue[Mapping[str, Any]]()
        self.warnings: list[str] = []
        self._server = server
        self._params = params
        self._capabilities = _get_object(client, "capabilities")

    def cancel(self) -> None:
        self.canceled.set()
        self.replies.put({})

    def ask_user(self, message: str) -> str | None:
        """Have the agent show a message: ``accept``, ``decline`` or ``cancel``; ``None`` if it cannot show one."""
        kinds = self._capabilities.get("elicitation")
        if not isinstance(kinds, dict) or ("url" in kinds and "form" not in kinds):  # no kind means forms
            return None
        form = {"mode": "form", "message": message, "requestedSchema": {"type": "object", "properties": {}}}
        question = {"method": "elicitation/create", "params": form}
        if not _is_stateless(self._params):
            self._server.send_request(question, self)
            reply = self.replies.get()
        elif not (reply := _get_object(_get_object(self._params, "inputResponses"), _QUESTION)):
            raise _InputRequired(question)
        action = reply.get("action")
        return action if action in ("accept", "decline", "cancel") else None


class McpServer:
    """An MCP server that offers only tools, and runs each call on its own thread.

    Args:
        info: the server's name and version.
        tools: their definitions.
        call_tool: returns a tool's structured result. The agent gets the message of an error that it raises.
        describe_error: makes that message.
        write: sends bytes to the client.
    """

    def __init__(
        self,
        info: Mapping[str, str],
        instructions: str,
        tools: Sequence[Mapping[str, Any]],
        call_tool: Callable[[ToolCall], Mapping[str, Any]],
        describe_error: Callable[[Exception], str],
        write: Callable[[bytes], object],
    ) -> None:
        self._info = info
        self._about = {"capabilities": {"tools": {"listChanged": False}}, "instructions": instructions}
        self._tools = tools
        self._call_tool = call_tool
        self._describe_error = describe_error
        self._write = write
        self._writing = threading.Lock()
        self._client: Mapping[str, Any] = {}
        self._calls: dict[str | int, tuple[ToolCall, threading.Thread]] = {}
        self._waiting: dict[str | int, ToolCall] = {}
        self._numbers = count(1)

    def serve(self, lines: Iterable[bytes]) -> None:
        """Handle messages until the input ends, then cancel the calls that are still running."""
        try:
            for line in lines:
                if line.strip():
                    self._receive(line)
        finally:
            running = [*self._calls.values()]
            for call, _ in running:
                call.cancel()
            for _, thread in running:
                thread.join(_STOP_TIMEOUT)

    def send_request(self, request: Mapping[str, Any], call: ToolCall) -> None:
        """Send a request to the client; the response goes to the call's `replies`."""
        number = next(self._numbers)
        self._waiting[number] = call
        self._send(id=number, **request)

    def _receive(self, line: bytes) -> None:
        try:
            message = json.loads(line)
        except ValueError, RecursionError:
            return self._send(id=None, error={"code": _PARSE_ERROR, "message": "invalid JSON"})
        if not isinstance(message, dict) or not isinstance(message.get("id", 0), str | int):
            return self._send(id=None, error={"code": _INVALID_REQUEST, "message": "expected one JSON-RPC message"})

        params = _get_object(message, "params")
        if "id" not in message:
            number = params.get("requestId") if message.get("method") == "notifications/cancelled" else None
            if isinstance(number, str | int) and (running := self._calls.get(number)):
                running[0].cancel()
        elif "method" not in message:
            if call := self._waiting.pop(message["id"], None):
                call.replies.put(_get_object(message, "result"))
        else:
            try:
                self._handle_request(message["id"], message["method"], params)
            except _ProtocolError as error:
                self._send(id=message["id"], error=error.document)
        return None

    def _handle_request(self, number: str | int, method: object, params: Mapping[str, Any]) -> None:
        meta, client = _get_object(params, "_meta"), self._client
        if _is_stateless(params):
            if (version := meta[f"{_META}protocolVersion"]) != _STATELESS:
                data = {"supported": [_STATELESS], "requested": version}
                raise _ProtocolError(_UNSUPPORTED, "unsupported protocol version", data=data)
            client = {
                "clientInfo": meta.get(f"{_META}clientInfo"),
                "capabilities": meta.get(f"{_META}clientCapabilities"),
            }

        match method:
            case "initialize":
                self._client, version = params, params.get("protocolVersion")
                agreed = version if version in _WITH_HANDSHAKE else _WITH_HANDSHAKE[-1]
                self._respond(number, params, {**self._about, "protocolVersion": agreed, "serverInfo": self._info})
            case "server/discover":
                self._respond(number, params, {**self._about, **_CACHING, "supportedVersions": [_STATELESS]})
            case "ping":
                self._respond(number, params, {})
            case "tools/list":
                self._respond(number, params, {"tools": self._tools, **(_CACHING if _is_stateless(params) else {})})
            case "tools/call":
                if not any(tool["name"] == params.get("name") for tool in self._tools):
                    raise _ProtocolError(_INVALID_PARAMS, "unknown tool")
                call = ToolCall(self, params, client)
                thread = threading.Thread(target=self._run_call, args=(number, params, call), daemon=True)
                self._calls[number] = call, thread
                thread.start()
            case _:
                raise _ProtocolError(_UNKNOWN_METHOD, "method not found")

    def _run_call(self, number: str | int, params: Mapping[str, Any], call: ToolCall) -> None:
        result: dict[str, Any]
        try:
            document = self._call_tool(call)
            shown = document.get("result", document)
            text = shown if isinstance(shown, str) else json.dumps(shown, ensure_ascii=False)
            result = {"content": [{"type": "text", "text": text}], "structuredContent": document, "isError": False}
        except _InputRequired as needed:
            result = {"resultType": "input_required", "inputRequests": {_QUESTION: needed.args[0]}}
        except Exception as error:  # noqa: BLE001 - the agent must get a response
            result = {"content": [{"type": "text", "text": self._describe_error(error)}], "isError": True}

        if "content" in result:
            result["content"] += [{"type": "text", "text": text} for text in call.warnings]
        self._calls.pop(number, None)
        if not call.canceled.is_set():
            self._respond(number, params, result)

    def _respond(self, number: str | int, params: Mapping[str, Any], result: Mapping[str, Any]) -> None:
        if _is_stateless(params):
            result = {"resultType": "complete", **result, "_meta": {f"{_META}serverInfo": self._info}}
        self._send(id=number, result=result)

    def _send(self, **message: object) -> None:
        line = json.dumps({"jsonrpc": "2.0", **message}, separators=(",", ":")).encode() + b"\n"
        with self._writing, suppress(OSError):  # the client has gone, so the input ends too
            self._write(line)


def _is_stateless(params: Mapping[str, Any]) -> bool:
    return f"{_META}protocolVersion" in _get_object(params, "_meta")


def _get_object(document: Mapping[str, Any], key: str) -> Mapping[str, Any]:
    member = document.get(key)
    return member if isinstance(member, dict) else {}
