"""The work of importing and undoing grows in proportion to the input.  It is counted, not timed."""

import json
import sys

import pytest

from rules.user import User

from .workshop import SECRET, write

pytestmark = pytest.mark.long

# Runs `fw`, and prints the number of Python calls and of the characters that it has parsed as JSON.
_COUNT = """
import json, sys, threading
from factorywager.cli.main import main
work = {"calls": 0, "parsed": 0}
def count(frame, event, result):
    if event == "call":
        work["calls"] += 1
    elif event == "return" and frame.f_code is json.JSONDecoder.raw_decode.__code__ and result:
        work["parsed"] += result[1] - frame.f_locals["idx"]
threading.setprofile(count)
sys.setprofile(count)
status = main(sys.argv[1:])
sys.setprofile(None)
print(json.dumps(work | {"status": status}))
"""


def _count_work(home, files, lines, unit):
    user = User(home)
    user.directory = home / "shop"
    write(user, files)
    user.shell("git init -q")
    counts = []
    for line in lines:
        done = user.start(sys.executable, "-c", _COUNT, *line.split())
        work = json.loads(done.out.splitlines()[-1])
        assert work["status"] == (20 if line.startswith("checkup") else 0), done.err
        counts.append(work[unit])
    return counts


def _list_apps(count):
    files = {"package.json": '{"workspaces": ["apps/*"]}'}
    for number in range(count):
        files[f"apps/a{number}/package.json"] = '{"dependencies": {"dotenv": "16"}}'
        files[f"apps/a{number}/.env"] = f"API_TOKEN={SECRET}\nDB_PASSWORD={SECRET}\n"
    return files


def _list_nested(count):
    return {
        "d/" * depth + name: text
        for depth in range(count)
        for name, text in (("requirements.txt", "python-dotenv\n"), (".env", f"KEY{depth}_TOKEN={SECRET}\n"))
    }


def _measure_growth(home, list_files):
    """Return for `import` and for `--undo` what five later apps cost, as a multiple of what five earlier ones do."""
    lines = ("import", "import --undo")
    counts = [_count_work(home / str(size), list_files(size), lines, "calls") for size in (2, 7, 12)]
    return [(large - middle) / (middle - small) for small, middle, large in zip(*counts, strict=True)]


def test_import_and_undo_work_per_app_stays_constant_as_a_monorepo_grows(tmp_path):
    assert max(_measure_growth(tmp_path, _list_apps)) < 1.15


def test_import_and_undo_work_per_folder_grows_only_slightly_with_nesting_depth(tmp_path):
    """Its path is longer, and the files above it may set its variables."""
    importing, undoing = _measure_growth(tmp_path, _list_nested)
    assert importing < 1.8, (importing, undoing)
    assert undoing < 1.5, (importing, undoing)


def test_a_large_mcp_file_is_not_parsed_again_for_each_server(tmp_path):
    projects = {f"/home/ada/{number}": {"history": ["fix the tests " * 100] * 10} for number in range(20)}
    server = {"command": "npx", "args": ["server"], "env": {"API_TOKEN": SECRET}}
    lines = ("checkup .", "import .mcp.json", "migrate --forget", "import --undo --all")
    counts = []
    for size in (1, 8):
        text = json.dumps({"mcpServers": {f"s{number}": server for number in range(size)}, "projects": projects})
        counts.append(_count_work(tmp_path / str(size), {".mcp.json": text}, lines, "parsed"))
    assert all(many - one < len(text) for one, many in zip(*counts, strict=True)), counts
