"""`SshArguments`: the user's arguments for ssh, and the command line that adds the forwarding to them."""

import os
import subprocess
from collections.abc import Collection, Mapping, Sequence
from typing import Final, NamedTuple

from factorywager.errors import ArgumentValueError
from factorywager.flow import Deadline
from factorywager.model.settings import SOCKET

_WITH_VALUE: Final = "BDEFIJLOPQRSWbceilmopw"  # ssh's options that take a value
_WITHOUT_SESSION: Final = "GNOQVWfs"

# Settings in the output of `ssh -G` with which nothing could use the socket.
_UNUSABLE: Final = {
    "sessiontype none": "SessionType",
    "sessiontype subsystem": "SessionType",
    "forkafterauthentication yes": "ForkAfterAuthentication",
    "clearallforwardings yes": "ClearAllForwardings",
}

# Runs on the other side, with the user's command, if any, as $1. The outer shell dies on hangup, so that the kernel
# signals the foreground job as usual. The subshell outlives the user's shell to remove the socket, which sshd leaves.
_WRAPPER: Final = (
    's=$FACTORYWAGER_SOCKET; [ -S "$s" ] && chmod 600 "$s" || '
    '{ echo "error: the server did not forward the socket for the secrets" >&2; exit 255; }; '
    "trap : INT QUIT; "
    '(trap : HUP INT QUIT TERM; if [ $# = 0 ]; then "${SHELL:-/bin/sh}" -l; else "${SHELL:-/bin/sh}" -c "$1"; fi; '
    'status=$?; rm -f "$s"; exit $status); exit $?'
)


class SshArguments(NamedTuple):
    """The arguments of `fw project ssh`, split into fw's options, ssh's options, the host and the command.

    Attributes:
        own: the long options, which are fw's, since ssh has none.
        options: ssh's options, with their values.
        letters: the names of those options.
    """

    own: Sequence[str]
    options: Sequence[str]
    letters: str
    host: str | None
    command: Sequence[str]


class SshConfig(NamedTuple):
    """What the user's options and configuration ask ssh to do.

    Attributes:
        command: the remote command, which may be a ``RemoteCommand``; ``None`` for a login shell.
        needs_tty: whether ssh would allocate a terminal only because there is no command.
    """

    command: str | None
    needs_tty: bool


def split_ssh_arguments(words: Sequence[str], with_value: Collection[str] = ()) -> SshArguments:
    """Split arguments as ssh does: options may precede or follow the host, and the next word starts the command.

    Args:
        with_value: the long options that take a value.
    """
    own_arguments: list[str] = []
    options: list[str] = []
    flags, host, rest = "", None, list(words)

    while rest:
        word = rest[0]
        if word == "--" and host is not None:
            del rest[0]
            break
        if word.startswith("--") or word == "-h":
            count = 2 if word in with_value else 1
            own_arguments += [] if word == "--" else rest[:count]
        elif word.startswith("-") and word != "-":
            value_flag = next((index for index, letter in enumerate(word) if letter in _WITH_VALUE), len(word))
            count = 2 if value_flag == len(word) - 1 else 1
            options += rest[:count]
            flags += word[1 : value_flag + 1]
        elif host is None:
            host, count = word, 1
        else:
            break
        del rest[:count]
    return SshArguments(own_arguments, options, flags, host, rest)


def read_config(ssh: str, line: SshArguments, deadline: Deadline) -> SshConfig | None:
    """Evaluate the configuration without connecting. Returns ``None`` if ssh rejects it, and has printed why.

    Raises:
        ArgumentValueError: the connection would have no session that could use the secrets.
    """
    for letter in line.letters:
        if letter in _WITHOUT_SESSION:
            raise ArgumentValueError(
                f"ssh's option -{letter} cannot be used: `fw project ssh` needs a shell or a command in the foreground",
                hint="remove the option, or use plain `ssh`",
            )

    try:
        done = subprocess.run(  # noqa: S603
            [ssh, "-G", *line.options, "--", line.host or "", *line.command],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=deadline.remaining(),
            check=False,
        )
    except subprocess.TimeoutExpired:
        raise deadline.error("`ssh -G` did not finish", hint="check the `Match exec` lines in ~/.ssh/config") from None
    if done.returncode != 0:
        os.write(2, done.stderr)
        return None

    settings = os.fsdecode(done.stdout).split("\n")
    for setting, name in _UNUSABLE.items():
        if setting in settings:
            raise ArgumentValueError(
                f"secrets cannot be forwarded with ssh's setting {name}",
                hint=f"override it with `-o {name}={'default' if name == 'SessionType' else 'no'}`",
            )

    configured = next((row.partition(" ")[2] for row in settings if row.startswith("remotecommand ")), None)
    command = " ".join(line.command) or configured
    return SshConfig(command, command is None and "requesttty auto" in settings and os.isatty(0))


def build_argv(ssh: str, line: SshArguments, config: SshConfig, local: str, variables: Mapping[str, str]) -> list[str]:
    """Return the command line that forwards the socket ``local``, and sets ``variables`` on the other side."""
    remote = f"/tmp/fw-{os.urandom(16).hex()}.sock"  # noqa: S108 - sshd creates it for the user alone
    assignments = [f"{name}={value}" for name, value in {SOCKET.variable: remote, **variables}.items()]
    wrapped = ["env", *assignments, "/bin/sh", "-c", _WRAPPER, "fw", *filter(None, [config.command])]
    return [
        ssh,
        *("-o", "RemoteCommand=none"),  # the first -o wins
        *line.options,
        *("-S", "none"),  # the last -S wins. A shared connection would outlive the session, and so would its socket
        *(["-t"] if config.needs_tty else []),
        *("-R", f"{remote}:{local}", "--", line.host or ""),
        " ".join(["exec", *map(_quote_word, wrapped)]),
    ]


def _quote_word(word: str) -> str:
    """Quote for any login shell: fish interprets backslashes inside single quotes, and csh interprets ``!``."""
    return "'" + "".join(f"'\\{char}'" if char in "'\\!" else char for char in word) + "'"
