"""The programs and commands that both hooks treat specially. Each pattern means the same in Python and JavaScript."""

from typing import Final

_PACKAGE_MANAGERS: Final = (
    *(r"(npm|npx|pnpm|pnpx|yarn|yarnpkg)(-cli|-[0-9.]+)?(\.[cm]?js)?", "corepack", "bunx?", "cargo", "composer"),
    *("uvx?", "pip[0-9.]*", "pipx", "pipenv", "poetry", "pdm", "hatch", r"setup\.py", r"_in_process\.py"),
)
# They often start a package manager. Turborepo is not among them, because it has to hash the secrets.
_TASK_RUNNERS: Final = ("make", "lerna", "concurrently", "tox", "nox", "pre[-_]commit")
# `fw` finds the secrets itself, and debugpy's launcher would put the editor's empty values over the loaded ones.
# VS Code copies what printEnvVariables.py prints into its terminals.
_OTHERS: Final = ("fw", "factorywager(-plain)?", "launcher", r"printEnvVariables(ToFile)?\.py")

# The whole file name of a launcher: a program that never asks, so that the programs below it ask for themselves.
LAUNCHER_PATTERN: Final = rf"({'|'.join((*_PACKAGE_MANAGERS, *_TASK_RUNNERS, *_OTHERS))})(\.(exe|cmd))?"

# A program with one of these names or arguments always asks, since `fw` chooses .env.test from its command line.
TEST_WORDS: Final = ("pytest", "pytest.exe", "py.test", "unittest", "test", "jest", "jest.js", "vitest", "vitest.mjs")

# The values of npm_lifecycle_event during an install.
INSTALL_EVENTS: Final = (
    *(when + step for when in ("pre", "", "post") for step in ("install", "uninstall", "prepare", "dependencies")),
    "prepublish",
    "pnpm:devPreinstall",
)

_YARN: Final = "yarn|yarnpkg|yarn-[0-9.]+"
# Any other word may be one of the project's scripts, as in `pnpm sync` and `yarn up`.
_INSTALL_VERBS: Final = {
    "npm|npm-cli|pnpm|bun": "i|install|ci|add|update|up|upgrade|rebuild",
    _YARN: "install|add|upgrade",
    "pip[0-9.]*": "install|download|wheel",
    "uv|pipx|pipenv|poetry|pdm": "(pip +|tool +)?(install|add|update|upgrade|sync|lock|build)",
    "cargo|composer": "install|update|require",
}
# They run the command that follows their options.
_WRAPPERS: Final = "(ba|z|da)?sh|cmd|env|sudo|exec|time|timeout|nice|corepack|npx|node|py|python[0-9.]*|uv +run"

_GAP: Final = r' +(\^")?'  # cross-spawn quotes each argument for cmd.exe
_VALUE: Final = r"""("[^"]*"|'[^']*'|[^\s&;"'^-][^\s&;]*)"""
_OPTION: Final = rf"{_GAP}-[^\s&;]*({_GAP}(?!(run|exec|dlx) ){_VALUE})?"


def _match_program(names: str) -> str:
    return rf"""("([^"]*[/\\])?|[^\s"&;=]*[/\\])?({names})(\.(exe|cmd|[cm]?js))?"?"""


_ASSIGNMENT: Final = r"""\w+=("[^"]*"|'[^']*'|[^\s&;"'])*"""
_PREFIX: Final = rf"""(({_match_program(_WRAPPERS)}|{_ASSIGNMENT}|-[^\s&;]*|/[a-z]|\d+[sm]?)\s+["(]*)*"""
_INSTALLS: Final = (
    *(rf"{_match_program(names)}({_OPTION})*{_GAP}({verbs})(?![\w:./-])" for names, verbs in _INSTALL_VERBS.items()),
    rf"""{_match_program(_YARN)}( +--cwd +{_VALUE}| +-[^\s&;]*)*(?= *([|>);]|\d>|"*$))""",
)
_REST: Final = r"([^&;\n]|(?<=>)&)*([;\n][;\s]*)?"
# A whole command line that only installs packages, perhaps after `cd`. With any other command, it is a shell script.
INSTALL_PATTERN: Final = rf"^\s*{_PREFIX}(cd [^&;\n]*(&&|;) *{_PREFIX})?({'|'.join(_INSTALLS)}){_REST}$"
# A line without one of these is no install. Compiling the whole pattern takes several milliseconds.
MANAGER_PATTERN: Final = "|".join(_INSTALL_VERBS)
# A hook makes the line from the arguments, with a NUL before each. It replaces the matches of this pattern with _ if
# they have no group, so that only a shell's script can have several words. A command for the shell follows "-c".
QUOTING_PATTERN: Final = r"(\x00(?:-[a-z]*c|/c)\x00[^\x00]*)|[\s&;]"
