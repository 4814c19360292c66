"""Name the dotenv files that a pull has left in the former folder of an app. Git moves no file that it ignores."""

import os
from typing import TYPE_CHECKING

from factorywager.model.paths import format_path
from factorywager.project.dotenv.syntax.file_names import is_dotenv_name, is_example
from factorywager.project.folder_services import MIGRATED, SET_UP, list_folder_services
from factorywager.project.location import has_manifest, is_within
from factorywager.project.survey.files import WHOLE, read_folder

if TYPE_CHECKING:
    from collections.abc import Mapping

    from factorywager.cli.session import Session
    from factorywager.project.project import Project


def warn_of_left_files(session: Session, root: Project) -> None:
    """Warn of each dotenv file in a folder whose app is now in another one."""
    apps = filter(None, map(root.load_folder, filter(has_manifest, root.list_member_folders())))
    folders_by_service = {app.manifest.service: app.directory for app in apps}

    for old, new in _find_moves(root, folders_by_service).items():
        names = sorted(map(os.path.basename, read_folder(old, WHOLE).list_files()))
        for name in filter(_has_settings, names):
            left, target = (format_path(os.path.join(folder, name)) for folder in (old, new))
            session.output.warning(
                f"{left} was left behind when its app moved; copy your settings to {target}, then delete it"
            )


def _has_settings(name: str) -> bool:
    return is_dotenv_name(name) and not is_example(name)


def _find_moves(root: Project, folders_by_service: Mapping[str, str]) -> dict[str, str]:
    """Return the apps' present folders, by the former ones that `import` or `setup` has recorded."""
    moves = {}
    for kind in (MIGRATED, SET_UP):
        for folder, service in list_folder_services(root.directory, kind, own=True):
            if service in folders_by_service and os.path.isdir(folder):
                moves[folder] = folders_by_service[service]

    # A folder inside of an app has that app's service too.
    return {old: new for old, new in moves.items() if not has_manifest(old) and not is_within(old, new)}
