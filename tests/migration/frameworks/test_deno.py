"""Deno obeys the option that loads Node's preload, so it must start with it, whatever its permissions."""

import sys

import pytest

from .cases import CASES, OPTIONS, Case
from .comparison import Comparison
from .rows import ROWS

pytestmark = pytest.mark.long


@pytest.mark.parametrize("permission", ["--allow-net", "--allow-env=SHOP_TOKEN", "--allow-env", "-A"])
def test_deno_starts_in_a_node_project_that_needs_the_preload(command, permission):
    files = CASES["overridden"].files
    row = ROWS["node:dotenv"]._replace(commands=[f"deno run {permission} seed.ts"])
    project = Comparison(command, row, Case({**files, ".env": {**files[".env"], **OPTIONS}}))
    project.write("seed.ts", "console.log('started');")
    project.run_import()

    run = [sys.executable, "-m", "factorywager", "run", "--"]
    assert b"preload.cjs" in project.start([*run, "printenv", "NODE_OPTIONS"], {})
    assert project.start([*run, "deno", "run", permission, "seed.ts"], {}) == b"started\n"
