"""``WSLENV``: a Windows program that is started from WSL gets only the variables that it lists.

Entries are ``NAME`` or ``NAME/FLAGS``, separated by colons.  ``w`` passes a variable only to Windows, ``u`` only from
it, and ``p`` translates a path.  An entry whose variable is not set passes an empty value (microsoft/WSL,
``UtilParseWslEnv``).
"""

import os
from collections.abc import Collection, Iterable, Mapping
from typing import Final

from .settings import is_wsl

WSLENV: Final = "WSLENV"

# Windows has its own values for these, and `run` adds Linux paths to the last four.
_LINUX_ONLY: Final = frozenset(
    {WSLENV, "HOME", "PATH", "PWD", "SHELL", "TEMP", "TMP", "TMPDIR"}
    | {"NODE_OPTIONS", "RUBYLIB", "RUBYOPT", "TOX_OVERRIDE"}
)


def build_wslenv(environment: Mapping[str, str], names: Iterable[str], paths: Collection[str] = ()) -> dict[str, str]:
    """Return the ``WSLENV`` that also passes these variables of an environment; nothing if it need not change.

    Args:
        paths: the variables that name a file.
    """
    if not is_wsl():
        return {}
    before = [entry for entry in environment.get(WSLENV, "").rstrip().split(":") if entry]

    # A variable that names a file needs `NAME/wp` in place of `NAME/w`, so that its path is translated.
    outdated = {f"{name}/w" for name in paths}
    # The entry of a removed variable, such as a secret of an outer run, would pass an empty value.
    for name in os.environ.keys() - environment.keys():
        outdated.update((f"{name}/w", f"{name}/wp"))
    entries = [entry for entry in before if entry not in outdated]

    names_to_pass = {*names, *paths} & environment.keys()
    for name in sorted(names_to_pass - _list_passed_names(entries)):
        if name.upper() in _LINUX_ONLY:
            continue
        if ":" in name or "/" in name:  # these separate the entries and their flags
            continue
        entries.append(f"{name}/wp" if name in paths else f"{name}/w")
    return {} if entries == before else {WSLENV: ":".join(entries)}


def _list_passed_names(entries: Iterable[str]) -> set[str]:
    """Return the variables that these entries pass to Windows. ``NAME/u`` passes one only from there."""
    names = set()
    for entry in entries:
        name, _, flags = entry.partition("/")
        if "u" not in flags:
            names.add(name)
    return names
