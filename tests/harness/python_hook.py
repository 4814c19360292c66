"""`PythonProject`: an imported Python project with a virtual environment, for the tests of `fw integrate python`."""

import json
import subprocess
import sys
import sysconfig
from pathlib import Path

from rules.user import User

TOKEN = "example-token-7Hq2LmX9vRt4"
PASSWORD = "example-password-Zk81pWd3"
SECRETS = {"API_TOKEN": TOKEN, "DATABASE_URL": f"postgres://shop:{PASSWORD}@localhost/shop"}

# Appends its environment to ~/seen.
RECORD = """\
import json, os
with open(os.path.expanduser("~/seen"), "a") as file:
    print(json.dumps(dict(os.environ)), file=file)
"""
_DOTENV = f"""\
API_TOKEN={TOKEN}
DB_PASSWORD={PASSWORD}
DATABASE_URL=postgres://shop:${{DB_PASSWORD}}@localhost/shop
PORT=8000
"""
_PYPROJECT = """\
[project]
name = "shop"
version = "1"
requires-python = ">=3.10"
"""


class PythonProject(User):
    """The user is in ~/shop. app.py loads .env, and bare.py does not; both record their environment."""

    def __init__(self, home, python=sys.executable):
        super().__init__(home)
        self.root = self.directory = home / "shop"
        self.env |= {"UV_OFFLINE": "1", "UV_NO_CACHE": "1", "PIP_NO_INDEX": "1", "PIP_DISABLE_PIP_VERSION_CHECK": "1"}
        self.write(".env", _DOTENV)
        self.write(".gitignore", ".env\n.venv\n")
        self.write("pyproject.toml", _PYPROJECT)
        self.write("requirements.txt", "python-dotenv\n")
        self.write("app.py", f"from dotenv import load_dotenv\nload_dotenv()\n{RECORD}")
        self.write("bare.py", RECORD)
        self.site_packages = create_environment(self.root / ".venv", python)
        self.python = self.root / ".venv/bin/python"
        self.shell("git init -q")
        self.fw("import --yes")

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        if text.startswith("#!"):
            path.chmod(0o755)
        return path

    def replace_program(self, path):
        """Make the hook ask another program than `fw`."""
        (record,) = self.home.glob(".local/share/factorywager/start-hooks/python-*")
        fields = record.read_text().split("\0")
        fields[3] = str(path)
        record.write_text("\0".join(fields))

    def activate(self, script):
        """Run a shell script in the activated environment."""
        return self.start("bash", "-ec", f". {self.root}/.venv/bin/activate\n{script}")

    def observe(self, script):
        """Run a script that must succeed; returns the environments that it recorded, and its standard error."""
        seen = self.home / "seen"
        seen.unlink(missing_ok=True)
        done = self.activate(script)
        assert done.status == 0, done
        assert seen.exists(), done
        return [json.loads(line) for line in seen.read_text().splitlines()], done.err

    def expect_secrets(self, script):
        environments, errors = self.observe(script)
        assert [{name: each.get(name) for name in SECRETS} for each in environments] == [SECRETS] * len(environments)
        return errors

    def expect_no_secrets(self, script):
        environments, errors = self.observe(script)
        assert [name for each in environments for name in each if TOKEN in each[name] or PASSWORD in each[name]] == []
        return errors


def create_environment(path, python=sys.executable):
    """Create a virtual environment that borrows the tests' packages, and return its site-packages."""
    subprocess.run([python, "-m", "venv", "--without-pip", path], check=True, timeout=120)
    site_packages = next(path.glob("lib/python*.*/site-packages"))
    (site_packages / "borrowed.pth").write_text(sysconfig.get_path("purelib"))
    for name in ("pytest", "flask", "pip"):
        if (script := Path(sys.executable).with_name(name)).exists():
            (path / "bin" / name).write_text(f"#!{path}/bin/python\n{script.read_text()}")
            (path / "bin" / name).chmod(0o755)
    return site_packages
