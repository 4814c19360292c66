"""`fw project forward`, and what the other side can read. Bubblewrap stands in for Docker."""

import json
import shutil
import signal
import socket
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from unittest.mock import patch

import pytest

from addons.forwarding.conftest import LOGIN, MANIFEST, PASSWORD, TOKEN, Machines
from factorywager.blocking import Secrets
from factorywager.cli.main import run_command_line
from factorywager.cli.output import Output
from factorywager.errors import AccessDeniedError, CorruptError, DeadlineError, UnavailableError
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.stores.forwarded.protocol import MAX_REQUEST
from factorywager.system.sockets import dial_unix
from harness import team
from harness.command_line import CommandLine
from harness.parts import require
from harness.process import eventually

pytestmark = pytest.mark.external

Serve = Callable[..., CommandLine]


@pytest.fixture
def path() -> Iterator[Path]:
    """A socket's path; those below pytest's directories can be too long."""
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        yield Path(directory, "mount", "socket")


@pytest.fixture
def serve(machines: Machines, path: Path) -> Serve:
    """Start `fw project forward` with these options, and return the command line of the other side."""

    def start(*options: str) -> CommandLine:
        machines.start("forward", *options, str(path.parent), "sh", "-c", "echo ready; exec cat").wait_for_line("ready")
        there = CommandLine(machines.checkout)
        there.env = {name: value for name, value in there.env.items() if not name.startswith(("XDG_", "FACTORYWAGER_"))}
        there.env |= {**machines.variables, "FACTORYWAGER_SOCKET": str(path)}
        return there

    return start


def test_a_container_reads_through_the_mounted_directory(machines: Machines, path: Path) -> None:
    container = [*require("bwrap"), "--unshare-all", "--ro-bind", "/", "/", "--dev", "/dev"]
    container += ["--tmpfs", machines.here.env["HOME"], "--tmpfs", "/run", "--ro-bind", str(path.parent), "/run/fw"]
    container += ["--chdir", str(machines.checkout), "--setenv", "FACTORYWAGER_SOCKET", "/run/fw/socket"]
    inside = [sys.executable, "-m", "factorywager", "run", "sh", "-c", "echo $API_TOKEN; exit 9"]
    done = machines.here.fw("forward", str(path.parent), *container, *inside, status=9)
    assert done.text == f"{TOKEN}\n", done.err
    assert list(path.parent.iterdir()) == []


def test_forward_without_a_command_runs_until_ctrl_c(machines: Machines, path: Path) -> None:
    path.parent.mkdir(0o700)
    with socket.socket(socket.AF_UNIX) as stale:
        stale.bind(str(path))
    process = machines.start("forward", str(path.parent))
    eventually(lambda: "Ctrl-C" in "".join(process.errors), "it serves", within=60)
    machines.here.fw("forward", str(path.parent), "true", status=12)
    assert machines.here.fw("get API_TOKEN", env={"FACTORYWAGER_SOCKET": str(path)}).out == f"{TOKEN}\n".encode()
    process.send(signal.SIGINT)
    assert process.wait() == 0
    assert path.exists() is False


def test_forward_reports_invalid_arguments_before_running_the_command(machines: Machines, path: Path) -> None:
    for options, status in ((("--only", "NOPE"), 2), (("--secret", "nope"), 3), (("--json",), 2)):
        machines.here.fw("forward", *options, str(path.parent), "echo", "ran", status=status)
    machines.here.fw("forward", str(path.parent), "no-such-command", status=127)
    path.parent.chmod(0o755)
    machines.here.fw("forward", str(path.parent), "true", status=4)


