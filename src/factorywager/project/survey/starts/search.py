"""`find_broken_starts`: collect the ways of starting from all files of a repository."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from factorywager.formats.compose import ComposeService
from factorywager.formats.dockerfile import is_dockerfile, list_copied_files
from factorywager.project.survey.tree import LoaderUse, RepositoryTree, is_template, join_paths

from .commands import DOCKER_ADVICE, find_command_starts
from .compose import BUILD_ADVICE, find_service_starts, list_advised_dockerfiles, list_services
from .editors import find_editor_starts, find_jetbrains_starts, find_zed_starts
from .record import BrokenStart
from .servers import find_installed_starts, find_php_starts, find_server_starts

_COPIED: Final = "the image has its own copy of {file}, and will not get {names} from it; " + DOCKER_ADVICE


def find_broken_starts(tree: RepositoryTree, uses: Iterable[LoaderUse]) -> list[BrokenStart]:
    """Every start that may miss the secrets of a dotenv file."""
    paths = [f"{folder}{os.sep}{name}" for folder, names in tree.folders.items() for name in names]
    services = []
    for path in paths:
        if path.endswith((".yml", ".yaml")):
            services += list_services(tree, path)

    starts = [*find_php_starts(tree, uses), *find_installed_starts(tree), *find_service_starts(tree, services)]
    for path in paths:
        starts += find_command_starts(tree, path)
        starts += find_server_starts(tree, path)
        starts += find_editor_starts(tree, path)
    for project in dict.fromkeys([tree.top, *map(os.path.dirname, tree.dotenv_files)]):
        starts += find_jetbrains_starts(tree, project)
        starts += find_zed_starts(tree, project)

    # If a `docker run` command already gets the advice for .env, a Dockerfile that copies .env does not repeat it.
    advised_files: set[str] = set()
    for start in starts:
        if start.text.endswith(DOCKER_ADVICE):
            advised_files.update(start.paths)
    for start in _find_image_starts(tree, paths, services):
        starts.append(start._replace(paths=[file for file in start.paths if file not in advised_files]))
    return starts


def _find_image_starts(
    tree: RepositoryTree, paths: Sequence[str], services: Sequence[ComposeService]
) -> Iterator[BrokenStart]:
    """The Dockerfiles that no Compose service builds, or only one that mounts another dotenv file over the copy."""
    advised = list_advised_dockerfiles(tree, services)
    for path in paths:
        folder, name = os.path.split(path)
        if is_dockerfile(name) and path not in advised and not is_template(name) and ".devcontainer" not in folder:
            has_own_file = tree.has_dotenv(join_paths(folder, [".env"])[0])
            context = folder if has_own_file else tree.find_project(folder)
            files = list_copied_files(tree.dotenv_files, path, context, tree.read_text)
            yield BrokenStart(
                _COPIED + BUILD_ADVICE, path, files, needs_loader=True, has_own_copy=True, way="Docker image"
            )
