"""Finds the programs that a sandboxed command can run outside, so that it runs the same ones inside.

The search follows PATH, symbolic links, ``#!`` lines and shell launchers.  It shares a program's installation if
`installations` recognizes it, and otherwise only the program's own file.

An earlier sandboxed command may have written any link or script in a project.  Those are *untrusted*: they can add a
Python installation, which a virtual environment needs, and nothing else.
"""

import os
import re
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Final, NamedTuple

from factorywager.model.home import user_home
from factorywager.model.paths import get_current_directory
from factorywager.project.location import is_within
from factorywager.system.files.reading import read_regular_file
from factorywager.system.processes import IMPORT_PATH

from .installations import InstallationFinder, is_project, list_companions, list_names, match_paths
from .mounts import list_private_directories
from .redaction import has_secret
from .system import SYSTEM_PREFIXES

# Variables that select a toolchain whose `bin` need not be on PATH.
_TOOLCHAINS: Final = ("JAVA_HOME", "GOROOT", "MAVEN_HOME", "GRADLE_HOME", "VIRTUAL_ENV", "CONDA_PREFIX")
# WSL adds these drives to PATH. They are slow, and all their files are executable.
_WINDOWS_DRIVE: Final = re.compile(r"/mnt/[a-z]/")
_MAX_SYMLINKS: Final = 40  # see path_resolution(7)
_MAX_SCRIPT_BYTES: Final = 1 << 16
_SCRIPT_SUFFIXES: Final = (".js", ".mjs", ".cjs", ".py", ".pyz", ".rb", ".jar", ".phar")
_PATH_IN_SCRIPT: Final = re.compile(r"""["'](/[^"'$\n]+)["']|(?<![\w.}/-])(/[^\s"'$;:()`]+)""")
_OWN_DIRECTORY: Final = re.compile(r"""\$\(dirname (?:-- )?"?\$0"?\)"?|\$\{0%/\*\}|\$\{?basedir\}?""")
_HOME: Final = re.compile(r"""(?:\$HOME|\$\{HOME\}|(?<=[\s=])~)(?="?/)""")


class ResolvedPath(NamedTuple):
    """A resolved path, with the symbolic links that lead to it.

    Attributes:
        real: the path without symbolic links.
        links: the target of each link on the way, by the link's path.
    """

    real: str
    links: dict[str, str]


def resolve_path(path: str) -> ResolvedPath:
    """Resolve a path as the kernel does.  A loop of links resolves to the null device."""
    real, links, left = "", dict[str, str](), os.path.join(get_current_directory(), path).split("/")[::-1]
    followed = 0
    while left:
        name = left.pop()
        if name == "..":
            real = real.rpartition("/")[0]
        elif name not in ("", "."):
            try:
                target = links[f"{real}/{name}"] = os.readlink(f"{real}/{name}")
            except OSError, ValueError:
                real = f"{real}/{name}"
                continue
            if (followed := followed + 1) > _MAX_SYMLINKS:
                return ResolvedPath(os.devnull, {})
            real = "" if target.startswith("/") else real
            left += target.split("/")[::-1]
    return ResolvedPath(real or "/", links)


