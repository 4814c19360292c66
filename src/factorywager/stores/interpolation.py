"""Detect ``${NAME}`` in a value, which Doppler and Infisical replace with the value of another secret."""

import re
from typing import Final

# Also ``${project.config.NAME}``; Doppler has no secrets with small letters.
_DOPPLER: Final = re.compile(r"\$\{(?:[\w-]+\.)*[A-Z_][A-Z0-9_]*\}")

# Also ``${environment.folder.name}`` and ``${@project.environment.name}``.  Names can have spaces within, and folders
# none (`secret-reference-fns.ts` of its server).
_INFISICAL: Final = re.compile(r"\$\{([A-Za-z0-9_.@-]+(?: +[A-Za-z0-9_@-]+)*)\}")


def has_doppler_reference(text: str) -> bool:
    """Whether Doppler would return a different text for this one."""
    return _DOPPLER.search(text) is not None


def find_infisical_references(text: str) -> list[str]:
    """The secrets that Infisical looks for when it is asked for this value.  Without a dot they are in its folder.

    A reference that it does not find stays unchanged.
    """
    return _INFISICAL.findall(text)
