"""`BrokenStart`: a way of starting the app that will miss the moved secrets, and what to do about it."""

import os
from collections.abc import Collection
from typing import NamedTuple

from factorywager.formats.dockerfile import is_dockerfile
from factorywager.project.survey.files import CODE_SUFFIXES, Survey


class BrokenStart(NamedTuple):
    """One place that starts the app where `fw run` cannot reach it.

    Attributes:
        text: for the user.  ``{file}`` is the dotenv file, ``{names}`` the missing secrets, ``{name}`` the first of
            them, and ``{run}`` the start of a `fw run` command.  ``{all_names}`` is never shortened, and
            ``{only}`` and ``{except}`` repeat that option for each name.
        evidence: the file that shows it, absolute.
        paths: the dotenv files whose secrets it misses, absolute.
        passed: the variables that it passes on by itself.
        needs_loader: whether it reads the files only through the app's own loader.
        is_repeated: whether `check` repeats it.  That is so only if following the advice changes the evidence.
        needs_all: whether `check` names the missing secrets once it passes some, which may otherwise be a choice.
        has_own_copy: whether it is a container in which the app's loader finds the files.
        is_python: whether the Python start hook gives it the secrets.
        service: its name in a Compose file.
        is_default: whether a plain `docker compose up` starts that service.
        is_certain: whether it uses this checkout's files as they are, so that a secret which it misses is lost.
        is_server_image: whether it runs a stock image, such as ``postgres``, and none of the project's code.
        is_built: whether the project builds that service's image.
        way: what the list of side notes calls it, such as ``editor``.  Without one, it is always a warning.
    """

    text: str
    evidence: str
    paths: Collection[str]
    passed: Collection[str] = ()
    needs_loader: bool = False
    is_repeated: bool = False
    needs_all: bool = False
    has_own_copy: bool = False
    service: str = ""
    is_python: bool = False
    way: str = ""
    is_default: bool = False
    is_certain: bool = False
    is_built: bool = False
    is_server_image: bool = False


def may_start_app(name: str) -> bool:
    """Whether a file may hold a start. Of code, only Rake's tasks and pm2's configuration are understood."""
    if not name.endswith(CODE_SUFFIXES):
        return True
    is_for_image = "file." in name and is_dockerfile(name)  # such as Dockerfile.php
    return is_for_image or name.endswith(".rake") or name.startswith(("ecosystem", "pm2"))


def list_files_below(survey: Survey, path: str) -> list[str]:
    """The dotenv files in a folder and its subfolders, or the path itself if it is one."""
    return [file for file in survey.dotenv_files if file == path or file.startswith(path + os.sep)]


def list_project_files(survey: Survey, evidence: str) -> list[str]:
    """The dotenv files of the app that a file belongs to; at the root of a monorepo, those of every app."""
    return list_files_below(survey, survey.find_project(os.path.dirname(evidence)))