class ProgramSearch:
    """Collects the files and symbolic links that the sandbox needs to run the user's programs.

    Args:
        writable: the directories that the sandbox can write to.

    Attributes:
        paths: the files and directories to share read-only.
        links: the symbolic links that lead to them.
        commands: the names of the programs found.
        withheld: why a program is not shared, by its path.
    """

    def __init__(self, writable: Iterable[str]) -> None:
        self.paths: set[str] = set()
        self.links: dict[str, str] = {}
        self.commands: set[str] = set()
        self.withheld: dict[str, str] = {}
        self.installations = InstallationFinder()
        self._writable = tuple(f"{path}/" for path in writable)
        self._private = tuple(f"{path}/" for path in list_private_directories())
        self._home = os.path.realpath(user_home() or "/")
        self._seen: set[str] = set()
        self._projects: dict[str, bool] = {}

    def add_all(self, root: str, command: str) -> None:
        """Add the command, `fw`, everything on PATH, and the interpreter of the project's virtual environment."""
        for path in filter(None, [find_command(command, os.environ.get("PATH", "")), sys.executable]):
            self.add_program(path, is_chosen=True)
        self._add_self()
        toolchains = [f"{os.environ[name]}/bin" for name in _TOOLCHAINS if os.environ.get(name)]
        for directory in dict.fromkeys([*os.environ.get("PATH", "").split(":"), *toolchains, "/etc/alternatives"]):
            if directory.startswith("/") and not _WINDOWS_DRIVE.match(directory):
                self.add_directory(directory)
        for directory in dict.fromkeys([root, get_current_directory(), *(prefix[:-1] for prefix in self._writable)]):
            for name in (".venv", "venv", "env"):
                self._add_base_python(f"{directory}/{name}")
        self.add_companions()

    def add_companions(self) -> None:
        """Add the toolchains that the programs found so far manage, such as rustup's."""
        for directory, parts in list_companions(self.commands):
            resolved = resolve_path(directory)
            if self.is_trusted(resolved):
                self._share(resolved, match_paths(resolved.real, parts))

    def add_directory(self, path: str) -> None:
        """Add the programs in a directory on PATH."""
        resolved = resolve_path(path)
        directory = resolved.real
        if not self.is_trusted(resolved) or not os.path.isdir(directory):
            return

        self.links |= resolved.links
        if directory in self._seen:
            return
        self._seen.add(directory)

        self._add_installation(resolved, directory)
        is_shared = self.is_shared(directory)
        with suppress(OSError), os.scandir(directory) as entries:
            for entry in entries:
                self.commands.add(entry.name)
                if entry.is_symlink():
                    target = os.path.normpath(os.path.join(directory, os.readlink(entry.path)))
                    if not (is_shared and self.is_shared(target)):
                        self.add_program(entry.path)
                elif not is_shared or directory == "/usr/local/bin":
                    self.add_program(entry.path)

        if directory.endswith("/shims"):  # all of them start the version manager, which may be installed elsewhere
            for name in list_names(directory)[-1:]:
                self.add_program(f"{directory}/{name}")

    def add_program(self, path: str, *, is_chosen: bool = False, is_trusted: bool = True) -> None:
        """Add a program and whatever starts it.

        Args:
            is_chosen: whether the user asked to run it.
            is_trusted: false if an untrusted script names it.
        """
        resolved = resolve_path(path)
        if not os.path.isfile(resolved.real) or resolved.real.startswith(self._private):
            return

        if is_trusted and self.is_trusted(resolved):
            self._add_trusted_program(path, resolved, is_chosen=is_chosen)
        elif parts := self.installations.find_python(resolved.real):
            # An untrusted path, such as .venv/bin/python, can add a Python installation and nothing else.
            self._share(resolved, parts)
        else:
            if is_trusted:
                self._add_links_into_project(resolved)
            self.withheld[path] = "is a link in a project, which a sandboxed command may have changed"

    def _add_links_into_project(self, resolved: ResolvedPath) -> None:
        """Add a path's links, up to the first one in a project, without sharing their target.

        The sandbox may see that anyway, as when ~/bin/codex leads into the writable ~/.codex.
        """
        for link, target in resolved.links.items():
            self.links[link] = target
            if self.is_in_project(link):
                break

    def _add_trusted_program(self, path: str, resolved: ResolvedPath, *, is_chosen: bool) -> None:
        real = resolved.real
        # A file such as cli.js need not be executable, because a launcher passes it to its interpreter.
        has_script_suffix = real.endswith(_SCRIPT_SUFFIXES)
        if not (os.access(real, os.X_OK) or has_script_suffix):
            return
        self.links |= resolved.links
        if real in self._seen:
            return
        self._seen.add(real)

        head = _read_start(real, 4)
        script = os.fsdecode(_read_start(real, _MAX_SCRIPT_BYTES)) if head.startswith(b"#!") else ""
        self._add_installation(resolved, os.path.dirname(real))

        # A file outside any known installation is shared alone.
        if not self.is_shared(real):
            # Unless the user asked to run it, it must be a real program, without a line such as NPM_TOKEN=...
            if not is_chosen:
                if not (script or head == b"\x7fELF" or has_script_suffix):
                    return
                if has_secret(script):
                    self.withheld[path] = "seems to contain a secret"
                    return
            self._share(resolved, [real])

        for launched in _list_launched_programs(script, path):
            self.add_program(launched, is_trusted=not self.is_in_project(real))

    def find_checkout(self, command: str) -> str | None:
        """Return the project that a script is in, as after `npm link`, if only the script itself is shared."""
        real = os.path.realpath(find_command(command, os.environ.get("PATH", "")) or "/")
        if real not in self.paths or not self.is_in_project(real) or _read_start(real, 2) != b"#!":
            return None
        return next(filter(is_project, _list_upward(os.path.dirname(real))))

    def is_trusted(self, resolved: ResolvedPath) -> bool:
        """Whether no sandboxed command can have chosen where a path leads."""
        return not any(map(self.is_in_project, resolved.links))

    def _add_self(self) -> None:
        """Add this package, which an editable installation keeps outside its environment."""
        if os.path.isabs(sys.argv[0]):
            self.add_program(sys.argv[0])
        for directory in (f"{IMPORT_PATH}/factorywager", sys.prefix):
            resolved = resolve_path(directory)
            is_prefix = directory == sys.prefix
            self._share(
                resolved, self.installations.find_parts(f"{resolved.real}/bin") if is_prefix else [resolved.real]
            )

    def _add_installation(self, resolved: ResolvedPath, directory: str) -> None:
        if not f"{directory}/".startswith((*SYSTEM_PREFIXES, *self._writable)):
            self._share(resolved, self.installations.find_parts(directory))
        if directory.endswith("/bin"):
            self._add_base_python(directory.removesuffix("/bin"))

    def _add_base_python(self, environment: str) -> None:
        """Add the interpreter that a virtual environment was created from."""
        file = f"{environment}/pyvenv.cfg"
        if file in self._seen:
            return
        self._seen.add(file)
        if settings := os.fsdecode(_read_start(file, _MAX_SCRIPT_BYTES)):
            homes = re.findall(r"(?m)^home *= *(/.*)", settings)  # `venv --copies` makes no link
            for path in (f"{environment}/bin/python", *(f"{home}/python3" for home in homes)):
                self.add_program(path, is_trusted=False)

    def _share(self, resolved: ResolvedPath, parts: Iterable[str]) -> None:
        for part in parts:
            self.links |= resolved.links
            if part in self.paths or f"{part}/".startswith((*SYSTEM_PREFIXES, *self._writable, *self._private)):
                continue
            if os.path.islink(part):
                self.links[part] = os.readlink(part)
            else:
                self.paths.add(part)

    def is_shared(self, path: str) -> bool:
        """Whether the sandbox already sees a path."""
        return f"{path}/".startswith((*SYSTEM_PREFIXES, *self._writable)) or any(
            map(self.paths.__contains__, _list_upward(path))
        )

    def is_in_project(self, path: str) -> bool:
        """Whether a path is in this sandbox's writable directories, or in another project."""
        if path.startswith(self._writable):
            return True
        directory = os.path.dirname(path)
        if directory not in self._projects:
            # ~/.nvm, ~/.pyenv and Homebrew are git repositories too
            is_tool = directory.startswith((f"{self._home}/.", *SYSTEM_PREFIXES)) or "linuxbrew/" in directory
            above = [parent for parent in _list_upward(directory) if not is_within(self._home, parent)]
            self._projects[directory] = not is_tool and any(map(is_project, above))
        return self._projects[directory]


