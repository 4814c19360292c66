"""Decide whether a program gets one variable directly, or whether that would override a file of its loader."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from ...errors import ConflictError
from .file_names import parse_mode
from .loaders import UNKNOWN
from .values import collect_parts, is_sample, is_unresolved, list_parts, unquote_template

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .layout import DotenvFile, Layout
    from .lines import Line


class Routing:
    """The decisions for one command.

    Args:
        words: the command; empty if it is not known.
        profiles: the active ones.
        warn: shows a warning to the user.
        advise: shows a suggestion about the files.
    """

    def __init__(
        self,
        words: Sequence[str],
        environment: Mapping[str, str],
        profiles: Collection[str],
        warn: Callable[[str], None],
        advise: Callable[[str], None],
    ) -> None:
        self._words = words
        self._environment = environment
        self._profiles = profiles
        self._warn = warn
        self._advise = advise

    @cached_property
    def modes(self) -> set[str]:
        """The modes that the command evidently runs in."""
        from ..location import here
        from .modes import find_modes, normalize_modes

        return find_modes(self._words, self._environment, here()) | normalize_modes(self._profiles)

    def is_loaded(self, layout: Layout, file: DotenvFile) -> bool:
        """Whether a file belongs to one of those modes."""
        from .modes import is_loaded_in

        return is_loaded_in(file.path, layout.table.directory, self.modes)

    def allows_plain(self, layout: Layout, name: str, value: str, *, is_stored: bool) -> bool:
        """Whether to set the variable itself; the caller has not.

        Args:
            is_stored: whether the value is from the store, and not from the variable's line.

        Raises:
            ConflictError: the value reaches the program in no other way, and would override another file.
        """
        home = layout.find_home(name)
        if home is None:
            return self._allows_override(layout, name, None)
        return not self._is_replaced(layout, home) and self._allows_at_home(
            layout, home, name, value, is_stored=is_stored
        )

    def allows_setting(self, layout: Layout, name: str) -> bool:
        """Whether to set a setting: only if that hides no other file, and no loader would yield something else."""
        home = layout.find_home(name)
        assert home is not None
        for part in collect_parts(layout, [name]):
            own = layout.find_home(part)
            is_chosen = own is not None and parse_mode(os.path.basename(own.path)) is not None  # with its profile
            if not is_chosen and layout.find_rivals(part, own):
                return False
        if not layout.loaders:
            return True
        from .modes import MODE_NAMES, TEST

        # Test runners and build tools set a mode, and phpunit.xml a test database, unless the variable is set already.
        line = home.lines[name]
        return (
            line.is_bare
            and "$" not in line.text
            and unquote_template(line.text) is not None
            and os.path.basename(home.path).startswith(".env")
            and name not in MODE_NAMES
            and TEST not in self.modes
            and not self._is_replaced(layout, home)
            and f'name="{name}"' not in layout.test_configuration
        )

    def check_files(self, layout: Layout) -> None:
        """Say how to get the settings in a fresh clone or work tree, which has none of the imported files."""
        if layout.imported or not layout.table.files:
            return
        from ...model.shell import format_copy
        from ..requirement import find_in_main_work_tree

        path = layout.locate(layout.table.files[0])
        missing = f"{os.path.relpath(path)} not found, so the command gets your secrets but not your other settings"
        if (other := find_in_main_work_tree(path)) is not None and os.path.isfile(other):
            self._advise(
                f"{missing}; run `{format_copy(other, os.path.relpath(path))}` to copy it from the main worktree"
            )
        elif layout.examples:
            self._advise(f"{missing}; run `fw setup` to create it from {_show(layout.examples[0])}")

    def check_unresolved(self, layout: Layout, plain: Collection[str]) -> None:
        """Warn of 1Password references that are still in the imported files, where a loader takes them for values.

        Args:
            plain: the variables that the program gets from the store.
        """
        for file in layout.imported:
            names = [
                name
                for name, line in file.lines.items()
                if is_unresolved(line.text) and name not in plain and name not in self._environment
                if (layout.find_home(name) is file if file.mode is None else self.is_loaded(layout, file))
            ]
            if names:
                from ...model.op_references import describe_unresolved, runs_op

                if not runs_op(self._words):
                    self._warn(
                        f"{describe_unresolved(names, _show(file))}; run `fw import {_show(file)}`, or use `op run`"
                    )

    def check_parts(self, layout: Layout, name: str, parts: Collection[str]) -> None:
        """Warn if another file sets a part of a stored template: the value is built before any loader runs."""
        for part in collect_parts(layout, parts):
            if layout.loaders and (rivals := self._list_rivals(layout, part, layout.find_home(part))):
                self._warn(f"{_show(rivals[0])} sets {part}, but that value is not used to build {name}")

    def _allows_at_home(self, layout: Layout, home: DotenvFile, name: str, value: str, *, is_stored: bool) -> bool:
        line = home.lines[name]
        if line.form == "comment":
            return self._allows_override(layout, name, home)
        if line.form == "reference":
            return not (line.is_shadowed or self._list_rivals(layout, name, home) or self._is_skipped(layout, home))
        if not is_stored:
            return self._allows_copy(layout, home, line)
        if not is_sample(layout, line):
            self._warn_of_value(layout, home, line, value)
            if layout.loaders:
                return False
        elif "$" in value and any(each.reexpands for each in layout.loaders):
            raise ConflictError(
                f"{_show(home)} has a placeholder value for {name}, so your dotenv loader would expand the $ in the "
                f"stored value",
                hint="run `fw setup` to update the file",
            )
        return self._allows_override(layout, name, home)

    def _list_rivals(self, layout: Layout, name: str, home: DotenvFile | None) -> list[DotenvFile]:
        """The other files that set a variable; those that may be hidden count only in their own mode."""
        return [
            file
            for file in layout.find_rivals(name, home)
            if (layout.loaders and not layout.is_hidden(file)) or self.is_loaded(layout, file)
        ]

    def _is_replaced(self, layout: Layout, home: DotenvFile) -> bool:
        if "phpdotenv" not in layout.table.loaders:
            return False
        from .modes import is_replaced

        return is_replaced(home.path, self._words, self._environment, self.modes)

    def _is_skipped(self, layout: Layout, home: DotenvFile) -> bool:
        return home.is_local and any(each.skips_local for each in layout.loaders) and "test" in self.modes

    def _allows_override(self, layout: Layout, name: str, home: DotenvFile | None) -> bool:
        """Whether to set a variable that has no reference."""
        rivals = [file for file in layout.find_rivals(name, home) if home is None or not home.overrides(file)]
        if not rivals:
            return True
        is_local = home is not None and not layout.loaders  # an unknown loader would prefer .env.local
        winners = (
            file for file in rivals if (is_local and home and file.overrides(home)) or self.is_loaded(layout, file)
        )
        if (loaded := next(winners, None)) is not None:
            self._warn(
                f"{name} is set in {_show(loaded)}, which takes precedence; use `fw run --only {name}` to pass the "
                f"stored value instead"
            )
            return False
        rivals = [file for file in rivals if not layout.is_hidden(file)]
        if rivals and layout.loaders:
            fix = "fw import" if home is not None and home.lines[name].form == "comment" else "fw setup"
            raise ConflictError(
                f"{name} is also set in {_show(rivals[0])}, and the stored value would override it",
                hint=f"run `{fix}` to keep your loader's precedence; if your app does not load that file, add it to "
                "`hides` under [dotenv] in factorywager.toml",
            )
        return True

    def _allows_copy(self, layout: Layout, home: DotenvFile, line: Line) -> bool:
        """Whether to set a variable that its line gives a value: only if every loader would yield the same."""
        loaders, parts = layout.loaders, collect_parts(layout, [line.name])
        is_built = bool(list_parts(line.text))
        if not is_built and not is_sample(layout, line):
            self._advise(f"{line.name} is in plaintext in {_show(home)}; run `fw import` to move it to the store")
        for part in parts:
            own = layout.find_home(part)
            if self._list_rivals(layout, part, own) or (own is not None and self._is_skipped(layout, own)):
                return False
        if not loaders:
            return True
        if any(each.name == UNKNOWN for each in loaders):
            return is_built  # it may look for its parts only in the file
        return (
            is_built
            and all(each.expands for each in loaders)
            and not any(part != line.name and part in self._environment for part in parts)
        )

    def _warn_of_value(self, layout: Layout, home: DotenvFile, line: Line, stored: str) -> None:
        file = _show(home)
        if line.text.strip("'\"") == stored:
            self._advise(f"{line.name} is in plaintext in {file}; run `fw import` to move it to the store")
        else:
            winner = "the value in the file" if layout.loaders else "the stored value"
            self._warn(
                f"{line.name} in {file} differs from the stored value; using {winner}. Run `fw import --force {file}` "
                f"to update the store from the file"
            )


def _show(file: DotenvFile) -> str:
    return os.path.relpath(file.path)
