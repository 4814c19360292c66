"""Start a coding agent with placeholders instead of the project's secrets.

A local proxy, the broker, inserts the real values into the requests that you allow with `fw agent rule add`. With
`--sandbox`, the agent can write only to the project and reaches the network only through the broker (Linux only).

Put options before COMMAND; everything after it is passed to the agent. The exit status is the agent's own.
"""

from factorywager.cli.options import flag, repeated
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.running.options import Options as RunOptions

from . import run as run_command


class Options(RunOptions):
    give: tuple[str, ...] = repeated("--give", "NAME", "pass the real value of this variable (repeatable)")
    contain: bool = flag(
        "--sandbox", "--contain", help="sandbox the agent (project files only, network only through the broker)"
    )
    broker = True
    sandbox = False
    no_project = False
    resolve_args = False
    changes = False

    def get_equivalent_command(self) -> str:
        return "run"


def run(session: Session, options: Options) -> Result[None]:
    return run_command.run(session, options)
