"""`list_start_profiles`: the profiles with which `fw run` must start an app, so that it gets the moved secrets."""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from factorywager.project.dotenv.syntax.loaders import ANY_MODE, LOADERS
from factorywager.project.survey.files import (
    TASK_FILES,
    read_folder,
)
from factorywager.project.survey.scripts.modes import TEST, find_modes, normalize_modes

if TYPE_CHECKING:
    from .planning import FolderPlan
    from .reading import ImportFile

_AUTOMATIC_MODES: Final = frozenset({"development", "production", TEST})  # frameworks choose these without an option


def list_start_profiles(plan: FolderPlan, root: str) -> list[str | None]:
    """Return the profiles that deliver the secrets whose lines change, with ``None`` for those that need none.

    Args:
        root: the folder of the import, whose scripts may start the app too.
    """
    profiles = []
    for file in plan.files:
        moves = [move for move in plan.moves if move.file is file and move.replacement]
        if not moves:
            continue
        # A reference needs no profile, as long as the app's loader reads its file.
        has_only_references = all(move.is_reference for move in moves)
        is_served = has_only_references and _is_loaded(file, {root, plan.target.folder})
        profiles.append(None if is_served else file.mode)
    return profiles


def _is_loaded(file: ImportFile, folders: Iterable[str]) -> bool:
    """Return whether one of the project's commands can be expected to load a file."""
    if file.mode is None:
        return True

    # Code names this file, or a loader has its mode built in.
    loaders = [LOADERS[reader.loader] for reader in file.readers if reader.loader in LOADERS]
    if any(loader.modes != ANY_MODE for loader in loaders):
        return True

    # Vite would load any such file, but only on request, as with `--mode staging`. Otherwise it is another tool's.
    selected = set(_AUTOMATIC_MODES)
    for folder in map(read_folder, folders):
        words = " ".join(map(folder.read_text, TASK_FILES)).split()
        selected |= find_modes(words, {}, folder.path)
    return normalize_modes([file.mode]) <= selected
