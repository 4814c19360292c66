"""`find_edits`: the lines to change in tools that `fw run` cannot reach once values have left a `.env` file.

Scripts (package.json, Procfile, Makefile) are never among them: `fw run --` in front of the command serves every
program that a script starts, and scripts also run on servers that have no `fw`.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import zip_longest
from shlex import split
from typing import Final, NamedTuple

from factorywager.errors import CorruptError
from factorywager.formats.compose import parse_services
from factorywager.migration.unparsed import redact_secrets
from factorywager.model.paths import format_path
from factorywager.project.survey.env_reads.languages import is_compose

from . import files, passing
from .folder import TASK_FILES, ProjectFolder

_DIRENV: Final = re.compile(
    r"(?m)^[ \t]*(?:dotenv(?:_if_exists)?|source_env|source|\.)(?:[ \t]+(?P<path>[^\s#;]+))?[ \t]*(?:#.*)?$"
)
_DIRENV_EDITED: Final = re.compile(r"factorywager|\bfw\s+export\b")


class SuggestedEdit(NamedTuple):
    """A line to change.

    Attributes:
        file: its path from the current directory.
        within: the service or the configuration that it belongs to; ``None`` if there is none.
        line: the whole line, as it has to be, with ``…`` in the place of each secret.
    """

    file: str
    within: str | None
    line: str


def find_edits(path: str, variables: Sequence[str], prefix: str) -> list[SuggestedEdit]:
    """Look through the folder of a dotenv file.  Files that cannot be read are ignored.

    Args:
        path: the file's, absolute.
        variables: those whose values have left it.
        prefix: the words that give a program the values: ``fw run --``.
    """
    directory, file = os.path.split(path)
    folder = ProjectFolder(directory)
    edits = [
        *_edit_compose(folder, file, variables),
        *_edit_devcontainer(folder, file, variables),
        *_edit_debuggers(folder, file, prefix),
        *_edit_task_runners(folder, variables),
        *_edit_direnv(folder, file, prefix),
    ]

    by_file: dict[str, list[SuggestedEdit]] = {}
    for name, within, line in dict.fromkeys(edits):
        shown = format_path(os.path.join(directory, name))
        by_file.setdefault(name, []).append(SuggestedEdit(shown, within, redact_secrets(line.strip())))
    # List the first edit of each file before the second of any, because the user may see only a few.
    return [edit for row in zip_longest(*by_file.values()) for edit in row if edit is not None]


def _edit_compose(folder: ProjectFolder, file: str, variables: Sequence[str]) -> Iterator[SuggestedEdit]:
    for name in filter(is_compose, folder.list_names()):
        text = folder.read_text(name)
        services: dict[tuple[tuple[str, ...], bool | None], list[str]] = {}
        try:
            for service in parse_services(name, text):
                if file in service.list_env_files():
                    missing = tuple(variable for variable in variables if variable not in service.list_variables())
                    environment = service.definition.get("environment")
                    is_list = isinstance(environment, list) if environment else None
                    services.setdefault((missing, is_list), []).append(service.name)
        except CorruptError:  # the import warns about this file
            if "env_file" in text and file in text:
                yield SuggestedEdit(
                    name, None, f"list {', '.join(variables)} under environment: of each service that reads {file}"
                )

        for (missing, is_list), names in services.items():
            if missing:
                yield SuggestedEdit(name, ", ".join(names), _format_environment(missing, is_list))


def _format_environment(missing: Sequence[str], is_list: bool | None) -> str:
    if is_list is None:
        return f"environment: [{', '.join(missing)}]"
    return f"under environment: {', '.join(f'- {name}' if is_list else f'{name}:' for name in missing)}"


def _edit_devcontainer(folder: ProjectFolder, file: str, variables: Sequence[str]) -> Iterator[SuggestedEdit]:
    for name in (os.path.join(".devcontainer", "devcontainer.json"), ".devcontainer.json"):
        if (line := files.find_devcontainer_edit(folder.read_json(name), file, variables)) is not None:
            yield SuggestedEdit(name, None, line)


def _edit_debuggers(folder: ProjectFolder, file: str, prefix: str) -> Iterator[SuggestedEdit]:
    name = os.path.join(".vscode", "launch.json")
    for within, line in files.list_launch_edits(folder.read_json(name), file, split(prefix)):
        yield SuggestedEdit(name, within, line)


def _edit_direnv(folder: ProjectFolder, file: str, prefix: str) -> Iterator[SuggestedEdit]:
    text = folder.read_text(".envrc")
    paths = [os.path.normpath((match["path"] or ".env").strip("\"'")) for match in _DIRENV.finditer(text)]
    if file in paths and not _DIRENV_EDITED.search(text) and "--env-file" not in prefix:
        export = prefix.replace(" run", " export --secrets", 1).removesuffix(" --")
        yield SuggestedEdit(".envrc", None, f'eval "$({export})"')


def _edit_task_runners(folder: ProjectFolder, variables: Sequence[str]) -> Iterator[SuggestedEdit]:
    """Turborepo and tox pass on only the variables that they list.  Their files count if a script starts them."""
    commands = [str(script) for script in folder.read_scripts().values()]
    commands += [line for name in TASK_FILES if name != "package.json" for line in folder.read_text(name).splitlines()]
    strict = "\n".join(command for command in commands if "env-mode" not in command)
    for name, tool in passing.TOOL_BY_CONFIG_FILE.items():
        text = folder.read_text(name)
        if text and re.search(rf"(?<![\w.-]){tool}(?![\w.-])", strict):
            with suppress(ValueError, RecursionError):
                if (needed := passing.find_pass_through_line(name, text, variables)) is not None:
                    yield SuggestedEdit(name, needed.section, needed.line)
