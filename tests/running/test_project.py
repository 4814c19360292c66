"""A project's declarations under `run`: what the command gets, what it may not see, and files that vanish with it."""

import os
import random
import signal
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from harness.behaviours import line
from harness.command_line import CommandLine
from harness.parts import require
from harness.plugin.repeats import often
from harness.process import WAIT_TIMEOUT, eventually, lives

pytestmark = pytest.mark.external

TOKEN, KEY = "made_up_7Qb2aZ93kQ", "made_up_key_\nof_two_lines_4Xd"

_FILE = """
[project]
name = "com.example.shop"
[secrets.API_TOKEN]
[secrets.DB_HOST]
secret = false
default = "localhost"
[secrets.BOOTSTRAP]
deliver = "never"
required = false
[secrets.BY_NAME]
deliver = "get"
required = false
[scopes]
web = ["DB_HOST"]
[commands]
show = { run = ["sh", "-c", 'echo "$DB_HOST,$API_TOKEN,$1"', "sh"], scope = "web" }
hidden = { run = ["printenv", "API_TOKEN"], mask = true }
watched = { run = ["true"], watch = "restart" }
"""
_WITH_KEY = _FILE + '[secrets.TLS_KEY]\nas = { file = "tls.key", mode = "0400" }\n'
_SHOW = ("sh", "-c", 'echo "$API_TOKEN,$DB_HOST,$BOOTSTRAP,$BY_NAME"')


@pytest.fixture
def project(command: CommandLine) -> CommandLine:
    command.git("init -q")
    (command.directory / "factorywager.toml").write_text(_FILE)
    for name, value in (("api-token", TOKEN), ("tls-key", KEY)):
        command.fw("set --service com.example.shop", name, stdin=value)
    return command


def test_run_passes_deliverable_variables_and_removes_inherited_undeliverable_ones(project: CommandLine) -> None:
    outer = {"BOOTSTRAP": "b", "BY_NAME": "n", "DB_HOST": "db.example.com"}
    assert project.fw("run", *_SHOW, env=outer).text == f"{TOKEN},db.example.com,,\n"
    assert project.fw("run", *_SHOW).text == f"{TOKEN},localhost,,\n"


@pytest.mark.parametrize("option", [("--scope", "web"), ("--only", "DB_HOST"), ("--except", "API_TOKEN")])
def test_an_excluded_variable_is_removed_even_if_the_caller_sets_it(
    project: CommandLine, option: tuple[str, str]
) -> None:
    done = project.fw("run", *option, *_SHOW, env={"API_TOKEN": "outer"})
    assert done.out == b",localhost,,\n", done.err


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("run --only BOOTSTRAP true", 'skipped BOOTSTRAP, because the manifest has `deliver = "never"`'),
        ("export --format json --only BY_NAME", 'skipped BY_NAME, because the manifest has `deliver = "get"`'),
        ("run --scope web --only API_TOKEN true", "skipped API_TOKEN, because it is not in the scope web"),
    ],
)
def test_only_option_reports_why_it_skips_a_variable_that_may_not_be_delivered(
    project: CommandLine, line: str, reason: str
) -> None:
    done = project.fw(line)
    assert reason in done.err, done.err


def test_env_file_cannot_set_a_declared_variable(project: CommandLine) -> None:
    (project.directory / ".env").write_text("DB_HOST=other\nBOOTSTRAP=b\nPLAIN=plain\n")
    done = project.fw("run --env-file .env sh -c", 'echo "$DB_HOST,$BOOTSTRAP,$PLAIN"')
    assert done.out == b"localhost,,plain\n"
    assert "ignoring BOOTSTRAP, DB_HOST from --env-file" in done.err


@pytest.mark.parametrize("name", ["TLS_KEY", "TLS_KEY_FILE"])
def test_only_and_except_accept_either_name_of_a_secret_passed_as_a_file(project: CommandLine, name: str) -> None:
    said = _FILE + '[secrets.TLS_KEY]\nas = { file = "tls.key", variable = "TLS_KEY_FILE" }\n'
    (project.directory / "factorywager.toml").write_text(said)
    show = ("sh", "-c", 'echo "$API_TOKEN,$TLS_KEY,$(head -c 5 "$TLS_KEY_FILE")"')
    done = project.fw("run --only", name, *show)
    assert (done.text, done.err) == (f",,{KEY[:5]}\n", "")
    done = project.fw("run --except", name, *show, env={"TLS_KEY_FILE": "/dev/null"})
    assert done.text == f"{TOKEN},,\n", done.err


@pytest.mark.long
def test_run_mask_fails_if_it_cannot_write_the_output(project: CommandLine) -> None:
    for end, status in (("", 1), ("; exit 7", 7)):
        done = project.shell(f"factorywager run --mask sh -c 'echo x{end}' > /dev/full", status=status)
        assert "cannot write to file descriptor 1" in done.err


@pytest.mark.parametrize("option", ["--only", "--except"])
def test_only_and_except_accept_an_optional_variable_without_a_value(project: CommandLine, option: str) -> None:
    with (project.directory / "factorywager.toml").open("a") as file:
        file.write("[secrets.MAYBE]\nrequired = false\n")
    done = project.fw("run", option, "MAYBE", "printenv", "MAYBE", status=1)
    assert done.err == ""


