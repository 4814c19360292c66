"""Each extra has all that it needs: its part of the library works beside nothing else."""

import os
import re
import subprocess
import sys
from collections.abc import Mapping
from importlib.metadata import packages_distributions
from pathlib import Path

import pytest
from packaging.utils import canonicalize_name

from harness.requirements import PROJECT, closure

pytestmark = pytest.mark.external

ROOT = Path(__file__).parents[2]
EXTRAS = PROJECT["optional-dependencies"].keys() - {"cli", "test", "test-quick"}

_BEFORE = """
import os, sys
from pathlib import Path
from factorywager import errors
from factorywager.blocking import Secrets
from factorywager.cli.main import main

def refused(*store):
    try:
        Secrets(*store, timeout=60).get("com.example.tool", "token")
    except errors.StoreError as error:
        return str(error)
"""

# By extra, a program that fails without one of its packages.  Nothing listens at port 9 of this machine.
PROGRAMS = {
    "none": """
Secrets().set("com.example.tool", "token", "made-up-token")
assert main(["get", "token", "--service", "com.example.tool"]) == 0
Path("config.yaml").write_text("db:\\n  password: made-up-Token-123\\n")
assert main(["migrate", "config.yaml", "--dry-run"]) == 0
""",
    "keepass": """
import pykeepass
from factorywager.formats.password_managers.keepass import unlock
made = pykeepass.create_database("made.kdbx", password="made-up")
stretching = made.kdbx.header.value.dynamic_header.kdf_parameters.data.dict
for label, value in (("I", 1), ("P", 1), ("M", 8 << 10)):  # the least that Argon2 takes
    stretching[label].value = value
made.save()
assert unlock(Path("made.kdbx").read_bytes(), "made.kdbx", "made-up") == []
""",
    "ui": """
import asyncio
from factorywager.addons.ui.app import OverviewApp
from factorywager.addons.ui.commands.ui import Options
async def start():
    async with OverviewApp(Options()).run_test():
        pass
asyncio.run(start())
""",
    "settings": """
from pydantic_settings import BaseSettings
from factorywager import ProjectSource
class Config(BaseSettings):
    token: str
    @classmethod
    def settings_customise_sources(cls, settings_cls, **others):
        return (ProjectSource(settings_cls),)
os.environ["TOKEN"] = "made-up"
assert Config().token == "made-up"
""",
    "django": """
from factorywager.contrib.django import database
os.environ["DATABASE_URL"] = "sqlite:///made-up"
assert database()["NAME"] == "made-up"
""",
    "scan": """
import hyperscan
Secrets().set("com.example.tool", "token", "made-up-Token-123")
Path("notes").write_text("made-up-Token-123")
assert main(["scan", "."]) == 20
""",
    "aws": """
Path("config").write_text("[default]\\nregion=eu-central-1\\naws_access_key_id=made\\naws_secret_access_key=up\\n")
os.environ |= {"AWS_CONFIG_FILE": "config", "AWS_ENDPOINT_URL": "http://127.0.0.1:9"}
assert "127.0.0.1" in refused("aws"), refused("aws")
""",
    "gcp": """
import json
from cryptography.hazmat.primitives import serialization as form
from cryptography.hazmat.primitives.asymmetric import rsa
key = rsa.generate_private_key(65537, 2048)
text = key.private_bytes(form.Encoding.PEM, form.PrivateFormat.PKCS8, form.NoEncryption()).decode()
account = {"type": "service_account", "client_email": "a@example.com", "private_key": text}
Path("key.json").write_text(json.dumps(account | {"project_id": "p", "token_uri": "http://127.0.0.1:9"}))
os.environ["GOOGLE_APPLICATION_CREDENTIALS"] = "key.json"
assert "cannot reach Google's login" in refused("gcp"), refused("gcp")
""",
    "mariadb": """
from factorywager.addons.databases.mariadb_plugins import PLUGINS
assert PLUGINS["ed25519"].keeps("ed-old-pw", "AVWkMPuGMTb8DZaxQLCZjkOCxPq+ZndBMWNsEqIEg+8")
""",
    "team": """
import pyrage
Path("identity").touch(0o600)
Path("identity").write_text(str(pyrage.x25519.Identity.generate()))
os.environ["FACTORYWAGER_TEAM_IDENTITY_FILE"] = os.path.abspath("identity")
assert main(["team", "init", "alice"]) == 0
""",
    "broker": """
from factorywager.addons.broker.proxy import Broker
assert "BEGIN CERTIFICATE" in Broker(None).authority
""",
    "agents": """
from factorywager.addons.broker.commands.mcp_server import build_server
from factorywager.addons.broker.proxy import Broker
lines = []
build_server(None, None, lines.append, debug=False).serve([b'{"id": 1, "method": "tools/list"}'])
assert b"ask_for_secret" in lines[0]
""",
    "testing": """
from factorywager.testing import FakeSecretService
with FakeSecretService() as fake:
    os.environ["DBUS_SESSION_BUS_ADDRESS"] = fake.address
    Secrets("secret-service").set("com.example.tool", "token", "made-up")
    assert fake.values("com.example.tool", "token") == [b"made-up"]
""",
}

