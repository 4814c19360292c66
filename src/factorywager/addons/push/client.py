"""`HostClient`: runs a host's CLI, with values on standard input only, and masks them in its errors."""

import json
import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import PlatformError
from factorywager.flow import Deadline
from factorywager.matching.masked_forms import list_masked_forms
from factorywager.matching.masker import Masker, PurePythonFinder
from factorywager.model.settings import PREFIX
from factorywager.system.processes import Command, RunProcess, find_program

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.system.processes import ProcessResult

    from .hosts.host import Call, Host, Listing


_MAX_OUTPUT: Final = 16 << 20  # bytes
_MAX_MESSAGE: Final = 1500  # characters of a CLI's error or warning
# These change the format of a CLI's output, or make it log values.
_DROPPED_VARIABLES: Final = ("CLICOLOR_FORCE", "FORCE_COLOR", "GH_FORCE_TTY", "WRANGLER_LOG", f"{PREFIX}VAULT_")


class HostClient:
    """A host's CLI in one folder of a project.

    Args:
        tokens: the CLI's own credentials, if the project has them.
        timeout: seconds for each call.
        warn: gets each of the CLI's warnings.

    Attributes:
        directory: where the CLI runs.
        environment: what it gets, apart from `Host.environment`.
        is_old: whether `check_version` found it older than the host's minimum.

    Raises:
        PlatformError: the CLI is not installed.
    """

    def __init__(
        self, host: Host, root: str, tokens: Mapping[str, str], timeout: float, warn: Callable[[str], None]
    ) -> None:
        self._host = host
        self._timeout = timeout
        self._warn = warn
        self.directory = os.path.normpath(os.path.join(root, host.target.folder))
        inherited = {name: text for name, text in os.environ.items() if not name.startswith(_DROPPED_VARIABLES)}
        self.environment = {**inherited, **tokens, "NO_COLOR": "1", "PWD": self.directory}
        self._hidden = {name: os.fsencode(self.environment.get(name, "")) for name in host.tokens}
        self.is_old = False
        self._name = os.path.basename(host.programs[0])
        self._program = self._find_program(root)

    def check_version(self) -> Flow[None]:
        """Warn if the CLI may be older than the host's minimum. Its list of secrets shows whether a write worked."""
        if not self._host.minimum_version:
            return
        output = b""
        with suppress(PlatformError):  # the next call reports a CLI that does not work
            output = yield from self.run(self._host.version_call, "print its version", "")
        version = re.search(rb"(\d+)\.(\d+)\.(\d+)", output)
        self.is_old = version is not None and tuple(map(int, version.groups())) < self._host.minimum_version
        if version is None or self.is_old:
            minimum = ".".join(map(str, self._host.minimum_version))
            self._warn(f"fw expects {self._name} {minimum} or later; upgrade it if the push fails")

    def list_secrets(self) -> Flow[Listing | None]:
        """Return the host's secrets; ``None`` if it cannot list them."""
        arguments = self._host.build_list_call()
        if arguments is None:
            return None
        return (yield from self.read_json(arguments, "list the secrets", self._host.parse_listing))

    def read_json[T](self, arguments: Sequence[str], action: str, parse: Callable[[Any], T]) -> Flow[T]:
        """Run a call that prints JSON, and return what ``parse`` makes of that."""
        hint = f"check that {self._name} is logged in, and finds your project from {self.directory}"
        output = yield from self.run(arguments, action, hint)
        try:
            start = re.search(rb"^(?:[\[{]|null)", output, re.MULTILINE)  # wrangler may print a notice first
            document, _ = json.JSONDecoder().raw_decode(output[start.start() if start else 0 :].decode())
            return parse(document)
        except ValueError, KeyError, TypeError, AttributeError:
            raise PlatformError(
                f"fw cannot read what {self._name} printed when asked to {action}", hint=f"upgrade {self._name} and fw"
            ) from None

    def send(self, call: Call, values: Mapping[str, bytes | None]) -> Flow[None]:
        """Run a call that changes secrets."""
        self._hidden |= {name: values[name] or b"" for name in call.names}
        self._hidden["input"] = call.stdin or b""
        action = f"change {', '.join(call.names)}"
        yield from self.run(call.arguments, action, "fix the problem, then run the same command again", call.stdin)

    def run(self, arguments: Sequence[str], action: str, hint: str, stdin: bytes | None = None) -> Flow[bytes]:
        """Return the standard output of `run_process`."""
        return (yield from self.run_process(arguments, action, hint, stdin)).output

    def run_process(
        self, arguments: Sequence[str], action: str, hint: str, stdin: bytes | None = None
    ) -> Flow[ProcessResult]:
        """Run the CLI, pass on its warnings, and fail if it does.

        Args:
            action: completes "the CLI could not", in the error.
        """
        variables = {**self.environment, **self._host.environment}
        environment = {name: text for name, text in variables.items() if text is not None}
        command = Command([self._program, *arguments], environment, self.directory)
        deadline = Deadline(self._timeout)
        result: ProcessResult = yield RunProcess(command, deadline, stdin_data=stdin, max_output=_MAX_OUTPUT)
        message = self._report_warnings(result)
        if result.status:
            reason = f": {message}" if message else ""
            raise PlatformError(f"{self._name} could not {action} (exit status {result.status}){reason}", hint=hint)
        return result

    def _report_warnings(self, result: ProcessResult) -> str:
        """Pass on the CLI's warnings, and return the rest of its message."""
        if not result.status and not any(self._host.list_warnings(_remove_colors(result.errors))):
            return ""  # masking takes time for each value that was sent
        errors = self._mask_text(result.errors.encode())
        output = self._mask_text(result.output)
        for warning in list(self._host.list_warnings(errors)):
            errors = errors.replace(warning, "")
            output = output.replace(warning, "")
            self._warn(f"{self._name}: {_shorten_message(warning)}")
        return _shorten_message(errors.strip() or output)

    def _mask_text(self, text: bytes) -> str:
        masker = Masker(list_masked_forms(self._hidden), PurePythonFinder)
        text = b"".join([*masker.feed(text), *masker.end()])  # as a stream, since a long message ends inside a value
        for value in self._hidden.values():  # the masker ignores short values
            text = text.replace(value.strip(), b"***") if value.strip() else text
        return _remove_colors(text.decode(errors="replace"))

    def _find_program(self, root: str) -> str:
        """Search PATH, then the project's Node packages. npx is never used, since it may download a program."""
        name = self._host.programs[0]
        if os.path.basename(name) != name:
            return os.path.join(self.directory, name)
        folders = [self.environment.get("PATH", os.defpath), *_list_package_folders(self.directory, root)]
        for program in self._host.programs:
            with suppress(PlatformError):
                return find_program(program, {**self.environment, "PATH": os.pathsep.join(folders)})
        raise PlatformError(f"cannot run {name}: not found in PATH or node_modules/.bin", hint=f"install {name}")


def _remove_colors(text: str) -> str:
    return re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", text)


def _shorten_message(text: str) -> str:
    """Return one line with the start and the end of a message, since either may have the cause."""
    line = " ".join(text.split())
    if len(line) <= _MAX_MESSAGE:
        return line
    half = _MAX_MESSAGE // 2
    return f"{line[:half]} … {line[-half:]}"


def _list_package_folders(directory: str, root: str) -> Iterator[str]:
    while len(directory) >= len(root):
        yield os.path.join(directory, "node_modules", ".bin")
        if directory == (directory := os.path.dirname(directory)):
            return
