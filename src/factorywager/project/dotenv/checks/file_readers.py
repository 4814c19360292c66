"""For a line of ``.env`` that does not yield, find what may take it in place of a profile's value, and the way out."""

import os
import re
from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Final

from factorywager.model.named_tuple import NamedTuple
from factorywager.model.paths import format_path, get_current_directory, make_relative_path
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.compose import (
    has_unreadable_file,
    is_passed_by_compose,
    is_read_in_container,
    list_involved_loaders,
    may_bypass_path,
    may_start_scripts,
)
from factorywager.project.dotenv.overriding import can_yield, find_taken_file, prefers_base_file
from factorywager.project.dotenv.syntax.loaders import LOADERS, NODE, PYTHON
from factorywager.project.survey.files import TEST_WORD, is_makefile
from factorywager.project.survey.script_loads import ScriptLoad, find_loads, find_text_reader, names_file
lazy from factorywager.project.survey.mode_files import is_mentioned

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader

# In the usual file, those lines would override .env.test, or unset what a teammate's `env_file` provides.
_LIST_IN_COMPOSE: Final = (
    "list each one, without a value, in the service's `environment` in compose.{profile}.yaml; only for this profile, "
    "pass that file with `-f` after the usual ones, including any override file"
)
_KEEP_IN_SHELL: Final = (
    'load the file with `saved=$(export -p); set -a; . ./{file}; set +a; eval "$saved"`, so that the environment wins'
)
_WRITE_DEFAULT: Final = "write each line there as NAME=${NAME:-VALUE}, with its present value"
# By runtime, the loader that prefers the environment, and the code that makes a parsed file do so.
_ORDINARY_USES: Final = {
    NODE: ("dotenv", "{ ...parsed, ...process.env }"),
    PYTHON: ("python-dotenv", "{**dotenv_values(), **os.environ}"),
}
_THE_COMMAND: Final = "the command"  # in place of a script's path
_SHELL: Final = LOADERS["shell"]


class FileReader(NamedTuple):
    """Something that may take a variable from a base file, or go without it, although `fw` sets it.

    Attributes:
        title: its name in messages, with the files that show it.
        advice: one change after which it takes the profile's value.
        paths: the scripts or the code that it stands for.
        may_load_profile: whether it may read the profile's own file too.
    """

    loader: DotenvLoader
    title: str
    advice: str
    paths: tuple[str, ...] = ()
    may_load_profile: bool = False


