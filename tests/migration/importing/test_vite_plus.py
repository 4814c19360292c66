"""A secret stays in its file if a cached task of Vite+ would lose it. tests/migration/frameworks runs the tool."""

import re

import pytest

from .dotenv_readers import package
from .in_process import ImportProject
from .workshop import SECRET, read, write

pytestmark = pytest.mark.external

GEN = "node --env-file=.env gen.mjs"


def _write_project(shop: ImportProject, run: str) -> None:
    files = {
        "package.json": package("vite-plus", seed="node seed.mjs"),
        "vite.config.ts": f"export default defineConfig({{ run: {{ {run} }} }})",
        "seed.mjs": "import 'dotenv/config'",
        "server.mjs": "import './seed.mjs'",
        "icons.mjs": "import fs from 'node:fs'",
        ".env": f"API_TOKEN={SECRET}\n",
    }
    write(shop, files)


@pytest.mark.parametrize(
    "run",
    [
        f"tasks: {{ gen: '{GEN}' }}",
        f"tasks: {{ lint: 'vp lint', 'db:gen': {{ command: ['vp lint', '{GEN}'], cache: {{ env: ['OTHER'] }} }} }}",
        f"tasks: {{ gen: {{ command: '{GEN}', cache: {{ env: ['API_*', '!API_TOKEN'] }} }} }}",
        "tasks: { gen: 'node server.mjs' }",
        "tasks: { gen: 'npm run seed' }",
        "cache: { scripts: true }",
    ],
)
def test_a_secret_stays_if_a_cached_task_loads_it(shop: ImportProject, run):
    _write_project(shop, run)
    assert "a task that Vite+ caches (vite.config.ts)" in shop.fw("import", status=20).unwrapped
    assert SECRET in read(shop, ".env")


@pytest.mark.parametrize(
    "run",
    [
        "",
        "tasks: { build: 'vp build', lint: 'eslint .', icons: 'node icons.mjs' }",
        f"tasks: {{ gen: {{ command: '{GEN}', cache: false }} }}",
        f"cache: {{ tasks: false }}, tasks: {{ gen: '{GEN}' }}",
        f"tasks: {{ gen: {{ command: '{GEN}', cache: {{ env: ['API_TOKEN'] }} }} }}",
        f"tasks: {{ gen: {{ command: '{GEN}', untrackedEnv: ['API_*'] }} }}",
    ],
)
def test_a_secret_moves_if_no_task_loses_it(shop: ImportProject, run):
    _write_project(shop, run)
    assert "caches" not in shop.fw("import").unwrapped


@pytest.mark.parametrize(("listed", "status"), [("'API_TOKEN'", 20), ("'API_TOKEN', 'FW_*'", 0)])
def test_a_reference_needs_its_own_variable_listed(shop: ImportProject, listed, status):
    _write_project(shop, f"tasks: {{ gen: {{ command: '{GEN}', cache: {{ env: [{listed}] }} }} }}")
    write(shop, {".env.test": "API_TOKEN=test\n"})
    shop.fw("import", status=status)


@pytest.mark.parametrize(("call", "status"), [("vp run --cache gen", 20), ("vp run gen --cache", 0)])
def test_a_secret_stays_if_a_script_turns_the_cache_on(shop: ImportProject, call, status):
    _write_project(shop, "")
    write(shop, {"package.json": package("vite-plus", gen=GEN, ci=call)})
    shop.fw("import", status=status)


def test_check_names_a_task_that_came_after_the_import(shop: ImportProject):
    _write_project(shop, "")
    shop.fw("import")
    write(shop, {"vite.config.ts": f"export default {{ run: {{ tasks: {{ gen: '{GEN}' }} }} }}"})
    assert "API_TOKEN: a task that Vite+ caches" in shop.fw("check").unwrapped


@pytest.mark.parametrize("is_task", [True, False])
def test_check_accepts_a_tasks_env_file_if_the_manifest_has_only_vite(shop: ImportProject, is_task):
    """1.8.5 wrote such a manifest. `fw run` serves the task, but not a package script without one."""
    _write_project(shop, f"tasks: {{ gen: {{ command: '{GEN}', cache: false }} }}" if is_task else "")
    scripts = {} if is_task else {"gen": GEN}
    write(shop, {"package.json": package("vite-plus", **scripts), "seed.mjs": "", ".env.test": "API_TOKEN=test\n"})
    shop.fw("import")
    write(shop, {"factorywager.toml": re.sub("loaders = .*", 'loaders = ["vite"]', read(shop, "factorywager.toml"))})
    assert ("does not get API_TOKEN" in shop.fw("check").unwrapped) is not is_task


@pytest.mark.posix("a script as a program")
@pytest.mark.parametrize(
    ("call", "is_named"),
    [
        ("vp run --cache gen", True),
        ("vpr --cache seed", True),
        ("vp run gen --cache", False),
        ("vpr --cache icons", False),
    ],
)
def test_run_names_a_secret_that_a_typed_cached_call_loses(command, call, is_named):
    """A mock stands in for Vite+."""
    files = {
        "package.json": package("vite-plus", gen=GEN, seed="node seed.mjs", icons="node icons.mjs"),
        "seed.mjs": "import 'dotenv/config'",
        "icons.mjs": "import fs from 'node:fs'",
        ".env": f"API_TOKEN={SECRET}\n",
    }
    write(command, files)
    command.fw("import --yes")
    program = command.directory / call.split()[0]
    program.write_text("#!/bin/sh\n")
    program.chmod(0o755)
    assert ("Vite+ caches does not get API_TOKEN" in command.fw(f"run -- ./{call}").err) is is_named
