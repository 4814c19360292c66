"""The files in a project that an install must not read or change."""

import os
import re
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

from factorywager.addons.sandbox.git.committed import compare_with_head
from factorywager.addons.sandbox.git.config import format_paths
from factorywager.addons.sandbox.tree import is_team_file
from factorywager.errors import ArgumentValueError
from factorywager.project.dotenv.syntax.file_names import is_dotenv_name, is_example
from factorywager.project.location import LOCAL_MANIFEST_NAME, MANIFEST_NAME, PYPROJECT, is_within

from .npm_settings import conceal_project_npmrc
from .registries import Registries, remove_logins
from .workspace import read_text

# The package manager replaces these, which it cannot do with a mount in them.
_PACKAGE_DIRECTORIES: Final = frozenset({"node_modules", "site-packages", "__pycache__", ".pnpm-store"})
_SOURCE_SUFFIXES: Final = (".js", ".cjs", ".mjs", ".ts", ".mts", ".cts", ".py", ".php", ".rb", ".go", ".md")
_HIDDEN_NAMES: Final = frozenset(
    [".flaskenv", ".git-credentials", ".mcp.json", ".netrc", ".pypirc", "mcp.json", "mcp_config.json", "opencode.json",
    "opencode.jsonc"]
)  # fmt: skip
_HIDDEN_PATHS: Final = (
    "/.cargo/credentials",
    "/.cargo/credentials.toml",
    "/.claude/settings.json",
    "/.claude/settings.local.json",
    "/.codex/config.toml",
    "/.gemini/settings.json",
)
_SETTINGS: Final = frozenset({".npmrc", ".yarnrc", ".yarnrc.yml", "bunfig.toml", "pip.conf", "uv.toml"})
_TOKEN: Final = re.compile(
    r"""(?i)(\b(?:npmAuth(?:Token|Ident)|_authToken|_auth|_?password|token)["']?(?:[ \t]*[:=][ \t]*|(?<=")[ \t]+))"""
    r"""(?:"[^"\n]*"|'[^'\n]*'|\$\{[^}\n]*\}|[^\s,}]+)"""
)
_GIT_SECRET: Final = re.compile(r"(?im)^[ \t]*(?:[#;].*|(?:extraheader|helper|\w*(?:token|pass\w*|secret))[ \t]*=.*)$")
# The command has neither the variables nor the proxy that such settings name.
_NEEDS_MASK: Final = re.compile(r"(?i)\$|proxy")
# Other programs run these without being asked.
_READ_ONLY: Final = frozenset({MANIFEST_NAME, LOCAL_MANIFEST_NAME, ".git", ".husky", ".githooks"})
_NAMES: Final = frozenset(
    [*_HIDDEN_NAMES, *_SETTINGS, *_READ_ONLY, *map(os.path.basename, _HIDDEN_PATHS), PYPROJECT, "config"]
)


class MaskedFiles(NamedTuple):
    """The project files that are hidden, redacted or read-only during an install.

    Attributes:
        replaced: the text that the command sees in place of each file, socket or pipe.
        read_only: files and directories that it cannot change.
        installed: the directories with installed packages, which are not searched.
        packages: the ``package.json`` files.
        dotenv_files: those that are empty for the command, but not outside.
        modified: the committed files that git reports as modified, because they are replaced.
    """

    replaced: dict[str, str]
    read_only: list[str]
    installed: list[str]
    packages: list[str]
    dotenv_files: list[str]
    modified: list[str]

    def list_notes(self) -> list[str]:
        """Name the files that may give a build another result than outside."""
        kinds = {
            "empty in the sandbox, so a build does not get their values": self.dotenv_files,
            "changed in the sandbox to hide credentials, so git reports them as modified": self.modified,
        }
        return [f"these files are {text}: {format_paths(sorted({*paths}))}" for text, paths in kinds.items() if paths]


def find_masked_files(root: str, others: Sequence[str], registries: Registries) -> MaskedFiles:
    """Search a project and the other directories that the command sees.  No link is followed out of them."""
    covers = MaskedFiles(
        replaced={},
        read_only=[*filter(None, [find_hooks_directory(root)])],
        installed=[],
        packages=[],
        dotenv_files=[],
        modified=[],
    )
    for directory in map(os.path.realpath, others):
        _mask_directory(directory, covers, registries)
    _mask_directory(root, covers, registries)
    _unmask_committed(root, covers, os.path.realpath(registries.home))
    return covers


def _unmask_committed(root: str, covers: MaskedFiles, home: str) -> None:
    """Show the files that equal their committed versions.  Builds need them, and take their version from git."""
    files = [path for path in covers.replaced if is_within(path, root) and "/.git/" not in path]
    for path, is_same in compare_with_head(files, root, home).items():
        if is_same and _has_settings(os.path.basename(path), path) and _NEEDS_MASK.search(read_text(path)):
            covers.modified.append(path)
        elif is_same:
            del covers.replaced[path]
            covers.read_only.append(path)  # other programs run some of them, such as .envrc
    covers.dotenv_files[:] = [path for path in covers.dotenv_files if path in covers.replaced and read_text(path)]


