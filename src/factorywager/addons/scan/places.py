"""Where shells, editors and other tools leave copies on Linux, macOS and Windows, and which kind a file name suggests.

Paths are relative to the home directory, and ``*`` is a wildcard. Most tools use the same dot files on all three
systems. Every path is tried on every system, because a home may be shared, as between Windows and WSL.
"""

import fnmatch
import os
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import product
from pathlib import Path
from typing import Final


def _paths(text: str) -> tuple[str, ...]:
    return tuple(text.split())


def _combine(*levels: str | Sequence[str]) -> tuple[str, ...]:
    """Every path with one name of each level."""
    return tuple(map("/".join, product(*([level] if isinstance(level, str) else level for level in levels))))


_SUPPORT: Final = "Library/Application Support"
_ROAMING: Final = "AppData/Roaming"
_LOCAL: Final = "AppData/Local"
_CONFIG: Final = (".config", _SUPPORT, _ROAMING)
_DATA: Final = (".local/share", _SUPPORT, _LOCAL)
_CACHE: Final = (".cache", "Library/Caches", _LOCAL)

_HISTORIES: Final = (
    # shells
    *_paths(
        ".bash_history .bash_sessions .zsh_history .zhistory .zsh_sessions .histfile .history .sh_history .ash_history "
        ".ksh_history .tcsh_history .local/share/fish/fish_history .config/fish/fish_history .local/share/xonsh "
        ".local/share/atuin .local/share/powershell/PSReadLine"
    ),
    f"{_ROAMING}/Microsoft/Windows/PowerShell/PSReadLine",
    f"{_LOCAL}/clink/clink_history*",
    *_combine(_CONFIG, "nushell/history.*"),
    # where people move a history whose variable only the shell itself has
    *_paths(
        ".config/zsh/.zsh_history .config/zsh/.zhistory .config/zsh/.histfile .config/zsh/.zsh_sessions "
        ".local/state/zsh .local/share/zsh/history .cache/zsh/history .local/state/bash .local/share/bash/history "
        ".local/state/less"
    ),
    # terminals that save commands or their screen
    *_paths(".tmux/resurrect .local/share/tmux/resurrect"),
    *_combine(_SUPPORT, "iTerm2", ("SavedState", "ShellHistory.sqlite*", "pbhistory.plist")),
    f"{_LOCAL}/Packages/Microsoft.WindowsTerminal*/LocalState/buffer_*",
    *_combine((".local/state/warp-terminal", f"{_LOCAL}/warp/Warp/data"), "warp.sqlite*"),
    *_combine((_SUPPORT, f"Library/Group Containers/2BBY89MBSN.dev.warp/{_SUPPORT}"), "dev.warp.Warp-*/warp.sqlite*"),
    # database clients
    *_paths(
        ".psql_history .mysql_history .mariadb_history .sqlite_history .rediscli_history .mycli-history .dbshell "
        ".duckdb_history .cassandra/cqlsh_history .mongodb/mongosh"
    ),
    f"{_ROAMING}/postgresql/psql_history",
    *_combine((_ROAMING, _LOCAL), "mongodb/mongosh"),
    *_combine((".config", f"{_LOCAL}/dbcli"), ("pgcli", "litecli"), "history"),
    # interpreters and other tools
    *_paths(
        ".python_history .ipython/profile_default/history.sqlite .node_repl_history .bun_repl_history .irb_history "
        ".lesshst _lesshst .gdb_history .php_history .Rhistory .Rapp.history"
    ),
    # clipboard managers
    *_paths(".cache/cliphist .local/share/klipper .local/share/gpaste .cache/clipboard-indicator@tudmotu.com"),
    *_combine((_SUPPORT, f"Library/Containers/org.p0deje.Maccy/Data/{_SUPPORT}"), "Maccy"),
    f"{_SUPPORT}/Alfred/Databases/clipboard.alfdb",
    f"{_ROAMING}/Ditto",
    # the environments of programs that start again with the system (`pm2 save`)
    *_paths(".pm2/dump.pm2 .pm2/dump.pm2.bak"),
    # what coding agents read and ran
    *_paths(
        ".claude/projects .claude/history.jsonl .claude/file-history .claude/shell-snapshots .claude/debug "
        ".codex/sessions .codex/archived_sessions .codex/history.jsonl .codex/log .gemini/tmp .qwen/projects .qwen/tmp "
        ".copilot/session-state .copilot/session-store.db .cursor/projects .cursor/chats .local/share/opencode"
    ),
)

