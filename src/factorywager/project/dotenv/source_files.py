"""The code and configuration that are searched for defaults and for the names of dotenv files."""

from __future__ import annotations

import re
from typing import Final

from ...system.files.reading import decode_file_text, read_regular_file

_NOT_SEARCHED: Final = frozenset(
    {"node_modules", "vendor", "venv", "site-packages", "__pycache__", "dist", "build", "target", "coverage"}
)
_SEARCHED_HIDDEN: Final = frozenset({".devcontainer", ".docker", ".envs", ".vscode"})

# Every run lists the folders next to the manifest.  These limits keep a folder of data from slowing it down.
MAX_FOLDERS: Final = 200
MAX_ENTRIES: Final = 2000
MAX_SOURCE_FILES: Final = 300  # files in which defaults are looked for
_MAX_SOURCE_BYTES: Final = 256 << 10  # bytes
CODE_SUFFIXES: Final = (
    ".py", ".js", ".cjs", ".mjs", ".jsx", ".ts", ".cts", ".mts", ".tsx", ".rb", ".rake", ".php", ".go", ".rs",
)  # fmt: skip
_SCRIPT_SUFFIXES: Final = (
    ".sh", ".bash", ".mk", ".ini", ".cfg", ".toml", ".xml", ".xml.dist", "file", "package.json", "composer.json",
)  # fmt: skip
YAML_SUFFIXES: Final = (".yaml", ".yml")
_COMMENT: Final = r"(?m)^[ \t]*(?:#|//|;)[^\n]*|<!--.{0,2000}?-->"


def may_set_defaults(path: str) -> bool:
    """Whether a file is of a kind that `defaults.find_defaults` understands."""
    return path.endswith(CODE_SUFFIXES + _SCRIPT_SUFFIXES + YAML_SUFFIXES) and not path.endswith("Dockerfile")


def remove_comments(text: str) -> str:
    """Code or configuration without the lines that are comments."""
    return re.sub(_COMMENT, "", text, flags=re.DOTALL)


def should_search_folder(folder: str) -> bool:
    """Whether a folder of this name may have the project's own files, unlike dependencies and build output."""
    return folder in _SEARCHED_HIDDEN if folder.startswith(".") else folder not in _NOT_SEARCHED


def read_source(path: str) -> str:
    """The start of a file of code or configuration; empty if it cannot be read."""
    try:
        return decode_file_text(read_regular_file(path, _MAX_SOURCE_BYTES))
    except (OSError, ValueError):
        return ""
