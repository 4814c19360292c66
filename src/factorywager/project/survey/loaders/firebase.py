"""Find the dotenv files that `firebase deploy` uploads as the environment of Cloud Functions."""

import os
from collections.abc import Iterator
from typing import Final

from factorywager.project.dotenv.syntax.file_names import LOCAL_SUFFIX, is_example
from factorywager.project.survey.files import Survey, get_table, join_paths, read_json

from .uses import Caveat, LoaderUse

_DEPLOYED: Final = Caveat(
    "`firebase deploy` ({evidence}) reads only {file}, so the functions get none of the moved secrets",
    "advice",
    loss="`firebase deploy` ({evidence}) reads only the file, so the functions would not get it",
)


def find_firebase_uses(survey: Survey, path: str) -> Iterator[LoaderUse]:
    """Yield a caveat for the files of each source folder in a ``firebase.json``. Only the emulator reads ``.local``."""
    functions = get_table(read_json(path)).get("functions")
    for codebase in functions if isinstance(functions, list) else [functions]:
        source = codebase.get("source", "functions") if isinstance(codebase, dict) else None
        if not isinstance(source, str):
            continue
        [folder] = join_paths(os.path.dirname(path), [source])
        names = [name for name in survey.folders.get(folder, ()) if name == ".env" or name.startswith(".env.")]
        names = [name for name in names if not name.endswith(LOCAL_SUFFIX) and not is_example(name)]
        yield LoaderUse("", path, join_paths(folder, names), _DEPLOYED)
