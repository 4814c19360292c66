"""Find the variables that code imports through react-native-dotenv.

An import gets any variable of the environment. The plugin replaces ``process.env.NAME`` only if a file has its line.
"""

import re
from collections.abc import Iterable
from typing import Final

_IMPORT: Final = re.compile(r"""\bimport\s*\{([^{}]*)\}\s*from\s*["'](?:@env|react-native-dotenv)["']""")
_ENVIRONMENT_READ: Final = re.compile(r"""\bprocess\.env(?:\.|\[["'])(\w+)""")


def list_only_imported(texts: Iterable[str]) -> set[str]:
    """Return the variables that some of this code imports, and none reads from ``process.env``."""
    imported: set[str] = set()
    read: set[str] = set()
    for text in texts:
        for names in _IMPORT.findall(text):
            imported.update(re.findall(r"(?:^|,)\s*(\w+)", names))
        read.update(_ENVIRONMENT_READ.findall(text))
    return imported - read
