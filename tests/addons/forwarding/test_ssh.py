"""`fw project ssh` with the real ssh and a private sshd on loopback."""

import os
import shlex
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from addons.forwarding.conftest import LOGIN, PASSWORD, TOKEN, Machines
from addons.rotation.ssh_server import Server
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.project.dotenv.syntax.lines import get_shadowed_entry_name
from factorywager.stores.vault.store import VaultStore
from harness.pages.transcript import check_transcripts
from harness.parts import require
from harness.process import Process, eventually
from harness.protection import PASSPHRASE, protect
from harness.runner import Result, Status

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("sshd")]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    server = Server(tmp_path_factory.mktemp("sshd"))
    server.renew()
    yield server
    server.process.stop()


class Box:
    """The host ``box`` of an ssh configuration. Its key's forced command selects the home and the login shell."""

    def __init__(self, machines: Machines, server: Server) -> None:
        self.machines, self.server = machines, server
        self.config = machines.home.parent / "ssh_config"
        self.config.write_text(
            f"Host box jump\nHostName 127.0.0.1\nPort {server.port}\nIdentityFile {server.folder}/login\n"
            f"UserKnownHostsFile {server.folder}/known\nBatchMode yes\nIdentityAgent none\nLogLevel error\n"
        )
        self.authorize()

    def authorize(self, shell: str = "sh", options: str = "") -> None:
        (program,) = require(shell)
        variables = shlex.join(f"{name}={value}" for name, value in self.machines.variables.items())
        login = self.config.with_name("login.sh")
        login.write_text(
            f'cd {self.machines.checkout}; exec env {variables} SHELL={program} {program} -c "$SSH_ORIGINAL_COMMAND"'
        )
        self.server.keys.write_text(
            f'{options}command="exec sh {login}" {(self.server.folder / "login.pub").read_text()}'
        )

    def configure(self, lines: str) -> None:
        self.config.write_text(f"{self.config.read_text()}Host box\n{lines}\n")

    def ssh(self, *words: str, stdin: str = "", status: Status = 0) -> Result:
        return self.machines.here.fw("ssh -F", self.config, *words, stdin=stdin, status=status)

    def connect(self) -> tuple[Process, Path, Path]:
        """Start a session that lasts until its input ends; return it with the remote socket and the local directory."""
        runtime = Path(self.machines.here.env.setdefault("XDG_RUNTIME_DIR", str(self.machines.home.parent)))
        before = {each for base in (runtime, Path("/tmp")) for each in base.glob("fw-ssh-*")}
        process = self.machines.start("ssh", "-F", str(self.config), "box", "echo $FACTORYWAGER_SOCKET; cat")
        remote = Path(process.wait_for_line(".sock").strip())
        (local,) = {each for base in (runtime, Path("/tmp")) for each in base.glob("fw-ssh-*")} - before
        return process, remote, local


@pytest.fixture
def box(machines: Machines, server: Server) -> Box:
    return Box(machines, server)


def test_ssh_example_in_the_guide_matches_the_real_output(box: Box, machines: Machines) -> None:
    machines.write_manifest('[project]\nservice = "com.example.shop"\n[secrets]\nDATABASE_URL = {}\nSTRIPE_KEY = {}\n')
    machines.store("com.example.shop", {"database-url": PASSWORD, "stripe-key": "sk_test_example"})
    (machines.checkout / "shop").symlink_to(".")
    text = (Path(__file__).parents[3] / "docs/guides/servers.md").read_text()
    check_transcripts(text.replace(" devbox ", f" -F {box.config} box "), machines.here.shell)


