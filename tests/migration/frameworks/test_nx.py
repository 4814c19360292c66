"""Nx at the root of a workspace with two apps."""

from __future__ import annotations

import json

import pytest

from .cases import Case
from .comparison import Comparison
from .rows import NX, NX_TARGETS, ROWS

pytestmark = pytest.mark.long

ROW = ROWS["node:nx"]._replace(
    files={
        "package.json": '{"devDependencies": {"nx": "*"}}',
        **{f"apps/{app}/project.json": json.dumps({"name": app, "targets": NX_TARGETS}) for app in ("api", "web")},
        **{f"apps/{app}/print.cjs": ROWS["node:nx"].files["print.cjs"] for app in ("api", "web")},
    },
    commands=[f"{NX} test api", f"{NX} serve api", f"{NX} serve web"],
)
URL = "postgres://app:${SHOP_DB_PASSWORD}@localhost/shop"
FILES = {
    ".env": {
        "SHOP_TOKEN": "%s",
        "SHOP_ESCAPED_SECRET": "pa\\$word%s",
        "SHOP_DB_PASSWORD": "%s",
        "SHOP_DATABASE_URL": URL,
    },
    "apps/api/.env": {"SHOP_TOKEN": "%s"},
    "apps/web/.env": {"SHOP_TOKEN": "%s", "SHOP_PORT": "3000"},
}
TEST_FILE = "SHOP_TOKEN=test\nSHOP_ESCAPED_SECRET=test\nSHOP_DATABASE_URL=test\n"


@pytest.mark.parametrize("is_added_later", [False, True])
def test_each_task_gets_its_own_app_s_files(command, is_added_later):
    project = Comparison(command, ROW, Case(FILES))
    project.write("apps/api/.env.test", TEST_FILE)
    before = project.read_all(through_fw=False)
    tokens = [values["SHOP_TOKEN"] for values in before.values()]
    assert tokens == ["test", *(project.secrets[f"apps/{app}/.env", "SHOP_TOKEN"] for app in ("api", "web"))]

    if is_added_later:
        (project.root / "apps/api/.env.test").unlink()
    kept, output = project.run_import()
    assert not kept
    assert "checked that Nx gets the same values" in output

    project.write("apps/api/.env.test", TEST_FILE)
    assert project.read_all(through_fw=True) == before