class FileReaders:
    """The readers of one folder's base files, for one command. Each search happens once, for all variables."""

    def __init__(self, layout: DotenvLayout, request: DeliveryRequest, script_text: str) -> None:
        self._layout = layout
        self._request = request
        self._script_text = script_text
        self._selections: dict[str, list[tuple[ScriptLoad, set[str]]]] = {}
        self._callers: dict[str, Mapping[str, str]] = {}

    def list_readers(self, name: str, value: str, served: Sequence[str]) -> list[FileReader]:
        """Return the readers that do not yield this value of the profile.

        Args:
            served: the names of the loaders that get it in another way.
        """
        file = find_taken_file(self._layout, name)
        line = None if file is None else file.lines[name]
        readers = [self._find_scripts(name, value, is_yielding=_SHELL.name in served)]
        for loader in self._loaders:
            if loader.name not in served and prefers_base_file(loader, line, value):
                readers.append(self._judge_loader(loader, name, value))
        if "compose-env-file" not in served and any("compose" in word for word in self._request.argv):
            readers.append(self._find_container(name))
        return list(filter(None, readers))

    @cached_property
    def _loaders(self) -> list[DotenvLoader]:
        if not any(loader.prefers_file for loader in self._layout.loaders):
            return []
        return [loader for loader in list_involved_loaders(self._layout, self._request.argv) if loader.prefers_file]

    @cached_property
    def _scripts(self) -> Mapping[str, str]:
        """Those that the command may start. One that was typed may be outside the project."""
        argv = self._request.argv
        own = {_THE_COMMAND: "\n".join([" ".join(argv), *argv])}
        if not may_start_scripts(argv):
            return own
        scripts = self._layout.nearby.scripts
        if self._script_text and self._script_text not in scripts.values():
            own[_THE_COMMAND] += f"\n{self._script_text}"
        return {**scripts, **own}

    def _find_scripts(self, name: str, value: str, *, is_yielding: bool) -> FileReader | None:
        file = find_taken_file(self._layout, name)
        if file is None or file.lines[name].form != "value":
            return None
        is_passed_on = is_yielding or not prefers_base_file(_SHELL, file.lines[name], value)
        loads = [load for load, names in self._select_loads(file) if name in names]
        loads = [load for load in loads if not (is_passed_on and load.is_sourced)]
        paths = tuple(dict.fromkeys(load.path for load in loads))
        return self._describe_scripts(paths, file, self._advise_default(name, value)) if paths else None

    def _describe_scripts(self, paths: tuple[str, ...], file: DotenvFile, simpler_advice: str | None) -> FileReader:
        plain_paths = tuple(path for path in paths if path not in self._naming_profile)
        advice = _KEEP_IN_SHELL.format(file=make_relative_path(file.path, self._layout.table.directory))
        if any(map(is_makefile, paths)):
            advice += "; in a makefile, double each $"
        named = plain_paths or paths
        title = _join_paths(named) if len(named) == 1 else f"each of {_join_paths(named)}"
        return FileReader(_SHELL, title, simpler_advice or advice, named, may_load_profile=not plain_paths)

    def _select_loads(self, file: DotenvFile) -> list[tuple[ScriptLoad, set[str]]]:
        """Return each command that loads a file, with the variables that it sets."""
        if file.path not in self._selections:
            loads = find_loads(self._scripts, file.path)
            self._selections[file.path] = [(load, load.selects(file.text)) for load in loads]
        return self._selections[file.path]

    @cached_property
    def _naming_profile(self) -> set[str]:
        """The scripts that may load a selected profile's file."""
        return {
            path
            for path, text in self._scripts.items()
            for file in self._layout.selected
            if os.path.basename(file.path) in text or is_mentioned(file.mode or "", text)
        }

    def _judge_loader(self, loader: DotenvLoader, name: str, value: str) -> FileReader | None:
        layout = self._layout
        if layout.find_base_line(name) is None and layout.nearby.is_only_imported(name):
            return None
        if loader.is_sourced:
            return self._find_shell_tool(name)
        if loader.is_container:
            return self._judge_container(loader, name, value)

        callers = self._read_callers(loader)
        is_only_in_tests = callers and all(map(self._is_test, callers))
        # With AutomaticEnv, Viper's Unmarshal needs a line for each variable, but prefers the environment's value.
        is_automatic = any(".AutomaticEnv(" in text and ".SetEnvPrefix(" not in text for text in callers.values())
        if is_only_in_tests or (is_automatic and layout.find_base_line(name) is not None):
            return None

        paths = tuple(path for path in callers if not self._is_test(path))
        title = f"{loader.title} in {_join_paths(paths)}" if paths else loader.title
        advice = self._advise_default(name, value) or self._advise_on_loader(loader, name)
        return FileReader(loader, title, advice, paths, self._may_load_profile)

    def _read_callers(self, loader: DotenvLoader) -> Mapping[str, str]:
        if loader.name not in self._callers:
            self._callers[loader.name] = self._layout.nearby.read_callers(loader)
        return self._callers[loader.name]

    def _is_test(self, path: str) -> bool:
        """Whether a file holds tests that the command does not name."""
        relative = make_relative_path(path, self._layout.table.directory)
        return bool(re.search(TEST_WORD, relative)) and not re.search(TEST_WORD, " ".join(self._request.argv))

    def _find_shell_tool(self, name: str) -> FileReader | None:
        """direnv and mise usually load the file before `fw` starts, but not below it, or after the shell hook."""
        argv = self._request.argv
        is_for_shell = not argv and not self._request.is_for_run
        has_tool = any(path.endswith((".envrc", "mise.toml")) for path in self._layout.nearby.scripts)
        if not has_tool or not (is_for_shell or {"direnv", "mise"}.intersection(argv)):
            return None
        return FileReader(_SHELL, "direnv or mise", "let it load the file first, and put `fw run --` before the app")

    def _judge_container(self, loader: DotenvLoader, name: str, value: str) -> FileReader | None:
        layout = self._layout
        request = self._request
        paths = self._container_scripts[loader.is_compose]
        if not paths and not self._may_start_unseen_container():
            return None
        if loader.is_env_file and is_passed_by_compose(layout, name, request.argv, request.environment):
            return None

        scripts = [path for path in paths if path != _THE_COMMAND]
        title = f"{loader.title}, started by {_join_paths(scripts)}," if scripts else loader.title
        advice = self._advise_on_container(loader, paths)
        return FileReader(loader, title, self._advise_default(name, value) or advice, paths, self._may_load_profile)

    def _may_start_unseen_container(self) -> bool:
        """Whether to reckon with a container although neither the command nor a script shows one."""
        request = self._request
        # A shell gets the variables for whatever the user types next.
        if not request.argv and not request.is_for_run:
            return True
        return request.is_dry_run and has_unreadable_file(self._layout)

    def _advise_on_container(self, loader: DotenvLoader, paths: Sequence[str]) -> str:
        if not loader.is_env_file:
            return self._advise_export()
        # Such a script misses the shim that gives Compose the profile's values.
        if bypassing := [path for path in paths if may_bypass_path(self._scripts[path])]:
            return f"in {_join_paths(bypassing)}, start Compose through the inherited PATH, without sudo"
        return self._advise_on_compose()

    @cached_property
    def _container_scripts(self) -> Mapping[bool, tuple[str, ...]]:
        """The scripts that start Compose, and under ``False`` those that give Docker itself a base file."""
        base_paths = [file.path for file in self._layout.imported if file.mode is None]
        with_compose = []
        with_option = []
        for path, text in self._scripts.items():
            if re.search(r"(?i)compose(?![\w./-])", text):
                with_compose.append(path)
            operands = " ".join(re.findall(r"""--env-file[="',\s]+(\S+)""", text))
            if "$" in operands or any(names_file(operands, base) for base in base_paths):
                with_option.append(path)
        return {True: tuple(with_compose), False: tuple(with_option)}

    def _find_container(self, name: str) -> FileReader | None:
        if not is_read_in_container(self._layout, name, self._request.argv, self._request.environment):
            return None
        return FileReader(LOADERS["compose"], "the container", self._advise_on_compose(), (), self._may_load_profile)

    @cached_property
    def _may_load_profile(self) -> bool:
        layout = self._layout
        command = " ".join(self._request.argv)
        is_typed = any(os.path.basename(file.path) in command for file in layout.selected)
        return is_typed or any(layout.is_listed(file) or layout.is_named_in_code(file) for file in layout.selected)

    def _advise_default(self, name: str, value: str) -> str | None:
        """Return the advice to write ``NAME=${NAME:-VALUE}``, if that works for every reader."""
        file = self._layout.find_base_file(name)
        if file is None or not value or file.lines[name].form != "value" or not can_yield(file, file.lines[name]):
            return None
        is_quoted = file.lines[name].text != file.lines[name].unquoted
        return _WRITE_DEFAULT if self._takes_defaults and not is_quoted else None

    @cached_property
    def _takes_defaults(self) -> bool:
        layout = self._layout
        has_text_reader = any(find_text_reader(layout.nearby.scripts, file.path) for file in layout.imported)
        return (
            bool(layout.loaders) and all(loader.expands_defaults for loader in layout.loaders) and not has_text_reader
        )

    def _advise_on_compose(self) -> str:
        return _LIST_IN_COMPOSE.format(profile=self._layout.profiles[-1])

    def _advise_export(self) -> str:
        export = f"fw export --secrets --profile {self._layout.profiles[-1]} --format dotenv -o FILE"
        return f"for this profile, point it at the file that `{export}` writes"

    def _advise_on_loader(self, loader: DotenvLoader, name: str) -> str:
        layout = self._layout
        own_file = layout.find_primary_file(name)
        is_stored = own_file is None or own_file.lines[name].refers_to_store or layout.is_overridden_by_entry(name)

        if loader.is_make:
            return "start it as `fw run -- make`, and leave the variable to that file in the makefile"
        if loader.is_procfile_runner:
            if own_file is None or is_stored:
                return self._advise_export()
            return f"give it both files, as in `-e .env,{make_relative_path(own_file.path, get_current_directory())}`"
        # The user cannot change how a tool calls its loader.
        if loader.is_tool:
            return self._advise_export()
        if is_stored and not loader.overrides:
            return self._advise_export()
        return _advise_on_call(loader)


def _advise_on_call(loader: DotenvLoader) -> str:
    """Say how the app's code can make its loader prefer the environment."""
    if loader.runtime is None:
        return "have Viper prefer the environment with `AutomaticEnv()`, and give each variable a line"

    ordinary, merged = _ORDINARY_USES[loader.runtime]
    change = "remove the `override` option" if loader.overrides else f"use `{merged}`"
    return f'{change}; then replace "{loader.name}" with "{ordinary}" in factorywager.toml'


def _join_paths(paths: Sequence[str]) -> str:
    return join_first([path if path == _THE_COMMAND else format_path(path) for path in paths])