@pytest.mark.smoke
def test_run_get_git_and_the_library_work_and_store_nothing(box: Box, machines: Machines) -> None:
    machines.store(HELPERS_SERVICE, {"git:https://u@git.example": LOGIN, "git:https://other.example": "made-up-other"})
    script = """
        fw run -- printenv API_TOKEN; fw get DB_PASSWORD
        python -c 'from factorywager.blocking import Secrets; print(Secrets().get("com.example.shop", "api-token"))'
        helper=credential.helper=factorywager
        ask() { printf 'protocol=https\\nhost=%s\\n%b' "$2" "$3" | git -c $helper credential $1; }
        export GIT_TERMINAL_PROMPT=0
        login=$(ask fill git.example); echo "$login" | grep password
        ask approve git.example "$login"; echo "approved $?"
        ask reject git.example "$login"; ask approve new.example 'username=u\\npassword=new\\n'
        ask fill git.example | grep password; ask fill other.example; exit 7
    """
    done = box.ssh("--secret", "git:https://git.example", "box", script, status=7)
    wanted = [TOKEN, PASSWORD, TOKEN, f"password={LOGIN}", "approved 0", f"password={LOGIN}"]
    assert done.text.splitlines() == wanted, done.err
    assert done.err.count("read-only") == 2
    assert machines.list_leaks() == []


@pytest.mark.parametrize("shell", ["sh", "bash", "zsh", "fish"])
def test_any_login_shell_gets_the_socket_and_the_exact_command(shell: str, box: Box) -> None:
    box.authorize(shell)
    done = box.ssh(
        "box", "printf", "'%s\\n'", '"it\'s"', "a\\\\b!", "é;", "stat -c %a $FACTORYWAGER_SOCKET;", "cat", stdin="in"
    )
    assert done.text == "it's\na\\b!\né\n600\nin", done.err


def test_a_login_shell_has_a_terminal_and_the_secrets(box: Box, machines: Machines) -> None:
    typed = f"tty; {machines.variables['PATH'].partition(':')[0]}/fw get API_TOKEN; exit 3\n"
    done = box.ssh("-tt", "box", stdin=typed, status=3)
    assert b"/dev/pts/" in done.out, done
    assert TOKEN.encode() in done.out, done


def test_jump_hosts_and_remote_commands_work(box: Box) -> None:
    box.configure("RemoteCommand echo %n 100%%; fw get API_TOKEN")
    done = box.ssh("box", "-J", "jump", "--only", "API_TOKEN")
    assert done.text == f"box 100%\n{TOKEN}\n", done.err
    box.ssh("box", "true", status=255)  # as ssh, which rejects having both


def test_no_control_master_outlives_the_session(box: Box, machines: Machines) -> None:
    box.configure("ControlMaster auto\nControlPersist 20\nControlPath master")
    done = box.ssh("-M", "-S", "master", "box", "echo $FACTORYWAGER_SOCKET")
    assert not (machines.here.directory / "master").exists()
    assert not Path(done.text.strip()).exists()


def test_a_refused_forwarding_is_an_error(box: Box) -> None:
    box.authorize(options="no-port-forwarding,")
    done = box.ssh("box", "echo ran", status=255)
    assert done.out == b""
    assert "forward" in done.err


def test_a_port_forwarding_that_fails_is_only_a_warning(box: Box, server: Server) -> None:
    box.configure(f"LocalForward 127.0.0.1:{server.port} 127.0.0.1:{server.port}")  # the port is in use
    done = box.ssh("box", "fw get API_TOKEN")
    assert done.text == f"{TOKEN}\n", done.err
    assert "Address already in use" in done.err, done.err
    box.ssh("-o", "ExitOnForwardFailure=yes", "box", "true", status=255)


@pytest.mark.parametrize("words", [["-N"], ["-vf"], ["-o", "SessionType=none"], ["-oClearAllForwardings=yes"]])
def test_project_ssh_rejects_ssh_options_that_disable_the_session_or_forwarding(words: list[str], box: Box) -> None:
    box.ssh(*words, "box", status=2)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGKILL])
def test_remote_access_ends_when_fw_is_killed(number: signal.Signals, box: Box, machines: Machines) -> None:
    process, remote, local = box.connect()
    assert local.stat().st_mode & 0o777 == 0o700
    process.send(number)
    assert process.wait() != 0
    eventually(lambda: not local.exists() and not remote.exists(), "both sockets are removed")
    stale = machines.here.fw("run true", env={"FACTORYWAGER_SOCKET": str(remote)}, status=10)
    assert "has ended" in stale.err, stale.err


