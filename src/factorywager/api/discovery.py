"""Find a program's project: from the current directory, or else from the program's own files.

The fallback is for timers, services and cron, which do not start a program in its project's directory.
"""

import os
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import NotFoundError
from factorywager.model.paths import get_current_directory, identify_path
from factorywager.project.location import may_have_project

if TYPE_CHECKING:
    from factorywager.project.nested_runs.outer_choice import ProgramProject

_PACKAGE_DIR: Final = os.path.dirname(os.path.dirname(__file__)) + os.sep
_STDLIB_DIR: Final = os.path.dirname(os.__file__) + os.sep
_SITE_PACKAGES_DIRS: Final = (f"{os.sep}site-packages{os.sep}", f"{os.sep}dist-packages{os.sep}")


def list_program_files() -> Sequence[str]:
    """Return the application's source files on the call stack, innermost first, without stdlib and site-packages.

    Django's settings module (which Django reads before it configures anything) and ``__main__`` come last.
    """
    files = []
    frame = sys._getframe(1)
    while frame is not None:
        files.append(frame.f_code.co_filename)
        frame = frame.f_back  # type: ignore[assignment]
    for name in (os.environ.get("DJANGO_SETTINGS_MODULE", ""), "__main__"):
        files.append(getattr(sys.modules.get(name), "__file__", None) or "")
    return [file for file in dict.fromkeys(files) if _is_program_file(file)]


def _is_program_file(file: str) -> bool:
    return not file.startswith(("<", _PACKAGE_DIR, _STDLIB_DIR)) and not any(
        folder in file for folder in _SITE_PACKAGES_DIRS
    )


def list_search_folders(files: Sequence[str]) -> Iterator[str]:
    """Yield the current directory, then each file's directory, both as given and with symlinks resolved."""
    yield get_current_directory()
    seen = set()
    for file in files:
        if os.path.isfile(file):
            for path in (os.path.abspath(file), identify_path(file)):
                folder = os.path.dirname(path)
                if folder not in seen:
                    seen.add(folder)
                    yield folder


def discover_project(files: Sequence[str], load: Callable[[str | None], ProgramProject]) -> ProgramProject:
    """The project of the first of these `list_search_folders` that has one.

    Args:
        load: returns that of a directory, or of the current one.

    Raises:
        NotFoundError: none has one.
    """
    for folder in list_search_folders(files):
        if may_have_project(folder):
            with suppress(NotFoundError):  # a manifest above its repository is not its own
                return load(folder)
    try:
        return load(None)
    except NotFoundError as error:
        if files:
            error.message += f" (also searched from {files[0]})"
        raise
