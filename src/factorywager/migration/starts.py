"""`starts`: the lines to change so that a folder's programs get the values that have left its `.env` file."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import zip_longest
from shlex import split
from typing import Final

from ..model.named_tuple import NamedTuple
from ..project.needs.env_reads.languages import is_compose
from ..transports.files.reading import read_found
from .starting import files, passing
from .starting.shell_lines import started
from .unparsed import without_secrets

_LONGEST: Final = 1 << 20  # bytes; no file written by hand has more
_USUAL: Final = re.compile(r"\.env(?:\.local|\.development(?:\.local)?)?")  # the files that programs read by default
_MANAGERS: Final = {"pnpm-lock.yaml": "pnpm", "yarn.lock": "yarn", "bun.lock": "bun run", "bun.lockb": "bun run"}
# A program that mentions none of these, and loads no other file of the project, reads no variable.
_MENTIONS: Final = re.compile(r"(?i)env|config|settings|\b(?:from|import|require)\s*\(?\s*['\"]\.|\n\s*from\s")

_INCLUDE: Final = r"(?m)^ *[-s]?include\s(?:.*\s)?(?:\./)?{file}(?=\s|$)"  # make takes its lines for variables

_DIRENV: Final = re.compile(
    r"(?m)^[ \t]*(?:dotenv(?:_if_exists)?|source_env|source|\.)(?:[ \t]+(?P<path>[^\s#;]+))?[ \t]*(?:#.*)?$"
)

_CONTAINER: Final = re.compile(r"\A(?:docker|podman)\s+(?:container\s+)?run\s(?:.*?\s)??(?=--env-file[=\s])", re.DOTALL)
# Laravel's server gets few variables unless this option stops it from watching `.env` (`ServeCommand`).
_LARAVEL: Final = re.compile(r"\bartisan\s+serve\b(?!.*--no-reload)")


class Start(NamedTuple):
    """A line to change.

    Attributes:
        file: its path from the current directory.
        within: the service or the configuration that it belongs to; ``None`` if there is none.
        line: the whole line, as it has to be, with ``…`` in the place of each secret.
    """

    file: str
    within: str | None
    line: str


class Starts(NamedTuple):
    """The changes that a folder needs.

    Attributes:
        commands: the commands that start the programs, without `factorywager run`.
        lines: those that start them.
    """

    commands: Sequence[str] = ()
    lines: Sequence[Start] = ()


def starts(path: str, variables: Sequence[str], before: str) -> Starts:
    """Look through the folder of a file of variables.  Files that cannot be read are ignored.

    Args:
        path: the file's, absolute.
        variables: those whose values have left it.
        before: the words that give a program the values: ``factorywager run --``.
    """
    folder, file = os.path.split(path)
    found = _Folder(folder, file, variables, before)
    of_files: dict[str, list[Start]] = {}
    for each in dict.fromkeys(
        [*found.scripts(), *found.composed(), *found.contained(), *found.launched(), *found.passed(), *found.loaded()]
    ):
        of_files.setdefault(each.file, []).append(each)
    # the first of each file before the second of any, as users may see only a few
    lines = [each for several in zip_longest(*of_files.values()) for each in several if each is not None]
    return Starts(list(dict.fromkeys(found.commands())), lines)


class _Folder:
    def __init__(self, folder: str, file: str, variables: Sequence[str], before: str) -> None:
        self._folder = folder
        self._file = file
        self._is_usual = _USUAL.fullmatch(file) is not None
        self._variables = variables
        self._before = before

    def scripts(self) -> Iterator[Start]:
        """Lines of shells."""
        for name in files.FILES:
            for line in self._lines(name):
                program = started(line.command)
                if program is None or not self._reads(line.command, program.script):
                    continue
                rest = self._passing(line.command[program.at :])
                new = line.written(f"{line.command[: program.at]}{self._before} {rest}")
                yield self._start(name, None, next(each for each in new.splitlines() if self._before in each))

    def composed(self) -> Iterator[Start]:
        """Services whose containers get the file."""
        for name in self._compose_files():
            text = self._text(name)
            services: dict[tuple[tuple[str, ...], bool | None], list[str]] = {}
            try:
                for service in files.composed(text):
                    if any(os.path.normpath(each) == self._file for each in service.files):
                        missing = tuple(each for each in self._variables if each not in service.environment)
                        services.setdefault((missing, service.is_list), []).append(service.name)
            except (ValueError, RecursionError):
                if "env_file" in text and self._file in text:
                    line = (
                        f"list {', '.join(self._variables)} under environment: of each service that reads {self._file}"
                    )
                    yield self._start(name, None, line)
            for (missing, is_list), own in services.items():
                if missing:
                    yield self._start(name, ", ".join(own), _environment(missing, is_list))

    def contained(self) -> Iterator[Start]:
        """The container that an editor starts."""
        for name in (os.path.join(".devcontainer", "devcontainer.json"), ".devcontainer.json"):
            with suppress(ValueError, RecursionError):
                if (line := files.contained(self._text(name) or "{}", self._file, self._variables)) is not None:
                    yield self._start(name, None, line)

    def launched(self) -> Iterator[Start]:
        """Programs under VS Code's debugger."""
        name = os.path.join(".vscode", "launch.json")
        try:
            for within, line in files.launched(self._text(name) or "{}", self._file, split(self._before)):
                yield self._start(name, within, line)
        except (ValueError, RecursionError):
            return

    def loaded(self) -> Iterator[Start]:
        """The shells in which direnv loads the file."""
        text = self._text(".envrc")
        paths = [os.path.normpath((found["path"] or ".env").strip("\"'")) for found in _DIRENV.finditer(text)]
        if self._file in paths and "factorywager" not in text and "--env-file" not in self._before:
            export = self._before.replace("factorywager run", "factorywager export --secrets").removesuffix(" --")
            yield self._start(".envrc", None, f'eval "$({export})"')

    def passed(self) -> Iterator[Start]:
        """Tasks of tools that pass on only the variables that they name."""
        commands = [
            line.command for name in files.FILES for line in self._lines(name) if "env-mode" not in line.command
        ]
        for name, tool in passing.FILES.items():
            text = self._text(name)
            if text and any(re.search(rf"(?<![\w.-]){tool}(?![\w.-])", each) for each in commands):
                with suppress(ValueError, RecursionError):
                    needed = passing.passing(name, text, self._variables)
                    if needed is not None:
                        yield self._start(name, needed.section, needed.line)

    def commands(self) -> Iterator[str]:
        """The commands that the user types, as far as the folder's files show them."""
        if not self._is_usual:
            return
        manager = next((each for lock, each in _MANAGERS.items() if self._is_there(lock)), "npm run")
        script = next((name for name in ("start", "dev") if self._has_script(name)), None)
        if script is not None:
            yield "npm start" if (manager, script) == ("npm run", "start") else f"{manager} {script}"
        if self._is_there("manage.py"):
            yield "python manage.py runserver"
        if self._is_there("artisan"):
            yield "php artisan serve --no-reload"
        if any(re.search(_INCLUDE.format(file=re.escape(self._file)), self._text(name)) for name in files.MAKEFILES):
            yield "make"
        if any(self._compose_files()):
            yield "docker compose up"
        if any(self.contained()):
            yield "code ."

    # --- within -------------------------------------------------------------------------------

    def _start(self, name: str, within: str | None, line: str) -> Start:
        return Start(os.path.relpath(os.path.join(self._folder, name)), within, without_secrets(line.strip()))

    def _reads(self, command: str, script: str | None) -> bool:
        """Whether a program may read the file: by its name, or because its source code mentions an environment."""
        if re.search(rf"(?<![\w.-]){re.escape(self._file)}(?![\w.-])", command):
            return True
        text = self._text(script) if script else ""
        return self._is_usual and (not text or _MENTIONS.search(text) is not None)

    def _passing(self, command: str) -> str:
        """The same command; a container gets only the variables that it names."""
        command = _LARAVEL.sub(lambda found: f"{found[0]} --no-reload", command, count=1)
        names = "".join(f"-e {each} " for each in self._variables)
        return _CONTAINER.sub(lambda found: f"{found[0]}{names}", command, count=1)

    def _lines(self, name: str) -> Sequence[files.StartingLine]:
        try:
            return list(files.starting_lines(name, text)) if (text := self._text(name)) else []
        except (ValueError, RecursionError):
            return []  # its own tool reports it

    def _has_script(self, name: str) -> bool:
        return any(line.written("").startswith(f'"{name}":') for line in self._lines("package.json"))

    def _compose_files(self) -> list[str]:
        try:
            return sorted(filter(is_compose, os.listdir(self._folder)))
        except OSError:
            return []

    def _is_there(self, name: str) -> bool:
        return os.path.exists(os.path.join(self._folder, name))

    def _text(self, name: str) -> str:
        """A file's text; empty if it cannot be read."""
        try:
            raw = read_found(os.path.join(self._folder, name), _LONGEST + 1)
        except (OSError, ValueError):  # ValueError: a null character in its name
            return ""
        return "" if len(raw) > _LONGEST else raw.decode("utf-8", "replace").removeprefix("\ufeff")


def _environment(missing: Sequence[str], is_list: bool | None) -> str:
    if is_list is None:
        return f"environment: [{', '.join(missing)}]"
    return f"under environment: {', '.join(f'- {each}' if is_list else f'{each}:' for each in missing)}"