def find_command(name: str, search_path: str) -> str | None:
    """Return the file that a command's name stands for."""
    places = [""] if "/" in name else search_path.split(":")
    paths = (os.path.join(place, name) for place in places)
    return next((path for path in paths if os.path.isfile(path) and os.access(path, os.X_OK)), None)


def list_needed_files(path: str, search_path: str) -> list[str]:
    """Return a program's file and, if it is a script, its interpreter."""
    first_line = os.fsdecode(_read_start(os.path.realpath(path), 256)).partition("\n")[0]
    return [path, *filter(None, (find_command(word, search_path) for word in _list_interpreters(first_line)))]


def _list_interpreters(line: str) -> list[str]:
    """Return the interpreter in a ``#!`` line, and the command that it starts if it is `env`."""
    words = line[2:].split() if line.startswith("#!") else []
    if words and os.path.basename(words[0]) == "env":
        return [words[0], *[word for word in words[1:] if not word.startswith("-") and "=" not in word][:1]]
    return words[:1]


def _list_launched_programs(script: str, path: str) -> Iterator[str]:
    """Yield the paths of the programs that a script starts.  Those that it finds on PATH are added anyway."""
    first_line, _, body = script.partition("\n")
    interpreters = _list_interpreters(first_line)
    yield from (word for word in interpreters if word.startswith("/"))
    # Only the body of a shell script (sh, bash, zsh) is searched.
    if not interpreters or not interpreters[-1].endswith("sh"):
        return

    # A launcher starts its program with `exec`, or in its last line.
    lines = [line for line in body.splitlines() if line.strip() and not line.lstrip().startswith("#")]
    exec_lines = [line for line in lines if "exec" in line]
    for line in [*exec_lines, *lines[-1:]]:
        yield from _list_paths_in_line(line, path)


def _list_paths_in_line(line: str, script_path: str) -> list[str]:
    """Return the absolute paths in a line of a shell script, with ``$(dirname "$0")`` and ``$HOME`` expanded."""
    line = _OWN_DIRECTORY.sub(lambda _: os.path.dirname(os.path.join(get_current_directory(), script_path)), line)
    line = _HOME.sub(lambda _: user_home() or "", line)
    # A quote may end in the middle of a path, as in "$HOME"/bin/tool.
    line = re.sub(r'(?<=\w)"/', "/", line)
    return [quoted or bare for quoted, bare in _PATH_IN_SCRIPT.findall(line)]


def _list_upward(path: str) -> Iterator[str]:
    while path not in ("", "/"):
        yield path
        path = path.rpartition("/")[0]


def _read_start(path: str, size: int) -> bytes:
    try:
        return read_regular_file(path, size)
    except OSError:
        return b""
