"""`Containment`: a command that sees only its project, and for which only the broker leads out.

bubblewrap gives it a view of its own: the system's programs, the project, and the files that a list for known agents or
the project's file names.  `PrivateNetwork` keeps it from every other server and socket.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ..errors import ArgumentValueError, PlatformError
from ..model.home import cache_directory, config_directory, data_home, default_home, state_directory, user_home
from ..project.location import here
from ..transports.launch import NOT_EXECUTABLE, NOT_FOUND, NotStartedError, Program
from ..transports.private_network import PrivateNetwork
from ..transports.processes import find
from .environment import OWN_SERVERS

if TYPE_CHECKING:
    from ..project.project import Project

# Not the caller's PATH: an earlier contained command may have left a program of this name there.
_PLACES: Final = "/usr/bin:/bin:/usr/local/bin"
# See bwrap(1).
_APART: Final = (
    "--unshare-user",
    "--unshare-pid",
    "--unshare-ipc",
    "--unshare-uts",
    "--unshare-cgroup-try",
    "--die-with-parent",
    "--cap-drop",
    "ALL",
)
_TOP: Final = ("/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64", "/libx32")
_OWN_FILES: Final = ("--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp")  # noqa: S108 - the command's own
# Without these, programs find no libraries, users, time zone or authorities.  None has a key.
_CONFIGURATION: Final = (
    "alternatives",
    "ca-certificates",
    "crypto-policies",
    "group",
    "hosts",
    "ld.so.cache",
    "ld.so.conf",
    "ld.so.conf.d",
    "localtime",
    "mime.types",
    "nsswitch.conf",
    "os-release",
    "passwd",
    "pki/ca-trust",
    "pki/tls/certs",
    "pki/tls/openssl.cnf",
    "protocols",
    "services",
    "ssl/certs",
    "ssl/openssl.cnf",
)
# What known agents need: their login and settings, and their own program.
_OF_AGENTS: Final = {
    "claude": ("~/.claude", "~/.claude.json", "~/.local/share/claude:ro", "~/.local/bin/claude:ro"),
    "codex": ("~/.codex", "~/.codex/packages:ro", "~/.local/bin/codex:ro"),
    "gemini": ("~/.gemini",),
}
# What runs outside, or decides about values there, and is in the project.
_FIXED: Final = (".git/config", ".git/hooks", ".envrc")
# They lead to what the command does not have.
_LEADING_OUT: Final = frozenset(
    b"ALL_PROXY DBUS_SESSION_BUS_ADDRESS DISPLAY GPG_AGENT_INFO HTTP_PROXY SSH_AUTH_SOCK TEMP TMP TMPDIR "
    b"WAYLAND_DISPLAY XAUTHORITY XDG_RUNTIME_DIR all_proxy http_proxy".split()
)


class Containment:
    """See the module.  Make it before any value is here.

    Attributes:
        network: the command's.

    Raises:
        PlatformError: this system has no bubblewrap, or does not let it work.
    """

    network: PrivateNetwork
    _bubblewrap: str

    def __init__(self) -> None:
        if sys.platform != "linux":
            raise PlatformError(
                "--contain is only available on Linux",
                hint="use --broker without --contain: the command gets placeholders, but is not sandboxed; "
                f"for a sandbox, run it in {'WSL 2' if sys.platform == 'win32' else 'a Linux virtual machine'}",
            )
        try:
            self._bubblewrap = find("bwrap", {"PATH": _PLACES})
        except PlatformError:
            raise PlatformError(
                "--contain requires bubblewrap, which is not installed",
                hint="install it (for example, `apt install bubblewrap`), or run without --contain",
            ) from None
        self.network = PrivateNetwork([self._bubblewrap, *_APART, *_system(), "--", "true"])
        self._mounts: dict[str, Sequence[str]] = {}

    def look(self, project: Project, program: str) -> None:
        """Find what the command will see.

        Args:
            program: its name.

        Raises:
            ArgumentValueError: it would see too much, or could replace what it must not change.
        """
        home = os.path.realpath(user_home() or "/")
        if _has(project.root, home):
            raise ArgumentValueError(
                f"cannot sandbox the project in {project.root}: it contains your whole home directory",
                hint="move the project to its own directory, or run without --contain",
            )
        self._mounts = {project.root: ("--bind", project.root, project.root)}
        said = project.manifest.agents.get("files", ())
        self._show([*_OF_AGENTS.get(program, ()), *said], home)
        for path in _private():
            if self._shown(path) is not None and _make(path):
                self._cover(path, ("--tmpfs", path))
        for root in [each for each, mount in self._mounts.items() if mount[0] == "--bind"]:
            self._fix(os.path.dirname(root) if os.path.basename(root) == ".git" else root)
        for path in project.present:
            self._keep(path)

    def around(self, program: Program, files: Iterable[str], kept: int) -> Program:
        """What starts a command in its view and network.

        Args:
            files: the paths of its other files, each in a folder that has no others.
            kept: the descriptor that is open as long as the command runs; the command itself does not get it.

        Raises:
            NotStartedError: there is no such command, or it would not see itself.
        """
        self._check(program)
        environment = {name: value for name, value in program.environment.items() if name not in _LEADING_OUT}
        environment |= dict.fromkeys((b"NO_PROXY", b"no_proxy"), OWN_SERVERS.encode())
        words = [self._bubblewrap, *_APART, *_system(), "--sync-fd", str(kept)]
        if not _is_safe_terminal():
            words.append("--new-session")
        if home := user_home():
            words += ["--dir", home]  # empty, but for what follows
        for path in sorted(self._mounts, key=lambda each: each.split("/")):  # what is above comes first
            words += self._mounts[path]
        for folder in dict.fromkeys(map(os.path.dirname, files)):
            words += ["--ro-bind", folder, folder]
        words += ["--chdir", here(), "--"]
        return self.network.inside(Program([*map(os.fsencode, words), *program.argv], environment), kept)

    def _show(self, named: Sequence[str], home: str) -> None:
        """Add the files and directories that the command is to see.

        They are where they really are, so that each has one path, and links lead there.
        """
        near = user_home() or "/"  # as the command has it, while `home` may be behind a link
        paths = [os.path.normpath(os.path.join(near, each[2:]) if each.startswith("~/") else each) for each in named]
        places = {path.removesuffix(":ro"): path.endswith(":ro") for path in paths}
        for path, is_fixed in sorted(places.items(), key=lambda each: os.path.realpath(each[0])):
            real = os.path.realpath(path)
            if not os.path.isabs(path) or _has(real, home) or any(_has(each, real) for each in _private()):
                raise ArgumentValueError(
                    f"cannot share {path} with the sandbox: it is a relative path, or would expose your whole home "
                    "directory, your secrets or your session's sockets",
                    hint="in `files` under [agents], list only what the command needs, for example ~/.cache",
                )
            if not os.path.exists(real):
                continue
            if is_fixed:
                self._cover(real, ("--ro-bind", real, real))
            if self._shown(real) is None:
                self._mounts[real] = ("--ro-bind" if is_fixed else "--bind", real, real)
        for path in places:
            if (real := os.path.realpath(path)) != path and self._shown(real) and self._shown(path) is None:
                self._mounts[path] = ("--symlink", real, path)

    def _fix(self, root: str) -> None:
        """Keep what programs outside take from a directory or its repository."""
        git = os.path.join(root, ".git")
        if os.path.isdir(git):
            _make(os.path.join(git, "hooks"))
        else:
            self._keep(git)  # a linked worktree's file, which names the repository
        for name in _FIXED:
            self._keep(os.path.join(root, name))

    def _keep(self, path: str) -> None:
        """Let the command read a file or directory, but not change it."""
        if self._shown(path) is None or not os.path.lexists(path):
            return
        if os.path.islink(path):
            raise ArgumentValueError(
                f"cannot protect {path} in the sandbox: it is a symbolic link, which the command could replace",
                hint="replace the link with the file it points to",
            )
        self._cover(path, ("--ro-bind", path, path))

    def _cover(self, path: str, mount: Sequence[str]) -> None:
        """Put something over a path that the command sees.

        The directories above it become mounts, too: the command could move another one away and put its own there.
        """
        above = self._shown(path)
        if above is None or (kind := self._mounts[above][0]) == "--tmpfs":
            return
        parent = os.path.dirname(path)
        while _has(above, parent) and parent != above:
            self._mounts.setdefault(parent, (kind, parent, parent))
            parent = os.path.dirname(parent)
        self._mounts[path] = mount

    def _shown(self, path: str) -> str | None:
        """The nearest mount that has a path."""
        found = [each for each, mount in self._mounts.items() if mount[0] != "--symlink" and _has(each, path)]
        return max(found, key=len, default=None)

    def _check(self, program: Program) -> None:
        name = os.fsdecode(program.argv[0])
        places = [""] if "/" in name else os.fsdecode(program.environment.get(b"PATH", b"")).split(":")
        hidden = None
        for path in (os.path.join(place, name) for place in places):
            if os.path.isfile(path) and os.access(path, os.X_OK):
                real = os.path.realpath(path)
                if any(_has(top, real) for top in _TOP) or self._shown(real) is not None:
                    return
                hidden = hidden or real
        if hidden is None:
            raise NotStartedError(f"command not found: {name}", NOT_FOUND)
        raise NotStartedError(
            f"cannot run {name}: {hidden} is outside the sandbox",
            NOT_EXECUTABLE,
            'add its directory under [agents] in factorywager.toml: files = ["DIRECTORY:ro"]',
        )


def _system() -> list[str]:
    """What every command sees, for bubblewrap."""
    words = []
    for path in _TOP:
        if os.path.islink(path):
            words += ["--symlink", os.readlink(path), path]
        elif os.path.isdir(path):
            words += ["--ro-bind", path, path]
    for name in _CONFIGURATION:
        words += ["--ro-bind-try", f"/etc/{name}", f"/etc/{name}"]
    return [*words, *_OWN_FILES]


def _private() -> list[str]:
    """The places of this program, of the keyrings, and of the session's sockets."""
    data = data_home()
    places = [default_home(), state_directory(), cache_directory(), config_directory()]
    places += [f"{data}/keyrings", f"{data}/kwalletd", os.environ.get("XDG_RUNTIME_DIR"), "/run"]
    return [os.path.realpath(each) for each in places if each]


def _make(path: str) -> bool:
    """Have a directory there, so that the command cannot make it; returns whether there is one."""
    with suppress(OSError):  # what its user cannot make, the command cannot either
        os.makedirs(path, 0o700, exist_ok=True)
    return os.path.isdir(path)


def _has(directory: str, path: str) -> bool:
    return path == directory or path.startswith(f"{directory.rstrip('/')}/")


def _is_safe_terminal() -> bool:
    """Whether the kernel keeps programs from typing into their terminal, which a session of its own prevents, too.

    With one, a program does not learn of its terminal's new size (ioctl_tty(2), TIOCSTI).
    """
    try:
        with open("/proc/sys/dev/tty/legacy_tiocsti", encoding="ascii") as file:
            return file.read().strip() == "0"
    except OSError:
        return False
