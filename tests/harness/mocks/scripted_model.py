"""`ScriptedModel`: a language model's API that tells an agent to make a list of tool calls, and records its requests.

It speaks OpenAI's Responses (Codex) and chat completions (OpenCode) and Gemini's API, each streamed.  It counts the
tool results in a request, and answers with the next call, or with `FAREWELL` after the last.
"""

import base64
import json
import socket
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple
from urllib.parse import quote

from ..isolated import Isolated, send_response

HOST = "model.example.test"
FAREWELL = "That-was-all"


class Call(NamedTuple):
    """A call of an MCP server's tool."""

    tool: str
    arguments: Mapping[str, Any] = {}
    server: str = "factorywager"


Step = str | Call  # a string is a command for the agent's own shell tool


class ScriptedModel:
    """See the module.

    Attributes:
        steps: what the agent is told to do.
        results: the tool results in the latest request, as the model sees them.
        offered: for each request of the conversation, its list of tools as JSON.
    """

    def __init__(self, machine: Isolated) -> None:
        self.steps: Sequence[Step] = ()
        self.results: list[str] = []
        self.offered: list[str] = []
        self._server = machine.serve(HOST, self._answer)
        self.url = self._server.url

    @property
    def requests(self) -> list[bytes]:
        """The head and body of every request so far."""
        return self._server.requests

    def has_seen(self, value: str) -> bool:
        """Whether any request had the value: as it is, or in JSON, percent, hex or base64 encoding."""
        texts = [request.replace(b"\\r", b"").replace(b"\\n", b"") for request in self.requests]  # wrapped lines
        return any(form in text for form in _encode(value) for text in [*self.requests, *texts])

    def _answer(self, connection: socket.socket) -> None:
        head, _, body = self._server.own.request.partition(b"\r\n\r\n")
        path = head.split()[1].decode()
        dialects = [speak for mark, speak in _DIALECTS.items() if mark in path]
        if not (dialects and body):
            return send_response(connection, b"{}", 404)
        request = json.loads(body)  # fails for a compressed body, in which `has_seen` would find nothing
        find_results, build_events = dialects[0]
        step = None
        if request.get("tools"):  # agents also ask for a title or a summary
            self.results = find_results(request)
            self.offered.append(json.dumps(request["tools"]))
            step = next(iter(self.steps[len(self.results) :]), None)
        events = build_events(step, f"call_{len(self.results)}")
        stream = "".join(f"data: {event if isinstance(event, str) else json.dumps(event)}\n\n" for event in events)
        return send_response(connection, stream.encode(), kind="text/event-stream")


def _encode(value: str) -> Iterator[bytes]:
    raw = value.encode()
    yield from (raw, json.dumps(value)[1:-1].encode(), quote(value, safe="").encode())
    yield from (raw.hex().encode(), raw.hex().upper().encode())
    for skipped in range(3):  # the value may begin anywhere in a group of three bytes
        whole_groups = raw[skipped:][: (len(raw) - skipped) // 3 * 3]
        yield from (base64.b64encode(whole_groups), base64.urlsafe_b64encode(whole_groups))


def _join_text(content: Any) -> str:
    return content if isinstance(content, str) else "\n".join(part.get("text", "") for part in content)


def _find_responses_results(request: Any) -> list[str]:
    return [_join_text(item["output"]) for item in request["input"] if item.get("type") == "function_call_output"]


def _build_responses_events(step: Step | None, call_id: str) -> list[Any]:
    if step is None:
        item = {"type": "message", "role": "assistant", "content": [{"type": "output_text", "text": FAREWELL}]}
    elif isinstance(step, str):
        arguments = json.dumps({"cmd": step, "yield_time_ms": 30_000})
        item = {"type": "function_call", "call_id": call_id, "name": "exec_command", "arguments": arguments}
    else:
        item = {"type": "function_call", "call_id": call_id, "name": step.tool, "namespace": f"mcp__{step.server}"}
        item["arguments"] = json.dumps(step.arguments)
    return [
        {"type": "response.created", "response": {"id": "response"}},
        {"type": "response.output_item.done", "item": item},
        {"type": "response.completed", "response": {"id": "response"}},
    ]


def _find_gemini_results(request: Any) -> list[str]:
    parts = [part for content in request["contents"] for part in content["parts"] if "functionResponse" in part]
    return ["\n".join(map(str, part["functionResponse"]["response"].values())) for part in parts]


def _build_gemini_events(step: Step | None, _: str) -> list[Any]:
    if step is None:
        part: Any = {"text": FAREWELL}
    elif isinstance(step, str):
        part = {"functionCall": {"name": "run_shell_command", "args": {"command": step}}}
    else:
        part = {"functionCall": {"name": f"mcp_{step.server}_{step.tool}", "args": step.arguments}}
    return [{"candidates": [{"content": {"role": "model", "parts": [part]}, "finishReason": "STOP"}]}]


def _find_chat_results(request: Any) -> list[str]:
    return [_join_text(message["content"]) for message in request["messages"] if message["role"] == "tool"]


def _build_chat_events(step: Step | None, call_id: str) -> list[Any]:
    if step is None:
        delta: Any = {"content": FAREWELL}
    else:
        name, arguments = (
            ("bash", {"command": step, "description": "A step"})
            if isinstance(step, str)
            else (f"{step.server}_{step.tool}", step.arguments)
        )
        function = {"name": name, "arguments": json.dumps(arguments)}
        delta = {"tool_calls": [{"index": 0, "id": call_id, "type": "function", "function": function}]}
    choices = [{"delta": delta}, {"delta": {}, "finish_reason": "stop" if step is None else "tool_calls"}]
    return [*({"choices": [{"index": 0, **choice}]} for choice in choices), "[DONE]"]


_DIALECTS = {
    "/responses": (_find_responses_results, _build_responses_events),
    ":streamGenerateContent": (_find_gemini_results, _build_gemini_events),
    "/chat/completions": (_find_chat_results, _build_chat_events),
}
