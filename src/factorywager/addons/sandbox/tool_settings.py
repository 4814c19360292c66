"""The settings of package managers and version managers, which the sandbox gets as copies without credentials."""

import os
import re
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Final

from factorywager.model.home import user_home
from factorywager.project.location import is_within
from factorywager.system.files.reading import read_regular_file

from .installations import expand_path, list_settings_below, match_paths
from .mounts import Mounts, list_private_directories
from .programs import ProgramSearch, resolve_path
from .redaction import redact_requirements, redact_settings
from .system import is_system_path

# The variable that moves a file or directory, its default location, and the files in it if it is a directory.
_SETTINGS: Final = (
    ("NPM_CONFIG_USERCONFIG", "~/.npmrc", ""),
    ("npm_config_userconfig", "", ""),
    ("NPM_CONFIG_GLOBALCONFIG", "/etc/npmrc", ""),
    ("", "~/", ".yarnrc .yarnrc.yml .bunfig.toml .pip/pip.conf .condarc .gemrc .asdfrc .m2/settings.xml"),
    ("", "$XDG_CONFIG_HOME", "pnpm/rc pnpm/config.yaml .bunfig.toml pip/pip.conf uv/uv.toml uv/.python-version go/env"),
    ("", "$XDG_CONFIG_HOME", "pypoetry/config.toml"),
    ("PIP_CONFIG_FILE", "", ""),
    ("UV_CONFIG_FILE", "", ""),
    ("CARGO_HOME", "~/.cargo", "config.toml config"),
    ("MISE_CONFIG_DIR", "$XDG_CONFIG_HOME/mise", "config.toml"),
    ("MISE_GLOBAL_CONFIG_FILE", "", ""),
    ("", "/etc", "pip.conf xdg/pip/pip.conf uv/uv.toml maven/settings.xml gemrc"),
)
_INSTALLATION_SETTINGS: Final = "etc/npmrc pip.conf .condarc conf/settings.xml"
# Version managers look for these in the project's parent directories too.
_VERSION_FILES: Final = (
    ".tool-versions .python-version .node-version .nvmrc .ruby-version .java-version .go-version rust-toolchain "
    "rust-toolchain.toml mise.toml .mise.toml"
)
_MAX_FILE_BYTES: Final = 1 << 20
# The options of pip and uv that name local files or directories.  pip fails if such a file is missing.
_INPUT: Final = r"(?:build[-_])?constraint|requirement|override|find[-_]links"


def copy_settings(mounts: Mounts, search: ProgramSearch, root: str, *, with_inputs: bool = True) -> dict[str, bytes]:
    """Return the redacted text of each settings file, by its path in the sandbox.

    Args:
        root: the project's directory.
        with_inputs: also copy the constraints files that pip's and uv's options name, and share directories of wheels.
    """
    copies: dict[str, bytes] = {}

    def copy_file(path: str, redact: Callable[[str], str]) -> str:
        """Copy a file unless the sandbox must not get it or has it, and return the original text of a copy."""
        resolved = resolve_path(path)
        place = os.path.join(os.path.realpath(os.path.dirname(path)), os.path.basename(path))
        if place in copies or not search.is_trusted(resolved) or not os.path.isfile(resolved.real):
            return ""
        if (mount := mounts.find_mount(place)) is not None and (mount not in search.paths or place != resolved.real):
            return ""  # the user shares the file itself
        try:
            text = os.fsdecode(read_regular_file(resolved.real, _MAX_FILE_BYTES))
        except OSError:
            return ""  # the tool cannot read it either
        copies[place] = os.fsencode(redact(text))
        search.links |= resolve_path(os.path.dirname(path)).links
        return text

    inputs = [value for name, value in os.environ.items() if re.fullmatch(f"(?i)(?:PIP|UV)_(?:{_INPUT})", name)]
    for path in _list_settings(search, root):
        text = copy_file(path, partial(redact_settings, path))
        if text and not search.is_in_project(os.path.realpath(path)):  # a sandbox may have written that one
            inputs += re.findall(rf"(?m)^(?:{_INPUT})[ \t]*[=:](.*(?:\n[ \t].*)*)", text)
    for path in _list_outside_paths(inputs if with_inputs else (), search):
        if os.path.isdir(path):
            mounts.share([f"{path}:ro"], os.path.realpath(user_home() or "/"))
        else:
            copy_file(path, redact_requirements)
    return copies


def _list_outside_paths(values: Sequence[str], search: ProgramSearch) -> Iterator[str]:
    """Yield the absolute paths in the values of options, except those that the sandbox has or must never get."""
    home, private = os.path.realpath(user_home() or "/"), list_private_directories()
    for word in " ".join(values).split():
        if not (path := word.removeprefix("file://")).startswith("/"):
            continue
        resolved = resolve_path(path)
        is_private = is_within(home, resolved.real) or any(is_within(resolved.real, folder) for folder in private)
        if search.is_trusted(resolved) and not (is_private or is_system_path(path) or search.is_shared(resolved.real)):
            yield path


def _list_settings(search: ProgramSearch, root: str) -> Iterator[str]:
    for variable, default, names in _SETTINGS:
        if path := expand_path(default, variable):
            yield from [os.path.join(path, name) for name in names.split()] or [path]
    for installation in sorted(search.installations.roots):
        yield from match_paths(installation, _INSTALLATION_SETTINGS)
    for directory in sorted(search.paths):
        yield from list_settings_below(directory)
    parents = [expand_path("~/")]
    while (root := os.path.dirname(root)) != "/":
        parents.append(root)
    for directory in parents:
        yield from match_paths(directory.rstrip("/"), _VERSION_FILES)
