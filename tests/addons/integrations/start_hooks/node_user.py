"""`NodeUser`: somebody with Node projects, who types at a bash with the shell hook and has no network."""

import json
import shutil
import subprocess
import tarfile
from pathlib import Path

from harness.node_packages import install_node_packages
from harness.parts import require
from harness.python_hook import create_environment
from harness.writers import peer
from rules.user import User

PEERS = Path(__file__).parents[3] / "harness/peers"
TOKEN = "example-token-5c1d9e7a3b"
PASSWORD = "example-password-8f2e6a4c"
BOTH = f"{TOKEN} {PASSWORD}"
# With another value in .env.test, the password's line becomes a reference, which only the preload expands.
DOTENV_FILES = {".env": f"API_TOKEN={TOKEN}\nDB_PASSWORD={PASSWORD}\nPORT=3000\n", ".env.test": "DB_PASSWORD=test\n"}
REPORT = """
process.getBuiltinModule("fs").appendFileSync(
  `${process.env.HOME}/report`, `${process.env.API_TOKEN} ${process.env.DB_PASSWORD}\\n`);
"""
APP = f'require("dotenv").config({{ quiet: true }});{REPORT}'
# A third party's program, which logs its environment.
RECORDER = """#!/usr/bin/env node
require("fs").appendFileSync(`${process.env.HOME}/report`, `recorded ${JSON.stringify(process.env)}\\n`);
"""
_SETTINGS = {
    "FACTORYWAGER_READY": "0",
    "SHELL": "/bin/bash",
    "NEXT_TELEMETRY_DISABLED": "1",
    "TURBO_TELEMETRY_DISABLED": "1",
    "TURBO_NO_UPDATE_NOTIFIER": "1",
    "NX_DAEMON": "false",
    "NX_ISOLATE_PLUGINS": "false",
    "NX_NO_CLOUD": "true",
}


def format_package(name, **fields):
    return json.dumps({"name": name, "version": "1.0.0", **fields})


def write_files(folder, files):
    for name, text in files.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        if text.startswith("#!"):
            path.chmod(0o755)


def install_starters():
    return install_node_packages(PEERS / "starters")


def link_starters(folder, packages="starters"):
    """Give a project the locked packages. Bundlers reject a node_modules that is a symbolic link."""
    source = install_node_packages(PEERS / packages)
    is_same_disk = source.stat().st_dev == folder.stat().st_dev
    subprocess.run(["cp", "-al" if is_same_disk else "-a", source, folder], check=True)


class NodeUser(User):
    def __init__(self, parent):
        require("bash", "git", "node", "npm")
        peer("dotenv")  # skips the test unless PEERS is installed
        super().__init__(parent / "home of Ada")
        self.hook = self.home / ".local/share/factorywager/start-hooks/start.cjs"
        self.env |= _SETTINGS
        self.env["PATH"] += f":{PEERS}/node_modules/@pnpm/exe.linux-x64"
        npmrc = "offline=true\naudit=false\nfund=false\nupdate-notifier=false\n"
        write_files(self.home, {".npmrc": npmrc, ".yarnrc": "disable-self-update-check true\n"})

    def import_project(self, name, files):
        """Create a repository, import its dotenv files, and stay in it."""
        self.directory = self.home / name
        write_files(self.directory, {".gitignore": "node_modules\n.env\n.env.local\n", **files})
        self.shell("git init -q")
        self.fw("import --yes")
        return self.directory

    def create_project(self, name, files, *, imports=""):
        """Create a repository with a virtual environment, and stay in it. Without imports, it is a plaintext copy."""
        self.directory = self.home / name
        write_files(self.directory, {".gitignore": "node_modules\n.venv\n.env*\n", **files})
        create_environment(self.directory / ".venv")
        self.env |= {"PATH": f"{self.directory}/.venv/bin:{self.env['PATH']}", "UV_OFFLINE": "1", "UV_NO_CACHE": "1"}
        self.shell("git init -q; git add -A; git commit -qm plaintext; git branch old")
        for line in (f"import --yes {imports}", "integrate node", "integrate python") if imports else ():
            self.fw(line)
        return self

    def import_app(self, name="shop", files=()):
        package = format_package(name, dependencies={"dotenv": "*"}, scripts={"dev": "node app.js"})
        folder = self.import_project(name, {**DOTENV_FILES, "package.json": package, "app.js": APP, **dict(files)})
        shutil.copytree(PEERS / "node_modules/dotenv", folder / "node_modules/dotenv")
        return folder

    def pack(self, name, files):
        """Create ~/NAME.tgz, a package as a registry serves it."""
        write_files(self.home / "packed" / name, files)
        with tarfile.open(self.home / f"{name}.tgz", "w:gz") as archive:
            archive.add(self.home / "packed" / name, "package")

    def type(self, *lines):
        """Type each line at a prompt of a new terminal. The status is that of the last one."""
        typed = [f"{{ {line}\n}} < /dev/null 2>&3" for line in ('eval "$(fw hook bash)"', *lines)]
        write_files(self.home, {"report": "", "typed": "\n".join([*typed, "exit\n"])})
        terminal = "bash --norc --noediting -i < ~/typed 3>&2 2> ~/prompts"
        return self.start("unshare", "--net", "setsid", "--wait", "sh", "-c", terminal)

    def collect(self, *lines):
        """Type lines, of which the last must succeed, and return what the programs reported."""
        done = self.type(*lines)
        assert done.status == 0, done.out.decode() + done.err
        return self.read_report()

    def read_report(self):
        return (self.home / "report").read_text().strip()
