"""The terminal examples of the pages on concepts, the library and stores, followed as they are written."""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from harness.default_store import remember_vault
from harness.pages.journey import follow, parts
from harness.parts import require, require_package
from harness.servers.gnome_keyring import GnomeKeyring
from harness.shell import Shell

pytestmark = pytest.mark.long

DOCS = Path(__file__).parents[2] / "docs"
_PATH = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
_DOTENV = "STRIPE_KEY=sk_test_Example8Hq2Zx9L\nPORT=3000\n"
_DJANGO_DOTENV = "DJANGO_SECRET_KEY=Xk29fjq8ZmRk3vQ9xLm2\nDATABASE_URL=postgresql://app:Vx8Rm2Kq9Tz@localhost/shop\n"
_MANAGE = """\
import os
from django.core.management import execute_from_command_line

os.environ["DJANGO_SETTINGS_MODULE"] = "settings"
execute_from_command_line()
"""


@pytest.fixture
def shop(tmp_path: Path) -> Path:
    (tmp_path / "shop").mkdir()
    return tmp_path / "shop"


@pytest.fixture
def shell(shop: Path) -> Iterator[Shell]:
    remember_vault(shop.parent / ".local/share/factorywager")
    with _open_shell(shop.parent, shop) as terminal:
        yield terminal


def _open_shell(home: Path, directory: Path) -> closing[Shell]:
    return closing(Shell({"HOME": str(home), "PATH": _PATH, "LANG": "C.UTF-8"}, directory))


def _type(shell: Shell, line: str) -> str:
    shown, status = shell.type(line)
    assert status == 0, shown
    return shown


def _import(dotenv: str, shell: Shell, shop: Path) -> None:
    (shop / ".env").write_text(dotenv)
    _type(shell, "fw import --yes")


def _save_and_follow(text: str, shell: Shell, directory: Path) -> None:
    """Save each Python block whose introduction names a file, and type the commands."""
    for name, code in re.findall(r"`(\w+\.py)`[^`\n]*:\n\n```python\n(.*?)^```", text, re.M | re.S):
        (directory / name).write_text(code)
    follow(text, shell, edit=lambda *_: None)


@pytest.mark.parametrize("page", ["concepts.md", "reference/environment.md"])
def test_terminal_examples_of_the_concepts_and_environment_pages_match_real_output(
    page: str, shell: Shell, shop: Path
) -> None:
    _type(shell, "printf example-token | fw set HF_TOKEN")
    _type(shell, "printf example-token | fw set --service com.example.deploy api-token")
    _import(_DOTENV, shell, shop)
    follow((DOCS / page).read_text(), shell)


@pytest.mark.parametrize("page", ["stores/index.md", "reference/errors.md", "reference/formats.md"])
def test_first_example_of_the_stores_errors_and_formats_pages_matches_real_output(
    page: str, shell: Shell, shop: Path
) -> None:
    (shop / ".pypirc").write_text("[pypi]\nusername = __token__\npassword = Xk29fjq8ZmRk3vQ9xLm2\n")
    _type(shell, "fw store init")
    follow(parts(DOCS / page)[""], shell)


def test_secret_tool_reads_what_the_keyrings_page_stores(keyring: GnomeKeyring, shop: Path) -> None:
    require("secret-tool")
    with closing(Shell({**keyring.start().bus.env, "PATH": _PATH}, shop)) as shell:
        follow(parts(DOCS / "stores/keyrings.md")[""], shell)


def test_the_library_restores_a_version_in_the_keyring(keyring: GnomeKeyring) -> None:
    section = (DOCS / "guides/library.md").read_text().partition("### Keep previous versions")[2]
    code = re.findall(r"```python\n(.*?)```", section, re.S)[0]
    subprocess.run([sys.executable, "-W", "error", "-c", code], env=keyring.start().bus.env, check=True, timeout=60)


def test_the_library_loads_an_imported_project(shell: Shell, shop: Path) -> None:
    _import(_DOTENV, shell, shop)
    _save_and_follow(parts(DOCS / "guides/library.md")["Load a project's variables"], shell, shop)


def test_django_guide_examples_work_in_development_production_and_an_image_build(
    shell: Shell, shop: Path, tmp_path: Path
) -> None:
    require_package("django")
    development, production, build = parts(DOCS / "guides/frameworks.md")["Django"].split("\n### ")
    (shop / "manage.py").write_text(_MANAGE)
    _import(_DJANGO_DOTENV, shell, shop)
    _save_and_follow(development, shell, shop)

    home = shutil.copytree(shop, tmp_path / "server", ignore=shutil.ignore_patterns(".env", "*.toml"))
    with _open_shell(home, home) as server:
        follow(production, server)
        shutil.copy(shop / "factorywager.toml", home)
        follow(production, server)
        shown, status = server.type("unset DJANGO_SECRET_KEY DATABASE_URL; python manage.py check")
        assert status != 0
        assert "DJANGO_SECRET_KEY" in shown

        _save_and_follow(build, server, home)
        with (home / "settings.py").open("a") as settings:
            settings.write('INSTALLED_APPS = ["django.contrib.staticfiles"]\nSTATIC_URL = STATIC_ROOT = "static/"\n')
        _type(server, "python manage.py collectstatic --no-input")
