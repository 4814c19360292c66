"""Run the linters, the type checkers and the source conventions as tests, so that pytest covers them."""

import ast
import json
import os
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.parts import require_package

ROOT = Path(__file__).parents[2]
SOURCES = sorted((ROOT / "src").rglob("*.py"))
INSTALLED = ROOT / "tests/harness/peers/compose"  # third-party packages
TESTS = sorted(
    path
    for path in (ROOT / "tests").rglob("*.py")
    if not path.is_relative_to(INSTALLED) and "node_modules" not in path.parts
)

LARGEST_FILE = 925  # operations; from 500 on, look for a second job to split off


def _run(*argv: str) -> None:
    require_package(argv[0])
    done = subprocess.run(
        [sys.executable, "-m", *argv], cwd=ROOT, capture_output=True, text=True, timeout=880, check=False
    )
    assert done.returncode == 0, f"{argv}\n{done.stdout}\n{done.stderr}"


@pytest.mark.parametrize(
    "path",
    [
        "hatch_build.py",
        "src/factorywager/model/build.py",
        "src/factorywager/addons/integrations/start_hooks/factorywager_start.py",
    ],
)
def test_what_an_older_python_runs_has_its_syntax(path: str) -> None:
    assert ast.parse((ROOT / path).read_bytes(), feature_version=(3, 10)).body


@pytest.mark.external
def test_ruff_finds_nothing() -> None:
    _run("ruff", "check", "--quiet", ".")


@pytest.mark.external
def test_ruff_would_format_nothing() -> None:
    _run("ruff", "format", "--check", "src", "tests")


@pytest.mark.long
@pytest.mark.parametrize("platform", ["linux", "win32", "darwin"])
def test_mypy_finds_nothing(platform: str) -> None:
    _run("mypy", "--platform", platform, "--cache-dir", f".mypy_cache/{platform}")


@pytest.mark.external
def test_import_contracts_hold() -> None:
    require_package("importlinter")
    code = "import sys; from importlinter.cli import lint_imports_command as run; run()"
    done = subprocess.run(
        [sys.executable, "-c", code, "--no-cache"], cwd=ROOT, capture_output=True, text=True, timeout=120, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert "0 broken" in done.stdout


def _mypy(path: Path) -> list[int]:
    """The lines in which mypy sees an error."""
    argv = [sys.executable, "-m", "mypy", "--strict", "--config-file=", "--no-error-summary", str(path)]
    done = subprocess.run(argv, cwd=ROOT, capture_output=True, text=True, timeout=880, check=False)
    assert done.returncode in {0, 1}, done.stdout + done.stderr
    return sorted({int(line) for line in re.findall(rf"{path.name}:(\d+): error", done.stdout)})


def _pyright(path: Path) -> list[int]:
    """The lines in which pyright sees an error.  It is a Node program, and Node is a package of the tests."""
    argv = [sys.executable, "-m", "pyright", "--outputjson", "--pythonpath", sys.executable, str(path)]
    env = {**os.environ, "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
    done = subprocess.run(argv, cwd=ROOT, env=env, capture_output=True, text=True, timeout=880, check=False)
    assert done.returncode in {0, 1}, done.stdout + done.stderr
    found = json.loads(done.stdout)["generalDiagnostics"]
    return sorted({one["range"]["start"]["line"] + 1 for one in found if one["severity"] == "error"})


@pytest.mark.long
@pytest.mark.parametrize("checker", [_mypy, _pyright], ids=["mypy", "pyright"])
def test_type_checkers_accept_the_documented_calls_only(checker: Callable[[Path], list[int]]) -> None:
    assert checker(Path(__file__).with_name("typed_use.py")) == []
    misuse = Path(__file__).with_name("typed_misuse.py")
    lines = misuse.read_text().splitlines()
    assert checker(misuse) == [number for number, line in enumerate(lines, 1) if line.endswith("# refused")]


def _count_operations(source: str) -> int:
    """Count calls, attribute accesses and comparisons. Comments, line breaks and local variables add nothing."""
    nodes = ast.walk(ast.parse(source))
    return sum(isinstance(node, ast.Call | ast.Attribute | ast.Compare) for node in nodes)


def test_no_file_is_too_large() -> None:
    sources = {str(path): path.read_text() for path in SOURCES}
    # Parsing every file would take seconds. Files have 27 or more characters per operation, so short ones pass.
    sizes = {path: _count_operations(text) for path, text in sources.items() if len(text) > 20 * LARGEST_FILE}
    assert {path: size for path, size in sizes.items() if size > LARGEST_FILE} == {}


def test_every_file_starts_with_a_docstring() -> None:
    assert [str(path) for path in SOURCES if not path.read_text().startswith(('"""', 'r"""'))] == []


def test_only_allowlisted_modules_import_the_blocking_or_asyncio_flow_runner() -> None:
    """Code that drove a flow itself would block the loop of a program that runs it in asyncio."""
    module = r"\b(?:blocking|asynchronous)\b"
    drivers = re.compile(rf"^\s*(?:from|import)\b.*{module}|{module}\.run\b", re.MULTILINE)
    above = {"__init__.py", "aio.py", "blocking.py", "api", "bench", "cli", "commands", "contrib", "testing"}
    above |= {"flow", "stores", "system"}  # the drivers, and the session bus, which has a client for each driver
    above |= {"backup"}  # for its commands alone
    above |= {"project_reader.py"}  # on worker threads, in the broker's own process
    above |= {"watch.py", "renewal.py"}  # on threads of `run`, beside its command
    above |= {"responder.py", "advice.py"}  # only in `ssh`, `forward` and `checkup`, which have no event loop
    below = [path for path in SOURCES if above.isdisjoint(path.relative_to(ROOT / "src" / "factorywager").parts)]
    assert len(below) > 300
    assert [str(path) for path in below if drivers.search(path.read_text())] == []


def test_source_compares_paths_with_the_paths_module_rather_than_resolve_or_abspath() -> None:
    """What ruff's list of banned functions cannot express; `model/paths.py` has the replacements."""
    banned = re.compile(r"\.resolve\(\)|\.relative_to\(|\babspath\([^()]*\) (?:[=!]=|in) |[=!]= os\.path\.abspath\(")
    checked = [path for path in SOURCES if path != ROOT / "src/factorywager/model/paths.py"]
    assert [str(path) for path in checked if banned.search(path.read_text())] == []


def test_no_test_sleeps_or_skips_unconditionally() -> None:
    # A sleep that only varies the moment of a kill or a cancellation is allowed.
    sleep = re.compile(r"\bsleep\((?!0\)|random\.|delay)|\bpytest\.skip\(\)|\bmark\.skip\b(?!if)")
    violations = [
        f"{path.relative_to(ROOT)}:{number}"
        for path in TESTS
        if path != Path(__file__)
        for number, line in enumerate(path.read_text().splitlines(), 1)
        if sleep.search(line)
    ]
    assert violations == []
