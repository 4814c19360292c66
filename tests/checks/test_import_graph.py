"""The exceptions in import-linter and the circles between files may only shrink."""

import tomllib
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import grimp
import pytest

pytestmark = pytest.mark.external  # grimp comes with the full `test` extra

ROOT = Path(__file__).parents[2]

MAX_EXCEPTIONS = 8

# Imports that close a circle at run time.
CLOSING_IMPORTS = {
    "stores.aws.mfa": "stores.registry",  # an AWS login keeps its session in the user's own store
    "project.migrated.file_records": "project.migrated.legacy_records",  # journals of version 1.3
    "contrib.redaction.objects": "contrib.redaction.errors",  # objects hold exceptions, and exceptions hold objects
    "cli.daemon.plain": "cli.daemon.server",  # one program is both the fallback and the server
    # The first module is split only so that the usual case loads less.
    "addons.broker.commands.mcp_server": "addons.broker.commands.mcp_tools",
    "cli.secrets.commands.get": "cli.secrets.commands.get_variable",
    "middleware.history": "middleware.history.store",
}


def test_import_linter_gets_no_new_exception() -> None:
    contracts = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["importlinter"]["contracts"]
    exceptions = [each for contract in contracts for each in contract.get("ignored_imports", ())]
    assert len(exceptions) <= MAX_EXCEPTIONS
    assert [each for each in exceptions if "*" in each] == []


def test_files_import_each_other_in_no_new_circle() -> None:
    graph = grimp.build_graph("factorywager", exclude_type_checking_imports=True, cache_dir=None)
    imports = {module: set(graph.find_modules_directly_imported_by(module)) for module in graph.modules}
    for importer, imported in CLOSING_IMPORTS.items():
        imports[f"factorywager.{importer}"].remove(f"factorywager.{imported}")  # a KeyError: delete its line above
    try:
        TopologicalSorter(imports).prepare()
    except CycleError as error:
        pytest.fail(f"move what these modules share into one below them: {' -> '.join(reversed(error.args[1]))}")
