"""`Deployment`: an isolated machine with a project, and the real CLI of one host, logged in to a mock of that host.

    with Deployment(tmp_path, "vercel") as machine:
        machine.create_project({"API_KEY": "example"})
        machine.push("--yes")
        assert machine.host.values == {"API_KEY": "example"}

Start these CLIs only here: they check for updates and send telemetry, and this machine has no network but loopback.
"""

import contextlib
import json
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from ..isolated import Isolated
from ..mocks.hosts.host import MockHost
from ..runner import Result, Runner, Status, Word
from . import cloudflare, github, gitlab, vercel

HOSTS = ("github", "vercel", "cloudflare")
VERSIONS = ("minimum", "newest")

PUSH = "push --timeout 300"  # on a busy machine, one call of a Node CLI can take longer than the default

_MANIFEST = '[project]\nname = "shop"\n\n[profiles]\nproduction = {}\n\n'
# One process for all values. `fw set` would start one for each.
_STORE_VALUES = """
import json, sys
from factorywager.blocking import Secrets

with Secrets(service="shop/production") as secrets:
    for name, value in json.load(sys.stdin).items():
        secrets.set(name.lower().replace("_", "-"), value)
"""


class Deployment(Isolated, Runner):
    """See the module. The project is in ~/shop.

    Attributes:
        name: one of `HOSTS`, or "gitlab", which needs the host `command`.
        version: that of the CLI, one of `VERSIONS`.
        host: its mock.
        login: the file in which the CLI keeps its login.
    """

    host: MockHost
    login: Path

    def __init__(self, directory: Path, name: str, version: str = "newest") -> None:
        super().__init__(directory)
        self.name = name
        self.version = version
        self.directory = self.home / "shop"
        self.directory.mkdir()
        try:
            {"github": github, "gitlab": gitlab, "vercel": vercel, "cloudflare": cloudflare}[name].set_up(self)
        except BaseException:
            self.close()
            raise

    def write_file(self, path: str, text: str) -> Path:
        """Write a file below the home directory."""
        file = self.home / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file

    def declare_secrets(self, names: Iterable[str], more: str = "") -> None:
        """Write and allow a manifest with these secrets, and the tables in ``more``."""
        self.write_file("shop/factorywager.toml", _MANIFEST + "".join(f"[secrets.{name}]\n" for name in names) + more)
        self.fw("allow")

    def create_project(self, values: Mapping[str, str], more: str = "") -> None:
        """Declare the secrets, and store their values in the profile `production`."""
        self.declare_secrets(values, more)
        self.check("python", "-c", _STORE_VALUES, stdin=json.dumps(values).encode())

    def build_push_command(self, *options: str) -> list[str]:
        """Return the command that pushes the profile `production` to the host."""
        return ["fw", *PUSH.split(), self.name, "--profile", "production", *options]

    def push(self, options: str = "", *words: Word, env: Mapping[str, str] | None = None, status: Status = 0) -> Result:
        """Push the profile `production` to the host."""
        return self.fw(f"{PUSH} {self.name} --profile production {options}", *words, env=env, status=status)

    def push_again(self, options: str = "", *, env: Mapping[str, str] | None = None, status: Status = 0) -> Result:
        """Run `fw push` without a host or profile, for the targets that it has recorded."""
        return self.fw(f"{PUSH} {options}", env=env, status=status)

    def read_command_lines(self) -> list[bytes]:
        """Return the arguments of each process that is running inside, separated by NUL."""
        return list(_read_files(Path(f"/proc/{self._holder.pid}/root/proc").glob("[0-9]*/cmdline")).values())

    def read_user_files(self) -> dict[Path, bytes]:
        """Return the files in the user's home, temporary and runtime directories."""
        roots = (Path(self.env[name]) for name in ("HOME", "TMPDIR", "XDG_RUNTIME_DIR"))
        return _read_files(path for root in roots for path in root.rglob("*") if not path.is_symlink())

    def _execute(self, arguments: Sequence[str], stdin: bytes, env: Mapping[str, str]) -> Result:
        return self.run("fw", *arguments, stdin=stdin, env=env, timeout=900)


def _read_files(paths: Iterable[Path]) -> dict[Path, bytes]:
    contents = {}
    for path in paths:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it is gone by now
            if path.is_file():
                contents[path] = path.read_bytes()
    return contents
