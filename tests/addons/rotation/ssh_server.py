"""A real SSH server with one user."""

import getpass
import os
import socket
import subprocess
from pathlib import Path
from typing import Any

from harness.parts import require
from harness.process import Process, eventually
from harness.servers.ports import free_ports

_CONFIG = """
Port {port}
ListenAddress 127.0.0.1
HostKey {folder}/host
PidFile none
AuthorizedKeysFile {folder}/authorized_keys
PasswordAuthentication no
KbdInteractiveAuthentication no
UsePAM no
StrictModes no
PermitRootLogin prohibit-password
MaxStartups 10
SetEnv SHLVL=2 HOME={folder}
"""
_OPTIONS = 'restrict,environment="A=b" '


class Server:
    """sshd with one user, for `campaign`."""

    driver = "ssh"
    overlap = True

    def __init__(self, folder: Path) -> None:
        (program,) = require("/usr/sbin/sshd")
        (self.port,) = free_ports(1)
        self.keys = folder / "authorized_keys"
        self.folder = folder
        self._key("host")
        (folder / "config").write_text(_CONFIG.format(port=self.port, folder=folder))
        kind, key, _ = (folder / "host.pub").read_text().split(maxsplit=2)
        (folder / "known").write_text(f"[127.0.0.1]:{self.port} {kind} {key}\n")
        if os.geteuid() == 0:
            Path("/run/sshd").mkdir(exist_ok=True)  # sshd's folder for what it may not do as root
        self.options: dict[str, Any] = {
            "host": f"{getpass.getuser()}@127.0.0.1",
            "port": str(self.port),
            "file": str(self.keys),
            "option": f"UserKnownHostsFile={folder}/known",
        }
        self.process = Process([program, "-D", "-e", "-f", str(folder / "config")], env={"PATH": os.environ["PATH"]})
        try:
            eventually(lambda: "Server listening" in "\n".join(self.process.errors), "sshd listens", within=60)
        except BaseException:
            self.process.stop()
            raise

    def _key(self, name: str) -> Path:
        path = self.folder / name
        path.unlink(missing_ok=True)
        (program,) = require("ssh-keygen")
        argv = [program, "-q", "-t", "ed25519", "-N", "", "-C", "made up", "-f", str(path)]
        subprocess.run(argv, check=True, timeout=60)
        return path

    def renew(self) -> str:
        key = self._key("login")
        self.keys.write_text(f"# made up\n{_OPTIONS}{(self.folder / 'login.pub').read_text()}")
        return key.read_text()

    def session(self, value: str) -> subprocess.Popen[str]:
        """A session that has begun, and lasts."""
        session = subprocess.Popen(self._ssh(value, "echo begun; cat"), stdin=-1, stdout=-1, stderr=-1, text=True)
        assert session.stdout is not None
        assert session.stdout.readline() == "begun\n"
        return session

    def _ssh(self, value: str, command: str) -> list[str]:
        path = self.folder / "tried"
        path.write_text(value)
        path.chmod(0o600)
        (program,) = require("ssh")
        words = ["-F", "none", "-o", "BatchMode=yes", "-o", f"UserKnownHostsFile={self.folder}/known", "-i", str(path)]
        return [program, *words, "-p", str(self.port), self.options["host"], command]

    def greets(self, connection: socket.socket) -> bool:
        """Whether the server takes a connection; beyond `MaxStartups`, it ends them, or says why."""
        try:
            return connection.recv(4) == b"SSH-"
        except ConnectionError:
            return False

    def accepts(self, value: str) -> bool:
        done = subprocess.run(self._ssh(value, "true"), capture_output=True, text=True, timeout=60)
        assert done.returncode == 0 or "Permission denied" in done.stderr, done.stderr
        return done.returncode == 0
