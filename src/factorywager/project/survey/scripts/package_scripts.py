"""Find the scripts of a package.json that a package manager's command line runs."""

import re
from collections.abc import Sequence
from typing import Final

from factorywager.model.named_tuple import NamedTuple
from factorywager.project.survey.files import PACKAGE_MANAGERS
lazy from factorywager.project.survey.packages import read_scripts

RUNS_IN_PACKAGES: Final = (
    r"(?:yarn |pnpm )?(?:turbo|lerna) |yarn workspaces? "
    r"|npm .*(?<= )(?:--workspaces?|-ws?)\b|(?:pnpm|bun) (?:run )?(?:-r|--recursive|-F|--filter)\b"
)
_RUNS_IN_FOLDER: Final = r"(?:npm|pnpm|yarn|bun) .*(?<= )(?:--prefix|-C|--dir|--cwd)[ =]"
_SIGNS_OF_LEAVING: Final = (" -", "turbo", "lerna", "workspace")  # each match of those two has one

_NPM_SHORTHANDS: Final = {"start": "start", "stop": "stop", "restart": "restart", "test": "test", "t": "test"}
_BUN_COMMANDS: Final = ("test", "build")  # these win over a script of the same name
_PLAIN_WORDS: Final = r"[\w ./:=@,+-]+"  # what means the same in every shell


class ScriptCall(NamedTuple):
    """A command such as ``npm run build``.

    Attributes:
        before, text, after: the code of ``prebuild``, ``build`` and ``postbuild``; empty for one that does not exist.
        arguments: the words that the script gets.
        other_words: those before ``--``, apart from the script's name.
    """

    before: str
    text: str
    after: str
    arguments: Sequence[str]
    other_words: Sequence[str]

    @property
    def has_options(self) -> bool:
        """Whether the package manager may have an option, with which it could run something else."""
        return any(word.startswith("-") for word in self.other_words)

    @property
    def is_plain(self) -> bool:
        """Whether every package manager and every shell makes the same command of it."""
        return not self.other_words and re.fullmatch(_PLAIN_WORDS, self.text) is not None


def find_script_call(words: Sequence[str], directory: str) -> ScriptCall | None:
    """Return the script that a package manager's command line runs; ``None`` if the package has none of that name."""
    manager, *rest = words
    end = [*rest, "--"].index("--")
    own_words = [word for word in rest[:end] if word not in ("-s", "--silent")]
    operands = [word for word in own_words if not word.startswith("-")]
    padded = [*operands, "", ""]

    name = typed_name = padded[0]
    if typed_name in ("run", "run-script"):
        own_words.remove(typed_name)
        name = typed_name = padded[1]
    elif manager == "npm":
        name = _NPM_SHORTHANDS.get(typed_name, "")
    elif manager == "bun" and typed_name in _BUN_COMMANDS:
        return None

    scripts = _read_scripts(directory)
    if not name or name not in scripts:
        return None

    # npm takes every option before `--` for its own.
    passed = operands if manager == "npm" else own_words
    arguments = [*passed[passed.index(typed_name) + 1 :], *rest[end + 1 :]]
    own_words.remove(typed_name)
    return ScriptCall(
        scripts.get(f"pre{name}", ""), scripts[name], scripts.get(f"post{name}", ""), arguments, own_words
    )


def leaves_package(line: str) -> bool:
    """Whether a package manager's command line runs the scripts of other packages than the current one."""
    if not any(sign in line for sign in _SIGNS_OF_LEAVING):  # so that nothing need be compiled
        return False
    return re.match(f"{RUNS_IN_PACKAGES}|{_RUNS_IN_FOLDER}", line.partition(" -- ")[0]) is not None


def find_scripts(argv: Sequence[str], directory: str, *, with_hooks: bool = True) -> list[str]:
    """Return the text of every script that a command may run: any that its words name, and those that they name.

    Args:
        with_hooks: whether ``prebuild`` and ``postbuild`` count for ``build``.
    """
    if not argv or argv[0] not in PACKAGE_MANAGERS:
        return []
    scripts = _read_scripts(directory)
    pending = list(argv[1:])
    if with_hooks:
        pending += [hook + word for word in argv for hook in ("pre", "post")]

    commands = []
    while pending:
        if script := scripts.pop(pending.pop(), None):
            commands.append(script)
            pending += re.findall(r"(?:npm run|npm:|pnpm run|pnpm|yarn run|yarn|bun run) ?([\w:.-]+)", script)
    return commands


def _read_scripts(directory: str) -> dict[str, str]:
    return read_scripts(directory)
