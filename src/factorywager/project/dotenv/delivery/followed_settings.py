"""Have Node's preload keep the settings current, so that an app sees an edited line when a watcher restarts it.

`fw run` sets a setting for the programs that have no loader, and a variable that is set beats the file.
``followEdits`` in preload.cjs reads the variable that this module makes.
"""

import json
import os
import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.model.digests import blake2b
from factorywager.model.paths import get_current_directory
from factorywager.project.dotenv.preload import NODE_OPTIONS, PRELOAD
from factorywager.project.dotenv.syntax.loaders import LOADERS, NODE
from factorywager.project.dotenv.values import collect_dependencies
from factorywager.project.survey.files import NODE_PROGRAMS, PACKAGE_MANAGERS
from factorywager.project.survey.scripts.command_steps import list_steps, strip_launchers
from factorywager.project.survey.scripts.package_scripts import find_scripts
from factorywager.system.files.reading import encode_variable

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvLayout

_RIVAL_SUFFIXES: Final = (".local", ".development", ".development.local")  # a line that is added there wins
# make's `NODE_OPTIONS ?=` would keep the preload in place of its own value, and a container lacks the file.
_OTHER_STARTERS: Final = ("docker", "docker-compose", "podman", "podman-compose", "make", "just", "task", "sh", "bash")


def starts_only_node(argv: Sequence[str], environment: Mapping[str, str]) -> bool:
    """Whether the typed program is Node's, and the preload makes no difference to what its scripts start."""
    program = strip_launchers(argv)[0]
    if program not in (*NODE_PROGRAMS, *PACKAGE_MANAGERS) and argv[0] != "npx":
        return False
    # Next.js 15 fails with two `--require` options.
    options = environment.get(NODE_OPTIONS, "")
    if PRELOAD not in options and ("--require" in options or "-r" in options.split()):
        return False

    directory = get_current_directory()
    text = " ".join([*(step.line for step in list_steps(argv, directory)), *find_scripts(argv, directory)])
    words = re.findall(r"[\w.-]+", text)
    # With `--permission`, Node may not read the preload.
    if any(word.endswith((".sh", "-permission")) for word in (*words, *options.split())):
        return False
    if not {*_OTHER_STARTERS, NODE_OPTIONS}.isdisjoint(words):
        return False
    return not _starts_wrapper(text)


def _starts_wrapper(text: str) -> bool:
    """Whether commands start a program such as dotenvx. It reads the file once, so its values stay in plaintext too."""
    wrappers = [loader for loader in LOADERS.values() if loader.is_wrapper and loader.runtime == NODE]
    programs = [sign for loader in wrappers if not loader.reads_before_preload for sign in loader.signs]
    return any(re.search(rf"(?<![\w.-]){program}(?:-cli)? ", text) for program in programs)


def describe_followed(layouts: Mapping[str, DotenvLayout], values: Mapping[str, str]) -> str | None:
    """Return the preload's variable for those of the values that are from a base file which Node loads."""
    digests: dict[str, dict[str, str]] = {}  # by file
    for name, value in values.items():
        layout = layouts[name]
        file = layout.find_primary_file(name)
        if file is None or not any(loader.runtime == NODE for loader in layout.loaders):
            continue
        # The preload's own option would beat a NODE_OPTIONS line.
        if layout.find_other_files(NODE_OPTIONS, None):
            return None
        # A line may be built from a secret, so the variable has no values.
        if not any(map(layout.is_set_by_profile, collect_dependencies(layout, [name]))):
            digests.setdefault(file.path, {})[name] = blake2b(encode_variable(value)).hexdigest()[:8]

    files = [{"times": _read_times(path), "digests": own} for path, own in digests.items()]
    return json.dumps(files) if files else None


def _read_times(path: str) -> dict[str, str]:
    """Return the modification times of a file, and then of those that may override it; empty for a missing one."""
    paths = dict.fromkeys([path, *(path.removesuffix(".local") + suffix for suffix in _RIVAL_SUFFIXES)])
    return {file: str(os.stat(file).st_mtime_ns) if os.path.isfile(file) else "" for file in paths}
