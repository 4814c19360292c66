"""Tests must patch a lazily imported name in the module that uses it.

A lazy name binds once. A patch of its original is missed if an earlier test has bound it, and stays for all later
tests if none has.
"""

import ast
from collections import defaultdict
from collections.abc import Iterator
from importlib.util import resolve_name
from pathlib import Path

import pytest

pytestmark = pytest.mark.external  # parses half of the repository

ROOT = Path(__file__).parents[2]


def _iter_bindings(tree: ast.Module, package: str) -> Iterator[tuple[ast.Import | ast.ImportFrom, str, str]]:
    """Yield each import with a name that it binds, and the dotted path that the name stands for."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from ((node, alias.asname, alias.name) for alias in node.names if alias.asname)
        elif isinstance(node, ast.ImportFrom):
            origin = resolve_name("." * node.level + (node.module or ""), package)
            yield from ((node, alias.asname or alias.name, f"{origin}.{alias.name}") for alias in node.names)


def _map_lazy_importers() -> dict[str, list[str]]:
    importers = defaultdict(list)
    for path in (ROOT / "src").rglob("*.py"):
        if "\nlazy from " in (text := path.read_text()):
            parts = path.relative_to(ROOT / "src").with_suffix("").parts
            module = ".".join(parts).removesuffix(".__init__")
            for node, name, original in _iter_bindings(ast.parse(text), ".".join(parts[:-1])):
                if node.is_lazy:
                    importers[original].append(f"{module}.{name}")
    return importers


def _iter_patches(path: Path) -> Iterator[tuple[int, str]]:
    """Yield the line and dotted path of each `setattr`, `patch` and `patch.object`."""
    tree = ast.parse(path.read_text())
    paths = {name: original for _, name, original in _iter_bindings(tree, ".".join(path.parent.parts))}
    for node in ast.walk(tree):
        if not isinstance(node, ast.Call) or not ast.unparse(node.func).endswith(("setattr", "patch", "patch.object")):
            continue
        match node.args:
            case [ast.Constant(str(target)), *_]:
                yield node.lineno, target
            case [owner, ast.Constant(str(attribute)), *_]:
                first, dot, rest = ast.unparse(owner).partition(".")
                yield node.lineno, f"{paths.get(first, first)}{dot}{rest}.{attribute}"


def test_no_test_patches_the_original_of_a_lazy_name() -> None:
    importers = _map_lazy_importers()
    files = [path for path in (ROOT / "tests").rglob("*.py") if "peers" not in path.parts]
    faults = []
    for path in (path for path in files if "patch" in path.read_text()):
        lines = {target: line for line, target in _iter_patches(path)}
        for target, line in lines.items():
            if missed := [name for name in importers.get(target, ()) if name not in lines]:
                faults.append(f"{path.relative_to(ROOT)}:{line}: patch {' and '.join(missed)}, instead or as well")
    assert not faults, "\n".join(faults)
