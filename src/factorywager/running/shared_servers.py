"""Keep a command away from background servers that keep the environment of whoever started them first.

Codex, tmux and screen hand their work to such a server.  A command would get that first environment instead of its own,
and would leave its own behind for the next.
"""

import os
import re
from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.errors import ArgumentValueError

# Codex runs without its shared server if this is set at all, and takes a blank value to mean "run commands locally"
# (openai/codex: tui/src/daemon_startup.rs, exec-server/src/environment_provider.rs).  Unlike --no-daemon, a variable
# reaches a Codex that a shell or a script starts, and older versions do not reject it.  Some launchers drop empty ones.
_NO_CODEX_SERVER: Final = {b"CODEX_EXEC_SERVER_URL": b" "}

# The arguments with which an agent starts or uses a server all the same.
_SERVER_ARGUMENTS: Final = {
    "codex": r"(queue|app-server proxy|app-server daemon (start|restart|bootstrap)|remote-control start)(?!\S)"
    r"|(.* )?--remote[ =]",
    "opencode": r"attach(?!\S)|(.* )?--attach[ =]",
}
_AGENT: Final = r"(codex|opencode)(-ai)?(@.*|\.(js|cmd|exe))?"  # a program, or a package for npx
_MAX_FOLDER_BYTES: Final = 72  # bytes; the path of a socket has 104 at most, with "/tmux-UID/default"


def avoid_codex_server(environment: Mapping[bytes, bytes]) -> dict[bytes, bytes]:
    """Return an environment in which Codex neither starts nor uses its shared server."""
    return {**_NO_CODEX_SERVER, **environment}


def avoid_multiplexers(environment: Mapping[bytes, bytes], folder: str) -> dict[bytes, bytes]:
    """Return an environment in which tmux and screen start servers of their own.

    Args:
        folder: a private directory, for tmux's socket.
    """
    sockets = os.fsencode(folder)
    if len(sockets) > _MAX_FOLDER_BYTES and os.path.dirname(sockets) != environment.get(b"TMUX_TMPDIR", b"").rstrip(
        b"/"
    ):
        sockets = os.path.dirname(sockets)  # a long TMPDIR, as on macOS: only brokered commands look for tmux there
    changed = {**environment, b"TMUX_TMPDIR": sockets}
    changed.pop(b"STY", None)
    if changed.get(b"TMUX"):  # SOCKET,PID,SESSION; it stays set, because it also tells programs what their terminal is
        changed[b"TMUX"] = b",".join([sockets + b"/fw-tmux", *changed[b"TMUX"].split(b",")[1:]])
    return changed


def reject_server_commands(argv: Sequence[str]) -> None:
    """Reject a command that tells an agent to use a server outside the broker, or to start a shared one.

    Raises:
        ArgumentValueError: it is such a command.
    """
    for position, word in enumerate(argv):
        if agent := re.fullmatch(_AGENT, os.path.basename(word)):
            name = agent[1]
            arguments = " ".join(
                argument if len(argument.split()) == 1 else "PROMPT" for argument in argv[position + 1 :]
            )
            if re.match(_SERVER_ARGUMENTS[name], arguments):
                raise ArgumentValueError(
                    f"this {name} command uses a shared server, which cannot run under the broker: the server keeps "
                    f"its own environment, and that may hold real secrets",
                    hint=f"run `fw agent run -- {name}` instead",
                )
            return
