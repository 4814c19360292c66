"""Only the survey lists a project's folders. import-linter cannot see these calls."""

import ast

import pytest

from harness.sources import trees

pytestmark = pytest.mark.external

LISTINGS = frozenset({"walk", "fwalk", "scandir", "listdir", "iterdir", "glob", "iglob", "rglob"})
SEARCHES = frozenset({"Survey", "read_folder", "list_sources"})

MAY_LIST = {
    "project/survey/files.py",
    # These look for manifests, or for a dotenv file that has lost its manifest.
    "project/app_search.py",
    "project/location.py",
    # These list what `fw` or git has written.
    "migration/checkout.py",
    "migration/leftover_drafts.py",
    "migration/write_back.py",
    "project/folder_services.py",
    "project/ownership/claims.py",
    "project/start_hooks/python_hooks.py",
    "project/trust.py",
    "running/served_files.py",
}


def calls(tree: ast.Module, names: frozenset[str]) -> bool:
    """Whether a module calls a function or a method of one of these names. ``ast.walk`` does not count."""
    functions = [ast.unparse(node.func) for node in ast.walk(tree) if isinstance(node, ast.Call)]
    return any(function.rpartition(".")[2] in names for function in functions if function != "ast.walk")


def find_callers(folders: tuple[str, ...], names: frozenset[str]) -> set[str]:
    modules = trees(rf"\b(?:{'|'.join(sorted(names))})\(")
    return {path for path, tree in modules.items() if path.startswith(folders) and calls(tree, names)}


def test_only_the_survey_lists_the_folders_of_a_project() -> None:
    assert find_callers(("api/", "migration/", "project/", "running/"), LISTINGS) == MAY_LIST


def test_delivery_starts_no_search_of_its_own() -> None:
    assert find_callers(("project/dotenv/", "running/"), SEARCHES) == set()


@pytest.mark.parametrize("code", ["os.walk(top)", "scandir(top)", "Path(top).rglob('*')"])
def test_the_check_sees_each_way_to_list_a_folder(code: str) -> None:
    assert calls(ast.parse(code), LISTINGS)
