"""Rewrite a server's entry so that it starts through `fw run`, and back.  The rest of the file keeps its bytes."""

import json
import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Final, NamedTuple

from factorywager.formats.document import KeyPath
from factorywager.formats.structured import json_editing, toml_editing
from factorywager.model.reference import SCHEME
from factorywager.model.settings import HOME, STORE

from .configs import McpConfig, McpServerEntry

STORE_LOCATION_VARIABLES: Final = (
    "HOME",
    "DBUS_SESSION_BUS_ADDRESS",
    "XDG_RUNTIME_DIR",
    "XDG_DATA_HOME",
    HOME.variable,
    STORE.variable,
)
"""The variables that decide which store `fw` opens."""

_RUN_ARGUMENTS: Final = ["run", "--no-project"]
_PROGRAM: Final = re.compile(r"(?i)(?:.*[/\\])?(?:fw|factorywager)(?:\.exe)?")
_REFERENCE: Final = re.compile(rf"{SCHEME}[^\s/]+/[\w.~%-]+\Z")


class McpLauncher(NamedTuple):
    """How an agent starts `fw run`.

    Attributes:
        options: for `run`, such as `--store`.
        forwarded: the variables that Codex must pass on.
        env: variables to set for other agents that filter their environment.
    """

    program: str
    options: Sequence[str] = ()
    forwarded: Sequence[str] = ()
    env: Mapping[str, str] | None = None


class WrappedReference(NamedTuple):
    """A reference that a server's `fw run` resolves; it is the end of the string at `path`."""

    server: McpServerEntry
    name: str
    path: KeyPath
    text: str


def read_wrapper(server: McpServerEntry) -> list[str] | None:
    """The words up to and including `--`, if the server starts through `fw run --no-project`."""
    words = server.argv
    if words[1:3] == _RUN_ARGUMENTS and _PROGRAM.fullmatch(words[0]) and "--" in words[:-1]:
        return words[: words.index("--") + 1]
    return None


def list_references(config: McpConfig) -> Iterator[WrappedReference]:
    """The references of every wrapped server."""
    for server in config.servers:
        if (wrapper := read_wrapper(server)) is not None:
            places = [(name, (*server.path, server.env_key, name)) for name in server.env if name in wrapper]
            places += [("", server.get_argv_path(index)) for index in range(len(wrapper), len(server.argv))]
            for name, path in places:
                if match := _REFERENCE.search(str(get_value(config, path))):
                    yield WrappedReference(server, name or match[0].rpartition(".")[2], path, match[0])


def get_value(config: McpConfig, path: KeyPath) -> object:
    """The value at a path of the document."""
    value = config.root
    for key in path:
        value = value[key]  # type: ignore[index]
    return value


def replace_suffix(config: McpConfig, path: KeyPath, old: str, new: str) -> McpConfig:
    """Replace the end of the string at a path."""
    return _set_string(config, path, str(get_value(config, path)).removesuffix(old) + new)


def wrap_server(config: McpConfig, path: KeyPath, changed: Sequence[KeyPath], launcher: McpLauncher) -> McpConfig:
    """Start a server through `fw run`, which resolves the references at the `changed` paths.  A wrapper is extended."""
    server = _get_server(config, path)
    wrapper = read_wrapper(server) or []
    options = _list_missing_options(server, wrapper, changed)

    if not wrapper:
        # `npx server` becomes `fw run --no-project --only TOKEN -- npx server`.
        config = _insert_words(config, server, 1, [*_RUN_ARGUMENTS, *launcher.options, *options, "--", server.argv[0]])
        config = _set_string(config, server.get_argv_path(0), launcher.program)
    elif options:
        # New options go before the `--` that ends the wrapper.
        config = _insert_words(config, server, len(wrapper) - 1, options)

    return _add_launcher_variables(config, server, launcher)


