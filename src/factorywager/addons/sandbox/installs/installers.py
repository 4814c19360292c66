"""Which package manager a command is, and whether it would install something outside the sandbox."""

import os
import re
from collections.abc import Collection, Mapping, Sequence
from itertools import pairwise
from typing import Final, NoReturn

from factorywager.errors import ArgumentValueError
from factorywager.project.location import is_within

NODE, PYTHON, CARGO = "node", "python", "cargo"
ECOSYSTEMS: Final = (NODE, PYTHON, CARGO)
ARCHIVES: Final = (".whl", ".tgz", ".tar.gz", ".zip")
OUTSIDE_SOURCE_HINT: Final = "make it a member of the project's workspace, or pack it into an archive in the project"

_CONDAS: Final = ("conda", "mamba", "micromamba")
_INPUT_OPTIONS: Final = re.compile(r"-[rcf]|--(?:find-links|(?:with-|build-)?(?:requirement|constraint|override)s?)")
_FLAGS_OF_PACKAGES: Final = ("-e", "--editable", "-D", "--dev", "--save-dev", "-U", "--upgrade")
_PROGRAMS: Final = {
    **dict.fromkeys(("npm", "npx", "pnpm", "pnpx", "yarn", "corepack", "bun", "bunx"), NODE),
    **dict.fromkeys(("pip", "python", "uv", "uvx", "pipx"), PYTHON),
    "cargo": CARGO,
}
_GLOBAL_OPTIONS: Final = {
    NODE: ("-g", "--global", "--global=true", "--location=global"),
    PYTHON: ("--user", "--system"),
}
_GLOBAL_COMMANDS: Final = {
    "yarn": ("global",),
    "pnpm": ("self-update", "setup"),
    "pipx": ("install", "inject", "upgrade", "upgrade-all", "reinstall"),
    "uv": ("tool install", "tool upgrade", "python install", "python upgrade", "self update"),
    "cargo": ("install",),
    **dict.fromkeys(_CONDAS, ("create", "install", "update", "env create", "env update")),
}
_DESTINATION_OPTIONS: Final = {
    "npm": ("--prefix", "-C", "--pack-destination"),
    "pnpm": ("--dir", "-C", "--prefix", "--modules-dir", "--virtual-store-dir", "--lockfile-dir"),
    "pip": ("--target", "-t", "--prefix", "--root", "--dest", "-d", "--wheel-dir", "-w", "--src"),
    "uv": ("--target", "-t", "--prefix", "--directory", "--project", "--out-dir", "-o", "--output-file"),
    "cargo": ("--root", "--target-dir"),
    **dict.fromkeys(_CONDAS, ("--prefix", "-p")),
}
_DESTINATION_VARIABLES: Final = {"pip": ("PIP_TARGET", "PIP_PREFIX", "PIP_ROOT")}


def identify_installer(command: Sequence[str]) -> tuple[str, Sequence[str]]:
    """Return the program's name without a version, and its arguments; ``python -m pip`` is pip."""
    name = re.sub(r"[0-9.]+\Z", "", os.path.basename(command[0]))
    if name == "python" and "-m" in command[1:-1]:
        return identify_installer(command[command.index("-m") + 1 :])
    if name == "corepack" and len(command) > 1:
        return command[1].partition("@")[0], command[2:]
    return name, command[1:]


def list_ecosystems(installer: str) -> Sequence[str]:
    """Return the ecosystems whose settings a program gets.  A script or `make` may run any package manager."""
    return (_PROGRAMS[installer],) if installer in _PROGRAMS else ECOSYSTEMS


