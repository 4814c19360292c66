"""`Project`: a small repository in which a real loader runs before `fw import`, and under `fw run` after it."""

import os
import subprocess
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from .command_line import CommandLine
from .loaders import Probe, Values, build_environment, parse_output

LEFT_IN_FILE = 20  # the exit status of an import that could not move every secret


def make_secret(name: str) -> str:
    """An example value that occurs nowhere else, made of characters that no loader treats specially."""
    return f"Zq{name.encode().hex()[:40]}x7Kp2Vw9"


class Project:
    """The files of a project, in the folder of a command line.

    Attributes:
        names: the variables that are compared.
    """

    def __init__(self, command: CommandLine, files: Mapping[str, str], names: Iterable[str]) -> None:
        self.command = command
        self.root = command.directory
        self.names = list(names)
        self._recorded: list[tuple[Probe, str, Mapping[str, str], Values]] = []
        command.env.pop("NODE_OPTIONS", None)
        for name in self.names:
            command.env.pop(name, None)
        command.git("init -q")
        for path, text in {".gitignore": ".env*\nnode_modules\n", **files}.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).write_text(text)

    def start(self, words: Sequence[str], env: Mapping[str, str], *, through_fw: bool) -> bytes:
        """The output of a command that must succeed."""
        env = {**build_environment(), **env}
        if through_fw:
            return self.command.fw("run --", *words, env=env).out
        done = subprocess.run(
            words,
            cwd=self.command.directory,
            env={**self.command.env, **env},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=120,
            check=False,
        )
        assert done.returncode == 0, (done.stdout + done.stderr).decode()
        return done.stdout

    def read(self, probe: Probe, env: Mapping[str, str] | None = None, *, through_fw: bool) -> Values:
        """The variables that a loader gives its program."""
        words = probe.build_command(self.command.directory, self.names)
        return parse_output(self.start(words, env or {}, through_fw=through_fw), self.names)

    def record(self, probe: Probe, situations: Mapping[str, Mapping[str, str]]) -> dict[str, Values]:
        """The variables without `fw run`, for several environments of the caller; `find_differences` repeats these."""
        seen = {name: self.read(probe, env, through_fw=False) for name, env in situations.items()}
        self._recorded += [(probe, name, situations[name], values) for name, values in seen.items()]
        return seen

    def find_differences(self) -> str:
        """A line for each recorded variable that has another value under `fw run`."""
        lines = []
        for probe, situation, env, before in self._recorded:
            after = self.read(probe, env, through_fw=True)
            changed = [name for name in self.names if after[name] != before[name]]
            lines += [f"{probe.row}, {situation}: {name} was {before[name]!r}, is {after[name]!r}" for name in changed]
        return "\n".join(lines)

    def run_import(self, *files: str, moved: Mapping[str, str], kept: Mapping[str, str] | None = None) -> str:
        """Import, and check which secrets left the project and which stayed with a message; returns the output.

        Args:
            moved: for each secret that must leave, a part of its text.
            kept: the same for each that must stay, by the name that the output must give.
        """
        kept = kept or {}
        before = self._read_files()
        assert [name for name, text in {**moved, **kept}.items() if text not in before] == []
        said = self.command.fw("import", *files, status=LEFT_IN_FILE if kept else 0).output
        after = self._read_files()
        assert {name for name, text in {**moved, **kept}.items() if text in after} == set(kept), said
        assert [name for name in kept if name not in said] == [], said
        assert [name for name, text in {**moved, **kept}.items() if text in said] == []
        return said

    def has_preload(self) -> bool:
        """Whether `run` makes Node load a script."""
        return b"NODE_OPTIONS=" in self.start(["env"], {}, through_fw=True)

    def _read_files(self) -> str:
        paths = []
        for folder, folders, names in os.walk(self.root):
            folders[:] = [name for name in folders if name not in (".git", ".tox", ".turbo", "dist")]
            paths += [Path(folder, name) for name in names]
        return "\n".join(path.read_text(errors="replace") for path in paths if path.is_file())
