"""``MSYS2_ENV_CONV_EXCL``: the variables that Git Bash passes to a Windows program unchanged.

MSYS2's runtime, on which Git Bash is built, converts every other value that looks like a POSIX path or a list of them:
``/api`` becomes ``C:/Program Files/Git/api``.  Entries are separated by semicolons.  Each is a case-sensitive prefix of
``NAME=value``, or ``*`` (msys2-runtime, ``build_env`` and ``arg_heuristic_with_exclusions``).
"""

import os
import re
from collections.abc import Mapping
from typing import Final

EXCLUSIONS: Final = "MSYS2_ENV_CONV_EXCL"

# Values that the runtime never converts.  They are not listed, so that a script can still replace `OUT=./dist` with
# `$PWD/dist`.  The pattern is narrow on purpose: a CI log shows the list, which must not tell how a key starts.
_NEVER_CONVERTED: Final = r"[^/\\]*|[A-Za-z0-9.][A-Za-z0-9_./-]*"


def build_msys_exclusions(environment: Mapping[str, str], values: Mapping[str, str]) -> dict[str, str]:
    """Return the ``MSYS2_ENV_CONV_EXCL`` that also covers these values; nothing if it need not change.

    Args:
        environment: the other variables, which may have the user's own list.
    """
    if os.name != "nt":
        return {}
    variables = {name.upper(): value for name, value in (*environment.items(), *values.items())}
    before = [entry for entry in variables.get(EXCLUSIONS, "").split(";") if entry]
    if "*" in before:
        return {}
    at_risk = [name for name, value in values.items() if ";" not in name and not re.fullmatch(_NEVER_CONVERTED, value)]
    # A Python program in between passes the names on in capitals.
    added = {f"{spelling}=" for name in at_risk for spelling in (name, name.upper())} - {*before}
    return {EXCLUSIONS: ";".join([*before, *sorted(added)])} if added else {}