@pytest.mark.smoke
def test_a_dropped_connection_ends_access(box: Box, machines: Machines) -> None:
    process, remote, local = box.connect()
    children = Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()
    (ssh,) = [pid for pid in children if Path(f"/proc/{pid}/comm").read_text() == "ssh\n"]
    os.kill(int(ssh), signal.SIGKILL)
    assert process.wait() == 128 + signal.SIGKILL
    assert not local.exists()
    machines.here.fw("get API_TOKEN", env={"FACTORYWAGER_SOCKET": str(remote)}, status=10)


def test_project_ssh_selects_and_forwards_only_the_given_profile_on_the_remote_machine(
    box: Box, machines: Machines
) -> None:
    machines.write_manifest((machines.checkout / "factorywager.toml").read_text() + "\n[profiles.staging]\n")
    machines.store("com.example.shop/staging", {"api-token": LOGIN, "db-password": PASSWORD})
    done = box.ssh("--profile", "staging", "box", "fw get API_TOKEN; FACTORYWAGER_PROFILE= fw get API_TOKEN", status=4)
    assert done.text == f"{LOGIN}\n", done.err


@pytest.mark.smoke
def test_project_ssh_forwards_developments_secret_to_a_deployment_only_on_request(box: Box, machines: Machines) -> None:
    here = machines.here.directory
    (here / "factorywager.toml").unlink()
    (here / "package.json").write_text('{"dependencies": {"next": "15"}}')
    (here / ".env").write_text(f"STRIPE_KEY={TOKEN}\nDB_PASSWORD={PASSWORD}\n")
    (here / ".env.local").write_text(f"DB_PASSWORD=my-{PASSWORD}\n")
    (here / ".env.production").write_text(f"STRIPE_KEY={LOGIN}\n")
    machines.here.fw("import --no-input .env .env.local .env.production")
    shutil.copy(here / "factorywager.toml", machines.checkout)

    done = box.ssh("--profile", "production", "box", "fw run -- env")
    assert f"STRIPE_KEY={LOGIN}" in done.text
    assert PASSWORD not in done.text
    shadowed = f"fw://{machines.here.fw('list --json').json()[0]['service']}/{get_shadowed_entry_name('db-password')}"
    assert box.ssh("--profile", "production", "box", f"fw get {shadowed}", status=4).text == ""

    show = "fw get STRIPE_KEY; fw get DB_PASSWORD"
    assert box.ssh("--profile", "default,production", "box", show).text.split() == [LOGIN, f"my-{PASSWORD}"]


def test_protected_values_need_only_one_passphrase_prompt(box: Box, machines: Machines) -> None:
    vault = VaultStore()
    protect(vault, "com.example.shop", "api-token", TOKEN)
    protect(vault, HELPERS_SERVICE, "git:https://git.example", LOGIN)
    vault.close()
    assert box.ssh("box", "echo ran", status=5).out == b""
    words = ["ssh", "-F", str(box.config), "--secret", "git:https://git.example", "box", "fw get API_TOKEN"]
    with subprocess.Popen(
        [*require("script"), "-qec", shlex.join([sys.executable, "-m", "factorywager", *words]), "/dev/null"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        cwd=machines.here.directory,
        env=machines.here.env,
    ) as terminal:
        prompt = b""
        while b"assphrase" not in prompt and (more := os.read(terminal.stdout.fileno(), 4096)):
            prompt += more
        terminal.stdin.write(f"{PASSPHRASE}\n".encode())
        terminal.stdin.flush()
        terminal.wait(60)  # before closing its input: script would type Ctrl-D, which looks like a second pasted line
        rest = terminal.stdout.read()
    assert all(each in prompt for each in (b"API_TOKEN", b"git.example", b"ssh box")), prompt
    assert terminal.returncode == 0, rest
    assert TOKEN.encode() in rest, rest
    assert b"assphrase" not in rest, rest


@pytest.mark.parametrize("words", [("ssh", "box"), ("forward", "sockets")])
def test_forwarding_is_disabled_behind_the_broker(words: tuple[str, ...], machines: Machines) -> None:
    done = machines.here.fw(*words, env={"FACTORYWAGER_BROKER": "http://127.0.0.1:1"}, status=4)
    assert "disabled under" in done.err
