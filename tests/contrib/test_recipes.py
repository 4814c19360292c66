"""The manual's Django and FastAPI recipes connect to the right database of a real PostgreSQL server."""

import re
from pathlib import Path

import pytest

from harness.parts import require_package
from harness.servers.postgres import ADMIN, Postgres
from rules.user import User

pytestmark = pytest.mark.long

DOCS = Path(__file__).parents[2] / "docs"

_DJANGO = """
import os
os.environ["DJANGO_SETTINGS_MODULE"] = "recipe"
from django.db import connection

print(connection.cursor().execute("select current_database()").fetchone()[0])
"""
_FASTAPI = """
import psycopg
from fastapi import Request
from fastapi.testclient import TestClient
from recipe import app

@app.get("/")
def name_database(request: Request):
    with psycopg.connect(request.state.config.database_url.get_secret_value()) as connection:
        return connection.execute("select current_database()").fetchone()[0]

with TestClient(app) as client:
    print(client.get("/").json())
"""
_PYDANTIC = """
import psycopg
from recipe import Config

class Database(Config):
    database_url: str

print(psycopg.connect(Database().database_url).execute("select current_database()").fetchone()[0])
"""


@pytest.fixture(scope="module")
def server_url():
    for package in ("django", "fastapi", "psycopg", "pydantic_settings"):
        require_package(package)
    server = Postgres()
    server.query(*(f"create database {name}" for name in ("dev", "test", "live")))
    yield f"postgresql://{ADMIN.user}:{ADMIN.password}@127.0.0.1:{server.port}"
    server.stop()


@pytest.mark.parametrize(
    ("page", "introduction", "program"),
    [
        ("guides/frameworks.md", "## Django", _DJANGO),
        ("guides/frameworks.md", "## FastAPI", _FASTAPI),
        ("guides/frameworks.md", "### Build an image without secrets", _DJANGO),
        ("guides/library.md", "With pydantic-settings", _PYDANTIC),
    ],
    ids=["django", "fastapi", "django-helpers", "project-source"],
)
def test_documented_recipe_connects_to_the_dev_test_or_live_database_as_configured(
    server_url, tmp_path, page, introduction, program
):
    ada, bob, server = (User(tmp_path / name) for name in ("ada", "bob", "server"))
    ada.shell("git init -q -b main shop; echo .env > shop/.gitignore")
    ada.directory = shop = ada.home / "shop"
    section = (DOCS / page).read_text().partition(introduction)[2]
    (shop / "recipe.py").write_text(re.search(r"```python\n(.*?)```", section, re.S)[1])
    (shop / "main.py").write_text(program)
    (shop / ".env").write_text(f"DATABASE_URL={server_url}/dev\n")
    ada.fw("import --yes --only DATABASE_URL")
    assert ADMIN.password not in (shop / ".env").read_text()
    assert ada.shell("python main.py") == "dev\n"
    assert ada.shell(f"DATABASE_URL={server_url}/test python main.py") == "test\n"

    ada.fw("team init ada")
    ada.fw("team push DATABASE_URL")
    ada.fw(f"team add bob {bob.fw('team key').text}")
    ada.shell("git add -A; git commit -qm Start")
    assert bob.shell(f"git clone -q {shop}; cd shop; python main.py") == "dev\n"

    for files in ("*.py", "factorywager.toml"):
        assert server.shell(f"cp {shop}/{files} .; DATABASE_URL={server_url}/live python main.py") == "live\n"
