"""`ProjectCopy`: one row's project, in plaintext or under some version of `fw`. An action means the same in each."""

import json
import os
import re
import subprocess
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from harness.command_line import CommandLine
from harness.loaders import Probe, Values
from migration.frameworks.cases import BASE, NAMES, Case
from migration.frameworks.comparison import Comparison
from migration.frameworks.rows import Row

PRINTENV = "printenv"  # a command that starts without the tool

_SECRET_NAME = re.compile("TOKEN|PASSWORD|SECRET")
_MESSAGE = re.compile(r"(?m)^(?:warning|error): .*(?:\n[ \t]+\S.*)*")


class Cell(NamedTuple):
    """One variable, as one command gets it after one step."""

    step: str
    command: str
    name: str


class Result(NamedTuple):
    """What the app got.

    Attributes:
        failure: the end of its output, if it did not start.
        messages: the warnings and errors of `fw` in this step.
        start_messages: those of this start alone.
        start: the same number for all cells that one start shows.
    """

    value: str | None
    failure: str = ""
    messages: str = ""
    start_messages: str = ""
    start: int = 0


class ProjectCopy(Comparison):
    """A project that goes through later steps.

    Args:
        program: the words that start `fw`; none for plaintext.
        wanted: if given, a command starts only if it shows one of these cells.
        earlier_starts: results in plaintext, which depend only on the files and the variables.
    """

    def __init__(
        self,
        directory: Path,
        row: Row,
        case: Case,
        program: Sequence[str],
        wanted: Collection[Cell] | None,
        earlier_starts: dict[str, Values],
    ) -> None:
        self.program = list(program)
        self.results: dict[Cell, Result] = {}
        self._wanted = wanted
        self._earlier_starts = earlier_starts
        self._stand_ins: dict[str, str] = {}
        self._import_messages = ""
        self._step_messages = ""
        self._starts = 0
        self._profile = ["--profile", "production"] if row.base == ".env.production" else []

        directory.mkdir(parents=True)
        command = CommandLine(directory)
        command.env |= _make_home(directory / "home")
        command.env.pop("PYTHONDONTWRITEBYTECODE", None)  # a release would be compiled at each start
        command.env["NODE_COMPILE_CACHE"] = str(directory.parents[1] / "compiled")
        super().__init__(command, row, case)

    def run(self, *arguments, **options) -> subprocess.CompletedProcess[bytes]:
        done = super().run(*arguments, **options)
        for message in _MESSAGE.findall(done.stderr.decode(errors="replace")):
            self._step_messages += " ".join(message.split()) + "\n"
        return done

    def fw(self, *words: str, stdin: str = "", program: Sequence[str] = ()) -> None:
        if self.program:
            self.run([*(program or self.program), *words], {}, stdin)

    def import_files(self, *paths: str, program: Sequence[str] = ()) -> None:
        self.fw("import", *(paths or ([] if self.row.base == BASE else [self.row.base])), program=program)
        assert not self.program or (self.folder / "factorywager.toml").exists(), self._step_messages
        # Its other warnings list every secret, and would excuse any later difference.
        self._import_messages += "".join(re.findall(r".* stays? in .*\n", self._step_messages))
        self._step_messages = ""

    def set_secret(self, name: str, value: str, *options: str) -> None:
        """`fw set`. Loaders differ in their quotes, so a simple text stands in for the value in plaintext."""
        if self.program:
            self.fw("set", name, *(options or self._profile), stdin=value)
            return
        if name not in self.read_base():
            self.type_value(name, f"StandIn{len(self._stand_ins)}x")
        self.stand_in(self.read_base()[name], value)

    def stand_in(self, text: str, value: str) -> str:
        """Count a text as this value, wherever the app gets it."""
        self._stand_ins[text] = value
        return text

    def type_value(self, name: str, value: str) -> None:
        """Give a variable a value in the main file, as ``echo >>`` does after an import."""
        path = self.folder / self.row.base
        text = path.read_text()
        if not self.program and name in self.read_base():
            path.write_text(re.sub(rf"(?m)^{name}=.*", f"{name}={value}", text))
        else:
            path.write_text(f"{text}{name}={value}\n")

    def clone(self, values: Mapping[str, str]) -> None:
        """Go on as a teammate, who has another home, a fresh clone, and these secrets."""
        if not self.program:
            return
        base_lines = self.read_base()
        kept = [name for name, value in values.items() if base_lines.get(name) == value]

        self._enter_clone(_make_home(self.root.parent / "teammate/home"), "teammate")
        for name, value in values.items():
            if name not in kept:
                self.fw("setup", name, *self._profile, stdin=value)
        path = self.folder / self.row.base
        for name in kept:
            path.write_text(path.read_text().replace(f"{name}=\n", f"{name}={values[name]}\n"))

    def deploy(self, lines: Mapping[str, str], shared: Mapping[str, Sequence[str]]) -> None:
        """Go on as a server: a member of the team, whose clone nobody has set up.

        Args:
            lines: in plaintext, the server's only dotenv file.
            shared: by profile, the secrets that the team has.
        """
        if not self.program:
            for path in self._read_files(self.folder).keys() - {".envrc"}:
                (self.folder / path).unlink()
            (self.folder / BASE).write_text("".join(f"{name}={value}\n" for name, value in lines.items()))
            return

        home = _make_home(self.root.parent / "server/home")
        key = self._start_fw("team", "key", env=home).strip()
        self._start_fw("team", "init", "author")
        self._start_fw("team", "add", "server", key)
        # The import may leave a secret in its file. The server then gets that one from its environment.
        texts = "".join(self._read_files(self.folder).values())
        kept = {name for (_, name), secret in self.secrets.items() if secret in texts}
        for profile, names in shared.items():
            if moved := [name for name in names if name not in kept]:
                self._start_fw("team", "push", *moved, "--profile", profile)
        self._enter_clone(home | {name: lines[name] for name in kept & lines.keys()}, "server")
        self._step_messages = ""

    def _start_fw(self, *words: str, env: Mapping[str, str] | None = None) -> str:
        return self.start([*self.program, *words], dict(env or {})).decode()

    def _enter_clone(self, home: Mapping[str, str], user: str) -> None:
        clone = self.root.parent / user / "shop"
        self.command.git("add .")
        self.command.git("commit -qm Import")
        self.command.git("clone -q .", str(clone))
        self.root, self.folder = clone, clone / self.folder.relative_to(self.root)
        self.env |= {**home, "MISE_TRUSTED_CONFIG_PATHS": str(clone)}
        self._allow_direnv()

    def add_app(self, folder: str) -> None:
        """Put the row's files into another folder of the workspace, and work there from now on."""
        self.folder = self.root / folder
        for path, text in self.row.files.items():
            self.write(f"{folder}/{path}", re.sub(r'"(api|shop)"', f'"{self.folder.name}"', text))
        self._allow_direnv()

    @contextmanager
    def work_in(self, folder: str) -> Iterator[None]:
        before, self.folder = self.folder, self.root / folder
        yield
        self.folder = before

    def undo(self, step: str) -> None:
        self.fw("import", "--undo")
        files = json.dumps(self._read_files(self.folder))
        self.results[Cell(step, "import --undo", "files")] = Result(files, messages=self._step_messages)

    def look(
        self,
        steps: Mapping[str, str],
        *options: str,
        env: Mapping[str, str] | None = None,
        commands: Sequence[str | Probe] | None = None,
        mode: str = "development",
        from_root: bool = False,
        script: str | None = None,
    ) -> None:
        """Start each command once, and record what the app gets.

        Args:
            steps: for each variable, the step that it shows.
            options: those of `fw run`.
            commands: by default, the row's.
            mode: the one that a probe runs in.
            from_root: whether `fw run` starts at the root of the workspace.
            script: a shell script that starts each command.
        """
        run = [*self.program, "run", *options, "--"] if self.program else []
        if run and from_root:
            run = ["env", "-C", str(self.root), *run, "env", "-C", os.path.relpath(self.folder, self.root)]
        if script is not None:
            run += ["sh", script]

        own_env, self.env = self.env, {**self.env, **(env or {})}
        results = {}
        for command in self.row.commands if commands is None else commands:
            names = [name for name in steps if command != PRINTENV or _SECRET_NAME.search(name)]
            cells = [Cell(steps[name], _label(command), name) for name in names]
            self._starts += 1
            if self._wanted is not None and not any(cell in self._wanted for cell in cells):
                continue

            earlier_messages = self._step_messages
            try:
                values = self._read_app(command, run, mode, env)
                found = {cell: Result(self._replace_stand_ins(values[cell.name])) for cell in cells}
            except (AssertionError, ValueError, subprocess.TimeoutExpired) as error:
                found = dict.fromkeys(cells, Result(None, str(error)[-600:] or "no output"))
            messages = self._step_messages.removeprefix(earlier_messages)
            for cell, result in found.items():
                results[cell] = result._replace(start_messages=messages, start=self._starts)

        for cell, result in results.items():
            self.results[cell] = result._replace(messages=self._import_messages + self._step_messages)
        self.env, self._step_messages = own_env, ""

    def read_base(self) -> dict[str, str]:
        return dict(re.findall(r"(?m)^(\w+)=(.*)", (self.folder / self.row.base).read_text()))

    def _read_app(self, command: str | Probe, run: list[str], mode: str, env: Mapping[str, str] | None) -> Values:
        if command == PRINTENV:
            lines = self.start([*run, PRINTENV], {}).decode().splitlines()
            printed = dict(line.split("=", 1) for line in lines if "=" in line)
            return {**dict.fromkeys(NAMES), **({} if run else self.read_base()), **printed}

        if isinstance(command, str):  # Nx names the app
            command = re.sub(r" api$", " web", command) if self.folder.name == "web" else command
        if self.program:
            return self.read(command, run, mode)
        key = repr(
            (command, run, mode, env, self.folder.name, self._read_files(self.folder), self._read_files(self.root))
        )
        if key not in self._earlier_starts:
            self._earlier_starts[key] = self.read(command, run, mode)
        return self._earlier_starts[key]

    def _replace_stand_ins(self, value: str | None) -> str | None:
        if value is None:
            return None
        value = str(value)  # Dynaconf makes a number of a port
        for text, real in self._stand_ins.items():
            value = value.replace(text, real)
        return value

    def _allow_direnv(self) -> None:
        if ".envrc" in self.row.files:
            self.start(["direnv", "allow"], {})

    @staticmethod
    def _read_files(folder: Path) -> dict[str, str]:
        paths = [path for pattern in (".env*", ".dev.vars*", "factorywager.toml") for path in folder.glob(pattern)]
        return {path.name: path.read_bytes().decode() for path in sorted(paths)}


def _label(command: str | Probe) -> str:
    return command.words.split("}")[-1].strip() or command.row if isinstance(command, Probe) else command


def _make_home(home: Path) -> dict[str, str]:
    """Return the variables of a new user. No daemon runs, because it would serve one version's code to another."""
    (home / "run").mkdir(0o700, parents=True)
    folders = {"HOME": "", "FACTORYWAGER_HOME": "factorywager", "XDG_RUNTIME_DIR": "run"}
    folders |= {f"XDG_{kind.upper()}_HOME": kind for kind in ("config", "data", "state", "cache")}
    return {"FACTORYWAGER_READY": "0", **{name: str(home / folder) for name, folder in folders.items()}}
