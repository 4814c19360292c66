"""Find the call with which a typed program lets ``.env`` win over the environment.

The manifest's ``loaders`` are not enough to stop a program. One may stand for a single script, or for code that the
user has since corrected. So only a plain call counts, in a file that the program evidently imports.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import TYPE_CHECKING, Final

from factorywager.model.paths import get_current_directory, identify_path
from factorywager.project.dotenv.syntax.loaders import NODE, PYTHON
from factorywager.project.survey.files import MAX_SOURCE_FILES, read_text, remove_comments

if TYPE_CHECKING:
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader

# Each call is at the start of a line, so under no condition, and names no file but .env.
_ONLY_DOTENV: Final = r"""(?:(?:dotenv_path=)?(?:["']\.env["']|(?:dotenv\.)?find_dotenv\(\)),? *)?"""
_CALLS: Final = {
    "python-dotenv-override": rf"(?m)^(?:dotenv\.)?load_dotenv\({_ONLY_DOTENV}override *= *True\)",
    "dotenv-values": rf"(?m)^\w+ *= *(?:dotenv\.)?dotenv_values\({_ONLY_DOTENV}\)$",
    "dotenv-override": (
        r"""(?m)^(?:dotenv\.|require\(["']dotenv["']\)\.)config\(\{(?:\s*(?:quiet|debug): *\w+,)*"""
        r"\s*override: *true(?:,\s*(?:quiet|debug): *\w+)*,?\s*\}\)"
    ),
}
# A file with one of these may put the environment first after all, or load a second file.
_OTHER_SOURCES: Final = {
    "python-dotenv-override": r"(?s)load_dotenv\(.*load_dotenv\(|environ\.(?:copy|update)",
    "dotenv-values": r"(?s)environ|getenv|dotenv_values\(.*dotenv_values\(",
    "dotenv-override": r"(?s)\.config\(.*\.config\(|\.\.\.process\.env",
}
_SERVERS: Final = ("uvicorn", "gunicorn")
_NODE_IMPORT: Final = (
    r"""(?m)^(?!import type)(?:import |\} from |(?:(?:const|let|var) [^=\n]+= *)?require\()[^"'\n]*["'](\.[^"']*)"""
)
_NODE_SUFFIXES: Final = ("", ".js", ".ts", ".cjs", ".mjs", "/index.js", "/index.ts")


def find_overriding_call(command: Sequence[str], loader: DotenvLoader) -> str | None:
    """Return the file in which a command such as ``python app.py`` certainly calls this loader for ``.env``."""
    entry = _find_entry(command, loader.runtime)
    if loader.name not in _CALLS or entry is None:
        return None
    for path, text in islice(_follow_imports(entry, loader.runtime), MAX_SOURCE_FILES):
        if re.search(_CALLS[loader.name], text) and not re.search(_OTHER_SOURCES[loader.name], text):
            return path
    return None


def _find_entry(command: Sequence[str], runtime: str | None) -> str | None:
    """Return the file that a command runs. An option before it may take a value, or keep it from running."""
    directory = get_current_directory()
    program, *arguments = (word for word in command if word not in ("-u", "-B", "--watch"))
    if runtime == PYTHON and arguments[:1] == ["-m"] and len(arguments) > 1:
        program, *arguments = arguments[1:]
        if program not in _SERVERS:
            return _find_module(directory, f"{program}.__main__") or _find_module(directory, program)
    if program in _SERVERS:
        apps = [word for word in arguments if re.fullmatch(r"[a-z][\w.]*:[a-z]\w*", word)]
        return _find_module(directory, apps[0].partition(":")[0]) if apps else None

    is_runtime = re.fullmatch(r"python[\d.]*|py" if runtime == PYTHON else "node|nodemon|tsx|ts-node", program)
    return arguments[0] if is_runtime and arguments and os.path.isfile(arguments[0]) else None


def _follow_imports(entry: str, runtime: str | None) -> Iterator[tuple[str, str]]:
    """Yield the path and the code of a file, and of the project's files that it imports under no condition."""
    pending = [entry]
    seen = set()
    while pending:
        path = identify_path(pending.pop(0))
        if path in seen:
            continue
        seen.add(path)
        text = remove_comments(read_text(path))
        yield path, text

        folder = os.path.dirname(path)
        if runtime == NODE:
            pending += _list_node_imports(folder, text)
        else:
            pending += _list_python_imports(folder, text, [os.path.dirname(entry), get_current_directory()])


def _list_node_imports(folder: str, text: str) -> Iterator[str]:
    for name in re.findall(_NODE_IMPORT, text):
        candidates = [os.path.join(folder, name) + suffix for suffix in _NODE_SUFFIXES]
        yield from islice(filter(os.path.isfile, candidates), 1)


def _list_python_imports(folder: str, text: str, roots: Sequence[str]) -> Iterator[str]:
    for package, names in re.findall(r"(?m)^(?:from (\.?(?!\.)[\w.]*) )?import ([\w., ]+|\(|\*)", text):
        modules = [f"{package}.{name.split()[0]}" for name in names.split(",") if name.strip()]
        for root in [folder] if package.startswith(".") else roots:
            yield from filter(None, (_find_module(root, module) for module in (package, *modules)))


def _find_module(root: str, module: str) -> str | None:
    stem = os.path.join(root, *filter(None, module.split(".")))
    candidates = (f"{stem}.py", os.path.join(stem, "__init__.py")) if module.strip(".") else ()
    return next(filter(os.path.isfile, candidates), None)
