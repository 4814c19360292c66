"""`Isolated`: a machine with no network but loopback, where `.test` names resolve and commands run as an ordinary user.

    with Isolated(tmp_path) as machine:
        api = machine.serve("api.example.test", script)  # a `WebServer` with TLS, on port 443
        done = machine.run("curl", "https://api.example.test/")

Servers are threads of the test; only their sockets are inside.  Commands run inside, with a clean environment.  The
machine has its own process IDs, so everything that a command leaves running ends with it.  Files are the host's.
"""

import contextlib
import os
import socket
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

import pytest

from .default_store import dismiss_fallback_notice
from .parts import require
from .runner import Result
from .servers.web_server import Authority, Script, WebServer
from .terminal import Terminal

USER, USER_ID = "ada", 1000
_PATIENCE = 120.0

# Process 1 of the machine.  It has the namespaces' capabilities, and answers "ADDRESS PORT" with a listening socket.
_INIT = """
import ctypes, fcntl, os, signal, socket, struct, sys

with socket.socket() as any_socket:
    fcntl.ioctl(any_socket, 0x8914, struct.pack("16sH22x", b"lo", 1))  # SIOCSIFFLAGS, IFF_UP
with open("/proc/sys/net/ipv4/ip_unprivileged_port_start", "w") as setting:
    setting.write("0")
npm_files = filter(os.path.exists, ("/etc/npmrc", "/usr/etc/npmrc", "/usr/local/etc/npmrc"))
for path in ("/etc/hosts", "/etc/resolv.conf", "/etc/passwd", *npm_files):
    own = f"{sys.argv[1]}/{os.path.basename(path)}"
    if ctypes.CDLL(None).mount(own.encode(), path.encode(), None, 4096, None):  # MS_BIND
        sys.exit(f"cannot mount {path}")
signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # reaps orphans
test = socket.socket(fileno=0)
test.send(b"ready")
while request := test.recv(100):
    address, port = request.decode().split()
    with socket.create_server((address, int(port))) as listener:
        socket.send_fds(test, [b"."], [listener.fileno()])
"""


