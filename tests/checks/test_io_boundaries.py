"""Only designated modules open files and start programs."""

import ast

import pytest

from harness.sources import trees

pytestmark = pytest.mark.external

FILE_CALLS = frozenset({"open", "replace", "rename", "link", "fsync", "fdatasync"})
FORK_CALLS = frozenset({"register_at_fork", "fork", "posix_spawn", "posix_spawnp", "system", "popen"})

PYTHON_HOOK = "addons/integrations/start_hooks/factorywager_start.py"  # runs without this package
MAY_OPEN = {
    PYTHON_HOOK,
    "system/files/descriptor.py",
    "system/files/exchange.py",
    "system/files/hard_links.py",
    "system/files/leftovers.py",
    "system/files/lock.py",
    "system/files/private.py",
    "system/files/reading.py",
    "system/files/shared.py",
    "system/files/windows.py",
    "system/files/writing.py",
    "addons/sandbox/supervision.py",  # namespaces and the terminal
    "addons/sandbox/pinned_links.py",  # descriptors of links, for mount(2)
    "addons/sandbox/untrusted.py",  # follows no link in any component
    "addons/sandbox/state.py",  # shared locks
    "addons/sandbox/git/private_copy.py",  # git's own locking protocol
    "system/supervision/named_pipe.py",  # a pipe, which holds nothing
    # runs alone, without this package: what it imports counts towards what it measures
    "addons/bench/launcher_child.py",
}
MAY_START = {
    PYTHON_HOOK,
    "system/start.py",
    "system/child.py",
    "system/detached.py",  # what goes on when this process has ended
    "system/launch_windows.py",  # where no process can become another one
    "model/windows_home.py",  # every layer asks for the folder, and only cmd.exe can create it outside a package
    "addons/forwarding/endpoint.py",  # ssh and the user's command keep the terminal, which `start` takes away
    "addons/forwarding/ssh_line.py",  # so does `ssh -G`, whose `Match exec` commands may prompt
    "addons/bench/launcher_child.py",
    "addons/integrations/helpers/git_eraser.py",  # runs without this package, whose import would delay the erasure
    "testing/secret_service/fake.py",  # the kit for tests, which stands outside the layers
}
IMPORTS_OS = r"\b(import|from) os\b"
MAY_FORK = {
    PYTHON_HOOK,
    "flow/forks.py",
    "addons/bench/launcher_child.py",
    "system/supervision/child.py",
    "addons/sandbox/supervision.py",  # the launcher, which holds no secret and must start quickly
    "cli/daemon/server.py",
}


def calls(tree: ast.Module, names: frozenset[str]) -> bool:
    """Whether a module uses one of these names of `os`, as an attribute or by importing it."""
    return any(
        (isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name) and node.value.id == "os"
         and (node.attr in names or (names is FILE_CALLS and node.attr.startswith("O_"))))
        or (isinstance(node, ast.ImportFrom) and node.module == "os" and any(each.name in names for each in node.names))
        for node in ast.walk(tree)
    )  # fmt: skip


def imports(tree: ast.Module, module: str) -> bool:
    return any(
        (isinstance(node, ast.Import) and any(each.name.partition(".")[0] == module for each in node.names))
        or (isinstance(node, ast.ImportFrom) and not node.level and (node.module or "").partition(".")[0] == module)
        for node in ast.walk(tree)
    )


def test_files_are_opened_replaced_and_synced_in_one_place() -> None:
    assert {name for name, tree in trees(IMPORTS_OS).items() if calls(tree, FILE_CALLS)} == MAY_OPEN


def test_programs_are_started_in_one_place() -> None:
    assert {name for name, tree in trees("subprocess").items() if imports(tree, "subprocess")} == MAY_START


def test_only_the_listed_modules_use_fork_functions() -> None:
    assert {name for name, tree in trees(IMPORTS_OS).items() if calls(tree, FORK_CALLS)} == MAY_FORK


def test_boundary_check_detects_direct_os_file_calls_and_subprocess_imports() -> None:
    for text in ("import os\nos.open('x', 0)", "from os import replace", "import os\nf = os.fsync", "os.O_RDWR"):
        assert calls(ast.parse(text), FILE_CALLS), text
    for text in ("import subprocess", "from subprocess import run", "if 1:\n import subprocess as s"):
        assert imports(ast.parse(text), "subprocess"), text
    assert not calls(ast.parse("file.open(); os.path.join('a')"), FILE_CALLS)
