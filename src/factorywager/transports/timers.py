"""`Timer`: has the system run a command again and again: units of systemd, or text for other schedulers."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final, Literal, NamedTuple
from zlib import crc32

from ..errors import ArgumentValueError, LockedError, UnavailableError
from ..model.home import config_directory
from .files.private import make_public_directory
from .files.writing import rehearse_over, write_over
from .processes import python

KINDS: Final = ("systemd", "cron", "launchd", "task-scheduler")

# What a scheduler cannot carry: control characters, and bytes that are not UTF-8; for cmd.exe also its operators.
_UNWRITABLE: Final = re.compile(r"[\x00-\x1f\x7f\ud800-\udfff]")
_UNWRITABLE_FOR_CMD: Final = re.compile(r'[\x00-\x1f\x7f\ud800-\udfff"%&^|<>]')

# Without quotes, a directory lasts to the end of its line (systemd.exec(5)).
_SERVICE: Final = """\
[Unit]
Description={purpose}

[Service]
Type=oneshot
{environment}WorkingDirectory={directory}
ExecStart={command}
SuccessExitStatus={locked}
"""
_TIMER: Final = """\
[Unit]
Description={purpose}, {every}

[Timer]
OnCalendar={every}
RandomizedDelaySec=15min
Persistent=true

[Install]
WantedBy=timers.target
"""

_CRON: Final = {"hourly": "17 * * * *", "daily": "17 12 * * *"}  # noon: most computers are on
_SECONDS: Final = {"hourly": 3600, "daily": 86_400}


class Timer(NamedTuple):
    """A command of this program that a scheduler runs.

    Attributes:
        name: unique: each directory has its own.
        purpose: for a person who looks through the timers.
        directory: where it runs.
        words: of the command line, without the program.
        environment: a scheduler has none of the variables of the user's shell.

    .. versionadded:: 1.4
    """

    name: str
    purpose: str
    directory: str
    words: Sequence[str]
    environment: Mapping[str, str]
    every: Literal["hourly", "daily"] = "hourly"

    def install_units(self, *, dry_run: bool) -> Path:
        """Write systemd's units; the user's systemd reads them when the timer is started.

        Returns:
            The path of the timer.

        Raises:
            ArgumentValueError: a path or a setting has a character that a unit cannot hold.
            UnavailableError: the user has no home directory.
            AccessDeniedError, StorageFullError, PlatformError: they cannot be written.
        """
        self._require_writable("systemd")
        own = config_directory()
        if own is None:
            raise UnavailableError("there is no home directory for systemd's units", hint="set HOME")
        place = Path(own).parent / "systemd/user"
        purpose = _specified(self.purpose.replace("\\", "/"))  # a backslash at the end would continue the line
        units = {
            f"{self.name}.service": _SERVICE.format(
                purpose=purpose,
                directory=_spell_directory(self.directory),
                command=" ".join(map(_quoted, self._command)),
                environment="".join(f"Environment={_assigned(*each)}\n" for each in self.environment.items()),
                locked=LockedError.exit_status,  # the next time is early enough
            ),
            f"{self.name}.timer": _TIMER.format(purpose=purpose, every=self.every),
        }
        if not dry_run:
            make_public_directory(str(place))
        for name, text in units.items():
            path = place / name
            if dry_run:
                rehearse_over(str(path), makes_directories=True)
            else:
                write_over(str(path), os.fsencode(text), 0o644)
        return path

    def text_for(self, kind: str) -> str:
        """The text for another scheduler.

        Raises:
            ArgumentValueError: a path or a setting has a character that this scheduler cannot hold.
        """
        self._require_writable(kind)
        if kind == "cron":
            # the session bus is there, and cron does not pass on where
            runtime = {name: text for name, text in os.environ.items() if name == "XDG_RUNTIME_DIR"}
            environment = {**runtime, **self.environment}
            given = "".join(f"{name}={shlex.quote(text)} " for name, text in environment.items())
            line = f"cd {shlex.quote(self.directory)} && {given}{shlex.join(self._command)}"
            # Crons disagree on a backslash before another one or before %.  Each is within quotes, so put '' behind it.
            line = line.replace("\\", "\\''")
            return f"{_CRON[self.every]} {line}".replace("%", r"\%")  # crontab(5): a bare one ends the line
        if kind == "launchd":
            import plistlib

            agent = {
                "Label": self.name,
                "ProgramArguments": self._command,
                "WorkingDirectory": self.directory,
                "StartInterval": _SECONDS[self.every],
                "EnvironmentVariables": dict(self.environment),
            }
            return plistlib.dumps(agent).decode().rstrip()
        # Task Scheduler starts a task in a directory of its own, and `schtasks` cannot name another
        given = "".join(f'set "{name}={text}" && ' for name, text in self.environment.items())
        command = _double_backslashes(" ".join(f'"{word}"' for word in self._command))
        words = f'cmd /c {given}cd /d "{self.directory}" && {command}'
        escaped = _double_backslashes(words).replace('"', '\\"')
        return f'schtasks /create /sc {self.every} /tn {self.name} /tr "{escaped}"'

    def _require_writable(self, kind: str) -> None:
        unwritable = _UNWRITABLE_FOR_CMD if kind == "task-scheduler" else _UNWRITABLE
        texts = [("the directory", self.directory), *self.environment.items()]
        for what, text in (*texts, *(("the command", word) for word in self._command)):
            if (found := unwritable.search(text)) is not None:
                raise ArgumentValueError(
                    f"cannot write a {kind} timer: {what} contains {found[0]!a}",
                    hint="use a path or value without that character",
                )

    @property
    def _command(self) -> list[str]:
        return python("-m", "factorywager", *self.words)


def digest(*texts: str) -> str:
    """The end of a timer's name: the same for the same directory, and another for any other."""
    return f"{crc32(os.fsencode(os.pathsep.join(texts))):08x}"


def _specified(text: str) -> str:
    return text.replace("%", "%%")  # systemd.unit(5), "Specifiers"


def _spell_directory(path: str) -> str:
    """systemd strips trailing spaces, and joins the next line to one that ends with a backslash (systemd.syntax(7))."""
    return _specified(f"{path}/" if path.endswith((" ", "\\")) else path)


def _double_backslashes(text: str) -> str:
    """Windows programs read backslashes before a quote as escapes (CommandLineToArgvW)."""
    return re.sub(r'(\\+)"', r'\1\1"', text)


def _assigned(name: str, text: str) -> str:
    """A variable and its value, in which a ``$`` means itself (systemd.exec(5), "Environment=")."""
    escaped = text.replace("\\", "\\\\").replace('"', '\\"')
    return f'"{name}={_specified(escaped)}"'


def _quoted(word: str) -> str:
    """A word of a command line (systemd.service(5), "Command lines")."""
    escaped = word.replace("\\", "\\\\").replace('"', '\\"').replace("$", "$$")
    return f'"{_specified(escaped)}"'