@pytest.mark.long
@pytest.mark.smoke
def test_only_the_selected_secrets_are_forwarded(machines: Machines, serve: Serve) -> None:
    machines.store("com.factorywager.cli", {"shared": LOGIN, "private": PASSWORD})
    there = serve("--only", "API_TOKEN", "--secret", "shared")
    assert there.fw("run --only API_TOKEN printenv API_TOKEN").text == f"{TOKEN}\n"
    assert there.fw("get shared").text == f"{LOGIN}\n"
    for words in (("run", "true"), ("get", "DB_PASSWORD"), ("get", "private"), ("get", "fw://com.example.other/x")):
        done = there.fw(*words, status=4)
        assert done.out == b"", done.err
        assert "not forwarded" in done.err, done.err
    listed = there.fw("list --all --show").text
    assert TOKEN in listed
    assert LOGIN in listed
    assert PASSWORD not in listed


@pytest.mark.long
def test_write_commands_on_the_remote_machine_fail_as_read_only_and_save_no_secret(
    machines: Machines, serve: Serve
) -> None:
    there = serve()
    there.env["FACTORYWAGER_OFFLINE"] = "8h"
    (machines.checkout / "more.env").write_text("OTHER_TOKEN=madeUpZ9y8X7w6V5u4T3s2R1\n")
    writes = [("set", "API_TOKEN"), ("delete", "API_TOKEN", "--yes"), ("rename", "API_TOKEN", "other")]
    for words in (
        *writes,
        ("migrate", "more.env", "--all"),
        ("import", "more.env", "--yes"),
        ("purge", "API_TOKEN", "--yes"),
    ):
        done = there.fw(*words, stdin="made-up-value", status=4)
        assert "read-only" in done.err, (words, done.err)
    there.fw("run true")
    there.fw("doctor")
    assert machines.list_leaks() == []


def test_values_from_every_kind_of_source_are_forwarded(machines: Machines, serve: Serve) -> None:
    machines.write_manifest(
        MANIFEST
        + """
        SHARED = { from = "fw://com.factorywager.cli/shared" }
        LINKED = {}
        PART = { name = "document", field = "/a" }
        INNER = { deliver = "never" }
        URL = { compose = "db://${INNER}@host" }
        FETCHED = { chain = ["tool"] }

        [sources.tool]
        kind = "command"
        command = ["cat", "only-here"]
        """
    )
    (machines.here.directory / "only-here").write_text("fetched")
    machines.store("com.factorywager.cli", {"shared": LOGIN})
    link, document = "fw://com.factorywager.cli/shared", '{"a": "part", "b": "rest"}'
    machines.store("com.example.shop", {"linked": link, "document": document, "inner": "inner"})
    machines.here.fw("allow")
    there = serve()
    done = there.fw("run printenv SHARED LINKED PART URL FETCHED")
    assert done.text.split() == [LOGIN, LOGIN, "part", "db://inner@host", "fetched"], done.err
    assert there.fw("get LINKED").text == f"{LOGIN}\n"
    for name in ("inner", "document"):
        there.fw("get", f"fw://com.example.shop/{name}", status=4)


@pytest.mark.long
def test_imported_project_works_in_a_remote_folder_with_another_name(machines: Machines, serve: Serve) -> None:
    here = machines.here.directory
    (here / "factorywager.toml").unlink()
    (here / ".env").write_text(f"PORT=3000\nSTRIPE_SECRET_KEY={TOKEN}\n")
    machines.here.fw("import --no-input")
    shutil.copy(here / "factorywager.toml", machines.checkout)
    there = serve()
    assert there.fw("run printenv STRIPE_SECRET_KEY").text == f"{TOKEN}\n"
    shutil.copy(here / ".env", machines.checkout)
    assert there.fw("run printenv STRIPE_SECRET_KEY PORT").text == f"{TOKEN}\n3000\n"
    assert there.fw("get STRIPE_SECRET_KEY").text == f"{TOKEN}\n"


@pytest.mark.long
def test_remote_machine_reads_a_forwarded_team_secret_without_a_team_key(machines: Machines, serve: Serve) -> None:
    machines.write_manifest(MANIFEST + 'OURS = { chain = ["team"] }\n[sources.team]\nkind = "team"\n')
    team.begin(machines.here)
    machines.here.fw("set --store team OURS", stdin=LOGIN)
    shutil.copy(machines.here.directory / "factorywager.team", machines.checkout)
    there = serve()
    assert [there.fw(*words, "OURS").text for words in (("get",), ("run", "printenv"))] == [f"{LOGIN}\n"] * 2
    assert machines.list_leaks() == []


