"""Print the version, the commit that it was built from, and whether it has the native client."""

import sys
from typing import TYPE_CHECKING, Final

from factorywager import __path__ as package_path
from factorywager.cli.help import format_python_version, format_version
from factorywager.cli.options import CommonOptions
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import DeadlineError, PlatformError
from factorywager.model import __version__
lazy from factorywager.flow.request import Deadline
lazy from factorywager.model.build import find_build
lazy from factorywager.system.processes import Command, RunProcess, find_program

if TYPE_CHECKING:
    from factorywager.model.build import Build

    from .documents import VersionInfo

_GIT_TIMEOUT: Final = 10  # seconds


class Options(CommonOptions):
    pass


def run(session: Session, options: Options) -> Result[VersionInfo]:
    build = find_build(package_path[0], _run_git)
    document: VersionInfo = {
        "version": __version__,
        "python": format_python_version(),
        "platform": sys.platform,
        "commit": build.commit,
        "modified": build.modified,
        "native_client": build.native_client,
    }
    # One line that starts like `--version`, because scripts cut the version out of it.
    return Result(lambda: document, text=f"{format_version()} {_describe_build(build)}")


def _describe_build(build: Build) -> str:
    commit = f"commit {build.commit[:12]}" if build.commit else "commit unknown"
    changes = " with local changes" if build.modified else ""
    return f"{commit}{changes}, {'native client' if build.native_client else 'pure Python'}"


def _run_git(arguments: list[str], environment: dict[str, str]) -> bytes:
    try:
        finished = RunProcess(
            Command([find_program("git", environment), *arguments], environment), Deadline(_GIT_TIMEOUT)
        ).perform()
    except PlatformError, DeadlineError:
        return b""
    return finished.output if finished.status == 0 else b""
