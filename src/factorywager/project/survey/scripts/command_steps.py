"""Split a command into the steps that it runs. The scripts of package.json replace the package manager's call."""

import os
import re
from collections.abc import Iterator, Sequence
from itertools import dropwhile, pairwise
from typing import Final

from factorywager.model.named_tuple import NamedTuple
from factorywager.model.paths import get_current_directory
from factorywager.project.survey.files import PACKAGE_MANAGERS
lazy from factorywager.formats.shell_lexer import split_commands

from .package_scripts import ScriptCall, find_script_call, leaves_package

# The programs that start the rest of their command line, and pass their environment on.
_LAUNCHERS: Final = ("env", "exec", "time", "npx", "bunx", "uvx", "cross-env")
_LAUNCHERS_WITH_SUBCOMMAND: Final = (
    "uv run", "poetry run", "pipenv run", "pdm run", "hatch run", "coverage run",
    "bundle exec", "npm exec", "pnpm exec", "yarn exec",
)  # fmt: skip
_PROGRAM_FOLDERS: Final = ("node_modules/.bin/", "venv/bin/")
_MAX_CALLS: Final = 5  # scripts that call each other

_SHELL: Final = r"(?:ba|z|da)?sh -[a-z]*c "
_WITHOUT_EFFECT: Final = r"cd |(?:echo|printf|mkdir|rm|tee|set|exit|true)\b(?!.*\$)"
_MAY_TAKE_VALUE: Final = r"-(?![xvqs]+$|-$)[^=]+"


class Step(NamedTuple):
    """One program that a command starts.

    Attributes:
        argv: its whole command line, such as ``DEBUG=1 uv run .venv/bin/pytest -x``.
        words: the program's name and its arguments, such as ``pytest -x``.
        folder: the one in which it runs.
        calls: those of the package scripts that lead to it.
    """

    argv: Sequence[str]
    words: list[str]
    folder: str
    calls: Sequence[ScriptCall]

    @property
    def launchers(self) -> Sequence[str]:
        """The words before the program, with those that set variables."""
        return self.argv[: -len(self.words)]

    @property
    def sets_variables(self) -> bool:
        """Whether the program gets variables from the command line."""
        return "=" in "".join(self.launchers)

    @property
    def line(self) -> str:
        """`argv`, as text."""
        return " ".join(self.argv)

    @property
    def command(self) -> str:
        """`words`, as text."""
        return " ".join(self.words)

    def list_paths(self) -> list[str]:
        """Return the existing files and folders that it names, as in ``pytest api`` or ``go test ./api/...``."""
        # The value of an option, as in `--ignore api`, selects nothing.
        operands = [word for before, word in pairwise(self.words) if not re.fullmatch(_MAY_TAKE_VALUE, before)]
        words = [word.strip("'\"").removesuffix("...").partition("::")[0] for word in operands]
        paths = [os.path.normpath(os.path.join(self.folder, word)) for word in words if word != "test"]
        return list(filter(os.path.exists, paths))


def list_steps(argv: Sequence[str], directory: str) -> list[Step]:
    """Return all steps of a command. A shell is one step, whatever it is told to run."""
    return _resolve(argv, directory, calls=()) if argv else []


def find_only_step(argv: Sequence[str], directory: str) -> Step | None:
    """Return the step of a command that has just one."""
    steps = list_steps(argv, directory)
    return steps[0] if len(steps) == 1 else None


def find_certain_step(argv: Sequence[str]) -> Step | None:
    """Return the step of a command in the current folder that is one program, or a script as plain as a typed one."""
    step = find_only_step(argv, get_current_directory())
    return step if step and all(call.is_plain for call in step.calls) else None


def split_command(argv: Sequence[str], directory: str) -> list[Step]:
    """Return the steps of a command that may use a variable, also those of the code in ``sh -c CODE``."""
    words = [*map(os.path.basename, argv[:1]), *argv[1:]]
    line = " ".join(words)
    if shell := re.match(_SHELL, line):
        return split_line(line[shell.end() :], directory)
    return list(filter(_may_use_variables, list_steps(words, directory)))