def _list_missing_options(server: McpServerEntry, wrapper: Sequence[str], changed: Sequence[KeyPath]) -> list[str]:
    """Return the options that `fw run` still needs to resolve the references at the `changed` paths."""
    options = []
    for name in server.env:
        if (*server.path, server.env_key, name) in changed and name not in wrapper:
            options += ["--only", name]

    # The path of an argument ends with its index, and that of a variable with its name.
    if "--resolve-args" not in wrapper and any(isinstance(path[-1], int) for path in changed):
        options.append("--resolve-args")
    return options


def _add_launcher_variables(config: McpConfig, server: McpServerEntry, launcher: McpLauncher) -> McpConfig:
    """Make an agent that filters its environment pass on what `fw run` needs. The server's own values stay."""
    forwarded = server.entry.get("env_vars", [])
    missing = [name for name in launcher.forwarded if name not in forwarded and name not in server.env]
    if missing:
        config = _insert_strings(config, (*server.path, "env_vars"), 0, missing)

    if launcher.env:
        for name, value in launcher.env.items():
            if name not in server.env:
                config = _set_string(config, (*server.path, server.env_key, name), value)
    return config


def restore_values(config: McpConfig, values: Mapping[str, str]) -> McpConfig:
    """Put values in place of these references, and unwrap each server that then has no reference left."""
    paths = {reference.server.path for reference in list_references(config) if reference.text in values}
    return config.edit_servers({path: partial(_restore_server, path, values) for path in paths})


def unwrap_servers(config: McpConfig, paths: Iterable[KeyPath]) -> McpConfig:
    """Start these servers, which have a wrapper and no reference, without `fw run`."""
    return config.edit_servers({path: partial(_unwrap_server, path) for path in paths})


def _restore_server(path: KeyPath, values: Mapping[str, str], config: McpConfig) -> McpConfig:
    for reference in list(list_references(config)):
        if reference.server.path == path and reference.text in values:
            config = replace_suffix(config, reference.path, reference.text, values[reference.text])
    if any(reference.server.path == path for reference in list_references(config)):
        return config
    return _unwrap_server(path, config)


def _unwrap_server(path: KeyPath, config: McpConfig) -> McpConfig:
    server = _get_server(config, path)
    count = len(read_wrapper(server) or ())
    if not server.has_command_array:
        config = _set_string(config, server.get_argv_path(0), server.argv[count])
    array, text = server.get_argv_path(1)[:-1], config.text
    delete = toml_editing.delete_value if config.is_toml else json_editing.delete_value
    for _ in range(count):
        text = delete(text, (*array, 0))
    return config.reparse(text)


def _get_server(config: McpConfig, path: KeyPath) -> McpServerEntry:
    return next(server for server in config.servers if server.path == path)


def _set_string(config: McpConfig, path: KeyPath, value: str) -> McpConfig:
    edit = toml_editing.set_value if config.is_toml else json_editing.set_value
    return config.reparse(edit(config.text, path, value))


def _insert_words(config: McpConfig, server: McpServerEntry, index: int, words: Sequence[str]) -> McpConfig:
    *array, position = server.get_argv_path(index)
    return _insert_strings(config, tuple(array), int(position), words)


def _insert_strings(config: McpConfig, array: KeyPath, index: int, words: Sequence[str]) -> McpConfig:
    elements = _get_server(config, array[:-1]).entry.get(str(array[-1]))
    if config.is_toml and elements is None:
        return config.reparse(toml_editing.set_value(config.text, array, words, after="command"))
    if config.is_toml:
        return config.reparse(toml_editing.insert_items(config.text, array, words, index))

    # The editor sets single values, so a marker takes the place of all the words; comments in the array stay.
    marker = os.urandom(16).hex()
    if elements:
        words = [*words, elements[index]] if index < len(elements) else [elements[-1], *words]
        text = json_editing.set_value(config.text, (*array, min(index, len(elements) - 1)), marker)
    else:
        text = json_editing.set_value(config.text, array, [marker])
    return config.reparse(text.replace(f'"{marker}"', json.dumps(list(words), ensure_ascii=False)[1:-1]))
