"""Add the FactoryWager MCP server to a coding agent's settings in this project.

The agent can then use the project's secrets without seeing them. The changes to its files are shown.
"""

from typing import TYPE_CHECKING

from factorywager.addons.integrations.registry import AGENTS
from factorywager.cli.options import argument
from factorywager.cli.results import Result
from factorywager.cli.session import Session

from . import integrate

if TYPE_CHECKING:
    from .documents import Integrable, Integrated


class Options(integrate.Options):
    tool: str | None = argument("AGENT", f"agent to configure: {', '.join(AGENTS)}", choices=tuple(AGENTS))
    places = ()
    undo = False
    list = False

    def get_equivalent_command(self) -> str:
        return "integrate"


def run(session: Session, options: Options) -> Result[Integrated | list[Integrable]]:
    return integrate.run(session, options)
