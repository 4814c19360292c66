"""Tell whether the app that a Python server is given, such as ``app.main:api``, loads a dotenv file by itself.

A seed script, the tests or the server's ``--env-file`` may be the only ones in a project that do.
"""

import ast
import os
import re
import warnings
from collections.abc import Iterator, Sequence
from typing import Final

from .files import NEARBY, Survey, read_text
from .loaders.search import find_uses

_MODULE: Final = r"\w+(?:\.\w+)*"


def list_loaded_patterns(arguments: Sequence[str], folder: str) -> list[str]:
    """Return the `LoaderUse.paths` of the modules that a server's arguments name, and of those that these import."""
    modules = _collect_modules(arguments, folder)
    if not modules:
        return []
    return [path for use in find_uses(Survey(folder, NEARBY)) if use.evidence in modules for path in use.paths]


def _collect_modules(arguments: Sequence[str], folder: str) -> set[str]:
    roots = [folder, os.path.join(folder, "src")]
    names = [word.partition(":")[0].removesuffix(".py").replace("/", ".") for word in arguments]
    pending = [path for name in names for path in _locate_module(name, roots)]

    paths: set[str] = set()
    while pending:
        path = pending.pop()
        if path not in paths:
            paths.add(path)
            pending += _locate_imports(path, roots)
    return paths


def _locate_imports(path: str, roots: Sequence[str]) -> Iterator[str]:
    try:
        with warnings.catch_warnings(action="ignore"):  # such as one for an invalid escape in the user's code
            tree = ast.parse(read_text(path))
    except SyntaxError, ValueError, RecursionError:
        return

    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            for alias in node.names:
                yield from _locate_module(alias.name, roots)
        elif isinstance(node, ast.ImportFrom):
            starts = [os.path.normpath(os.path.join(path, *[os.pardir] * node.level))] if node.level else roots
            for alias in node.names:
                name = ".".join(filter(None, [node.module, alias.name.strip("*")]))
                yield from _locate_module(name, starts)
        # Django's wsgi.py names its settings in a string.
        elif isinstance(node, ast.Constant) and isinstance(node.value, str) and node.value.endswith(".settings"):
            yield from _locate_module(node.value, roots)


def _locate_module(name: str, roots: Sequence[str]) -> Iterator[str]:
    """Yield the files that run when a dotted name is imported."""
    if not re.fullmatch(_MODULE, name):
        return
    for root in roots:
        base = root
        for part in name.split("."):
            base = os.path.join(base, part)
            yield from filter(os.path.isfile, (f"{base}.py", os.path.join(base, "__init__.py")))
