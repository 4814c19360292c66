"""The sandbox: runs a command that sees only its project and reaches the network only through the broker.

bubblewrap gives it a private file system with the system's programs, the project, the files of known agents, and the
files listed in the manifest. `PrivateNetwork` blocks all other servers and sockets.

Start at `project` for what the command can write, `view` for the programs that it sees, and `supervision` for how it is
started. The design is in docs/adr/0035-sandbox.md.
"""

import os
import sys
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from factorywager.addons.broker.environment import LOOPBACK_NO_PROXY
from factorywager.addons.broker.hosts import list_allowed_hosts, list_loopback_ports
from factorywager.errors import ArgumentValueError, PlatformError
from factorywager.model.home import user_home
from factorywager.model.paths import get_current_directory
from factorywager.project.location import is_within
from factorywager.system.launch import Program
from factorywager.system.processes import find_program

from .agent_files import hide_agent_servers, share_agent_files
from .mounts import Mounts
from .network import mount_network_files, summarize_network
from .private_network import PrivateNetwork
from .system import list_system_mounts
from .view import ToolView
lazy from .git.config import format_paths
lazy from .project import Workspace

if TYPE_CHECKING:
    from factorywager.project.project import Project

    from .storage import SandboxStorage

# Not the caller's PATH: an earlier contained command may have left a program of this name there.
_SYSTEM_PATH: Final = "/usr/bin:/bin:/usr/local/bin"
# See bwrap(1).
_ISOLATION_OPTIONS: Final = (
    "--unshare-user",
    "--unshare-pid",
    "--unshare-ipc",
    "--unshare-uts",
    "--unshare-cgroup-try",
    "--die-with-parent",
    "--cap-drop",
    "ALL",
)
# These point to sockets, directories and proxies that the sandbox does not have.
_REMOVED_VARIABLES: Final = frozenset(
    b"ALL_PROXY DBUS_SESSION_BUS_ADDRESS DISPLAY GPG_AGENT_INFO HTTP_PROXY SSH_AUTH_SOCK TEMP TMP TMPDIR "
    b"GIT_CONFIG_GLOBAL WAYLAND_DISPLAY XAUTHORITY XDG_RUNTIME_DIR all_proxy http_proxy".split()
)


class Sandbox:
    """A bubblewrap sandbox for one command.

    Attributes:
        bubblewrap: the path of the `bwrap` executable.
        network: the command's private network.  The caller must call its `wait_for_trial`.
    """

    _suggests_rules = True  # see `HostPolicy`

    def __init__(self, bubblewrap: str, network: PrivateNetwork) -> None:
        self.bubblewrap, self.network = bubblewrap, network
        self._workspaces: list[Workspace | SandboxStorage] = []  # one for each start, with --watch
        self._mounts = Mounts()

    @classmethod
    def start(cls) -> Sandbox:
        """Find bubblewrap and create the network.  Call this before any secret is read into this process.

        Raises:
            PlatformError: this system has no bubblewrap, or does not let it work.
        """
        if sys.platform != "linux":
            raise PlatformError(
                "the sandbox is only available on Linux",
                hint="use `fw agent run` without --sandbox: the command gets placeholders, but is not sandboxed; "
                f"for a sandbox, run it in {'WSL 2' if sys.platform == 'win32' else 'a Linux virtual machine'}",
            )

        try:
            bubblewrap = find_program("bwrap", {"PATH": _SYSTEM_PATH})
        except PlatformError:
            raise PlatformError(
                "the sandbox requires bubblewrap, which is not installed",
                hint="install it (for example, `apt install bubblewrap`), or run without the sandbox",
            ) from None

        trial = [bubblewrap, *_ISOLATION_OPTIONS, *list_system_mounts(), "--", "true"]
        return cls(bubblewrap, PrivateNetwork(trial))

    def plan_mounts(self, project: Project, command: Sequence[str]) -> list[str]:
        """Find what the command will see, and return warnings for the user.

        Raises:
            ArgumentValueError: the command would see too much, or could replace a file that it must not change.
        """
        home = os.path.realpath(user_home() or "/")
        if is_within(home, project.root):
            raise ArgumentValueError(
                f"cannot sandbox the project in {project.root}: it contains your whole home directory",
                hint="move the project to its own directory, or run without the sandbox",
            )
        self._mounts = Mounts()
        workspace = Workspace(self._mounts, project.root, project.existing_paths)
        self._workspaces.append(workspace)
        shared = project.manifest.agents.get("files", ())
        self._mounts.share(shared, home)
        share_agent_files(self._mounts, command, home)
        hide_agent_servers(self._mounts)
        self._tools = ToolView(self._mounts, project.root, command, shared)
        self._mounts.hide_private_directories()
        workspace.protect()
        if hidden := workspace.hidden:
            return [*self._tools.warnings, f"other projects' files are hidden in the sandbox: {format_paths(hidden)}"]
        return self._tools.warnings

    def open_ports(self, project: Project, handover: Mapping[str, Any]) -> None:
        """Listen for the servers on this machine that ``hosts`` names.  The broker may start later than the command."""
        self.network.sockets.open_ports(list_loopback_ports(list_allowed_hosts(project.manifest, handover)))

    def wrap_program(self, program: Program, files: Sequence[str]) -> Program:
        """Return the launcher that starts a command with the sandbox's file system and network.

        Args:
            files: the paths of the command's other files, each in a folder that has no others.  The first is the
                broker's CA bundle, in a temporary folder.

        Raises:
            NotStartedError: there is no such command, or it is not visible inside the sandbox.
        """
        self._tools.check_program(program)
        environment = {name: value for name, value in program.environment.items() if name not in _REMOVED_VARIABLES}
        environment |= dict.fromkeys((b"NO_PROXY", b"no_proxy"), LOOPBACK_NO_PROXY.encode())
        # The caller's PWD may lead through a link that is not shared.
        environment[b"PWD"] = os.fsencode(get_current_directory())
        mounts = [*list_system_mounts(), *self._mounts.list_arguments()]
        mounts += self._tools.write_settings(os.path.dirname(files[0]))
        if self.network.sockets.is_redirected:
            mounts += mount_network_files(files[0], environment, self._mounts)
        for folder in dict.fromkeys(map(os.path.dirname, files)):
            mounts += ["--ro-bind", folder, folder]
        words = [self.bubblewrap, *_ISOLATION_OPTIONS, *self._workspaces[-1].attach(mounts)]
        return self.network.inside(words, Program(program.argv, environment), self._mounts.pinned_links)

    def finish(self) -> list[str]:
        """Clean up after the command has ended, and return warnings for the user."""
        workspaces, self._workspaces = self._workspaces, []
        warnings = [text for workspace in workspaces for text in workspace.finish()]
        if workspaces:
            warnings += summarize_network(self.network.sockets, suggests_rules=self._suggests_rules)
        return warnings