# Each keeps every version of every file that was saved in it, and what was not saved.
_LIKE_VS_CODE: Final = (
    "Code",
    "Code - Insiders",
    "Code - OSS",
    *_paths("VSCodium Cursor Windsurf Kiro Trae Antigravity"),
)
_VS_CODE_SERVERS: Final = _paths(
    ".vscode-server .vscode-server-insiders .cursor-server .vscodium-server .windsurf-server"
)
_VS_CODE_DATA: Final = _paths("User/History User/workspaceStorage User/globalStorage logs")

_EDITORS: Final = (
    *_paths(".viminfo _viminfo .local/state/vim .local/state/nvim .local/share/nvim/swap .local/share/nvim/shada"),
    *_combine((".vim", "vimfiles"), _paths("swap backup undo tmp")),
    *_combine(_LOCAL, "nvim-data", _paths("swap backup undo shada")),
    *_combine((".emacs.d", ".config/emacs", f"{_ROAMING}/.emacs.d"), _paths("auto-save-list backups auto-saves")),
    *_paths(".nano .local/share/nano .local/share/gedit"),
    *_combine(_DATA, "kate"),
    *_combine(_CONFIG, _LIKE_VS_CODE, ("Backups", *_VS_CODE_DATA)),
    *_combine(_VS_CODE_SERVERS, "data", ("Machine", *_VS_CODE_DATA)),
    ".config/sublime-text*/Local",
    *_combine((_SUPPORT, _ROAMING), "Sublime Text*/Local"),
    ".local/share/zed",
    *_combine((_SUPPORT, _LOCAL), "Zed", _paths("db threads conversations")),
    *_combine(_CACHE, ("JetBrains", "Google/AndroidStudio*")),
    *_combine(_CONFIG, ("JetBrains/*", "Google/AndroidStudio*"), ("scratches", "consoles")),
    "Library/Autosave Information",
    "Library/Containers/com.apple.TextEdit/Data/Library/Autosave Information",
    f"{_ROAMING}/Notepad++/backup",
    f"{_LOCAL}/Packages/Microsoft.WindowsNotepad_8wekyb3d8bbwe/LocalState/TabState",
    f"{_LOCAL}/Microsoft/VisualStudio/BackupFiles",
)

_LOGS: Final = (
    "*.log*",  # such as npm-debug.log
    *_paths(
        ".npm/_logs .pm2/logs .local/state/log .local/var/log .cache/pip/log .xsession-errors .gradle/daemon "
        ".docker/desktop/log .config/gcloud/logs .azure/commands .azure/logs Library/Logs "
        "Library/Containers/com.docker.docker/Data/log"
    ),
    *_combine(_LOCAL, _paths("npm-cache/_logs Docker/log Zed/logs")),
    *_combine(_ROAMING, _paths("gcloud/logs Claude/logs")),
    f"{_LOCAL}/Packages/Claude_*/LocalCache/Roaming/Claude/logs",
    *_combine(_CACHE, "claude-cli-nodejs"),  # what MCP servers printed
)
_MACOS_LOGS: Final = ("/Library/Logs", "/opt/homebrew/var/log", "/usr/local/var/log")  # the last two: `brew services`

_TRASH: Final = (".local/share/Trash", ".Trash")

_PATTERNS: Final = {"history": _HISTORIES, "editor": _EDITORS, "log": _LOGS, "trash": _TRASH}

