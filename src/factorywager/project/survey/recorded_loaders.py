"""Convert between the rows of `LOADERS` and the names in a manifest's ``[dotenv]`` table.

Up to 1.8.5, some tools were recorded under the name of a similar loader. The files nearby tell which one is meant.
"""

import os
import re
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import TYPE_CHECKING, Final

from factorywager.project.dotenv.syntax.file_names import is_dotenv_name
from factorywager.project.dotenv.syntax.loaders import LOADERS, DotenvLoader

from .files import list_parents, read_folder, read_text, remove_comments
lazy from .packages import read_package
lazy from .scripts.workspaces import list_packages

if TYPE_CHECKING:
    from factorywager.project.manifest.compiled import DotenvTable

    from .packages import PackageManifest

PROCFILE_COMMAND: Final = r"\b(?:(foreman|honcho|overmind|goreman|nf)\b.* (?:start|run|s)\b|(heroku) local).*"
PROCFILE_LOADERS: Final = {
    "foreman": "foreman",
    "honcho": "honcho",
    "overmind": "procfile",
    "goreman": "procfile",
    "nf": "node-foreman",
    "heroku": "node-foreman",
}
"""The row of each program in `PROCFILE_COMMAND`."""

DOTENV_RUN: Final = r"run\b((?: +(?:-f +\S+|--file +\S+|--?\w\S*))*)"
"""The subcommand of dotenv 18's program, with its options. They end at the command that it starts."""

VITE_PACKAGES: Final = (
    "vite", "vite-plus", "astro", "@sveltejs/kit", "@react-router/dev", "vitepress", "vinxi", "sanity", "wxt",
)  # fmt: skip
"""Those that load the files of every mode, as Vite does. Vitest alone loads only the tests'."""

_DOTENV_CLI_CALL: Final = r"(?<![\w.@-])dotenv(?:-cli)? +(?!run\b)\S"
_SIGNS_OF_OTHER_TOOLS: Final = {"dotenv-expand": ("@adonisjs/core",), "dotenv-cli": ("prisma", "dotenv run")}
_OTHER_RUNNERS: Final = ("honcho", "overmind", "goreman", "nf ", "heroku local")
_PYTHON_FILES: Final = ("requirements", "pyproject.toml", "Pipfile", "setup.")
_SCRIPTS: Final = ("akefile", "ustfile", ".sh", "package.json")
_SCRIPT_FOLDERS: Final = ("bin", "scripts", "requirements")


def read_loaders(table: DotenvTable, top: str) -> list[DotenvLoader]:
    """Return the rows that a table means, without its task runners. No folder above ``top`` is searched."""
    listed = {row.earlier_name: row.name for row in LOADERS.values() if row.listed_file in table.others}
    names = chain.from_iterable(_identify_tools(listed.get(name, name), table, top) for name in table.loaders)
    return [LOADERS[name] for name in dict.fromkeys(names) if name in LOADERS]


def record_loaders(table: DotenvTable, names: Iterable[str]) -> DotenvTable:
    """Return a table that has these loaders and task runners too."""
    loaders = list(table.loaders)
    others = list(table.others)
    for name in names:
        row = LOADERS.get(name)
        if not is_recorded(table, name):
            loaders.append(row.recorded_name if row else name)
        if row and row.listed_file:
            others.append(row.listed_file)
    return table._replace(loaders=list(dict.fromkeys(loaders)), others=others)


def is_recorded(table: DotenvTable, name: str) -> bool:
    """Whether a table has a loader or task runner, also under its earlier name."""
    return name in table.loaders or (name in LOADERS and LOADERS[name].earlier_name in table.loaders)


def list_listed_files(table: DotenvTable) -> list[str]:
    """Return the entries of ``others`` that name a loader."""
    return sorted(row.listed_file for row in LOADERS.values() if row.listed_file in table.others)


def list_borrowed_files(table: DotenvTable) -> list[str]:
    """Return the entries of ``others`` that are other packages' dotenv files, which the folder's app loads."""
    outside = [path for path in table.others if path.startswith(os.pardir) and is_dotenv_name(os.path.basename(path))]
    return [path for path in outside if os.path.basename(os.path.dirname(path)) != os.pardir]


def identify_dotenv_run(options: str) -> str:
    """Return the row's name for the options of `DOTENV_RUN`."""
    return "dotenv-override" if "--override" in options else "dotenv"


def _identify_tools(name: str, table: DotenvTable, top: str) -> list[str]:
    """Return the names of the rows that a name in the manifest stands for."""
    # Beside the name of another runner, foreman is itself.
    if name == "foreman" and len({*PROCFILE_LOADERS.values()}.intersection(table.loaders)) == 1:
        runners = map(_find_other_runner, _list_scripts(table.directory, top))
        return [next(filter(None, runners), name)]
    if name == "vite":
        return ["vitest" if _has_only_vitest(table.directory) else name]
    if name not in _SIGNS_OF_OTHER_TOOLS:
        return [name]
    text = read_text(os.path.join(table.directory, "package.json"))
    if not any(map(text.__contains__, _SIGNS_OF_OTHER_TOOLS[name])):  # so that nothing need be parsed
        return [name]
    package = read_package(table.directory)
    if name == "dotenv-expand":
        return ["adonis" if "@adonisjs/core" in package.dependencies else name]
    return _list_tools_for_dotenv_cli(package) or [name]


def _has_only_vitest(directory: str) -> bool:
    """Whether a folder has Vitest, and no package that may load its files has Vite."""
    text = read_text(os.path.join(directory, "package.json"))
    if '"vite"' in text or not ("vitest" in text or _has_config(directory, "vitest")):
        return False
    for folder in (directory, *list_packages(directory)):
        package = read_package(folder)
        names = {*package.dependencies, *" ".join(package.scripts).split()}
        if not names.isdisjoint(VITE_PACKAGES) or _has_config(folder, "vite", "astro"):
            return False
    return True


def _has_config(folder: str, *tools: str) -> bool:
    return any(name.partition(".config.")[0] in tools for name in read_folder(folder).files)


def _list_tools_for_dotenv_cli(package: PackageManifest) -> list[str]:
    """Return the rows that were recorded as dotenv-cli; none if the package has that tool itself."""
    commands = "\n".join(package.scripts)
    if {"dotenv-cli", "@fastify/env"} & package.dependencies.keys() or re.search(_DOTENV_CLI_CALL, commands):
        return []
    names = list(map(identify_dotenv_run, re.findall(rf"\bdotenv +{DOTENV_RUN}", commands)))
    if {"prisma", "@prisma/client"} & package.dependencies.keys():
        names.append("prisma")
    return names


def _list_scripts(directory: str, top: str) -> Iterator[str]:
    """Yield the scripts and the lists of Python's dependencies in a folder, and in those above it."""
    for folder in map(read_folder, list_parents(directory, top)):
        yield from folder.list_files(lambda name: name.startswith(_PYTHON_FILES) or name.endswith(_SCRIPTS))
        for name in set(_SCRIPT_FOLDERS).intersection(folder.folders):
            yield from read_folder(os.path.join(folder.path, name)).list_files()


def _find_other_runner(path: str) -> str | None:
    text = read_text(path)
    if not any(word in text for word in _OTHER_RUNNERS):  # else nothing need be compiled
        return None
    text = remove_comments(text)
    if re.search(r"""(?m)(?:^[ \t]*|["'])honcho\b""", text):
        return "honcho"
    commands = (command for command in re.finditer(PROCFILE_COMMAND, text) if "foreman" not in command[0])
    return next((PROCFILE_LOADERS[command[1] or command[2]] for command in commands), None)
