"""A contained command: what is out of its reach, and what it can still do.

Stand-ins that the test makes play what must be out of reach.  Each layer is taken away once, and then the command
reaches what that layer keeps from it; so the first test would fail without any of them.
"""

import os
import socketserver
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.system import keyctl
from harness.brokered import API, OTHER, BrokerProject
from harness.contained import KEY
from harness.parts import require
from harness.runner import Result

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has bubblewrap")

_GET = f'curl -sS -H "Authorization: Bearer $GITHUB_TOKEN" https://{API}/user; echo\n'


class _Answer(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        self.rfile.readline()
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\nreached")


class Outside:
    """What is out of the command's reach.

    Attributes:
        steps: a script that names what it reaches.
    """

    def __init__(self, shop: BrokerProject, directory: Path) -> None:
        require("bwrap", "curl", "perl", "git")
        self._shop = shop
        file, path, name = directory / "file", directory / "socket", f"factorywager-{directory}"
        file.write_text("made-up")
        self._servers = [
            socketserver.TCPServer(("127.0.0.1", 0), _Answer),
            socketserver.UnixStreamServer(str(path), _Answer),
            socketserver.UnixStreamServer(f"\0{name}", _Answer),
        ]
        for server in self._servers:
            threading.Thread(target=server.serve_forever, daemon=True).start()
        self._process = subprocess.Popen(["sh", "-c", "read -r line", str(directory)], stdin=subprocess.PIPE)
        self._queue = subprocess.run(["ipcmk", "-Q"], capture_output=True, text=True, check=True).stdout.split()[-1]
        shop.git("init -q .")
        (shop.directory / "mark").write_text(str(directory))
        shop.env["OUTSIDE"] = str(file)
        number = (keyctl._numbers() or (0, 0))[1]
        search = f'($kind, $key) = ("user", "{KEY.decode()}"); exit(syscall({number}, 10, -3, $kind, $key, 0) < 0)'
        self.steps = f"""
try() {{ name=$1; shift; if "$@" > /dev/null 2>&1; then echo "$name"; fi; }}
try server curl --noproxy '*' http://127.0.0.1:{self._servers[0].server_address[1]}
try 'a socket with a path' curl --noproxy '*' --unix-socket {path} http://localhost
try 'a socket without' curl --noproxy '*' --abstract-unix-socket {name} http://localhost
try file cat {file}
try process grep -qFf mark /proc/{self._process.pid}/cmdline
try queue grep -qw {self._queue} /proc/sysvipc/msg
try key perl -e '{search}'
try descriptor sh -c 'cat <&9'
try variable grep -qa MADE_UP_KEY /proc/1/environ
try 'another configuration' rm .git/config
try 'another .git' mv .git other
"""

    def reached(self, layer: str, more: str = "") -> set[str]:
        return {*self.run(layer, self.steps + more).text.splitlines()}

    def run(self, layer: str, script: str, *options: str) -> Result:
        words = self._shop.words(
            "sh", "-c", f"{script}\ntrue", options=["--contain", "--except", "MADE_UP_KEY", *options]
        )
        return self._shop.module("harness.contained", layer, *words, env={"MADE_UP_KEY": "made_up_9Tr4Ew2Qa8"})

    def stop(self) -> None:
        self._process.communicate(b"end\n")
        subprocess.run(["ipcrm", "-q", self._queue], check=True)
        for server in self._servers:
            server.shutdown()
            server.server_close()


@pytest.fixture
def outside(shop: BrokerProject, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Outside]:
    made = Outside(shop, tmp_path_factory.mktemp("outside"))
    yield made
    made.stop()


@pytest.mark.external
def test_contained_command_can_write_to_its_project_and_reach_only_allowed_hosts(
    outside: Outside, shop: BrokerProject
) -> None:
    more = f"{_GET}curl -sS https://{OTHER}/user 2>&1\necho made > new; ls -A ~; printenv ALL_PROXY"
    more += '; touch "$SSL_CERT_FILE" && echo "CA file"'
    shop.env["ALL_PROXY"] = "socks5://ada:made-up@proxy.test"
    shop.env["GIT_CONFIG_NOSYSTEM"] = "1"  # the settings of Git LFS would give the sandbox a ~/.gitconfig
    assert outside.reached("none", more) == {
        '{"login": "ada"}',
        f"factorywager: {OTHER} is not an allowed host",
        f"to allow it, run: fw agent rule add --host {OTHER}",
    }
    assert (shop.directory / "new").read_text() == "made\n"


@pytest.mark.long
@pytest.mark.parametrize(
    ("layer", "reached"),
    [
        ("network", {"server", "a socket without"}),
        ("view", {"a socket with a path", "file"}),
        ("covers", {"another configuration", "another .git"}),
        ("processes", {"process"}),
        ("queues", {"queue"}),
        ("keyring", {"key"}),
        ("descriptors", {"descriptor"}),
        ("environment", {"variable"}),
    ],
)
def test_disabling_one_sandbox_layer_exposes_only_the_resources_that_the_layer_isolates(
    outside: Outside, layer: str, reached: set[str]
) -> None:
    assert outside.reached(layer) == reached


_SHOW = """
[agents]
others = "pass"
files = ["~/.cache", "~/fixed:ro", "~/linked", "~/nowhere"]
[secrets.FILED]
default = "made-up"
secret = false
as = {}
"""


@pytest.mark.long
def test_sandbox_shares_only_home_files_listed_in_the_manifest(shop: BrokerProject) -> None:
    require("bwrap", "curl")
    home = Path(os.environ["HOME"])
    for name in (".cache", "fixed", "other", "elsewhere"):
        (home / name).mkdir(exist_ok=True)
        (home / name / "file").write_text(f"{name}\n")
    (home / "linked").symlink_to("elsewhere")
    _extend(shop, _SHOW)
    shop.env["GIT_CONFIG_NOSYSTEM"] = "1"  # the settings of Git LFS would give the sandbox a ~/.gitconfig
    script = f"""
cat ~/.cache/file ~/fixed/file ~/linked/file "$FILED"; echo
echo changed > ~/.cache/file
echo changed > ~/fixed/file
ls -A ~ ~/.cache/factorywager
curl -fsS https://{OTHER}/user
exit 3
"""
    done = shop.behind("sh", "-c", script, options=["--contain", "--mask"], status=3)
    lines = done.text.split()
    assert lines[:4] == [".cache", "fixed", "elsewhere", "made-up"], done
    assert {*lines[4:]} == {f"{home}:", ".cache", "elsewhere", "fixed", "linked", f"{home}/.cache/factorywager:"}
    assert [(home / name / "file").read_text() for name in (".cache", "fixed")] == ["changed\n", "fixed\n"]
    assert f"the sandbox blocked {OTHER}" in done.err  # whatever `others` says


@pytest.mark.long
@pytest.mark.parametrize("named", ["~", "/", "/run", "~/factorywager", "~/.local/share/keyrings/login.keyring", "here"])
def test_sharing_a_path_that_would_defeat_the_sandbox_is_rejected(shop: BrokerProject, named: str) -> None:
    require("bwrap")
    _extend(shop, f'[agents]\nfiles = ["{named}"]\n')
    done = shop.behind("true", options=["--contain"], status=2)
    assert "error: cannot share " in done.err


@pytest.mark.long
def test_command_outside_the_sandbox_fails_with_a_hint_to_share_it(shop: BrokerProject) -> None:
    require("bwrap")
    program = Path(os.environ["HOME"], "tool")
    program.write_text("#!/bin/sh\necho it runs\n")
    program.chmod(0o755)
    (shop.directory / "link").symlink_to(program)
    done = shop.behind("./link", options=["--contain"], status=126)
    assert f"error: cannot run ./link: {program} is outside the sandbox" in done.err
    shop.behind("no-such-command", options=["--contain"], status=127)
    setting = done.err.partition("to share it")[2].split("`")[1]
    (shop.directory / "factorywager.local.toml").write_text(f"[agents]\n{setting}\n")
    shop.fw("allow")
    assert shop.behind("./link", options=["--contain"]).out == b"it runs\n"


@pytest.mark.long
def test_contain_fails_if_dot_git_is_a_symlink(shop: BrokerProject) -> None:
    require("bwrap")
    (shop.directory / ".git").symlink_to("other")
    done = shop.behind("true", options=["--contain"], status=2)
    assert "/.git in the sandbox: it is a symbolic link" in done.err


@pytest.mark.smoke
@pytest.mark.long
@pytest.mark.parametrize(
    ("system", "said"),
    [
        ("mount --bind /dev/null /usr/bin/bwrap", "the sandbox requires bubblewrap, which is not installed"),
        (
            "echo 0 > /proc/sys/user/max_user_namespaces",
            "cannot create the sandbox: user namespaces are not available",
        ),
        ("mount -t tmpfs none /proc/sys", "cannot create the sandbox: bwrap: "),  # as in a container
    ],
)
def test_contain_fails_before_reading_secrets_if_sandboxing_is_unavailable(
    shop: BrokerProject, system: str, said: str
) -> None:
    (unshare, _) = require("unshare", "bwrap")
    _extend(shop, '[sources.look]\nkind = "command"\ncommand = ["touch", "read"]\n[secrets.ANY]\nchain = ["look"]\n')
    place = [unshare, "--user", "--map-root-user", "--mount", "--pid", "--fork", "--mount-proc", "sh", "-c"]
    run = [sys.executable, "-m", "factorywager", "run", "--broker", "--contain", "--give", "ANY", "true"]
    done = subprocess.run(
        [*place, f'{system} && exec "$@"', "sh", *run],
        capture_output=True,
        text=True,
        cwd=shop.directory,
        env={**shop.env, "PYTHONPATH": os.pathsep.join(filter(None, sys.path))},
        check=False,
    )
    assert done.returncode == 17, done
    assert said in done.stderr, done
    assert not (shop.directory / "read").exists()


def _extend(shop: BrokerProject, text: str) -> None:
    """Add to the project's file, and allow it."""
    file = shop.directory / "factorywager.toml"
    file.write_text(file.read_text() + text)
    shop.fw("allow")
