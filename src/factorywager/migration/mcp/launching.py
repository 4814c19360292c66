"""Build the `fw run` command for each agent, with the variables it needs to reach the store and any broker."""

import os
from typing import Final

from factorywager.model.agent_variables import FORWARDED_VARIABLES
from factorywager.model.settings import BROKER_ENV, HOME, VAULT_KEY_FILE, VAULT_PASSPHRASE_FILE
from factorywager.system.processes import require_in_path

from .configs import McpConfig
from .wrapping import STORE_LOCATION_VARIABLES, McpLauncher

PROGRAM: Final = "fw"

_KEY_FILES: Final = (VAULT_KEY_FILE.variable, VAULT_PASSPHRASE_FILE.variable)


def choose_launcher(config: McpConfig, own_path: str, store: str | None) -> McpLauncher:
    """The launcher for a file's servers.

    A project-level file is often committed, so it gets no personal path.  A user-level file gets this program's path,
    because desktop applications do not have the shell's `PATH`.
    """
    launcher = McpLauncher(own_path if config.project is None else PROGRAM, ("--store", store) if store else ())
    if config.agent == "codex":
        # The server inherits these, so proxies and cloud profiles are not among them; on Linux `run` recovers those.
        needed = {*STORE_LOCATION_VARIABLES, *_KEY_FILES, BROKER_ENV, "SYSTEMROOT", "APPDATA", "LOCALAPPDATA"}
        return launcher._replace(forwarded=[name for name in FORWARDED_VARIABLES if name in needed])
    if config.agent == "gemini" and (name := VAULT_KEY_FILE.variable) in os.environ:  # it drops names with KEY
        return launcher._replace(env={name: f"${{{name}:-}}"})
    if config.agent == "claude-desktop":  # it passes on little more than HOME and PATH, and expands nothing
        names = ("XDG_RUNTIME_DIR", "XDG_DATA_HOME", HOME.variable, *_KEY_FILES)
        return launcher._replace(env={name: os.environ[name] for name in names if os.environ.get(name)})
    return launcher


def require_program() -> None:
    """Check that agents find the program by its name.

    Raises:
        PlatformError: it is not in `PATH`.
    """
    require_in_path(f"{PROGRAM}.exe" if os.name == "nt" else PROGRAM, os.environ)
