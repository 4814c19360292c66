"""Find the tests that execute each statement.

Most tests run `fw` in forked or new processes with an environment of their own, where coverage.py cannot tell which
test is running. So the files get a probe before each statement. Tests run one at a time, and share one log with the
probes.
"""

import ast
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from .areas import ROOT, SOURCE
from .trial import LOG, run_pytest

_PROBE = f"""
import os
seen = set()
def note(place):
    if place not in seen:
        seen.add(place)
        try:
            log = os.open({str(LOG)!r}, os.O_WRONLY | os.O_APPEND)
        except OSError:  # in a sandbox
            return
        os.write(log, b"reached " + place.encode() + b"\\n")
        os.close(log)
"""


class Reach:
    """The tests that pass without a mutation, their durations, and the statements that they execute."""

    def __init__(self, log: str) -> None:
        self.seconds: dict[str, float] = {}
        self._tests: dict[str, set[str]] = defaultdict(set)
        places = []
        for line in log.splitlines():
            event, _, detail = line.partition(" ")
            if event == "started":
                places = []
            elif event == "reached":
                places.append(detail)
            elif event == "passed":
                seconds, _, test = detail.partition(" ")
                self.seconds[test] = float(seconds)
                for place in places:
                    self._tests[place].add(test)

    def find_tests(self, path: Path, line: int) -> set[str]:
        """Return the tests that execute the line. For a line outside functions, that is any test that uses the file."""
        statements = list_statements(path)
        around = [statement for statement in statements if statement.lineno <= line <= statement.end_lineno]
        if around:
            statements = [max(around, key=lambda statement: statement.lineno)]
        return {test for statement in statements for test in self._tests[_name_place(path, statement)]}

    def list_unreached(self, path: Path) -> list[int]:
        """Return the first lines of the statements that no test executes."""
        return sorted(node.lineno for node in list_statements(path) if not self._tests[_name_place(path, node)])


def record_reach(paths: Collection[Path], folders: Sequence[str]) -> str:
    """Run the folders' tests with probes in the files, and return the log."""
    with ExitStack() as stack:
        stack.enter_context(_replace_file(ROOT / "src/_probe.py", _PROBE))
        for path in paths:
            stack.enter_context(_replace_file(path, _add_probes(path)))
        return run_pytest(*folders)


def list_statements(path: Path) -> list[ast.stmt]:
    """Return the statements inside the file's functions, except docstrings."""
    return _find_statements(ast.parse(path.read_text()))


def _find_statements(tree: ast.Module) -> list[ast.stmt]:
    functions = [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)]
    nodes = {node for function in functions for child in function.body for node in ast.walk(child)}
    return [node for node in nodes if isinstance(node, ast.stmt) and not _is_literal(node)]


def _is_literal(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)


def _name_place(path: Path, statement: ast.stmt) -> str:
    return f"{path.relative_to(SOURCE)}:{statement.lineno}"


def _add_probes(path: Path) -> str:
    tree = ast.parse(path.read_text())
    statements = set(_find_statements(tree))

    class Prober(ast.NodeTransformer):
        def visit(self, node):
            self.generic_visit(node)
            if node not in statements:
                return node
            return [*ast.parse(f"_probe.note({_name_place(path, node)!r})").body, node]

    Prober().visit(tree)
    # After the docstring.
    tree.body[1:1] = ast.parse("import _probe").body
    return ast.unparse(tree)


@contextmanager
def _replace_file(path: Path, text: str) -> Iterator[None]:
    original = path.read_bytes() if path.exists() else None
    path.write_text(text)
    try:
        yield
    finally:
        if original is None:
            path.unlink()
        else:
            path.write_bytes(original)
