"""Serve the project's secrets to a container, on a socket in a directory that you mount.

The socket is DIRECTORY/socket. Mount DIRECTORY, and set FACTORYWAGER_SOCKET in the container to its path there.
`fw run`, `fw get`, the credential helpers and the library in the container then read the secrets through it, and store
nothing.

The secrets are served while COMMAND runs, and the exit status is its own. Without COMMAND, they are served until you
press Ctrl-C. Put options before COMMAND.
"""

import os
from collections.abc import Sequence

from factorywager.cli.options import argument, command
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError
from factorywager.model.ref import escape_text

from .serving import ForwardingOptions, check_usable, serve_secrets


class Options(ForwardingOptions):
    directory: str = argument("DIRECTORY", "private directory for the socket; created if it does not exist")
    command: tuple[str, ...] = command("COMMAND", "local command, such as `docker run …`", required=False)


def run(session: Session, options: Options) -> Result[None]:
    check_usable(session, options)
    if not options.directory:
        raise ArgumentValueError("the directory is empty (is a shell variable unset?)")
    session.purpose = os.path.basename(options.command[0]) if options.command else None

    def prepare(path: str) -> Sequence[str]:
        if not options.command:
            session.output.note(f"Serving secrets on {escape_text(path)}. Press Ctrl-C to stop.")
        return options.command

    program = options.command or ["fw", "forward", options.directory]
    return Result(status=serve_secrets(session, options, options.directory, program, prepare))
