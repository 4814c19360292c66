"""`AgentTools`: the tools of `fw agent mcp`.  None returns a secret's value, a part of one, its length or a hash."""

import json
from typing import TYPE_CHECKING, Any, Final

from factorywager.addons.broker.client import VARIABLE_PATTERN
from factorywager.addons.broker.rejection import get_command_name
from factorywager.errors import ArgumentValueError, DeadlineError, PlatformError
from factorywager.flow import Deadline
from factorywager.system.processes import IMPORT_PATH, python_argv

from .mcp_programs import run_program
from .mcp_server import DEFAULT_TIMEOUT

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .mcp_project import AgentProject
    from .mcp_protocol import ToolCall

_CLIENT: Final = (
    "import sys; sys.path.insert(0, sys.argv.pop()); from factorywager.addons.broker.client import main; main()"
)
_TIMED_OUT: Final = 124  # as for timeout(1)
_MORE_TIME: Final = "pass a larger `timeout` to allow more time"


class AgentTools:
    """The methods take the arguments that `mcp_server.py` defines, and return the structured result."""

    def __init__(self, project: AgentProject, call: ToolCall) -> None:
        self._project = project
        self._call = call

    def list_secrets(self) -> dict[str, Any]:
        now = self._project.take_snapshot()
        declared = now.manifest.declarations
        return {
            "result": [
                {"name": name, "stored": stored, "requests": [*map(str, declared[name].requests)]}
                | ({"protected": True} if name in now.protected else {})
                for name, stored in now.stored.items()
            ]
        }

    def run(self, command: Sequence[str], timeout: float = DEFAULT_TIMEOUT) -> dict[str, Any]:
        if not command:
            raise ArgumentValueError("`command` must not be empty")
        if any("\0" in word for word in command):
            raise ArgumentValueError("`command` must not contain a NUL character")
        deadline, now = Deadline(timeout), self._project.take_snapshot()
        status, output = run_program(
            self._project.build_run_argv(now, command), now.values, deadline, self._call.canceled
        )
        result = {"status": status, "output": output} | ({"skipped": [*now.protected]} if now.protected else {})
        if status is not None:
            return result
        note = f"[timed out after {timeout:g} s and was stopped; {_MORE_TIME}]"
        return result | {"status": _TIMED_OUT, "output": f"{output.rstrip()}\n{note}".lstrip("\n"), "timed_out": True}

    def request(
        self,
        method: str,
        url: str,
        headers: Mapping[str, str] | None = None,
        body: str | None = None,
        timeout: float = DEFAULT_TIMEOUT,
    ) -> dict[str, Any]:
        if not url.lower().startswith("https://"):
            raise ArgumentValueError("invalid URL: it must start with https://")

        deadline, now = Deadline(timeout), self._project.take_snapshot()
        for text in (headers or {}).values():
            for reference in VARIABLE_PATTERN.finditer(text):
                now.check_sendable(reference[1] or reference[2])

        spec = {"method": method, "url": url, "headers": headers or {}, "body": body, "names": now.sendable}
        argv = self._project.build_run_argv(now, python_argv("-c", _CLIENT, IMPORT_PATH))
        status, output = run_program(argv, now.values, deadline, self._call.canceled, json.dumps(spec).encode())

        head, _, text = output.partition("\n")
        try:
            answer = json.loads(head)
        except ValueError:
            if status is None:
                raise DeadlineError(
                    f"timed out after {timeout:g} s without a response; the server may have received the request",
                    hint=_MORE_TIME,
                ) from None
            raise PlatformError(output or f"the request failed: its process exited with status {status}") from None

        if "error" in answer:
            raise PlatformError(answer["error"])
        if status:
            raise PlatformError(f"the response (status {answer['status']}) was cut off:\n{text}")
        return {**answer, "text": text, **({"timed_out": True} if status is None else {})}

    def ask_for_secret(self, name: str) -> dict[str, Any]:
        now = self._project.take_snapshot()
        if now.is_stored(name):
            return {"result": f"{name} is stored"}
        how = f"`{get_command_name()} {now.setter} {name}` in a terminal in the project directory"
        action = self._call.ask_user(f"The agent needs {name}. Run {how}, then accept.")
        if action is not None and self._project.take_snapshot().is_stored(name):
            return {"result": f"{name} is stored"}
        # Codex also answers "decline" when it runs unattended and has shown nothing
        if action == "decline" and not self._call.client.startswith("codex"):
            return {"result": f"the user declined to store {name}"}
        unseen = ", and the user may not have seen the question" if action in ("decline", "cancel") else ""
        return {"result": f"{name} is not stored yet{unseen}. Ask the user to run {how}."}
