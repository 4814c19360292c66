"""Run an age plugin to encrypt or decrypt a file key (https://c2sp.org/age-plugin).

pyrage has a client too, but it runs the first match on ``PATH`` and cannot stop a plugin that hangs.
"""

import os
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import nullcontext, suppress
from typing import Final, Protocol

from factorywager.errors import AuthenticationError, LockedError, PlatformError, UnavailableError
from factorywager.flow import Deadline
from factorywager.flow.threads import start_daemon_thread
from factorywager.formats.age.file import MAX_HEADER_SIZE, encode_stanza
from factorywager.formats.age.keys import KEY_BYTES, Stanza, decode_base64
from factorywager.formats.age.plugins import PluginIdentity, PluginRecipient
from factorywager.model import Secret
from factorywager.model.settings import PREFIX

from .child import ChildProcess
from .processes import Command
from .trusted_programs import find_installed, find_recorded, list_trusted_directories

PLUGIN_TIMEOUT = 60.0  # seconds that a plugin may take, which includes waiting for a touch
UNATTENDED_TIMEOUT = 10.0
ATTEMPTS: Final = 3

_COLUMNS: Final = 64
_MAX_COMMANDS: Final = 100
_OK, _FAIL, _DONE = Stanza(("ok",), b""), Stanza(("fail",), b""), Stanza(("done",), b"")
_LOCKED_OUT: Final = re.compile(r"\b(b?locked|lockout)\b", re.IGNORECASE)


class PluginDialog(Protocol):
    """How a plugin prompts the user. See `protection.prompter.UserPrompter`."""

    @property
    def can_prompt(self) -> bool: ...
    def __enter__(self) -> object: ...
    def __exit__(self, *exception: object) -> None: ...
    def ask_secret(self, label: str) -> Secret: ...
    def ask_text(self, label: str) -> str: ...
    def confirm(self, question: str, yes: str, no: str) -> bool: ...
    def show_message(self, text: str) -> None: ...
    def show_notice(self, text: str) -> None: ...


class AgePlugin:
    """An age key and its plugin. It encrypts as a recipient, and also decrypts if the key is an identity.

    Args:
        dialog: ``None`` if nobody can be asked.
        recorded: the program's path at set-up. Without it, ``PATH`` is searched, except for the project's directories.
        pins: answers that have worked in this command, by question. New ones are added.

    Attributes:
        has_asked: whether the plugin asked for a PIN or showed a message, such as a request for a touch.

    Every method raises:
        UnavailableError: the plugin is not installed, crashed, hung, or reported an error.
        LockedError: it has a question, and nobody can be asked.
        CanceledError, DeadlineError: the user did not answer its question.
    """

    def __init__(
        self,
        key: PluginRecipient | PluginIdentity,
        dialog: PluginDialog | None,
        recorded: str | None = None,
        pins: dict[str, Secret] | None = None,
    ) -> None:
        self.name = f"age-plugin-{key.plugin}"
        self.has_asked = False
        self._key = key
        self._dialog = dialog if dialog is not None and dialog.can_prompt else None
        self._recorded = recorded
        self._pins = {} if pins is None else pins
        self._typed: dict[str, Secret] = {}

    def __str__(self) -> str:
        return str(self._key)

    def find_program(self) -> str:
        """Return the absolute path of the plugin."""
        path = find_installed(self.name) if self._recorded is None else find_recorded(self.name, self._recorded)
        if path is None:
            where = os.path.dirname(self._recorded) if self._recorded else "a directory on PATH, outside the project"
            raise UnavailableError.for_now(f"{self.name} is not installed", hint=f"install it in {where}")
        return path

    def wrap(self, key: bytes) -> list[Stanza]:
        """Encrypt a file key."""
        command = "add-recipient" if isinstance(self._key, PluginRecipient) else "add-identity"
        requests = [Stanza((command, self._key.text), b""), Stanza(("wrap-file-key",), key)]
        results, error = self._run("recipient-v1", requests, "recipient-stanza")
        if error is not None:
            raise _make_plugin_error(self.name, f"failed: {error}")
        if not results or not all(stanza.arguments for stanza in results):
            raise _make_plugin_error(self.name, "did not encrypt the key")
        return results

    def unwrap_any(self, stanzas: Sequence[Stanza]) -> bytes | None:
        """Return the file key, or ``None`` if no stanza is for this identity or its device was skipped.

        Raises:
            AuthenticationError: the PIN was rejected three times, or the device is locked out.
        """
        requests = [Stanza(("add-identity", self._key.text), b"")]
        requests += [Stanza(("recipient-stanza", "0", *stanza.arguments), stanza.body) for stanza in stanzas]
        with self._dialog or nullcontext():  # one turn at the terminal for all attempts
            return self._try_pins(requests)

    def _try_pins(self, requests: Sequence[Stanza]) -> bytes | None:
        attempts_left = ATTEMPTS
        while True:
            self._typed = {}
            results, error = self._run("identity-v1", requests, "file-key")
            if results:
                if len(results) > 1 or len(results[0].body) != KEY_BYTES:
                    raise _make_plugin_error(self.name, "sent an invalid key")
                self._pins.update(self._typed)
                return results[0].body

            self._pins.clear()
            if error is None:
                return None
            if not self._typed or self._dialog is None:
                raise _make_plugin_error(self.name, f"failed: {error}")

            attempts_left -= 1
            if not attempts_left or _LOCKED_OUT.search(error):
                raise AuthenticationError(
                    f"{self.name}: {error}", hint="check the PIN; a device locks itself after too many wrong ones"
                )
            self._dialog.show_message(f"{self.name}: {error}")

    def _run(self, mode: str, requests: Sequence[Stanza], wanted: str) -> tuple[list[Stanza], str | None]:
        """Return the results of the wanted kind, without their file index, and the plugin's first error."""
        environment = {name: text for name, text in os.environ.items() if not name.startswith(f"{PREFIX}VAULT_")}
        environment["PATH"] = os.pathsep.join(list_trusted_directories())
        program = self.find_program()
        command = Command([program, f"--age-plugin={mode}"], environment, os.path.dirname(program))

        results, errors = [], []
        timeout = PLUGIN_TIMEOUT if self._dialog else UNATTENDED_TIMEOUT
        with self._dialog or nullcontext(), _Connection(self.name, command, timeout, self._sanitize_text) as connection:
            connection.send(*requests, _DONE)
            for (kind, *arguments), body in connection.receive():
                if kind == wanted and arguments[:1] == ["0"]:
                    results.append(Stanza(tuple(arguments[1:]), body))
                    connection.send(_OK)
                elif kind == "error":
                    errors.append(self._sanitize_text(body) or "unknown error")
                    connection.send(_OK)
                else:
                    connection.send(self._answer(kind, arguments, self._sanitize_text(body)))

        return results, next(iter(errors), None)

    def _answer(self, kind: str, arguments: Sequence[str], text: str) -> Stanza:
        if kind not in ("msg", "confirm", "request-public", "request-secret"):
            return Stanza(("unsupported",), b"")

        self.has_asked = True
        if self._dialog is None:
            if kind == "msg":
                return _FAIL
            raise LockedError(
                f'{self.name} asks "{text}", but prompting is not possible',
                hint="run `fw` in the foreground of a terminal, with prompts enabled",
            )

        if kind == "msg":
            self._dialog.show_notice(text)
            return _OK
        if kind == "request-public":
            return Stanza(("ok",), self._dialog.ask_text(text).encode(errors="replace"))
        if kind == "request-secret":
            known = None if text in self._typed else self._pins.get(text)
            self._typed[text] = known or self._dialog.ask_secret(text or "PIN")
            return Stanza(("ok",), bytes(self._typed[text].bytes))

        try:
            yes, no, *_ = [*(self._sanitize_text(decode_base64(label)) for label in arguments), "Cancel"]
        except ValueError:
            raise _make_plugin_error(self.name, "sent an invalid question") from None
        return Stanza(("ok", "yes" if self._dialog.confirm(text, yes, no) else "no"), b"")

    def _sanitize_text(self, raw: bytes) -> str:
        """Return a plugin's text as one printable line, without the identity or a PIN."""
        text = re.sub(r"AGE-PLUGIN-[A-Z0-9._+-]+-1\w+", "(identity)", raw.decode(errors="replace"))
        for pin in self._typed.values():
            word = re.escape(bytes(pin.bytes).decode(errors="replace"))
            text = re.sub(rf"(?<!\w){word}(?!\w)", "***", text) if len(pin) > 3 else text
        return "".join(character if character.isprintable() else "?" for character in " ".join(text.split()))[:300]


