"""`ProjectFolder`: read a project's files for advice only, so a missing or damaged file counts as empty."""

from __future__ import annotations

import json
import os
from typing import Any, Final

from factorywager.formats.structured.json_text import blank_comments
from factorywager.system.files.reading import decode_file_text, read_regular_file

_MAX_BYTES: Final = 1 << 20  # no file written by hand is larger

MAKEFILES: Final = ("GNUmakefile", "makefile", "Makefile")
JUSTFILES: Final = ("justfile", "Justfile", ".justfile")
# Files that list the commands of a project.
TASK_FILES: Final = (
    *("package.json", "Procfile", "Procfile.dev", "Taskfile.yml", "Taskfile.yaml", "pyproject.toml"),
    *MAKEFILES,
    *JUSTFILES,
)


class ProjectFolder:
    """A folder.  File names are relative to it."""

    def __init__(self, path: str) -> None:
        self.path = os.path.abspath(path)

    def has_any(self, *names: str) -> bool:
        """Whether any of these files exists."""
        return any(os.path.isfile(os.path.join(self.path, name)) for name in names)

    def list_names(self, subfolder: str = "") -> list[str]:
        """The sorted names in the folder, or in a subfolder."""
        try:
            return sorted(os.listdir(os.path.join(self.path, subfolder)))
        except OSError:
            return []

    def read_text(self, name: str) -> str:
        """A file's text; empty if it cannot be read."""
        try:
            raw = read_regular_file(os.path.join(self.path, name), _MAX_BYTES + 1)
        except (OSError, ValueError):  # ValueError: a null character in its name
            return ""
        return "" if len(raw) > _MAX_BYTES else decode_file_text(raw)

    def read_json(self, name: str) -> dict[str, Any]:
        """A file's JSON object, which may have comments; empty if it has none."""
        try:
            document = json.loads(blank_comments(self.read_text(name)))
        except (ValueError, RecursionError):
            return {}
        return document if isinstance(document, dict) else {}

    def read_scripts(self, name: str = "package.json", key: str = "scripts") -> dict[str, Any]:
        """The scripts of package.json, or of a similar file, by name."""
        scripts = self.read_json(name).get(key)
        return scripts if isinstance(scripts, dict) else {}
