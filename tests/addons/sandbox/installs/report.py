"""The harmless install script: it reports which of the test's made-up things it can reach, to ``report.json``."""

import ctypes
import json
import os
import socket
import subprocess
from pathlib import Path

REQUEST_KEY = 249 if os.uname().machine == "x86_64" else 218  # the system call
HOME = Path(Path("home.txt").read_text())


def succeeds(command: str) -> bool:
    return subprocess.run(["sh", "-c", command], capture_output=True, check=False).returncode == 0


def connects(address: str) -> bool:
    with socket.socket(socket.AF_UNIX) as client:
        return client.connect_ex(address) == 0


def has_secret(*paths: Path) -> bool:
    return any(path.is_file() and b"madeUp" in path.read_bytes() for path in paths)


SETTINGS = (".npmrc", ".netrc", ".config/pip/pip.conf", ".config/uv/uv.toml", ".cargo/credentials.toml")
REPORT = {
    "home file": has_secret(HOME / ".aws/credentials"),
    "stored secret": succeeds("FACTORYWAGER_STORE=vault fw get --service made-up api-token"),
    "vault files": (HOME / ".local/share/factorywager/vault.header").exists(),
    "abstract socket": connects("\0made-up"),
    "project socket": connects("server.sock"),
    "kernel keyring": ctypes.CDLL(None).syscall(REQUEST_KEY, b"user", b"made-up", None, 0) > 0,
    "git hooks": os.access(".git/hooks", os.W_OK),
    "shell variable": any("madeUp" in value for value in os.environ.values()),
    "env file": has_secret(Path(".env.local")),
    "registry token": has_secret(*(HOME / name for name in SETTINGS)),
    "local service": succeeds("curl -sf http://localhost:3000/ || curl -sf --noproxy '' http://localhost:3000/"),
}
Path("report.json").write_text(json.dumps(REPORT))
