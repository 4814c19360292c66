"""Find the files that a Compose command is told to read in place of ``.env``, and the variables that they set."""

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.project.survey.scripts.command_steps import Step, find_certain_step
from factorywager.project.survey.scripts.compose_command import parse_compose_command
from factorywager.project.survey.tasks.literal_steps import list_literal_steps

from .values import list_used_variables, name_script_reader

if TYPE_CHECKING:
    from .layout import DotenvLayout


def list_replaced_variables(layout: DotenvLayout, argv: Sequence[str], environment: Mapping[str, str]) -> set[str]:
    """Return the variables that Compose must take from those files, or go without, as it does in plaintext.

    They are the settings, and the secrets to which the files give a value of their own.
    """
    # What a script has exported from .env won over those files before the import too.
    if name_script_reader(layout, environment):
        return set()

    # All steps share the environment, so none of them may need the value of .env.
    paths_by_step = [_list_env_files(step, environment) for step in _list_steps(argv)]
    if not paths_by_step or not all(paths_by_step):
        return set()
    secrets = set.intersection(*(_list_set_variables(layout, paths) for paths in paths_by_step))
    base_files = [file for file in layout.imported if file.mode is None]
    return secrets | {name for file in base_files for name in file.lines if name not in layout.table.variables}


def _list_steps(argv: Sequence[str]) -> list[Step]:
    """Return what a command runs; nothing if that is not known."""
    # Bun and launchers such as `pipenv run` may load .env first.
    step = find_certain_step(argv)
    if step is None or "run" in step.launchers or os.path.basename(argv[0]).startswith("bun"):
        return []
    return list_literal_steps(step) or [step]


def _list_set_variables(layout: DotenvLayout, paths: Sequence[str]) -> set[str]:
    own_paths = [file.real_path for file in layout.imported if file.mode is None]
    names: set[str] = set()
    for file in filter(None, map(layout.read_file, paths)):
        for name, line in file.lines.items():
            names.discard(name)  # the last file wins
            # Such a line needs the variable, as does `API_KEY=${API_KEY}`.
            if file.real_path in own_paths or line.refers_to_store or name in list_used_variables(line.text):
                continue
            names.add(name)
    return names


def _list_env_files(step: Step, environment: Mapping[str, str]) -> list[str]:
    command = parse_compose_command(step.words)
    if command is None:
        return []

    variables = {**environment, **dict(word.split("=", 1) for word in step.launchers if "=" in word)}
    paths = command.options.get("--env-file") or variables.get("COMPOSE_ENV_FILES", "").split(",")
    return [os.path.normpath(os.path.join(step.folder, path)) for path in paths if path]
