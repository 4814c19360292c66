"""Print the version."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from ... import __version__
from ..options import CommonOptions
from ..results import Result
from ..session import Session

if TYPE_CHECKING:
    from ...health.commands.documents import Program


class Options(CommonOptions):
    pass


def run(session: Session, options: Options) -> Result[Program]:
    return Result(lambda: {"version": __version__, "python": _python(), "platform": sys.platform}, text=text())


def text() -> str:
    """The version of this program, and what runs it."""
    return f"factorywager {__version__} (Python {_python()}, {sys.platform})"


def _python() -> str:
    return ".".join(map(str, sys.version_info[:3]))
