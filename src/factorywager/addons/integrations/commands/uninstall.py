"""Remove the FactoryWager MCP server from a coding agent's settings in this project."""

from typing import TYPE_CHECKING

from factorywager.cli.results import Result
from factorywager.cli.session import Session

from . import install

if TYPE_CHECKING:
    from .documents import Integrable, Integrated


class Options(install.Options):
    undo = True


def run(session: Session, options: Options) -> Result[Integrated | list[Integrable]]:
    return install.run(session, options)