# Variables that move a program's history elsewhere.
_VARIABLES: Final = _paths(
    "HISTFILE PSQL_HISTORY MYSQL_HISTFILE PYTHON_HISTORY NODE_REPL_HISTORY SQLITE_HISTORY REDISCLI_HISTFILE"
)
_FOLDERS: Final = {  # that a variable moves, and the folder that it stands for
    "ZDOTDIR": "",
    "CLAUDE_CONFIG_DIR": ".claude/",
    "CODEX_HOME": ".codex/",
    "XDG_CONFIG_HOME": ".config/",
    "XDG_DATA_HOME": ".local/share/",
    "XDG_STATE_HOME": ".local/state/",
    "XDG_CACHE_HOME": ".cache/",
    "APPDATA": f"{_ROAMING}/",
    "LOCALAPPDATA": f"{_LOCAL}/",
}

_BY_NAME: Final = (
    ("editor", re.compile(r"\.sw[a-p]|\.un~|~$|^#.*#$|\.(?:bak|orig|old|save|backup|kate-swp)$|^\.#")),
    ("history", re.compile(r"history$|^\.(?:viminfo|lesshst)$|_history\.txt$|^history\.(?:txt|sqlite)$")),
    ("log", re.compile(r"\.log(?:\.[0-9]+)?$|^(?:sys|messages|auth)log$")),
)


def known_places(home: Path, environment: Mapping[str, str]) -> dict[str, list[str]]:
    """The existing paths of ``history``, ``editor``, ``log`` and ``trash``, for the owner of this home directory.

    A folder that may hold one but denies access is listed in its place, so that the search reports it.
    """
    folders = [(home, "")]
    folders += [(Path(environment[name]), default) for name, default in _FOLDERS.items() if environment.get(name)]
    by_place = {
        place: {
            path
            for (folder, default), pattern in product(folders, patterns)
            if pattern.startswith(default)
            for path in _find_matches(str(folder), pattern.removeprefix(default).split("/"))
        }
        for place, patterns in _PATTERNS.items()
    }

    by_place["history"].update(filter(_may_exist, (environment.get(name, "") for name in _VARIABLES)))
    if sys.platform == "win32":
        by_place["trash"].update(_find_recycle_bins(home))
    else:
        by_place["log"].update(
            filter(os.path.lexists, ("/var/log", *(_MACOS_LOGS if sys.platform == "darwin" else ())))
        )
    return {place: sorted(paths) for place, paths in by_place.items()}


def _find_matches(folder: str, parts: Sequence[str]) -> Iterator[str]:
    """The paths below a folder that match a pattern. Unlike `glob`, it also yields those that deny access."""
    if not parts:
        yield folder
        return

    try:
        names = fnmatch.filter(os.listdir(folder), parts[0]) if "*" in parts[0] else parts[:1]
    except PermissionError:
        yield folder
        return
    except OSError:
        return

    for path in (os.path.join(folder, name) for name in names):
        if os.path.lexists(path):
            yield from _find_matches(path, parts[1:])
        elif _may_exist(path):
            yield path if os.access(folder, os.X_OK) else folder


def _may_exist(path: str) -> bool:
    """Whether there is such a path, or access is denied so that this is not known."""
    try:
        os.lstat(path)
    except OSError as error:
        return isinstance(error, PermissionError)
    return True


def _find_recycle_bins(home: Path) -> Iterator[str]:
    """The Recycle Bins on the drives of the home and the current directory. Those of other users cannot be opened."""
    for drive in {home.anchor, Path.cwd().anchor}:  # noqa: TID251
        for path in _find_matches(drive, ("$Recycle.Bin", "S-1-*")):
            try:
                os.scandir(path).close()
            except OSError:
                continue
            yield path


@lru_cache(maxsize=64)  # a target may have many findings
def place_of(path: str) -> str:
    """The place that a file name belongs to: ``editor``, ``history``, ``log``, else ``file``."""
    name = os.path.basename(path)  # it may be a member of an archive
    return next((place for place, pattern in _BY_NAME if pattern.search(name)), "file")