def test_run_starts_nothing_if_a_secret_is_missing(project: CommandLine) -> None:
    project.fw("delete --service com.example.shop api-token --yes")
    done = project.fw("run touch started", status=3)
    assert "API_TOKEN" in done.err
    assert not (project.directory / "started").exists()


def test_a_named_command_runs_once_its_project_is_allowed(project: CommandLine) -> None:
    refused = project.fw("run @show word", status=4)
    assert refused.out == b""
    project.fw("allow")
    assert project.fw("run @show word").out == b"localhost,,word\n"
    assert project.fw("run @hidden").out == b"[masked:API_TOKEN]\n"
    unknown = project.fw("run @nothing", status=2)
    assert "use one of: @show, @hidden" in unknown.err
    assert "hint: did you mean @show?" in project.fw("run @shwo", status=2).err
    project.fw("run @watched")


def test_a_profile_can_demand_a_reason(project: CommandLine) -> None:
    manifest = _FILE.replace(
        "[secrets.API_TOKEN]", '[profiles]\nprod = { inherits = ["default"], reason = "required" }\n[secrets.API_TOKEN]'
    )
    (project.directory / "factorywager.toml").write_text(manifest)
    project.fw("run true")
    for words in (["run", "touch", "started"], ["export", "--secrets"], ["check"]):
        refused = project.fw(words[0], "--profile", "prod", *words[1:], status=2)
        assert refused.out == b"", words
        assert "a reason is required" in refused.err
    assert not (project.directory / "started").exists()
    given = project.fw("run --profile prod --reason", "ticket 7", "printenv", "API_TOKEN")
    assert given.text == f"{TOKEN}\n"
    project.fw("run --profile prod true", env={"FACTORYWAGER_REASON": " "}, status=2)
    project.fw("run --profile prod true", env={"FACTORYWAGER_REASON": "deploy"})


def test_scope_profile_and_named_commands_fail_without_a_project(command: CommandLine) -> None:
    for words in (["--scope", "web", "true"], ["--profile", "dev", "true"], ["@web"]):
        command.fw("run", *words, status=3)


# --- values as files ------------------------------------------------------------------------


@pytest.fixture
def with_key(project: CommandLine) -> CommandLine:
    (project.directory / "factorywager.toml").write_text(_WITH_KEY)
    return project


@pytest.mark.parametrize("where", ["memory", "folder"])
def test_run_delivers_a_file_secret_with_mode_400_and_deletes_it_afterwards(with_key: CommandLine, where: str) -> None:
    script = 'cat "$TLS_KEY"; echo; stat -L -c %a "$TLS_KEY"; echo "$TLS_KEY"; echo "$TLS_KEY" >&2; exit 5'
    done = with_key.fw("run --files", where, "sh", "-c", script, status=5)
    key, _, rest = done.text.partition("\n400\n")
    assert key == KEY
    assert not os.path.exists(rest.strip())
    assert (rest.strip().rpartition("/")[2] == "tls.key") == (where == "folder")


def test_a_memory_file_cannot_be_modified(with_key: CommandLine) -> None:
    code = "import os; os.chmod(os.environ['TLS_KEY'], 0o600); os.open(os.environ['TLS_KEY'], os.O_RDWR)"
    done = with_key.fw("run --files=memory", sys.executable, "-c", code, status=(0, 1))  # opening alone may succeed
    reading = with_key.fw(
        "run --files=memory", sys.executable, "-c", "import os; os.truncate(os.environ['TLS_KEY'], 0)", status=1
    )
    assert "PermissionError" in done.err + reading.err


@pytest.mark.parametrize("where", ["memory", "folder"])
def test_ssh_keygen_reads_a_delivered_key_file_that_was_stored_without_its_final_newline(
    with_key: CommandLine, where: str
) -> None:
    """A prompt and a shell take the end of the last line away, and OpenSSH reads no key without it."""
    (keygen,) = require("ssh-keygen")
    file = with_key.directory / "id"
    subprocess.run([keygen, "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", file], check=True, timeout=60)
    key = file.read_bytes().removesuffix(b"\n")
    with_key.fw("set --service com.example.shop tls-key --yes", stdin=key)
    shown = with_key.fw("run --files", where, "sh", "-c", 'ssh-keygen -y -f "$TLS_KEY"')
    assert shown.out.split() == file.with_suffix(".pub").read_bytes().split(), shown.err


def _started(project: CommandLine, *options: str) -> tuple[subprocess.Popen[bytes], int, str]:
    code = "import os, signal; print(os.getpid(), os.environ['TLS_KEY'], flush=True); signal.pause()"
    process = subprocess.Popen(
        [sys.executable, "-m", "factorywager", "run", *options, sys.executable, "-c", code],
        env=project.env, cwd=project.directory, stdout=subprocess.PIPE, stdin=subprocess.DEVNULL,
    )  # fmt: skip
    pid, path = line(process).decode().split()
    return process, int(pid), path


