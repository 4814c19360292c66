"""Restore the variables that a coding agent removed before it started `fw agent mcp` or `fw run` as an MCP server.

Codex passes on a short list of names.  Gemini CLI drops names such as ``*TOKEN*`` and ``*CERT*``, and URLs with a
password, which includes the broker's.  There are two sources:

- `BROKER_ENV`, in which `fw agent run` repeats the proxy settings and the placeholders.  It holds no secret's value.
- On Linux, the agent's own environment.  Only `fw`'s settings and the stores' variables are taken from there.
"""

import os
import sys
from collections.abc import Mapping

from factorywager.model.settings import BROKER_ENV, WITHHELD_VARIABLE
from factorywager.system.proc_stat import read_proc_stat
lazy from factorywager.model.agent_variables import FORWARDED_VARIABLES, is_store_variable
lazy from factorywager.model.broker_variables import unpack_variables
lazy from factorywager.system.bus.address import find_user_runtime_dir


def restore_variables(agent: Mapping[str, str]) -> list[str]:
    """Add the missing variables to this process's environment.  One that the server's entry sets is kept.

    Args:
        agent: the agent's environment; empty if it cannot be read.

    Returns:
        The variables that `fw agent run` gave to the agent and that could not be restored.

    Raises:
        CorruptError: `BROKER_ENV` was not set by `fw agent run`.
    """
    # Agents pass HOME on unchanged. If ours is another, the caller has chosen a separate environment.
    if "HOME" in agent and "HOME" in os.environ and agent["HOME"] != os.environ["HOME"]:
        agent = {}

    broker_values, given_names, _ = unpack_variables(os.environ.get(BROKER_ENV) or agent.get(BROKER_ENV))
    forwarded = {name: agent[name] for name in (*FORWARDED_VARIABLES, *given_names) if name in agent}
    restorable = forwarded | broker_values
    for_store = [
        name for name in agent if is_store_variable(name) and name not in restorable and name not in os.environ
    ]

    # An empty variable counts as missing, because Gemini expands a reference to a removed one to nothing.
    for name, value in restorable.items():
        if not os.environ.get(name):
            os.environ[name] = value

    # The store's variables are for `fw`, and are withheld from its command.
    # Under `fw agent run`, only the broker needs them.
    if for_store and not broker_values:
        os.environ.update({name: agent[name] for name in for_store})
        os.environ[WITHHELD_VARIABLE] = ",".join(for_store)

    # The server's own command may need the session bus too.
    runtime_directory = find_user_runtime_dir()
    if runtime_directory is not None:
        os.environ["XDG_RUNTIME_DIR"] = runtime_directory
    return [name for name in given_names if name not in os.environ]


def read_agent_environment(parent: int) -> dict[str, str]:
    """The environment of the process that started this one, skipping wrappers such as `uv run` and `sh -c`.

    A wrapper shares our standard input.  The result is empty if the system does not show the process's environment.
    """
    if sys.platform != "linux":
        return {}
    try:
        stdin_stat = os.fstat(0)
        while _shares_input(parent, stdin_stat):
            parent = read_proc_stat(parent).parent
    except OSError:
        return {}
    return read_environment(parent)


def read_environment(pid: int) -> dict[str, str]:
    """The environment with which a process was started; empty if it cannot be read."""
    try:
        with open(f"/proc/{pid}/environ", "rb") as file:
            pairs = [os.fsdecode(assignment).partition("=") for assignment in file.read().split(b"\0")]
    except OSError:
        return {}
    return {name: value for name, _, value in pairs if name}


def _shares_input(pid: int, stdin_stat: os.stat_result) -> bool:
    try:
        return os.path.samestat(os.stat(f"/proc/{pid}/fd/0"), stdin_stat)
    except OSError:
        return False
