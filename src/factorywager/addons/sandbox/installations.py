"""Recognizes installed toolchains by their layout, and lists the parts of each that hold no credentials.

A toolchain's directory often holds credentials next to its programs (``~/.cargo/credentials.toml``, a prefix's
``etc/npmrc``, conda's ``.condarc``), so the tables list what to share and never what to omit.
"""

import os
import re
from collections.abc import Iterable, Iterator
from fnmatch import fnmatchcase
from typing import Final

from factorywager.model.home import user_home

_PREFIX: Final = "bin sbin lib lib32 lib64 libexec include share"
# A file that marks the root of an installation, and the installation's parts.
_LAYOUTS: Final = (
    ("pyvenv.cfg", f"{_PREFIX} pyvenv.cfg"),
    ("conda-meta", f"{_PREFIX} condabin ssl *-conda-linux-* conda-meta/history etc/profile.d/conda.sh"),
    ("Cellar", f"{_PREFIX} Cellar Caskroom Homebrew opt etc/ca-certificates/cert.pem etc/openssl*/cert.pem etc/php"),
    ("lib/python[0-9]*/os.py", _PREFIX),
    ("lib/pypy[0-9]*/os.py", _PREFIX),
    ("lib/node_modules", _PREFIX),
    ("lib/rustlib", _PREFIX),
    ("lib/ruby", _PREFIX),
    ("lib/jvm.cfg", f"{_PREFIX} conf jmods release"),
    ("jre/lib/rt.jar", f"{_PREFIX} jre release"),
    ("bin/m2.conf", "bin boot lib conf/logging conf/toolchains.xml"),
    ("pkg/tool", "bin lib pkg src api VERSION go.env"),
    ("specifications", "bin gems extensions plugins specifications"),  # RubyGems
    ("composer/installed.json", "*"),
    ("host/fxr", "dotnet host packs sdk sdk-manifests shared templates"),
)
# Version managers: the variable that moves one, its default locations, and its parts.
_MANAGERS: Final = (
    *(
        (f"{name.upper()}_ROOT", f"~/.{name}", f"bin libexec shims versions version plugins {name}.d completions")
        for name in ("pyenv", "rbenv", "nodenv", "goenv", "jenv")
    ),
    ("ASDF_DATA_DIR", "~/.asdf", "bin lib shims installs plugins defaults version.txt"),
    ("ASDF_DIR", "", "bin lib defaults version.txt"),
    ("MISE_DATA_DIR", "$XDG_DATA_HOME/mise", "bin shims installs plugins"),
    ("VOLTA_HOME", "~/.volta", "bin tools/image tools/shared tools/user layout.v*"),
    ("PNPM_HOME", "$XDG_DATA_HOME/pnpm", "global nodejs nodejs_current .tools/* store/v*/links"),
)
# A command, and what it loads from elsewhere: the variable that moves that, its default location, and its parts.
_COMPANIONS: Final = (
    ("rustup", "RUSTUP_HOME", "~/.rustup", "toolchains/* settings.toml update-hashes"),
    ("uv", "UV_PYTHON_INSTALL_DIR", "$XDG_DATA_HOME/uv/python", "*-*"),
    ("corepack", "COREPACK_HOME", "$XDG_CACHE_HOME/node/corepack", "v1/*/* lastKnownGood.json"),
    ("mise", "MISE_STATE_DIR", "$XDG_STATE_HOME/mise", "trusted-configs"),
    ("go", "GOMODCACHE", "~/go/pkg/mod", "golang.org/toolchain@*"),
)
_XDG: Final = {
    "$XDG_CACHE_HOME": "~/.cache",
    "$XDG_CONFIG_HOME": "~/.config",
    "$XDG_DATA_HOME": "~/.local/share",
    "$XDG_STATE_HOME": "~/.local/state",
}
# Where a shared directory may hold settings with credentials, by the directory's name.
_NESTED_SETTINGS: Final = {
    "versions": "*/etc/npmrc */pip.conf */.condarc */envs/*/pip.conf",
    "installs": "*/*/etc/npmrc */*/pip.conf */*/.condarc maven/*/conf/settings.xml maven/*/*/conf/settings.xml",
    "image": "*/*/etc/npmrc",
    "nodejs": "*/etc/npmrc",
    "global": "*/.npmrc",
    "Cellar": "maven/*/libexec/conf/settings.xml",
}
_PROJECT_MARKS: Final = (".git", ".env", ".envrc", "factorywager.toml", "pyproject.toml", "Cargo.toml", "Gemfile")
_VERSIONED: Final = re.compile(r"(?:^|[-_v])\d+\.\d+")
_MAX_DEPTH: Final = 3  # levels between a program and the root of its installation


def expand_path(path: str, variable: str = "") -> str:
    """Return the absolute path in a variable, or else `path` with a leading ``~`` or XDG variable expanded."""
    if os.path.isabs(override := os.environ.get(variable, "")):
        return override.rstrip("/")
    first, slash, rest = path.partition("/")
    if first in _XDG:
        return expand_path(_XDG[first], first[1:]) + slash + rest
    return f"{(user_home() or os.devnull).rstrip('/')}/{rest}" if first == "~" else path