@pytest.mark.long
def test_fw_setup_prepares_a_fresh_remote_clone_from_forwarded_secrets(machines: Machines, serve: Serve) -> None:
    here = machines.here.directory
    (here / "factorywager.toml").unlink()
    (here / ".env").write_text(f"STRIPE_KEY={TOKEN}\nPORT=80\n")
    machines.here.fw("import")
    shutil.copy(here / "factorywager.toml", machines.checkout)
    (machines.checkout / ".env.example").write_text("STRIPE_KEY=changeme\nPORT=80\n")
    there = serve()
    there.fw("setup")
    assert there.fw("run printenv STRIPE_KEY PORT").text.split() == [TOKEN, "80"]
    with (machines.checkout / "factorywager.toml").open("a") as manifest:
        manifest.write("\n[secrets.MAIL_TOKEN]\n")
    assert "on the machine that forwards them" in there.fw("setup").err
    assert "MAIL_TOKEN" not in (machines.checkout / ".env").read_text()  # an empty line would hide the value later
    there.fw("setup MAIL_TOKEN", stdin=LOGIN, status=3)
    assert machines.list_leaks() == []


def import_mode_files(machines: Machines) -> None:
    here = machines.here.directory
    (here / "factorywager.toml").unlink()
    (here / "package.json").write_text('{"dependencies": {"next": "15"}}')
    (here / ".env.local").write_text(f"STRIPE_KEY={TOKEN}\n")
    (here / ".env.production").write_text(f"STRIPE_KEY={LOGIN}\n")
    machines.here.fw("import --no-input .env.local .env.production")
    shutil.copy(here / "factorywager.toml", machines.checkout)


@pytest.mark.long
def test_only_the_selected_profile_is_forwarded(machines: Machines, serve: Serve, path: Path) -> None:
    import_mode_files(machines)
    said = machines.here.fw("forward", str(path.parent), "true").err
    assert said.splitlines() == ["Forwarding STRIPE_KEY.", "Not forwarded: STRIPE_KEY (profile production)."]
    there = serve()
    done = there.fw("get STRIPE_KEY", env={"FACTORYWAGER_PROFILE": "production"}, status=4)
    assert done.out == b"", done.err
    assert LOGIN not in there.fw("list --all --show").text
    assert there.fw("run printenv STRIPE_KEY").text == f"{TOKEN}\n"
    shutil.copytree(machines.here.directory, machines.checkout, dirs_exist_ok=True)  # as in a bind mount
    done = there.fw("run env")
    assert TOKEN.encode() in done.out, done.err
    assert LOGIN.encode() not in done.out, done.err
    assert "fw setup" not in done.err
    done = there.fw("run --profile production true", status=4)
    assert "not forwarded" in done.err, done.err


@pytest.mark.long
def test_forward_with_profile_option_serves_secrets_imported_from_dotenv_production(
    machines: Machines, serve: Serve
) -> None:
    import_mode_files(machines)
    there = serve("--profile", "production")
    assert there.fw("run --profile production printenv STRIPE_KEY").text == f"{LOGIN}\n"


@pytest.mark.long
def test_the_members_of_a_monorepo_are_forwarded(machines: Machines, serve: Serve) -> None:
    here = machines.here.directory
    (here / "factorywager.toml").unlink()
    (here / "package.json").write_text('{"workspaces": ["apps/*"]}')
    for app, value in (("web", TOKEN), ("api", LOGIN)):
        (here / "apps" / app).mkdir(parents=True)
        (here / "apps" / app / "package.json").write_text('{"dependencies": {"next": "15"}}')
        (here / "apps" / app / ".env").write_text(f"API_TOKEN={value}\n")
    machines.here.shell("git init -q && fw import --no-input apps/*/.env")
    shutil.copytree(here, machines.checkout, dirs_exist_ok=True)
    there = serve()
    done = there.fw("run env")
    assert TOKEN.encode() in done.out, done.err
    assert LOGIN.encode() in done.out, done.err
    there.directory /= "apps/api"
    assert there.fw("get API_TOKEN").text == f"{LOGIN}\n"


