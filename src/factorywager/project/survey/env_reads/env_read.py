"""One read of an environment variable in source code, and the variables that every program has."""

import re
from typing import Any, Final, NamedTuple


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


VARIABLE_NAME: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
UPPERCASE_NAME: Final = re.compile(r"[A-Z][A-Z0-9_]*")  # what is hardly anything but a variable's name

# Variables that the system, a shell, a language's own tools or CI set for every program (POSIX.1, 8.3; the XDG base
# directory specification; GitHub's and GitLab's documentation).  A project need not declare them, but it may.
_AMBIENT_NAMES: Final = _words(
    "HOME PATH PWD OLDPWD USER USERNAME LOGNAME SHELL SHLVL LANG LANGUAGE TERM COLORTERM TZ TMPDIR TEMP TMP HOSTNAME "
    "UID EUID PPID RANDOM SRANDOM SECONDS LINENO IFS PS0 PS1 PS2 PS3 PS4 OPTARG OPTIND OPTERR REPLY FUNCNAME BASHPID "
    "BASHOPTS SHELLOPTS PROMPT_COMMAND PROMPT_DIRTRIM HISTCMD HISTFILE HISTSIZE HISTCONTROL DIRSTACK GROUPS MAPFILE "
    "COMP_CWORD COMP_LINE COMP_POINT COMP_TYPE COMP_WORDS COMP_WORDBREAKS COMPREPLY EPOCHSECONDS EPOCHREALTIME "
    "TIMEFORMAT TMOUT HOSTTYPE MACHTYPE PIPESTATUS EDITOR VISUAL PAGER DISPLAY WAYLAND_DISPLAY COLUMNS LINES NO_COLOR "
    "FORCE_COLOR CI DEBIAN_FRONTEND SSH_AUTH_SOCK SSH_CONNECTION APPDATA LOCALAPPDATA USERPROFILE SYSTEMROOT "
    "PROGRAMFILES COMSPEC WINDIR OS OSTYPE PYTHONPATH PYTHONHOME PYTHONUNBUFFERED VIRTUAL_ENV CONDA_PREFIX NODE_ENV "
    "NODE_OPTIONS NODE_PATH RAILS_ENV RACK_ENV BUNDLE_GEMFILE RUBYOPT RUBYLIB GOPATH GOROOT GOOS GOARCH GOFLAGS "
    "CGO_ENABLED CARGO_HOME JAVA_HOME DJANGO_SETTINGS_MODULE NEXT_RUNTIME NEXT_PHASE VERCEL VERCEL_ENV VERCEL_URL "
    "NETLIFY CLOUDFLARE_INCLUDE_PROCESS_ENV"
)
# Names that also match `_CREDENTIAL_NAME`, such as GITHUB_TOKEN, are not ambient.
_AMBIENT_PATTERN: Final = re.compile(r"(?:LC|XDG|BASH|GITHUB|RUNNER|CI|npm_config|npm_package|PYTEST)_[A-Za-z0-9_]+")
_CREDENTIAL_NAME: Final = re.compile(r".*(?:TOKEN|PASSWORD|SECRET|KEY)")


class EnvRead(NamedTuple):
    """One read of an environment variable in source code.

    Attributes:
        name: the variable.
        line, column: where, counted from 1.
        optional: whether the program goes on without it.
        type: the type to which the program converts the text, by its name in a manifest; ``None`` if it is not known.
    """

    name: str
    line: int
    column: int
    optional: bool = False
    type: Any = None


def is_ambient_variable(name: str) -> bool:
    """Whether a variable belongs to the system or to tools, so that a project need not declare it."""
    if name in _AMBIENT_NAMES:
        return True
    return _AMBIENT_PATTERN.fullmatch(name) is not None and _CREDENTIAL_NAME.fullmatch(name) is None
