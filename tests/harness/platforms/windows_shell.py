"""`WindowsShell`: ``cmd.exe`` at a console under Wine, with CPython, Node.js and ``fw.exe``."""

import re
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from ..parts import require
from ..shell import SIZE, Question, Shell, Shown
from ..terminal import Terminal
from .windows_node import install_windows_node
from .windows_python import VERSION, write_launchers
from .wine import Wine

_SOURCES: Final = Path(__file__).parents[3] / "src"
_PROMPT: Final = "[cmd]>"
_ROWS: Final = 1000  # Wine redraws the whole console when it scrolls
_SKIPPED_COLUMNS: Final = re.compile(r"\x1b\[(\d+)C")  # how Wine writes spaces
_CONTROLS: Final = re.compile(r"\x1b\[[0-9;?]*[a-zA-Z]|\x1b\][^\x07]*\x07")
_PROGRESS: Final = re.compile(r"[^\n]*\r(?=[^\r\n])")  # a slow command shows a line, and then overwrites it
# The console may break the first line once more, before the indented ones.
_NO_GIT_WARNING: Final = re.compile(r"warning: git cannot read this repository.*\n(?:.*\n)??(?: {9}.*\n)+")
_UNFINISHED: Final = re.compile(r"(?:\x1b(?:\[[0-9;?]*|\][^\x07]*)?|\r)\Z")


class WindowsShell(Shell):
    """A Windows machine of its own, so Credential Manager is empty.

    Git for Windows does not run under Wine, so Linux's git runs the lines that begin with ``git``. ``fw`` finds no
    git here, and its warning about that is left out of what is shown.

    Args:
        env: ``HOME`` becomes the user's profile folder, and its ``bin`` is on the PATH.
        directory: where the shell starts.
        system: an empty folder for the Wine prefix and the programs.
    """

    def __init__(self, env: Mapping[str, str], directory: Path, system: Path) -> None:
        self._env = env
        self._wine = wine = Wine(system).start()
        python, home = wine.python_home / "python.exe", Path(env["HOME"])
        write_launchers(system, wine.path(python))
        # Like `pip install --user -e`: a virtual environment does not see the working tree.
        packages = system / f"Python{VERSION.replace('.', '')}" / "site-packages"
        packages.mkdir(parents=True)
        (packages / "factorywager.pth").write_text(wine.path(_SOURCES))
        variables = {
            **{name: value for name, value in wine.env.items() if not name.startswith("PYTHON")},
            **{name: value for name, value in env.items() if name not in ("HOME", "PATH", "PYTHONPATH")},
            "TERM": "xterm",
            "PYTHONUSERBASE": wine.path(system),
            "WINEPATH": ";".join(map(wine.path, [home / "bin", system, python.parent, install_windows_node()])),
            "NODE_SKIP_PLATFORM_CHECK": "1",
        }
        argv = [*require("wine64"), "cmd"]
        self._terminal = _Console(argv, env=variables, directory=directory, raw=True, size=(SIZE[0], _ROWS))
        self._terminal.expect(">")
        self._enter(f"prompt {_PROMPT[:-1]}$G")
        # Wine replaces these when it starts a program.
        for name, folder in {"USERPROFILE": "", "APPDATA": "AppData/Roaming", "LOCALAPPDATA": "AppData/Local"}.items():
            (home / folder).mkdir(parents=True, exist_ok=True)
            self._enter(f"set {name}={wine.path(home / folder)}")

    def type(self, line: str, questions: Sequence[Question] = (), *, until: str | None = None) -> Shown:
        line = re.sub(r" +# .*", "", line)  # cmd.exe has no comments, so a reader leaves them out
        if line.startswith("git "):
            return self._run_git(line)
        if until is not None:  # a typed Ctrl-C does not end a server under Wine, so it runs until `close`
            return Shown(self._enter(line, questions, until), 0)
        text = _NO_GIT_WARNING.sub("", self._enter(line, questions))
        status = int(self._enter("echo %errorlevel%"))
        self._enter("cd .")  # resets the status, which some built-in commands leave as it is
        return Shown(text, status)

    def close(self) -> None:
        self._wine.stop()
        self._terminal.end()

    def _enter(self, line: str, questions: Sequence[Question] = (), until: str = f"\n{_PROMPT}") -> str:
        """Type a line, and return what follows its echo, up to ``until``."""
        terminal = self._terminal
        begin = len(terminal.screen)
        terminal.type(f"{line}\r")
        for question in questions:
            assert terminal.expect(question.text, _PROMPT) != _PROMPT, f"not asked: {question.text}\n{terminal.screen}"
            terminal.type(f"{question.answer}\r")
        assert terminal.expect(until, _PROMPT) == until, terminal.screen
        echoed_rows = (len(_PROMPT) + len(line)) // SIZE[0] + 1
        return _PROGRESS.sub("", terminal.screen[begin:].rpartition(until)[0].split("\n", echoed_rows)[-1])

    def _run_git(self, line: str) -> Shown:
        directory = self._enter("cd").strip().removeprefix("Z:").replace("\\", "/")
        done = subprocess.run(
            ["sh", "-c", f"{line} 2>&1"], cwd=directory, env=self._env, capture_output=True, text=True, timeout=60
        )
        return Shown(done.stdout, done.returncode)


class _Console(Terminal):
    """Wine's console draws each character with its own cursor movements; `screen` has only the text."""

    _pending = ""

    def _read(self, give_up: float) -> bool:
        before = self.screen
        is_open = super()._read(give_up)
        fresh = self._pending + self.screen[len(before) :]
        unfinished = _UNFINISHED.search(fresh)
        cut = unfinished.start() if unfinished else len(fresh)
        fresh, self._pending = fresh[:cut], fresh[cut:]
        fresh = _SKIPPED_COLUMNS.sub(lambda skipped: " " * int(skipped[1]), fresh)
        self.screen = before + _CONTROLS.sub("", fresh).replace("\r\n", "\n")
        return is_open
