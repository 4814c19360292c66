"""`Pasteboard`: what the mock of AppKit (tests/platforms/macos/appkit.c) has on the clipboard of a home directory."""

import subprocess
from pathlib import Path

from ..parts import require

TEXT = "public.utf8-plain-text"


def compile_appkit(directory: Path) -> None:
    """Write ``libAppKit.so``."""
    source = Path(__file__).parents[2] / "platforms/macos/appkit.c"
    options = ["-std=gnu11", "-Wall", "-Wextra", "-Werror", "-shared", "-fPIC"]
    subprocess.run([*require("gcc"), *options, "-o", directory / "libAppKit.so", source], check=True, timeout=60)


class Pasteboard:
    """
    Attributes:
        folder: a file for each type, and dot files: ``.changes`` has a byte for each change, ``.host-only`` is that
            option, and ``.absent`` or ``.rejects`` make the mock fail.
    """

    def __init__(self, home: Path) -> None:
        self.folder = home / "Library" / "Pasteboard"
        self.folder.mkdir(parents=True, exist_ok=True)

    def list_types(self) -> list[str]:
        return sorted(path.name for path in self.folder.glob("[!.]*"))

    def paste_text(self) -> str:
        return (self.folder / TEXT).read_text()

    def copy_text(self, text: str) -> None:
        """As another program does."""
        for name in self.list_types():
            (self.folder / name).unlink()
        (self.folder / TEXT).write_text(text)
        with (self.folder / ".changes").open("a") as changes:
            changes.write(".")