def split_line(line: str, directory: str) -> list[Step]:
    """Return the steps of a line for a shell that may use a variable."""
    steps = [step for words, folder in _follow_folders(line, directory) for step in list_steps(words, folder)]
    return list(filter(_may_use_variables, steps))


def _may_use_variables(step: Step) -> bool:
    return not re.match(_WITHOUT_EFFECT, step.line)


def _resolve(argv: Sequence[str], folder: str, calls: Sequence[ScriptCall]) -> list[Step]:
    """Return the steps of a simple command: itself, or those of the script that it calls."""
    step = Step(argv, strip_launchers(argv), folder, calls)
    manager, *arguments = step.words
    if manager not in PACKAGE_MANAGERS or len(calls) == _MAX_CALLS or leaves_package(step.command):
        return [step]

    call = find_script_call(step.words, folder)
    if call is None:
        # If no script has its name, these two run a dependency's program.
        is_launcher = manager in ("pnpm", "yarn") and bool(arguments)
        return [step._replace(words=strip_launchers(arguments)) if is_launcher else step]

    commands = [*_follow_folders(call.before, folder), *_follow_folders(call.text, folder)]
    if commands:  # the arguments are appended to the script's text
        commands[-1][0].extend(call.arguments)
    commands += _follow_folders(call.after, folder)

    steps = []
    for words, inner_folder in commands:
        steps += _resolve([*step.launchers, *words], inner_folder, [*calls, call])
    return steps


def _follow_folders(line: str, folder: str) -> Iterator[tuple[list[str], str]]:
    """Yield the words of each simple command, and the folder in which it runs."""
    start = folder
    for command in split_commands(line):
        if command.words:
            yield [word.text for word in command.words], folder
        if [word.text for word in command.words[:1]] == ["cd"]:
            target = os.path.normpath(os.path.join(folder, command.list_arguments()[-1].value))
            folder = target if os.path.isdir(target) else start
        if command.separator == ")":  # the end of a subshell
            folder = start


def drop_interpreter(step: Step) -> Step:
    """Return ``jest`` for ``node /app/node_modules/jest/bin/jest.js``, which is how a start hook sees it."""
    interpreter, *arguments = step.words
    if not interpreter.startswith(("node", "python")):
        return step

    script, *rest = list(dropwhile(lambda word: word.startswith("-"), arguments)) or [""]
    folder, name = os.path.split(script)
    # A script of the project's own may do anything, whatever its name is.
    is_beside_interpreter = os.path.isabs(folder) and folder == os.path.dirname(step.argv[-len(step.words)])
    if not is_beside_interpreter and "node_modules" not in folder.replace("\\", "/").split("/"):
        return step
    return step._replace(words=[os.path.splitext(name)[0], *rest])


def strip_launchers(argv: Sequence[str]) -> list[str]:
    """Return ``["pytest", "-x"]`` for ``DEBUG=1 uv run .venv/bin/pytest -x``. The command must have a word."""
    words = list(argv)
    while 0 < (count := _count_launcher_words(words)) < len(words):
        del words[:count]

    first, *arguments = words
    program = first if _is_assignment(first) else os.path.basename(first).removesuffix(".exe")
    return [program, *arguments]


def _count_launcher_words(words: Sequence[str]) -> int:
    # A script such as `bin/env` is the project's own, and may do anything.
    is_installed = os.path.isabs(words[0]) or any(folder in words[0] for folder in _PROGRAM_FOLDERS)
    program = os.path.basename(words[0]) if is_installed else words[0]
    if _is_assignment(words[0]) or program in _LAUNCHERS:
        return 1
    # `timeout` takes a duration first.
    return 2 if program == "timeout" or " ".join([program, *words[1:2]]) in _LAUNCHERS_WITH_SUBCOMMAND else 0


def _is_assignment(word: str) -> bool:
    return "=" in word and word.partition("=")[0].isidentifier()
