"""``WSLENV``: a Windows program that is started from WSL gets only the variables that it lists.

Entries are ``NAME`` or ``NAME/FLAGS``, separated by colons.  ``w`` passes a variable only to Windows, ``u`` only from
it, and ``p`` translates a path.  An entry whose variable is not set passes an empty value (microsoft/WSL,
``UtilParseWslEnv``).
"""

from __future__ import annotations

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
    removed = os.environ.keys() - environment.keys()  # such as the secrets of an outer run
    outdated = {f"{name}/w" for name in (*removed, *paths)} | {f"{name}/wp" for name in removed}
    entries = [entry for entry in before if entry not in outdated]
    passed = {name for name, _, flags in (entry.partition("/") for entry in entries) if "u" not in flags}
    for name in sorted(({*names, *paths} & environment.keys()) - passed):
        if name.upper() not in _LINUX_ONLY and ":" not in name and "/" not in name:
            entries.append(f"{name}/wp" if name in paths else f"{name}/w")
    return {} if entries == before else {WSLENV: ":".join(entries)}
