"""``factorywager-askpass --add-key KEY``: add a key to ssh's agent, with its passphrase from the store.

On Windows, ssh's configuration runs this in place of a shell command.  OpenSSH for Windows passes ``Match exec`` to
cmd.exe, the ssh of Git for Windows passes it to sh, both read the same file, and the command cannot contain quotes.
"""

import os
import sys
from collections.abc import Mapping
from typing import Final
from urllib.parse import quote, unquote

from factorywager.errors import PlatformError
from factorywager.flow import Deadline, Flow
from factorywager.system.processes import Command, RunProcess, find_program

PROGRAM: Final = "factorywager-askpass"
ADD_KEY: Final = "--add-key"

_TIMEOUT: Final = 60.0  # seconds; the store may ask the user to unlock it
_NOT_IN_AGENT: Final = 1  # exit status of `ssh-add -T`; without an agent it is 2


def encode_path(path: str) -> str:
    """Percent-encode with ``+`` in place of ``%``, which both ssh and cmd.exe would expand."""
    return quote(path, safe=":/", errors="surrogatepass").replace("%", "+")


def add_key(encoded: str, environment: Mapping[str, str]) -> Flow[None]:
    """Add the key, unless the agent has it or there is no agent.

    Raises:
        PlatformError: ssh-add is not installed, or does not get the right passphrase.
        DeadlineError: it does not finish.
    """
    key = unquote(encoded.replace("+", "%"), errors="surrogatepass")
    ssh_add, deadline = find_program("ssh-add", environment), Deadline(_TIMEOUT)
    tested = yield RunProcess(Command([ssh_add, "-qT", "--", f"{key}.pub"], environment), deadline)
    if tested.status != _NOT_IN_AGENT:
        return

    askpass = find_program(
        PROGRAM, {"PATH": os.pathsep.join([os.path.dirname(sys.argv[0]), environment.get("PATH", "")])}
    )
    askpass_environment = {**environment, "SSH_ASKPASS": askpass, "SSH_ASKPASS_REQUIRE": "force"}
    added = yield RunProcess(Command([ssh_add, "-q", "--", key], askpass_environment), deadline)
    if added.status != 0:
        raise PlatformError(
            f"ssh-add could not add {key}: {added.error_line.removeprefix('error: ') or f'exit status {added.status}'}",
            hint=f'store its passphrase with `fw set --service com.factorywager.helpers "ssh-key:{key}"`',
        )