class Isolated:
    """See the module.  The user is `USER`, who owns what the test's user owns and has no capabilities.

    Attributes:
        home: the user's home directory.
        directory: where commands run unless told otherwise; at first the home directory.
        env: the whole environment of commands.  It has `fw` on PATH, has no keyring and trusts `authority`.
        authority: the CA that signs for the servers.
    """

    def __init__(self, directory: Path) -> None:
        unshare, self._nsenter = require("unshare", "nsenter")
        self.home = self.directory = directory / "home" / USER
        self._etc, temporary, runtime = directory / "etc", directory / "tmp", directory / "run"
        for folder in (self.home, self._etc, temporary, runtime):
            folder.mkdir(mode=0o700, parents=True)
        self.authority = Authority(self._etc, "test-ca")
        self.env = {
            "HOME": str(self.home),
            "USER": USER,
            "SHELL": "/bin/bash",
            "LANG": "C.UTF-8",
            "PATH": f"{Path(sys.executable).parent}:/usr/local/bin:/usr/bin:/bin",
            "TMPDIR": str(temporary),
            "XDG_RUNTIME_DIR": str(runtime),
            **dict.fromkeys(("SSL_CERT_FILE", "CURL_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"), str(self.authority.file)),
            **{name: value for name, value in os.environ.items() if name.startswith("COVERAGE_")},  # for .ci/coverage
        }
        dismiss_fallback_notice(self.env)
        self._addresses: dict[str, str] = {}
        self._cleanup = contextlib.ExitStack()
        (self._etc / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n::1 localhost\n")
        (self._etc / "resolv.conf").write_text("nameserver 127.0.0.1\n")  # nothing listens: other names fail at once
        (self._etc / "passwd").write_text(f"{USER}:x:{USER_ID}:{USER_ID}::{self.home}:/bin/bash\n")
        (self._etc / "npmrc").touch()  # the host's may have a `cafile`, which wins over NODE_EXTRA_CA_CERTS
        self._control, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        identity = [f"--map-user={USER_ID}", f"--map-group={USER_ID}", "--keep-caps"]
        namespaces = ["--net", "--mount", "--pid", "--mount-proc", "--kill-child"]
        with theirs:
            self._holder = subprocess.Popen(
                [unshare, *identity, *namespaces, sys.executable, "-ISc", _INIT, self._etc],
                stdin=theirs,
                stderr=subprocess.PIPE,
                start_new_session=True,
            )
        if not self._control.recv(100):
            self._control.close()
            pytest.skip(f"needs user namespaces: {self._holder.communicate()[1].decode()}")

    def __enter__(self) -> Isolated:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """End every process inside, then the servers."""
        self._control.close()
        if self._holder.returncode is None:
            self._holder.communicate(timeout=_PATIENCE)
        self._cleanup.close()

    def add_name(self, name: str) -> str:
        """Make a `.test` name resolve to a loopback address of its own, and return that."""
        assert name.endswith(".test"), name
        if name not in self._addresses:
            self._addresses[name] = f"127.0.1.{len(self._addresses) + 1}"
            with (self._etc / "hosts").open("a") as hosts:
                hosts.write(f"{self._addresses[name]} {name}\n")
        return self._addresses[name]

    def listen(self, name: str, port: int = 443) -> socket.socket:
        """Return a socket that listens inside, under a `.test` name or "localhost".  The caller closes it."""
        self._control.send(f"{'127.0.0.1' if name == 'localhost' else self.add_name(name)} {port}".encode())
        _, (descriptor,), _, _ = socket.recv_fds(self._control, 1, 1)
        os.set_inheritable(descriptor, False)
        return socket.socket(fileno=descriptor)

    def serve(self, name: str, script: Script, *, port: int = 443, tls: bool = True) -> WebServer:
        """Start a server inside.  It stops with the machine."""
        server = WebServer(script, self.authority.server(name) if tls else None, self.listen(name, port))
        server.url = f"{'https' if tls else 'http'}://{name}{'' if port == (443 if tls else 80) else f':{port}'}"
        self._cleanup.callback(server.stop)
        return server

    def wrap_command(self, command: Sequence[str | Path], cwd: Path | None = None) -> list[str]:
        """Return the command line that runs a command inside, as a child of `nsenter`.  Start it with `env`."""
        spaces = f"/proc/{self._holder.pid}/ns"
        entered = [f"--user={spaces}/user", f"--net={spaces}/net", f"--mount={spaces}/mnt"]
        entered += [f"--pid={spaces}/pid_for_children", "--preserve-credentials"]
        return [self._nsenter, *entered, "/usr/bin/env", f"--chdir={cwd or self.directory}", *map(str, command)]

    def run(
        self,
        *command: str | Path,
        stdin: bytes = b"",
        env: Mapping[str, str] | None = None,
        cwd: Path | None = None,
        timeout: float = _PATIENCE,
    ) -> Result:
        """Run a command inside, without a terminal."""
        try:
            done = subprocess.run(
                self.wrap_command(command, cwd),
                input=stdin,
                capture_output=True,
                env={**self.env, **(env or {})},
                timeout=timeout,
                check=False,
                start_new_session=True,
            )
        except subprocess.TimeoutExpired as error:
            error.add_note(self._describe_processes())
            raise
        return Result(done.returncode, done.stdout, done.stderr.decode(errors="replace"))

    def _describe_processes(self) -> str:
        """List what still runs inside, to tell a hang of ours from one of the program that `fw` waits for."""
        command = self.wrap_command(["ps", "-eH", "--width", "300", "-o", "pid,stat,wchan:24,args"])
        return subprocess.run(command, capture_output=True, env=self.env, check=False).stdout.decode(errors="replace")

    def check(self, *command: str | Path, stdin: bytes = b"", env: Mapping[str, str] | None = None) -> str:
        """Run a command that must succeed, and return its output."""
        done = self.run(*command, stdin=stdin, env=env)
        assert done.status == 0, (command, done)
        return done.out.decode()

    def open_terminal(self, *command: str | Path, env: Mapping[str, str] | None = None) -> Terminal:
        """Start a command inside, at a terminal."""
        variables = {**self.env, "TERM": "xterm-256color", **(env or {})}
        return Terminal(self.wrap_command(command), env=variables, directory=self.directory, size=(120, 40))


def send_response(
    connection: socket.socket, body: bytes, status: int = 200, kind: str = "application/json", headers: str = ""
) -> None:
    """For the script of a server: answer the request."""
    head = f"HTTP/1.1 {status} X\r\n{headers}Content-Type: {kind}\r\nContent-Length: {len(body)}\r\n\r\n"
    connection.sendall(head.encode() + body)
