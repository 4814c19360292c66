"""After an import, each real tool gives its app the values that it gave in plaintext."""

import json
import re
from pathlib import Path

import pytest

from .cases import BASE, CASES, Case
from .comparison import Comparison
from .rows import ROWS

pytestmark = pytest.mark.long

# Why secrets stay in plaintext, as the import says it, by row and case. Any other secret must move.
REASONS = json.loads(Path(__file__).with_name("reasons.json").read_text())

# By row, the variables that differ, and the words of the warning about them.
WARNED = {
    "direnv": ("SHOP_ESCAPED_SECRET", "SHOP_ESCAPED_SECRET: direnv may have read a backslash"),
}
# WXT expands its lines in alphabetical order, so this URL lacks its password only in plaintext.
WRONG_IN_PLAINTEXT = {("node:wxt", "special"): "SHOP_DATABASE_URL"}


@pytest.mark.parametrize(("name", "case"), [(name, case) for name in ROWS for case in ROWS[name].cases])
def test_the_app_gets_the_same_values_before_and_after_import(command, name, case):
    project = Comparison(command, ROWS[name], CASES[case])
    before = project.read_all(through_fw=False)
    for values in before.values():
        assert any(values.values()), "the tool has not loaded a file"

    kept, output = project.run_import()
    reasons = re.findall(r"(?m)^warning: (SHOP_[\w, ]+ stays? in [^;\n]+)", output)
    assert reasons == REASONS.get(f"{name} {case}", [])
    assert set(re.findall(r"SHOP_\w+", " ".join(reasons))) == kept

    after = project.read_all(through_fw=True)
    excused = WRONG_IN_PLAINTEXT.get((name, case), "")
    if name in WARNED and WARNED[name][1] in output:
        excused = WARNED[name][0]
    for values in (*before.values(), *after.values()):
        for variable in filter(re.compile(excused).fullmatch, list(values)):
            del values[variable]
    assert after == before


@pytest.mark.parametrize("name", ["fastify-env-expanding", "fastify-env-5-expanding", "prisma"])
def test_a_url_with_a_password_and_a_variable_moves_if_the_tool_builds_it(command, name):
    lines = {"SHOP_PORT": "5432", "SHOP_DATABASE_URL": "postgres://app:%s@localhost:${SHOP_PORT}/shop"}
    project = Comparison(command, ROWS[name], Case({BASE: lines}))
    before = project.read_all(through_fw=False)
    for values in before.values():
        assert values["SHOP_DATABASE_URL"].endswith(":5432/shop")

    kept, _ = project.run_import()
    assert not kept
    assert project.read_all(through_fw=True) == before


def test_lumen_gets_the_secrets_of_env_beside_a_file_for_its_mode(command):
    lines = {"SHOP_TOKEN": "%s", "SHOP_DB_PASSWORD": "%s", "SHOP_DATABASE_URL": "mysql://app:${SHOP_DB_PASSWORD}@db"}
    case = Case({BASE: lines, ".env.test": {"SHOP_TOKEN": "test"}})
    project = Comparison(command, ROWS["php:laravel/lumen-framework"], case)
    before = project.read_all(through_fw=False)
    project.run_import()
    assert project.read_all(through_fw=True) == before