def _mask_directory(root: str, covers: MaskedFiles, registries: Registries) -> None:
    entries = [*_walk(root)]
    covers.packages.extend(entry.path for entry in entries if entry.name == "package.json")

    for entry in entries:
        name, path = entry.name, entry.path
        is_read_only = name in _READ_ONLY or is_team_file(name)
        # Nearly all of a project is ordinary files, which skip the slower tests below.
        is_notable = is_read_only or name[0] == "." or name in _NAMES or "env" in name.lower() or "/.git/" in path
        if not is_notable and entry.is_file(follow_symlinks=False):
            continue

        covers.read_only.extend(_list_protected_paths(root, entry, has_read_only_name=is_read_only))
        if entry.is_dir(follow_symlinks=False):
            if name in ("node_modules", "site-packages"):
                covers.installed.append(path)
        elif entry.is_file(follow_symlinks=False) or entry.is_symlink():
            _mask_file(root, entry, covers, registries)
        else:  # a socket or a pipe
            covers.replaced[path] = ""

    _mask_hard_links(entries, covers)


def _list_protected_paths(root: str, entry: os.DirEntry[str], *, has_read_only_name: bool) -> list[str]:
    """Return what must be read-only because of an entry: its real path, the link to that, both or neither."""
    paths: list[str] = []
    is_pyproject_manifest = entry.name == PYPROJECT and "tool.factorywager" in read_text(entry.path)
    if has_read_only_name or is_pyproject_manifest:
        paths.extend(filter(None, [_resolve(root, entry.path)]))

    # If the command could remove a link such as .env -> keys.txt, the next run would not know to hide keys.txt.
    if entry.is_symlink() and (has_read_only_name or _is_hidden(entry.name, entry.path)):
        paths.append(entry.path)
    return paths


def _mask_file(root: str, entry: os.DirEntry[str], covers: MaskedFiles, registries: Registries) -> None:
    """Empty a file such as ``.env``, or conceal the credentials in one such as ``.npmrc``; for a link, its target."""
    name, path = entry.name, entry.path
    if _is_hidden(name, path):
        real = _resolve(root, path)
        # A link named .env has nothing to hide if it leads out of the project, to a directory or to .env.example.
        if real is None or os.path.isdir(real) or is_example(real):
            return
        covers.replaced[real] = "{}\n" if name.endswith(".json") else ""
        if _is_dotenv(name):
            covers.dotenv_files.append(real)
    elif _has_settings(name, path) and (real := _resolve(root, path)):
        text = read_text(real)
        concealed = _conceal(path, text, registries)
        if concealed != text:
            # If .npmrc is a link to a file that is already emptied, that file stays empty.
            covers.replaced.setdefault(real, concealed)


def _mask_hard_links(entries: Sequence[os.DirEntry[str]], covers: MaskedFiles) -> None:
    linked = {status.st_ino: text for path, text in covers.replaced.items() if (status := os.lstat(path)).st_nlink > 1}
    if linked:
        covers.replaced.update({entry.path: linked[entry.inode()] for entry in entries if entry.inode() in linked})


def _walk(root: str) -> Iterator[os.DirEntry[str]]:
    """Yield everything in a project, except what is installed or cached.

    Raises:
        ArgumentValueError: a directory of the user's cannot be searched, though the command could open it.
    """
    waiting = [root]
    while waiting:
        directory = waiting.pop()
        try:
            entries = [*os.scandir(directory)]
        except PermissionError:
            if not os.access(directory, os.X_OK) and not _is_own(directory):
                continue  # such as a container's database
            raise ArgumentValueError(
                f"--sandbox cannot search {directory} for files to hide: permission denied",
                hint="make the directory readable, or move it out of the project",
            ) from None
        except FileNotFoundError, NotADirectoryError:
            continue

        if directory.endswith("/target") and any(entry.name == "CACHEDIR.TAG" for entry in entries):
            continue
        yield from entries
        waiting += [
            entry.path
            for entry in entries
            if entry.is_dir(follow_symlinks=False)
            and entry.name not in _PACKAGE_DIRECTORIES
            and not entry.path.endswith("/.git/objects")
        ]


def _resolve(root: str, path: str) -> str | None:
    real = os.path.realpath(path)
    return real if is_within(real, root) and real != root and os.path.exists(real) else None


def _is_hidden(name: str, path: str) -> bool:
    return _is_dotenv(name) or name in _HIDDEN_NAMES or path.endswith(_HIDDEN_PATHS)


def _is_dotenv(name: str) -> bool:
    lower = name.lower()
    if "env" not in lower and not lower.startswith(".dev.vars"):
        return False
    return (
        is_dotenv_name(name) or (lower.startswith(".env") and not lower.endswith(_SOURCE_SUFFIXES))
    ) and not is_example(name)


def _has_settings(name: str, path: str) -> bool:
    if name in ("config", "config.worktree", "config.toml", "FETCH_HEAD"):
        return "/.git/" in path or path.endswith(("/.cargo/config", "/.cargo/config.toml"))
    return name in _SETTINGS or ("/.git/" in path and "/logs/" in path)


def _conceal(path: str, text: str, registries: Registries) -> str:
    if "/.git/" in path:  # the reflog and FETCH_HEAD repeat the URL of a clone or a pull
        return remove_logins(_GIT_SECRET.sub("", text))
    if path.endswith("/.npmrc"):
        return conceal_project_npmrc(registries, text, os.path.dirname(path))
    return registries.conceal_urls(_TOKEN.sub(r'\1""', text))


def find_hooks_directory(root: str) -> str | None:
    """Return the directory in the project from which git runs hooks, if ``core.hooksPath`` names one."""
    with suppress(ValueError):
        if setting := re.search(r'(?im)^\s*hookspath\s*=\s*"?([^"\n]+)', read_text(f"{root}/.git/config")):
            return _resolve(root, os.path.join(root, setting[1].strip()))
    return None


def _is_own(path: str) -> bool:
    return sys.platform == "linux" and os.stat(path).st_uid == os.getuid()