@pytest.mark.long
def test_get_works_through_two_hops(serve: Serve, path: Path) -> None:
    second = path.parent.with_name("second")
    inner = f"FACTORYWAGER_SOCKET={second}/socket; fw get API_TOKEN; fw get fw://com.example.shop/db-password"
    done = serve().fw("forward", str(second), "sh", "-c", inner)
    assert done.text.split() == [TOKEN, PASSWORD], done.err


@pytest.mark.long
def test_scan_list_and_status_work_remotely_and_the_git_hook_blocks_a_forwarded_secret(
    machines: Machines, serve: Serve
) -> None:
    machines.write_manifest(MANIFEST + 'OURS = { chain = ["team"] }\n[sources.team]\nkind = "team"\n')
    team.begin(machines.here)
    machines.here.fw("set --store team OURS", stdin=LOGIN)
    shutil.copy(machines.here.directory / "factorywager.team", machines.checkout)
    there = serve()
    commit = "git add -A && git -c user.name=n -c user.email=e commit -qm message"
    there.shell(f"git init -q && fw scan --install-hook && {commit}")
    for words in (("scan", "."), ("prove", "."), ("list",), ("status",)):
        there.fw(*words)
    assert machines.list_leaks() == []
    for name in ("API_TOKEN", "OURS"):
        done = there.shell(f"fw get {name} > leak.txt; {commit}", status=1)
        assert name in done.err, done.err
    done = there.shell(f"fw get API_TOKEN >> leak.txt; {commit} --no-verify; fw scan .", status=20)
    assert done.err.count("replace it on the machine that forwards it") == 2, done.err


@pytest.mark.long
def test_remote_machine_can_store_its_own_git_logins_and_audit_keys_while_forwarding(
    machines: Machines, serve: Serve
) -> None:
    machines.store(HELPERS_SERVICE, {"git:https://u@laptop.example": LOGIN})
    there = serve("--secret", "git:https://laptop.example")
    (machines.home / ".git-credentials").write_text("https://u:madeUpServerLogin7@server.example\n")
    script = """
        set -e; git config --global credential.helper store; fw integrate git >&2
        for host in server laptop; do
            login=$(printf 'protocol=https\\nhost=%s.example\\n' $host | git credential fill)
            echo "$login" | grep password; echo "$login" | git credential approve
        done
        fw get API_TOKEN > leak.txt; echo madeUpServerLogin7 > own.txt
        fw scan . --write-baseline ../baseline.json >&2; fw audit prove . --json > ../report.json || true
        fw audit prove --verify ../report.json; fw integrate git --undo >&2
    """
    done = there.shell(script)
    assert done.text.split() == ["password=madeUpServerLogin7", f"password={LOGIN}"], done
    assert "read-only" not in done.err
    assert len(json.loads((machines.home / "baseline.json").read_text())["found"]) == 2


