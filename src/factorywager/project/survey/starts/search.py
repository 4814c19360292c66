"""`find_broken_starts`: collect the ways of starting from all files of a repository."""

import os
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from factorywager.formats.compose import ComposeService, list_valid_services
from factorywager.formats.dockerfile import is_dockerfile, list_copied_files, names_file
from factorywager.project.survey.compose import read_compose_text
from factorywager.project.survey.files import Survey, is_template, join_paths
from factorywager.project.survey.loaders.uses import LoaderUse

from .commands import DOCKER_ADVICE, find_command_starts
from .compose import BUILD_ADVICE, find_service_starts, list_advised_dockerfiles
from .editors import find_editor_starts, find_jetbrains_starts, find_zed_starts
from .record import BrokenStart, may_start_app
from .servers import find_installed_starts, find_php_starts, find_server_starts

_COPIED: Final = "the image has its own copy of {file}, and will not get {names} from it; " + DOCKER_ADVICE
_REMOVE_COPY: Final = ", and give the container the settings with `--env-file` in place of that `COPY`"


def find_broken_starts(survey: Survey, uses: Iterable[LoaderUse]) -> list[BrokenStart]:
    """Every start that may miss the secrets of a dotenv file."""
    paths = list(survey.list_files(may_start_app))
    services = []
    for path in paths:
        if text := read_compose_text(survey, path):
            services += list_valid_services(path, text)

    starts = [*find_php_starts(survey, uses), *find_installed_starts(survey), *find_service_starts(survey, services)]
    for path in paths:
        starts += find_command_starts(survey, path)
        starts += find_server_starts(survey, path)
        starts += find_editor_starts(survey, path)
    for project in dict.fromkeys([survey.top, *map(os.path.dirname, survey.dotenv_files)]):
        starts += find_jetbrains_starts(survey, project)
        starts += find_zed_starts(survey, project)

    # If a `docker run` command already gets the advice for .env, a Dockerfile that copies .env does not repeat it.
    advised_files: set[str] = set()
    for start in starts:
        if start.text.endswith(DOCKER_ADVICE):
            advised_files.update(start.paths)
    for start in _find_image_starts(survey, paths, services):
        starts.append(start._replace(paths=[file for file in start.paths if file not in advised_files]))
    return starts


def _find_image_starts(
    survey: Survey, paths: Sequence[str], services: Sequence[ComposeService]
) -> Iterator[BrokenStart]:
    """The Dockerfiles that no Compose service builds, or only one that mounts another dotenv file over the copy."""
    advised = list_advised_dockerfiles(survey, services)
    for path in paths:
        folder, name = os.path.split(path)
        if is_dockerfile(name) and path not in advised and not is_template(name) and ".devcontainer" not in folder:
            has_own_file = survey.has_dotenv(join_paths(folder, [".env"])[0])
            context = folder if has_own_file else survey.find_project(folder)
            files = list_copied_files(survey.dotenv_files, path, context, survey.read_text)
            start = BrokenStart(_COPIED + BUILD_ADVICE, path, files, needs_loader=True, has_own_copy=True)
            # `COPY . .` may take the file by accident. One that is named is the container's configuration.
            named = [file for file in files if names_file(survey.read_text(path), os.path.basename(file))]
            yield start._replace(text=_COPIED + _REMOVE_COPY + BUILD_ADVICE, paths=named, is_certain=True)
            yield start._replace(paths=[file for file in files if file not in named], way="Docker image")
