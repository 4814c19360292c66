"""A developer who types commands in a clone of this repository: on the simulated Mac, or under Wine."""

import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Final

from packaging.requirements import Requirement

from ..parts import require
from ..runner import git
from .darwin_like import DarwinLike
from .windows_python import PLATFORM, kept, run
from .wine import Wine

ROOT: Final = Path(__file__).parents[3]
PATIENCE: Final = 3600  # seconds; the quick tests take about a quarter of an hour under Wine
USER: Final = "Zoë Müller"
# These plugins import trio, which needs kqueue. The `test-quick` extra does not install it.
WITHOUT_TRIO: Final = {"PYTEST_ADDOPTS": "-p no:anyio", "HYPOTHESIS_NO_PLUGINS": "1"}

# Wine takes these variables from its registry, which has the folders of the user who made the prefix.
_LOG_IN: Final = r"""
import os, subprocess, sys
home, clone, line = sys.argv[1:]
local = home + r"\AppData\Local"
os.environ.update(USERPROFILE=home, APPDATA=home + r"\AppData\Roaming", LOCALAPPDATA=local)
os.environ.update(TEMP=local + r"\Temp", TMP=local + r"\Temp")
os.makedirs(os.environ["TEMP"], exist_ok=True)
sys.exit(subprocess.call(line, shell=True, cwd=clone))
"""


class WindowsDeveloper:
    """Has the code page 1252, and git's default of CRLF. Wine prints ``trace:cred:`` for each use of her keyring."""

    def __init__(self, wine: Wine) -> None:
        self.home = wine.prefix / "drive_c/users" / USER
        self.clone = self.home / "factorywager"
        git(ROOT, "clone -q -c core.autocrlf=true", ROOT, self.clone)
        assert wine.run(["winecfg", "-v", "win10"]).status == 0
        python = wine.python_home / "python.exe"
        self.prefix = [*require("wine64"), str(python), "-c", _LOG_IN]
        self.prefix += [rf"C:\users\{USER}", rf"C:\users\{USER}\{self.clone.name}"]
        self.env = {name: value for name, value in wine.env.items() if not name.startswith("PYTHON")}
        self.env |= {"USER": USER, "LC_ALL": "C.UTF-8", "WINEPATH": wine.path(python.parent)}
        self.env |= {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": wine.path(_download_wheels()), "WINEDEBUG": "-all,+cred"}

    def type(self, line: str) -> str:
        """Return the output of a line of cmd.exe, which must succeed."""
        return _run([*self.prefix, line], self.env)

    def read_keyring(self) -> str:
        return self.type(r'reg query "HKCU\Software\Wine\Credential Manager" /s')


class MacDeveloper:
    """Has a Mac's long TMPDIR and its limit of open files. Her `.venv` is the Darwin-like Python."""

    def __init__(self, darwin: DarwinLike, directory: Path) -> None:
        self.home = directory / "zoe"
        self.clone = self.home / "factorywager"
        git(ROOT, "clone -q", ROOT, self.clone)
        (self.clone / ".venv").symlink_to(darwin.bin.parent)
        passwd = directory / "passwd"
        passwd.write_text(f"zoe:x:501:20::{self.home}:/bin/zsh\n")
        temporary = f"/var/folders/zz/{'z' * 30}/T"
        self.prefix = [*darwin.build_prefix(self.clone)[:-1], "--ro-bind", str(passwd), "/etc/passwd"]
        self.prefix += ["--tmpfs", "/var", "--dir", f"/private{temporary}"]
        self.prefix += ["--symlink", "/private/var/folders", "/var/folders"]
        self.prefix += ["--unshare-user", "--uid", "501", "--gid", "20", "--cap-drop", "ALL", "--", "sh", "-c"]
        self.env = {"HOME": str(self.home), "PATH": os.defpath, "LANG": "C.UTF-8", "TMPDIR": f"{temporary}/"}
        self.env["PYTHONPATH"] = str(self.clone / "src")
        self.env |= WITHOUT_TRIO

    def read_library(self) -> dict[Path, bytes]:
        """Her keychain and our data."""
        return {path: path.read_bytes() for path in (self.home / "Library").rglob("*") if path.is_file()}

    def type(self, line: str) -> str:
        """Return the output of a line of sh, which must succeed."""
        return _run([*self.prefix, f"ulimit -Sn 256; {line}"], self.env)


def _run(argv: list[str], env: dict[str, str]) -> str:
    """Also print each line as it arrives, for `pytest -s`."""
    lines = []
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with subprocess.Popen(["timeout", str(PATIENCE), *argv], env=env, errors="replace", **pipes) as process:
        process.stdin.close()
        for line in process.stdout:
            print(line, end="", flush=True)
            lines.append(line)
    assert process.returncode == 0, f"`{argv[-1]}` failed"
    return "".join(lines)


def _download_wheels() -> Path:
    """pip would evaluate the lock's markers for Linux, whatever --platform says."""
    lock = (ROOT / "requirements/quick.txt").read_text().replace("\\\n", "")
    pins = []
    for text, hashes in re.findall(r"^(\w.*?) +(--hash.*)", lock, re.M):
        requirement = Requirement(text)
        if requirement.marker is None or requirement.marker.evaluate({"sys_platform": "win32"}):
            pins.append(f"{requirement.name}{requirement.specifier} {hashes}")

    def download(folder: Path, recipe: list[str]) -> None:
        (folder / "pins.txt").write_text("\n".join(pins))
        run([sys.executable, "-m", "pip", "download", "-q", "--no-deps", *PLATFORM, "-r", "pins.txt"], cwd=folder)

    return kept("quick-wheels", [*PLATFORM, *pins], download)