def check_destination(command: Sequence[str], environment: Mapping[str, str], writable: Collection[str]) -> None:
    """Reject a command that would report success for files that are gone when the sandbox ends.

    Raises:
        ArgumentValueError: it installs globally, or into a directory that is not one of ``writable``.
    """
    installer, words = identify_installer(command)
    words = words[: words.index("--")] if "--" in words else words
    operands = [word for word in words if not word.startswith(("-", "+"))]
    # In `npx tool -g` or `uv run tool --user`, the options are another program's.
    if installer in ("npx", "pnpx", "bunx", "uvx") or operands[:1] in (["run"], ["exec"], ["dlx"]):
        return

    if installer in _PROGRAMS and {"install", "i", "add"}.intersection(operands[:2]):
        _check_sources(words, writable)

    destination_options = _DESTINATION_OPTIONS.get(installer, ())
    destinations = [value for option, value in _pair_options(words) if option in destination_options]
    # With a destination, as in `conda create --prefix ./env`, an otherwise global command installs there.
    if not destinations:
        _check_not_global(installer, words, operands)

    destinations += filter(None, map(environment.get, _DESTINATION_VARIABLES.get(installer, ())))
    # `uv venv ../env` names its directory without an option. A file, as in `--python /usr/bin/python3`, is not one.
    if installer == "uv" and operands[:1] in (["venv"], ["init"]):
        destinations += [word for word in operands[1:] if "/" in word and not os.path.isfile(word)]

    for path in destinations:
        if not _is_writable(path, writable):
            raise ArgumentValueError(
                f"--sandbox cannot install into {path}: it is outside the project",
                hint="choose a directory in the project, or run the command from that directory",
            )


def _check_not_global(installer: str, words: Sequence[str], operands: Sequence[str]) -> None:
    """Reject an option or a subcommand that installs for the whole user or system."""
    # `--location global` means the same as `--location=global`.
    spellings = {*words, *map("=".join, _pair_options(words))}
    for option in _GLOBAL_OPTIONS.get(_PROGRAMS.get(installer, ""), ()):
        if option in spellings:
            _reject_global(f"{installer} {option}")

    # A subcommand has one word, as in `cargo install`, or two, as in `uv tool install`.
    for subcommand in _GLOBAL_COMMANDS.get(installer, ()):
        if subcommand in (" ".join(operands[:1]), " ".join(operands[:2])):
            _reject_global(f"{installer} {subcommand}")


def _is_writable(path: str, writable: Collection[str]) -> bool:
    return any(is_within(os.path.realpath(path), directory) for directory in writable)


def _check_sources(words: Sequence[str], writable: Collection[str]) -> None:
    """Reject a package in a directory that the command cannot see.  npm would link to it, and report success."""
    for before, word in pairwise(words):
        path = word.removeprefix("file:")
        is_package = path.startswith(("/", "..")) and (before in _FLAGS_OF_PACKAGES or not before.startswith("-"))
        if is_package and os.path.isdir(path) and not _is_writable(path, writable):
            raise ArgumentValueError(
                f"--sandbox cannot install from {path}: it is outside the project",
                hint=OUTSIDE_SOURCE_HINT,
            )


def list_inputs(command: Sequence[str]) -> list[str]:
    """Return the archives, requirements files and wheel directories that a package manager's arguments name."""
    installer, words = identify_installer(command)
    if installer not in _PROGRAMS or installer == "python" or words[:1] in (["run"], ["exec"]):
        return []
    archives = [word for word in words if word.endswith(ARCHIVES)]
    if _PROGRAMS[installer] == PYTHON:
        archives += [value for option, value in _pair_options(words) if _INPUT_OPTIONS.fullmatch(option)]
    return [os.path.abspath(path) for path in archives if os.path.exists(path)]


def _pair_options(words: Sequence[str]) -> list[tuple[str, str]]:
    """Return each word with the one that may be its value."""
    return [*pairwise(words), *((name, value) for name, equals, value in (w.partition("=") for w in words) if equals)]


def _reject_global(what: str) -> NoReturn:
    where = "an environment in the project (--prefix ./env)" if what.startswith(_CONDAS) else ""
    raise ArgumentValueError(
        f"`{what}` installs outside the project, which --sandbox does not allow",
        hint=f"install into {where or 'the project or a virtual environment'} instead, or run without --sandbox",
    )
