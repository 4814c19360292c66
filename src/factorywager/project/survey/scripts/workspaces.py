"""Detect a command that runs only in the packages of a monorepo, and not at its root."""

import os
import re
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from factorywager.model.paths import format_path, make_relative_path
from factorywager.project.survey.files import WHOLE, Folder, Survey
from factorywager.project.survey.packages import read_package

from .command_steps import find_only_step
from .package_scripts import RUNS_IN_PACKAGES, find_scripts, leaves_package

_RUNS_AT_ROOT: Final = r"//#|--include-workspace-root|-iwr"
_SELECTOR: Final = (
    r"(?:yarn workspace| -[wFC]| --(?:workspace|filter|scope|prefix|dir|cwd))[ =](\S+)"
    r"| (\S+)#(?:test|e2e)"  # a task of Turborepo
)
# `nx test web`, `nx run web:test` and `nx run-many -t test -p web,api`.
_NX: Final = (
    r"nx (?:run ([^\s:]+):"
    r"|run-many .*?(?<= )(?:-p|--projects)[ =]((?:[^\s-]\S* ?)+)"
    r"|(?!run|affected|exec)[\w:-]+ ([^\s-]\S*))"
)
_PACKAGE_FILES: Final = frozenset({"package.json", "project.json"})
_TURBO: Final = r"(?<![\w-])turbo(?![\w.-])"  # not `next dev --turbo`


def list_started_packages(argv: Sequence[str], root: str) -> set[str]:
    """The packages that a command may start, as relative paths; none if it may run something at the root too."""
    step = find_only_step(argv, root)  # any further step may run at the root
    if step is None or re.search(_RUNS_AT_ROOT, step.command):
        return set()
    runs_in_packages = re.match(RUNS_IN_PACKAGES, step.command.partition(" -- ")[0])
    return set(map(format_path, list_packages(root))) if runs_in_packages else set()


def list_selected_packages(line: str, directory: str, root: str) -> list[str]:
    """The folders of the packages that a command names, as ``npm test -w web`` does; none if it may start others."""
    runner = line.partition(" -- ")[0]
    if nx := re.match(_NX, runner):
        selectors = set("".join(nx.groups("")).replace(",", " ").split())
    elif leaves_package(runner) and not re.search(_RUNS_AT_ROOT, runner):
        selectors = {"".join(groups).strip("'\"") for groups in re.findall(_SELECTOR, runner)}
    else:
        return []

    packages = list_packages(root)
    folders = {}
    for package in packages:
        folders[os.path.basename(package)] = package
    for package in packages:
        folders[make_relative_path(package, directory)] = package
        folders[os.path.normpath(read_package(package).name or package)] = package

    excluded = {os.path.normpath(selector[1:]) for selector in selectors if selector.startswith("!")}
    included = {os.path.normpath(selector) for selector in selectors if not selector.startswith("!")}
    # Any other selector may be a pattern, or include dependencies.
    if not selectors or not (included | excluded).issubset(folders):
        return []
    selected = {folders[selector] for selector in included} or set(packages)
    return sorted(selected - {folders[selector] for selector in excluded})


def depends_on(package: str, other: str) -> bool:
    """Whether one package lists another, whose tasks Turborepo or Nx may then run first."""
    return read_package(other).name in read_package(package).dependencies


def list_libraries(package: str, folders: Mapping[str, str]) -> list[str]:
    """The packages of a workspace on which one depends, also through others, given the folder of each name."""
    needed = [package]
    for folder in needed:  # the list grows
        needed += {folders[name] for name in read_package(folder).dependencies if name in folders}.difference(needed)
    return needed[1:]


def starts_turborepo(argv: Sequence[str], directory: str) -> bool:
    """Whether a command or one of its scripts names Turborepo."""
    return any(re.search(_TURBO, text) for text in [*argv, *find_scripts(argv, directory, with_hooks=False)])


def has_package(folder: str) -> bool:
    """Whether a folder has a package of its own, so that a workspace's task runner can start it."""
    return any(os.path.isfile(os.path.join(folder, name)) for name in _PACKAGE_FILES)


def list_packages(root: str) -> list[str]:
    """The folders below a root that have a package of their own."""

    def is_package(folder: str, names: Collection[str]) -> bool:
        return folder != root and not _PACKAGE_FILES.isdisjoint(names)

    def choose_folders(folder: Folder) -> list[str]:
        return [] if is_package(folder.path, folder.files) else folder.list_searched_folders()

    # A package may be a submodule.
    survey = Survey(root, WHOLE._replace(marks=()), choose_folders)
    return [folder for folder, names in survey.folders.items() if is_package(folder, names)]