class _Connection:
    """Exchanges stanzas with a running plugin. Prompts do not count against its time limit."""

    def __init__(self, name: str, command: Command, timeout: float, clean: Callable[[bytes], str]) -> None:
        self._name = name
        self._clean = clean
        try:
            self._child = ChildProcess(command, input_source="pipe", capture_stderr=True)
        except PlatformError as error:
            raise UnavailableError.for_now(error.message, hint=f"reinstall {self._name}") from None
        self._deadline = Deadline(timeout)
        self._unread = b""
        self._size = 0

    def __enter__(self) -> _Connection:
        return self

    def __exit__(self, *exception: object) -> None:
        self._child.stop()

    def send(self, *stanzas: Stanza) -> None:
        def write() -> None:
            with suppress(OSError, ValueError):  # it has exited, which `receive` reports
                self._child.write("".join(map(encode_stanza, stanzas)).encode())

        writer = start_daemon_thread(write, "age-plugin")  # a plugin that does not read must not block us
        writer.join(self._deadline.remaining())

    def receive(self) -> Iterator[Stanza]:
        """Yield the plugin's commands until it is done."""
        try:
            for _ in range(_MAX_COMMANDS):
                head, body = self._read_line(), ""
                if not re.fullmatch(r"->( [!-~]+)+", head):
                    break
                while len(line := self._read_line()) == _COLUMNS:
                    body += line
                stanza = Stanza(tuple(head.split()[1:]), decode_base64(body + line))
                if stanza == _DONE:
                    return
                yield stanza
        except ValueError:
            pass
        raise _make_plugin_error(self._name, "sent an invalid reply")

    def _read_line(self) -> str:
        chunk = memoryview(bytearray(1 << 12))
        while b"\n" not in self._unread:
            size = self._child.read(chunk, self._deadline)
            if size is None:
                raise _make_plugin_error(self._name, f"did not respond within {self._deadline.seconds:g} s")
            if not size:
                reason = self._clean(self._child.error_line.encode())
                raise _make_plugin_error(self._name, f"failed: {reason}" if reason else "exited unexpectedly")
            self._unread += chunk[:size]
            self._size += size
            if self._size > MAX_HEADER_SIZE:
                raise ValueError("too long")
        line, _, self._unread = self._unread.partition(b"\n")
        return line.removesuffix(b"\r").decode()


def _make_plugin_error(name: str, what: str) -> UnavailableError:
    return UnavailableError.for_now(
        f"{name} {what}", hint="check that the device is connected, and that the key works with `age`"
    )