@pytest.mark.parametrize("options", [["--files", "memory"], [], ["--files", "folder", "--mask"]])
def test_files_vanish_when_run_is_killed(with_key: CommandLine, options: list[str]) -> None:
    process, pid, path = _started(with_key, *options)
    assert os.path.exists(path)
    process.kill()
    process.communicate(timeout=WAIT_TIMEOUT)
    eventually(lambda: not lives(pid), "the command is killed with run")
    eventually(lambda: not os.path.exists(path) and not os.path.exists(os.path.dirname(path)), "its file is gone")


def test_node_can_resolve_the_path_of_a_file(with_key: CommandLine) -> None:
    """As google-auth-library does."""
    code = "fs.readFileSync(fs.realpathSync(process.env.TLS_KEY), 'utf8')"
    assert with_key.fw("run", *require("node"), "-p", code).text.strip() == KEY


@pytest.mark.parametrize("mount", ["ro", "size=4k"], ids=["read-only", "full"])
def test_run_passes_a_file_secret_as_a_proc_path_if_dev_shm_is_full_or_read_only(
    with_key: CommandLine, mount: str
) -> None:
    script = f"mount -t tmpfs -o {mount} t /dev/shm || exit; echo >/dev/shm/x; $0 -m factorywager run printenv TLS_KEY"
    argv = [*require("unshare"), "-rm", "sh", "-c", script, sys.executable]
    env = with_key.env | {"XDG_RUNTIME_DIR": ""}
    assert subprocess.check_output(argv, env=env, cwd=with_key.directory, timeout=60).startswith(b"/proc/")


def test_the_next_run_removes_only_abandoned_files(with_key: CommandLine) -> None:
    with TemporaryDirectory(dir="/dev/shm") as runtime:
        with_key.env["XDG_RUNTIME_DIR"] = runtime
        unlocked = Path(runtime, "fw-run-0123456789/key")  # as 1.7 makes it
        unlocked.parent.mkdir()
        unlocked.touch()
        starting = Path(runtime, "fw-run-012345678")
        starting.mkdir()
        process, _, path = _started(with_key)
        try:
            with_key.fw("run test -f", path)
            process.send_signal(signal.SIGSTOP)
            os.waitpid(process.pid, os.WUNTRACED)
            for child in Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split():
                os.kill(int(child), signal.SIGKILL)
        finally:
            process.kill()
            process.communicate(timeout=WAIT_TIMEOUT)
        assert os.path.exists(path)
        eventually(lambda: with_key.fw("run test -f", path, status=(0, 1)).status == 1, "the file is gone")
        assert unlocked.exists()
        assert starting.exists()


def _traces() -> list[str]:
    """Where the values are: on file systems in memory, and in argument lists."""
    found = []
    for base in (Path("/dev/shm"), Path(os.environ["XDG_RUNTIME_DIR"])):
        names = (name for _, below, files in os.walk(base) for name in (*below, *files))  # which may vanish meanwhile
        found += [name for name in names if name.startswith("fw-run-")]
    for each in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            text = each.read_bytes()
        except OSError:
            continue
        if TOKEN.encode() in text or KEY.encode() in text:
            found.append(str(each))
    return found


def _killed_at_random(project: CommandLine, count: int) -> None:
    for _ in range(count):
        options = random.choice((["--files", "folder"], ["--files", "memory"], ["--files", "folder", "--mask"]))
        process = subprocess.Popen(
            [sys.executable, "-m", "factorywager", "run", *options, "cat", "/dev/zero"],
            env=project.env, cwd=project.directory, stdout=subprocess.DEVNULL, stdin=subprocess.DEVNULL,
        )  # fmt: skip
        try:
            process.wait(random.uniform(0.02, 0.5))
        except subprocess.TimeoutExpired:
            process.send_signal(signal.SIGKILL)
        process.wait(WAIT_TIMEOUT)
        eventually(lambda: not _traces(), "no trace of a value is left")
    for path in project.directory.rglob("*"):
        if path.is_file():
            assert TOKEN.encode() not in path.read_bytes()
            assert KEY.encode() not in path.read_bytes()


@pytest.mark.long
def test_run_killed_at_a_random_moment_leaves_no_secret_file(with_key: CommandLine) -> None:
    _killed_at_random(with_key, 10)


@pytest.mark.long
def test_run_killed_at_many_random_moments_leaves_no_secret_file(with_key: CommandLine) -> None:
    _killed_at_random(with_key, often(500))


def test_run_without_a_project_warns_of_unresolved_references_in_dotenv(command: CommandLine) -> None:
    """Without a manifest, ``.env`` is read only if the user asks for it: it may be another person's."""
    (command.directory / ".env").write_text("TOKEN=fw://com.factorywager.cli/token\nLEVEL=debug\n")
    said = "the references in .env were not resolved"
    assert said in command.fw("run true").err
    assert said not in command.fw("run true", env={"TOKEN": "set"}).err
    (command.directory / ".env").write_text("LEVEL=debug\n")
    assert said not in command.fw("run true").err
