"""`ToolView`: the caller's programs and their settings, as a sandbox sees them."""

import json
import os
from collections.abc import Sequence

from factorywager.model.home import user_home
from factorywager.project.location import is_within
from factorywager.system.launch import NOT_EXECUTABLE, NOT_FOUND, NotStartedError, Program

from .mounts import Mounts
from .programs import ProgramSearch, find_command, list_needed_files
from .system import is_system_path, list_tool_files
from .tool_settings import copy_settings


class ToolView:
    """Adds the programs to `mounts`, read-only.  Create it after everything writable has been shared.

    Args:
        root: the project's directory.
        files: the paths that the manifest shares, for hints.

    Attributes:
        warnings: about programs that the sandbox does not get.
    """

    _with_inputs = True  # see `copy_settings`

    def __init__(self, mounts: Mounts, root: str, command: Sequence[str], files: Sequence[str] = ()) -> None:
        self._mounts, self._files = mounts, files
        search = ProgramSearch(mounts.list_writable())
        search.add_all(root, command[0])
        for path in sorted(search.paths):
            mounts.add(path, ("--ro-bind", path, path))
        for path in list_tool_files():
            mounts.add(path, ("--ro-bind-try", path, path))

        self._copies = copy_settings(mounts, search, root, with_inputs=self._with_inputs)

        home = os.path.normpath(user_home() or "/")
        links = {path: target for path, target in search.links.items() if not is_within(home, path)}
        if (real_home := os.path.realpath(home)) != home:  # in the sandbox, these are two directories
            below = [path for path in (*search.paths, *links, *self._copies) if is_within(path, real_home)]
            links |= {home + path.removeprefix(real_home): path for path in below}
        for path, target in sorted(links.items()):
            if not is_system_path(path) and not path.startswith(("/proc/", "/dev/")):
                mounts.add(path, ("--symlink", target, path))

        self.warnings = [
            f"{path} is not available in the sandbox, because it {reason}; {self._suggest_sharing(path)}"
            for path, reason in search.withheld.items()
            if self._is_replaced(path)
        ]
        if (checkout := search.find_checkout(command[0])) and not self._is_visible(checkout):
            self.warnings.append(
                f"{command[0]} may need other files in {checkout}, which is outside the sandbox; "
                + self._suggest_sharing(checkout)
            )

    def write_settings(self, folder: str) -> list[str]:
        """Write the settings into a temporary folder, and return bubblewrap's arguments that put them in place."""
        words = []
        for number, (path, text) in enumerate(self._copies.items()):
            with open(f"{folder}/settings-{number}", "wb") as file:
                file.write(text)
            words += ["--ro-bind", file.name, path]
        return words

    def check_program(self, program: Program) -> None:
        """Raise `NotStartedError` unless the program exists, and the sandbox sees it and its interpreter."""
        name, search_path = os.fsdecode(program.argv[0]), os.fsdecode(program.environment.get(b"PATH", b""))
        path = find_command(name, search_path)
        if path is None:
            raise NotStartedError(f"command not found: {name}", NOT_FOUND)
        for needed in list_needed_files(path, search_path):
            if not self._is_visible(needed):
                raise NotStartedError(
                    f"cannot run {name}: {os.path.realpath(needed)} is outside the sandbox",
                    NOT_EXECUTABLE,
                    self._suggest_sharing(needed),
                )

    def _is_visible(self, path: str) -> bool:
        real = os.path.realpath(path)
        return is_system_path(real) or self._mounts.find_mount(real) is not None

    def _is_replaced(self, path: str) -> bool:
        """Whether the sandbox would run another program of the same name."""
        candidates = [find_command(os.path.basename(path), folder) for folder in os.environ.get("PATH", "").split(":")]
        first, *others = [*filter(None, candidates)] or [""]
        return first == path and not self._is_visible(path) and any(map(self._is_visible, others))

    def _suggest_sharing(self, path: str) -> str:
        # A local manifest's list replaces the project's.
        files = json.dumps([*self._files, f"{os.path.realpath(path)}:ro"], ensure_ascii=False)
        return f"to share it, set `files = {files}` under [agents] in factorywager.local.toml, then run `fw allow`"