def list_names(directory: str) -> list[str]:
    """Return the names in a directory, or none if it cannot be read."""
    try:
        return sorted(os.listdir(directory))
    except OSError:
        return []


def match_paths(root: str, patterns: str) -> Iterator[str]:
    """Yield the paths below `root` that match space-separated patterns, without following symbolic links."""
    for pattern in patterns.split():
        first, _, rest = pattern.partition("/")
        names = [name for name in list_names(root) if fnmatchcase(name, first)] if "*" in first else [first]
        for path in (f"{root}/{name}" for name in names):
            if not rest:
                yield from filter(os.path.lexists, [path])
            elif not os.path.islink(path):
                yield from match_paths(path, rest)


def list_companions(commands: Iterable[str]) -> list[tuple[str, str]]:
    """Return the directories from which these commands load toolchains, each with the patterns of its parts."""
    available = set(commands)
    return [(expand_path(path, variable), parts) for name, variable, path, parts in _COMPANIONS if name in available]


def list_settings_below(directory: str) -> list[str]:
    """Return the settings files in a shared directory that may hold credentials."""
    return [*match_paths(directory, _NESTED_SETTINGS.get(os.path.basename(directory), ""))]


def is_project(directory: str) -> bool:
    return any(os.path.lexists(f"{directory}/{name}") for name in _PROJECT_MARKS)


class InstallationFinder:
    """Finds the installation that a directory belongs to.  All paths are free of symbolic links.

    Attributes:
        roots: the installations found so far.
    """

    def __init__(self) -> None:
        self.roots: set[str] = set()
        self._home = os.path.realpath(user_home() or "/")
        self._managers = [
            (os.path.realpath(root), parts)
            for variable, default, parts in _MANAGERS
            if (root := expand_path(default, variable)) and os.path.isdir(root)
        ]
        self._known: dict[str, list[str]] = {}

    def find_parts(self, directory: str) -> list[str]:
        """Return what the programs in a directory need; nothing if they are not part of an installation."""
        if directory not in self._known:
            self._known[directory] = self._find_parts(directory)
        return self._known[directory]

    def find_python(self, executable: str) -> list[str]:
        """Return the parts of the Python installation with this interpreter; nothing for any other file."""
        directory, name = os.path.split(executable)
        root = os.path.dirname(directory)
        is_python = re.fullmatch(r"(?:python|pypy)[\d.]*t?", name) and directory == f"{root}/bin"
        if not is_python or not any(match_paths(root, "lib/python[0-9]*/os.py lib/pypy[0-9]*/os.py")):
            return []
        return [executable, *self._list_prefix(root, _PREFIX)]

    def _find_parts(self, directory: str) -> list[str]:
        if directory.startswith("/nix/store/"):
            return ["/nix/store"]
        for root, parts in self._managers:
            if f"{directory}/".startswith(f"{root}/") and not self._is_general(root):
                return [*match_paths(root, parts)]
        for mark in ("/Cellar/", "/lib/node_modules/"):
            root, separator, _ = f"{directory}/".partition(mark)
            if separator:
                return self._match_layout(root)
        root, separator, _ = f"{directory}/".partition("/node_modules/")
        if separator:
            return [f"{root}/node_modules"]
        return self._search_upward(directory)

    def _search_upward(self, directory: str) -> list[str]:
        root = directory
        for _ in range(_MAX_DEPTH):
            if parts := self._match_layout(root):
                return parts
            if self._is_general(root := os.path.dirname(root)):
                return self._list_prefix(root, "") if directory == f"{root}/bin" else self._guess_parts(directory)
        return self._guess_parts(directory)

    def _match_layout(self, root: str) -> list[str]:
        names = set(list_names(root))
        for mark, parts in _LAYOUTS:
            if mark.partition("/")[0] in names and any(match_paths(root, mark)):
                return self._list_prefix(root, parts)
        return []

    def _list_prefix(self, root: str, parts: str) -> list[str]:
        self.roots.add(root)
        if self._is_general(root):  # `npm config set prefix ~/.local`, `pip install --user`
            parts = "lib/node_modules lib/python[0-9]* lib/ruby lib/*.so* pyvenv.cfg"
        return [*match_paths(root, parts)]

    def _guess_parts(self, directory: str) -> list[str]:
        """Return the parts of an archive that was unpacked somewhere, such as Gradle's or Zig's."""
        root, name = os.path.split(directory)
        if name not in ("bin", "sbin"):
            root = directory
        if self._is_general(root) or is_project(root):
            return []
        is_release = root.startswith("/opt/") or any(map(_VERSIONED.search, root.split("/")[-2:]))
        if root != directory:
            is_release |= os.path.isdir(f"{root}/lib") and not os.path.exists(f"{root}/package.json")
            return self._list_prefix(root, _PREFIX) if is_release else []
        parts = "lib lib64 libexec node_modules _internal *.so *.so.* *.js *.node *.wasm *.jar package.json node"
        return [*match_paths(root, parts)] if is_release else []

    def _is_general(self, root: str) -> bool:
        """Whether a directory holds much more than one installation."""
        return f"{self._home}/".startswith(f"{root.rstrip('/')}/") or root in (f"{self._home}/.local", "/opt")
