"""`HostClient`: runs a host's CLI, with values on standard input only, and masks them in its errors."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ...errors import PlatformError
from ...flow import Deadline
from ...matching.masked_forms import list_masked_forms
from ...matching.masker import Masker, PurePythonFinder
from ...model.settings import PREFIX
from ...system.processes import Command, RunProcess, find_program

if TYPE_CHECKING:
    from ...flow import Flow
    from ...system.processes import ProcessResult
    from .hosts import Call, Host, Listing

_MAX_OUTPUT: Final = 16 << 20  # bytes
_MAX_MESSAGE: Final = 600  # characters of a CLI's error
# These change the format of a CLI's output, or make it log values.
_DROPPED_VARIABLES: Final = ("CLICOLOR_FORCE", "FORCE_COLOR", "GH_FORCE_TTY", "WRANGLER_LOG", f"{PREFIX}VAULT_")


class HostClient:
    """A host's CLI in one folder of a project.

    Args:
        tokens: the CLI's own credentials, if the project has them.
        timeout: seconds for each call.

    Raises:
        PlatformError: the CLI is not installed.
    """

    def __init__(self, host: Host, root: str, tokens: Mapping[str, str], timeout: float) -> None:
        self._host, self._timeout = host, timeout
        self._directory = os.path.normpath(os.path.join(root, host.target.folder))
        inherited = {name: text for name, text in os.environ.items() if not name.startswith(_DROPPED_VARIABLES)}
        self._environment = {**inherited, **tokens, "NO_COLOR": "1", "PWD": self._directory}
        self._hidden = {name: os.fsencode(self._environment.get(name, "")) for name in host.tokens}
        self._name = os.path.basename(host.programs[0])
        self._program = self._find_program(root)

    def list_secrets(self) -> Flow[Listing | None]:
        """Return the host's secrets; ``None`` if it cannot list them."""
        if (arguments := self._host.build_list_call()) is None:
            return None
        hint = f"check that {self._name} is logged in, and finds your project from {self._directory}"
        output = yield from self._run(arguments, None, "list the secrets", hint)
        try:
            start = re.search(rb"^(?:[\[{]|null)", output, re.MULTILINE)  # wrangler may print a notice first
            document, _ = json.JSONDecoder().raw_decode(output[start.start() if start else 0 :].decode())
            return self._host.parse_listing(document)
        except (ValueError, KeyError, TypeError, AttributeError):
            raise PlatformError(
                f"{self._name} printed a list of secrets that fw cannot read", hint=f"upgrade {self._name} and fw"
            ) from None

    def send(self, call: Call, values: Mapping[str, bytes | None]) -> Flow[None]:
        """Run a call that changes secrets."""
        self._hidden |= {name: values[name] or b"" for name in call.names}
        self._hidden["input"] = call.stdin or b""
        action = f"change {', '.join(call.names)}"
        yield from self._run(call.arguments, call.stdin, action, "fix the problem, then run the same command again")

    def _run(self, arguments: Sequence[str], stdin: bytes | None, action: str, hint: str) -> Flow[bytes]:
        command = Command([self._program, *arguments], self._environment, self._directory)
        deadline = Deadline(self._timeout)
        result: ProcessResult = yield RunProcess(command, deadline, stdin_data=stdin, max_output=_MAX_OUTPUT)
        if result.status:
            message = self._mask_message(result.errors.encode() if result.errors.strip() else result.output)
            reason = f": {message}" if message else ""
            raise PlatformError(f"{self._name} could not {action} (exit status {result.status}){reason}", hint=hint)
        return result.output

    def _mask_message(self, text: bytes) -> str:
        masker = Masker(list_masked_forms(self._hidden), PurePythonFinder)
        text = b"".join([*masker.feed(text), *masker.end()])  # as a stream, since a long message ends inside a value
        for value in self._hidden.values():  # the masker ignores short values
            text = text.replace(value.strip(), b"***") if value.strip() else text
        plain = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", text.decode(errors="replace"))
        return " ".join(plain.split())[:_MAX_MESSAGE]

    def _find_program(self, root: str) -> str:
        """Search PATH, then the project's Node packages. npx is never used, since it may download a program."""
        name = self._host.programs[0]
        if os.path.basename(name) != name:
            return os.path.join(self._directory, name)
        folders = [self._environment.get("PATH", os.defpath), *_list_package_folders(self._directory, root)]
        for program in self._host.programs:
            with suppress(PlatformError):
                return find_program(program, {**self._environment, "PATH": os.pathsep.join(folders)})
        raise PlatformError(f"cannot run {name}: not found in PATH or node_modules/.bin", hint=f"install {name}")


def _list_package_folders(directory: str, root: str) -> Iterator[str]:
    while len(directory) >= len(root):
        yield os.path.join(directory, "node_modules", ".bin")
        if directory == (directory := os.path.dirname(directory)):
            return