def test_export_fetches_all_forwarded_secrets_over_one_connection(
    machines: Machines, serve: Serve, path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    serve()
    monkeypatch.setenv("FACTORYWAGER_SOCKET", str(path))
    monkeypatch.chdir(machines.checkout)
    with patch("factorywager.stores.forwarded.store.dial_unix", wraps=dial_unix) as dial:
        assert run_command_line(["export"], Output(), False) == 0
    assert dial.call_count == 1


def test_reads_and_refusals_are_audited_locally(machines: Machines, serve: Serve) -> None:
    def read_log() -> list[str]:
        return [line for line in machines.here.fw("audit export ecs").text.splitlines() if "forward" in line]

    machines.here.fw("audit on")
    there = serve()
    before = len(read_log())
    there.fw("run true")
    there.fw("get fw://com.example.other/x", status=4)
    read, refused = read_log()[before:]
    assert "api-token" in read
    assert "com.example.other" in refused
    assert "ACCESS_DENIED" in refused


def test_bad_clients_neither_crash_nor_block_the_server(serve: Serve, path: Path) -> None:
    def connect() -> socket.socket:
        connection = stack.enter_context(socket.socket(socket.AF_UNIX))
        connection.settimeout(20)
        connection.connect(str(path))
        return connection

    there = serve()
    get = b'{"version": 1, "op": "get", "service": %b, "names": %b}'
    bad = [b"", b"\xff", b"[]", b"[" * 100_000, b'{"version": 2}', b'{"version": 1, "op": "set"}', b"x" * MAX_REQUEST]
    with ExitStack() as stack:
        for _ in range(200):
            connect()
        connect().sendall(b'{"version"')
        for request in (*bad, get % (b"1", b"[]"), get % (b'"s"', b"[[]]"), get % (b'"s"', b"null")):
            connection = connect()
            connection.sendall(request + b"\n" * (len(request) < MAX_REQUEST))
            assert "error" in json.loads(connection.recv(4096)), request[:50]
        connect().sendall(get % (b'"\\ud800"', b'["", "\\u0000"]') + b"\n")
        assert there.fw("get API_TOKEN").text == f"{TOKEN}\n"


def test_library_distinguishes_missing_secrets_from_ones_not_forwarded(
    serve: Serve, path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    serve("--except", "DB_PASSWORD")
    monkeypatch.setenv("FACTORYWAGER_SOCKET", str(path))
    with Secrets() as secrets:
        assert secrets.get("com.example.shop", "optional") is None
        assert [info.name for info in secrets.list()] == ["api-token"]
        with pytest.raises(AccessDeniedError, match="not forwarded"):
            secrets.get("com.example.shop", "db-password")


def test_get_raises_if_the_forwarding_socket_is_stale_or_never_responds(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path.parent.mkdir()
    monkeypatch.setenv("FACTORYWAGER_SOCKET", str(path))
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(path))
        with Secrets(timeout=60) as secrets, pytest.raises(UnavailableError, match="has ended"):
            secrets.get("com.example.shop", "api-token")
        listener.listen()
        with Secrets(timeout=0.05) as secrets, pytest.raises(DeadlineError):
            secrets.get("com.example.shop", "api-token")


@pytest.mark.parametrize(
    ("response", "error", "text"),
    [
        (b'{"version": 2}\n', UnavailableError, "another version"),
        (b'{"version": 1, "values": {"x": 1}}\n', CorruptError, "invalid response"),
        (b'{"version": 1, "val', UnavailableError, "has ended"),
    ],
)
def test_get_raises_on_an_invalid_socket_response(
    response: bytes, error: type[Exception], text: str, path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def respond() -> None:
        with listener.accept()[0] as connection:
            connection.recv(4096)
            connection.sendall(response)

    path.parent.mkdir()
    monkeypatch.setenv("FACTORYWAGER_SOCKET", str(path))
    with socket.create_server(str(path), family=socket.AF_UNIX) as listener, Secrets() as secrets:
        threading.Thread(target=respond, daemon=True).start()
        with pytest.raises(error, match=text):
            secrets.get("com.example.shop", "x")


def test_nothing_is_forwarded_from_an_untrusted_project(machines: Machines, path: Path) -> None:
    machines.write_manifest(MANIFEST + 'SHARED = { from = "fw://com.example.other/shared" }\n')
    machines.store("com.example.other", {"shared": LOGIN})
    done = machines.here.fw("forward", str(path.parent), "echo", "started", status=AccessDeniedError.exit_status)
    assert done.out == b"", done.err
    assert path.exists() is False, done.err


def test_forward_with_a_scope_withholds_the_other_secrets(machines: Machines, serve: Serve) -> None:
    machines.write_manifest(f'{MANIFEST}[scopes]\nweb = ["API_TOKEN"]\n')
    there = serve("--scope", "web")
    assert there.fw("get API_TOKEN").text == f"{TOKEN}\n"
    assert "not forwarded" in there.fw("get DB_PASSWORD", status=4).err
