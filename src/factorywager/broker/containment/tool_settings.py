"""The settings of package managers and version managers, which the sandbox gets as copies without credentials."""

from __future__ import annotations

import os
from collections.abc import Iterator
from typing import Final

from ...transports.files.reading import read_found
from .installations import expand_path, list_settings_below, match_paths
from .mounts import Mounts
from .programs import ProgramSearch, resolve_path
from .redaction import redact_settings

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
_OF_INSTALLATIONS: Final = "etc/npmrc pip.conf .condarc conf/settings.xml"
# Version managers look for these in the project's parent directories too.
_VERSION_FILES: Final = (
    ".tool-versions .python-version .node-version .nvmrc .ruby-version .java-version .go-version rust-toolchain "
    "rust-toolchain.toml mise.toml .mise.toml"
)
_LONGEST: Final = 1 << 20


def copy_settings(mounts: Mounts, search: ProgramSearch, root: str) -> dict[str, bytes]:
    """Return the redacted text of each settings file, by its path in the sandbox.

    Args:
        root: the project's directory.
    """
    copies = {}
    for path in _list_settings(search, root):
        found = resolve_path(path)
        place = os.path.join(os.path.realpath(os.path.dirname(path)), os.path.basename(path))
        if place in copies or not search.is_trusted(found) or not os.path.isfile(found.real):
            continue
        if (mount := mounts.find_mount(place)) is not None and (mount not in search.paths or place != found.real):
            continue  # the user shares the file itself
        try:
            text = os.fsdecode(read_found(found.real, _LONGEST))
        except OSError:
            continue  # the tool cannot read it either
        copies[place] = os.fsencode(redact_settings(path, text))
        search.links |= resolve_path(os.path.dirname(path)).links
    return copies


def _list_settings(search: ProgramSearch, root: str) -> Iterator[str]:
    for variable, default, names in _SETTINGS:
        if path := expand_path(default, variable):
            yield from [os.path.join(path, name) for name in names.split()] or [path]
    for installation in sorted(search.installations.roots):
        yield from match_paths(installation, _OF_INSTALLATIONS)
    for directory in sorted(search.paths):
        yield from list_settings_below(directory)
    parents = [expand_path("~/")]
    while (root := os.path.dirname(root)) != "/":
        parents.append(root)
    for directory in parents:
        yield from match_paths(directory.rstrip("/"), _VERSION_FILES)
