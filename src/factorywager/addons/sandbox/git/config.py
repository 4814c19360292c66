"""Reads, compares and edits git's configuration files. Git itself parses them, and only ever gets a copy."""

import os
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from shlex import join, quote
from typing import Final

from factorywager.errors import PlatformError
from factorywager.flow import Deadline
from factorywager.formats.classification import find_suspicion
from factorywager.model.plurals import format_count
from factorywager.system.processes import Command, ProcessResult, RunProcess, find_program

GitSettings = dict[str, list[str]]  # the values of each key; in a set of changes, none means that the key is removed

_SYSTEM_PATH: Final = "/usr/bin:/bin:/usr/local/bin"
_ISOLATED: Final = {"GIT_DIR": os.devnull, "GIT_CONFIG_NOSYSTEM": "1", "GIT_CONFIG_GLOBAL": os.devnull}
_OFFLINE: Final = {"GIT_NO_LAZY_FETCH": "1", "GIT_ALLOW_PROTOCOL": "none"}  # a partial clone would run ssh
_TIMEOUT: Final = 30.0


@cache
def find_git(root: str) -> str | None:
    """Return a git executable that a command which can write to `root` has not planted, if there is one."""
    places = [folder for folder in os.get_exec_path() if not f"{os.path.realpath(folder)}/".startswith(f"{root}/")]
    try:
        return os.path.realpath(find_program("git", {"PATH": ":".join([_SYSTEM_PATH, *places])}))
    except PlatformError:
        return None


class GitRunner:
    """Runs one git executable."""

    def __init__(self, program: str) -> None:
        self._program = program

    def run(
        self, *words: str, directory: str, environment: Mapping[str, str], given: bytes | None = None
    ) -> ProcessResult:
        command = Command([self._program, "-c", "core.fsmonitor=false", *words], {**environment, **_OFFLINE}, directory)
        return RunProcess(command, Deadline(_TIMEOUT), stdin_data=given, max_output=1 << 28).perform()

    def parse_config(self, data: bytes | None) -> GitSettings | None:
        """Return a file's settings without following its includes, or ``None`` if it is invalid."""
        if not data:
            return None if data is None else {}
        words = ("config", "--file", "-", "--no-includes", "--null", "--list")
        done = self.run(*words, directory="/", environment=_ISOLATED, given=data)
        return None if done.status else group_settings(os.fsdecode(done.output).split("\0")[:-1])

    def edit_config(self, data: bytes, changes: GitSettings) -> bytes:
        """Return a file with these changes, and with its comments.

        Raises:
            PlatformError: git did not make them.
        """
        if not changes:
            return data
        with tempfile.TemporaryDirectory(prefix="factorywager-") as directory:
            with open(path := f"{directory}/config", "wb") as file:
                file.write(data)
            for key, values in changes.items():
                for words in _list_edits(key, values):
                    self.run("config", "--file", path, *words, directory="/", environment=_ISOLATED)
            with open(path, "rb") as file:
                data = file.read()
        edited = self.parse_config(data)
        if edited is None or any(edited.get(key, []) != values for key, values in changes.items()):
            raise PlatformError("git could not edit its configuration")
        return data


def group_settings(lines: Iterable[str]) -> GitSettings:
    """Return the settings in the entries of ``git config --null --list``."""
    config: GitSettings = {}
    for line in lines:
        key, has_value, value = line.partition("\n")
        config.setdefault(key, []).append(value if has_value else "true")
    return config


def list_changes(before: GitSettings, after: GitSettings) -> GitSettings:
    """Return the keys that differ, with their new values."""
    return {key: after.get(key, []) for key in {**before, **after} if before.get(key, []) != after.get(key, [])}


def format_config(config: GitSettings) -> bytes:
    """Return a file with these settings (git-config(1), "Syntax")."""
    lines = []
    for key, values in config.items():
        section, _, rest = key.partition(".")
        subsection, dot, name = rest.rpartition(".")
        header = f"[{section} {_quote_text(subsection)}]" if dot else f"[{section}]"
        lines += [f"{header}\n\t{name} = {_quote_text(value)}\n" for value in values]
    return os.fsencode("".join(lines))


def format_commands(changes: GitSettings, *options: str) -> str:
    """Return the shell command that makes these changes. A value that looks like a secret is replaced by VALUE."""
    commands = []
    for key, values in changes.items():
        shown = ["VALUE" if find_suspicion(key, value) else value for value in values]
        commands += [f"git config {join([*options, *words])}" for words in _list_edits(key, shown)]
    return " && ".join(commands)


def format_path(path: str) -> str:
    """Return a path for a shell command, relative if it is below the current directory."""
    try:
        relative = os.path.relpath(path)
    except OSError:  # the command has removed the current directory
        return quote(path)
    return quote(path if relative.startswith(("..", "-")) else relative)


def format_paths(paths: Sequence[str]) -> str:
    return ", ".join(map(format_path, paths[:5])) + (
        f" and {format_count(len(paths) - 5, 'more file')}" if paths[5:] else ""
    )


def _list_edits(key: str, values: list[str]) -> list[list[str]]:
    name = ["--", key] if key.startswith("-") else [key]
    if not values:
        return [["--unset-all", *name]]
    return [["--add" if number else "--replace-all", *name, value] for number, value in enumerate(values)]


def _quote_text(text: str) -> str:
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'
