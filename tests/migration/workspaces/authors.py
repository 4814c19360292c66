"""Who changes the workspace. An action means the same in plaintext, and after the import as the manual has it."""

import re
import shutil
from collections.abc import Mapping
from pathlib import Path

from .checkout import Checkout
from .files import PRODUCTION, format_lines, write_app, write_package, write_python_app


class Author:
    """Edits the dotenv files of a workspace in plaintext."""

    def __init__(self, checkout: Checkout) -> None:
        self.checkout = checkout
        self.root = checkout.directory

    def add_app(self, folder: str, secrets: Mapping[str, str]) -> None:
        write_app(self.root / folder, secrets)

    def add_python_app(self, folder: str, secrets: Mapping[str, str]) -> None:
        write_python_app(self.root / folder, secrets)

    def copy_app(self, original: str, folder: str) -> None:
        shutil.copytree(self.root / original, self.root / folder)
        write_package(self.root / folder)

    def move_app(self, old: str, new: str) -> None:
        (self.root / new).parent.mkdir(exist_ok=True)
        self.checkout.git("mv", old, new)
        write_package(self.root / new)

    def delete_app(self, folder: str) -> None:
        shutil.rmtree(self.root / folder)

    def add_production(self, folder: str, secrets: Mapping[str, str]) -> None:
        (self.root / folder / f".env.{PRODUCTION}").write_text(format_lines(secrets))

    def add_secret(self, folder: str, name: str, value: str) -> None:
        _set_line(self.root / folder / ".env.example", name, "")
        self.set_secret(folder, name, value)

    def override_secret(self, folder: str, name: str, value: str) -> None:
        """Give an app its own development value for a secret of the root."""
        self.add_secret(folder, name, value)

    def set_secret(self, folder: str, name: str, value: str) -> None:
        _set_line(self.root / folder / ".env", name, value)

    def remove_secret(self, folder: str, name: str) -> None:
        _remove_line(self.root / folder / ".env.example", name)
        self._delete_value(folder, name)

    def _delete_value(self, folder: str, name: str) -> None:
        _remove_line(self.root / folder / ".env", name)


class ImportedAuthor(Author):
    """Uses `fw` in an imported workspace."""

    def add_app(self, folder: str, secrets: Mapping[str, str]) -> None:
        super().add_app(folder, secrets)
        self.checkout.fw("import --yes")

    def add_python_app(self, folder: str, secrets: Mapping[str, str]) -> None:
        super().add_python_app(folder, secrets)
        self.checkout.fw("import --yes")

    def copy_app(self, original: str, folder: str) -> None:
        super().copy_app(original, folder)
        self.checkout.fw("import --yes")

    def add_production(self, folder: str, secrets: Mapping[str, str]) -> None:
        super().add_production(folder, secrets)
        self.checkout.fw("import --yes", Path(folder, f".env.{PRODUCTION}"))

    def override_secret(self, folder: str, name: str, value: str) -> None:
        with (self.root / folder / "factorywager.toml").open("a") as manifest:
            manifest.write(f"\n[secrets.{name}]\nown = true\n")
        super().override_secret(folder, name, value)

    def set_secret(self, folder: str, name: str, value: str) -> None:
        self.checkout.enter(folder).fw("set", name, stdin=value)

    def _delete_value(self, folder: str, name: str) -> None:
        self.checkout.enter(folder).confirm(f"delete {name}")


def _set_line(path: Path, name: str, value: str) -> None:
    _remove_line(path, name)
    path.write_text(f"{path.read_text()}{name}={value}\n")


def _remove_line(path: Path, name: str) -> None:
    path.write_text(re.sub(rf"(?m)^{name}=.*\n", "", path.read_text()))
