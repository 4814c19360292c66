"""Find the projects that have imported the dotenv files which an app loads from other packages."""

import os
from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from factorywager.errors import NotFoundError
from factorywager.project.location import is_within
from factorywager.project.profile_inheritance import is_deploying
from factorywager.project.survey.recorded_loaders import list_borrowed_files

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.resolver import Resolver


def open_owners(app: Resolver, layout: DotenvLayout) -> Iterator[tuple[Resolver, list[DotenvFile]]]:
    """Yield a resolver for each such project, with those files. The caller closes it.

    Raises:
        ArgumentValueError: the app is deployed with a profile that the other project lacks.
    """
    # A manifest may come with a clone, and must get nothing from another repository.
    paths = [path for path in map(layout.resolve_path, list_borrowed_files(layout.table)) if _is_own(layout, path)]
    served = {own.table.directory for own in app.dotenv.layouts}
    for folder in dict.fromkeys(map(os.path.dirname, paths)):
        try:
            owner = app.open_directory(folder, profile=None)
        except NotFoundError:  # the file is in plaintext
            continue
        files = _list_lent_files(app, owner, paths, served)
        if not files:
            owner.close()
            continue
        served.add(owner.dotenv.layouts[-1].table.directory)

        # A deployment must not get the other project's values for development.
        if app.manifest.has_selected_profile and not owner.manifest.has_selected_profile and is_deploying(app):
            owner.close()
            owner = app.open_directory(folder, app.manifest.profiles[-1])
        yield owner, files


def _list_lent_files(
    app: Resolver, owner: Resolver, paths: Collection[str], served: Collection[str]
) -> list[DotenvFile]:
    """Return those of the paths' files that a project has imported, if it is to deliver their secrets to the app.

    Args:
        served: the folders whose secrets the app gets already.
    """
    if not owner.dotenv.layouts:
        return []
    theirs = owner.dotenv.layouts[-1]
    files = [file for file in theirs.imported if file.path in paths]
    if not files or theirs.table.directory in served:
        return []
    return files if owner.project.root == app.project.root else []


def _is_own(layout: DotenvLayout, path: str) -> bool:
    file = layout.read_file(path)
    return file is not None and is_within(file.real_path, layout.search_root)