# Imports as if nothing else were installed.
_ALONE = """
import sys

class Absent:
    def find_spec(self, name, path=None, target=None):
        if name.partition(".")[0] in ABSENT:
            raise ModuleNotFoundError(f"{name} is not among what the extra installs", name=name)

sys.meta_path.insert(0, Absent())
"""


def _run(python: str | Path, program: str, directory: Path, path: Mapping[str, str]) -> None:
    env = {
        **path,
        "PATH": os.environ["PATH"],
        "HOME": str(directory),
        "FACTORYWAGER_STORE": "vault",
        "AWS_EC2_METADATA_DISABLED": "true",
        "NO_GCE_CHECK": "true",
    }
    done = subprocess.run([python, "-c", program], cwd=directory, env=env, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    project = '[project]\nname = "com.example.tool"\n[secrets.TOKEN]\n[secrets.DATABASE_URL]\nrequired = false\n'
    (tmp_path / "factorywager.toml").write_text(project)
    return tmp_path


@pytest.fixture(scope="module")
def modules() -> Mapping[str, set[str]]:
    """The distributions that have each top-level module."""
    return {name: {canonicalize_name(each) for each in owners} for name, owners in packages_distributions().items()}


def test_cli_extra_includes_all_but_the_keepass_and_library_extras() -> None:
    assert closure("cli") == closure(*EXTRAS - {"keepass", "settings", "django", "testing"}) | {"factorywager"}


def test_the_installation_page_lists_every_extra_with_packages() -> None:
    listed = re.findall(r"^\| `(\w+)` \|", (ROOT / "docs/installation.md").read_text(), re.M)
    assert set(listed) == {extra for extra in EXTRAS if PROJECT["optional-dependencies"][extra]}


def test_every_extra_has_a_test_program() -> None:
    assert PROGRAMS.keys() == {"none", *EXTRAS}


@pytest.mark.parametrize(
    "extra", [pytest.param(each, marks=[pytest.mark.long] * (each != "none")) for each in PROGRAMS]
)
def test_each_extra_declares_every_package_that_it_imports(
    extra: str, modules: Mapping[str, set[str]], directory: Path
) -> None:
    there = closure(*[extra] * (extra != "none")) | {"factorywager", "pip"}
    absent = {name for name, owners in modules.items() if not owners & there}
    path = {"PYTHONPATH": os.environ.get("PYTHONPATH", "")}
    _run(sys.executable, f"ABSENT = {absent}\n{_ALONE}{_BEFORE}{PROGRAMS[extra]}", directory, path)


@pytest.mark.release
@pytest.mark.long
def test_each_extra_works_when_installed_alone_in_a_fresh_environment(wheel: Path, directory: Path) -> None:
    """One environment for each, with the locked versions."""
    uv = [sys.executable, "-m", "uv", "--quiet"]
    for extra, program in PROGRAMS.items():
        place = directory / extra
        subprocess.run([*uv, "venv", "--python", sys.executable, place / "venv"], check=True, timeout=120)
        wanted = f"{wheel}[{extra}]" if extra != "none" else str(wheel)
        locked = ["--constraints", ROOT / "requirements/users.txt", "--only-binary", ":all:"]
        python = place / "venv/bin/python"
        subprocess.run([*uv, "pip", "install", "--python", python, *locked, wanted], check=True, timeout=600)
        (place / "factorywager.toml").write_bytes((directory / "factorywager.toml").read_bytes())
        _run(python, _BEFORE + program, place, {})
