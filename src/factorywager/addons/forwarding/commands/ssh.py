"""Connect with ssh, and make the project's secrets available on the other side.

Takes ssh's own options, a host and an optional command, as `ssh` does, and uses your ~/.ssh/config. Put fw's options
before the command. The exit status is ssh's.

On the other side, `fw run`, `fw get`, the credential helpers and the library read the secrets through a socket. That
needs `fw` and a checkout with the same factorywager.toml. Nothing is stored there, and access ends with the connection.
Until then, root and every program of your account on that machine can read the forwarded secrets.
"""

import os
from collections.abc import Sequence

from factorywager.addons.forwarding.ssh_line import build_argv, read_config, split_ssh_arguments
from factorywager.cli.options import command
from factorywager.cli.project import current
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError
from factorywager.model.settings import PROFILE, REASON
from factorywager.system.processes import find_program

from .serving import ForwardingOptions, check_usable, serve_secrets

_SSH_FAILED = 255


class Options(ForwardingOptions):
    words: tuple[str, ...] = command("HOST", "host, with ssh's options and an optional command")

    @classmethod
    def preprocess_args(cls, words: Sequence[str]) -> Sequence[str]:
        line = split_ssh_arguments(
            words, [flag for field in cls.FIELDS if field.metavar is not None for flag in field.flags]
        )
        return line.own if line.host is None else [*line.own, "--", line.host, *line.options, "--", *line.command]


def run(session: Session, options: Options) -> Result[None]:
    check_usable(session, options)
    line = split_ssh_arguments(options.words)
    if not line.host:
        raise ArgumentValueError("the host is empty (is a shell variable unset?)")

    ssh = find_program("ssh", os.environ)
    config = read_config(ssh, line, session.start_deadline())
    if config is None:
        return Result(status=_SSH_FAILED)

    # The host may be a server, so a deployment's profile gets no more of development's secrets than in an export.
    if current.manifest(session) is not None:
        current.resolver(session).destination = "file"

    session.purpose = f"ssh {line.host}"
    settings = {PROFILE.variable: ",".join(session.settings.profiles), REASON.variable: session.settings.reason}
    variables = {name: value for name, value in settings.items() if value}
    program = ["ssh", line.host, *line.command]
    return Result(
        status=serve_secrets(
            session, options, None, program, lambda path: build_argv(ssh, line, config, path, variables)
        )
    )
