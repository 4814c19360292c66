"""Read the files that `import --undo` is about, and find what reads them and which values they have no line for."""

import os
from collections.abc import Iterable, Mapping, Sequence
from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.model.paths import identify_path
from factorywager.project.dotenv.syntax.file_names import is_dotenv_name
from factorywager.project.dotenv.syntax.loaders import LOADERS, UNKNOWN, DotenvLoader
from factorywager.project.inventory import take_inventory
from factorywager.system.repositories import find_worktree_root
lazy from factorywager.project.survey.readers import RepositorySurvey

from .checkout import Checkout, open_resolver
from .config_write_back import read_config_files
from .mcp.configs import is_mcp_file
from .mcp.undoing import read_mcp_files
from .merging_edits import split_statements
from .write_back import FileWithPlaceholders, read_dotenvs

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.model import Ref
    from factorywager.operations import Operations


class LoaderFinder:
    """Finds the loaders of dotenv files. It searches a repository once, and only for a file that no manifest lists."""

    def __init__(self) -> None:
        self._surveys: dict[str, RepositorySurvey] = {}

    def find_loaders(self, file: FileWithPlaceholders) -> list[DotenvLoader]:
        names = file.loaders
        if names is None:
            folder = os.path.dirname(file.path)
            top = find_worktree_root(folder) or folder
            if top not in self._surveys:
                self._surveys[top] = RepositorySurvey(top)
            names = [reader.loader for reader in self._surveys[top].find_readers(file.path)]
        return [LOADERS[name] for name in names if name in LOADERS] or [LOADERS[UNKNOWN]]


def read_files(
    checkout: Checkout, named: Sequence[str], contents: Mapping[str, bytes | None], known: Sequence[str] = ()
) -> list[FileWithPlaceholders]:
    """The dotenv files and the configuration files with their references; see `read_dotenvs`."""
    candidates = named or known
    configs = read_config_files([path for path in candidates if not is_mcp_file(path)], contents)
    taken = {file.path for file in configs}
    others = [path for path in named if not is_mcp_file(path) and identify_path(path) not in taken]
    imported = [path for path in known if is_dotenv_name(os.path.basename(path))]
    dotenvs = read_dotenvs(checkout, others, contents, imported) if others or not named else []
    return [*dotenvs, *configs, *read_mcp_files(checkout, named, contents, known)]


def filter_by_service(file: FileWithPlaceholders, service: str | None) -> FileWithPlaceholders:
    """The file with only the marks of a service, if the user has named one."""
    if service is None:
        return file
    marks = [mark for mark in file.placeholders if any(place.ref.service == service for place in mark.entries)]
    return file._replace(
        placeholders=[mark._replace(is_foreign=False, is_declared=False) if mark.is_foreign else mark for mark in marks]
    )


def find_remote_only_entries(
    operations: Operations, store: str, checkout: Checkout, contents: Iterable[bytes]
) -> Flow[dict[str, list[Ref]]]:
    """By store, the entries in the team file and in remote sources for which none of these dotenv files has a line.

    Args:
        store: the name of the one in use.
    """
    lines = {statement.line.name for raw in contents for statement in split_statements(raw) if statement.line}
    refs_by_store: dict[str, list[Ref]] = {}
    for project in filter(None, map(checkout.projects.get, checkout.own_folders)):
        with closing(open_resolver(operations, project)) as resolver:
            names = project.manifest.declarations.keys() - lines
            for place in (yield from take_inventory(resolver, names, everywhere=False, follows_main="never")).places:
                if place.is_used and place.ref and place.operations and place.operations.name != store:
                    refs_by_store.setdefault(place.operations.name, []).append(place.ref)
    return refs_by_store
