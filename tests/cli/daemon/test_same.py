"""The daemon gives the same status, output, errors, files and audit records as the plain program."""

import json
import re
import subprocess

import pytest

from harness.terminal import Terminal

from .conftest import Ready

pytestmark = pytest.mark.external

SERVICE = "com.example.shop"
MANIFEST = f"""
[project]
name = "{SERVICE}"
[secrets.API_TOKEN]
deliver = "shell"
[secrets.DB_HOST]
deliver = "shell"
secret = false
default = "localhost"
"""
_ASKED = '[secrets.ASKED]\nchain = ["prompt"]\nrequired = false\n'
GIT = b"protocol=https\nhost=example.com\nusername=alice\n\n"


@pytest.fixture(scope="module")
def shop(ready: Ready) -> Ready:
    """A project whose values are in the store, and credentials of tools."""
    (ready.directory / "factorywager.toml").write_text(MANIFEST)
    ready.plain.fw("allow")
    ready.plain.fw("set --service", SERVICE, "api-token", stdin="made-up-token")
    ready.plain.fw("helper git store", stdin=GIT.strip() + b"\npassword=made-up-password\n\n")
    login = {"ServerURL": "https://example.com", "Username": "alice", "Secret": "made-up-login"}
    ready.plain.fw("helper docker store", stdin=json.dumps(login).encode())
    return ready


SERVED = {
    "get": ("get", "api-token"),
    "get a variable": ("get", "API_TOKEN"),
    "get without a newline": ("get", "-n", "api-token"),
    "get as json": ("get", "--json", "fw://com.example.shop/api-token"),
    "run": ("run", "env", "-u", "FACTORYWAGER_READY"),
    "run a script": ("run", "--only", "DB_HOST", "sh", "-c", 'echo "$API_TOKEN,$DB_HOST,$0"; exit 3'),
    "hook": ("hook", "bash", "--update"),
    "list as json": ("list", "--json"),
}


def _files(ready: Ready) -> dict[str, tuple[int, int]]:
    found = {}
    for path in ready.home.rglob("*"):
        status = path.lstat()
        found[str(path.relative_to(ready.home))] = (status.st_mode, status.st_size)
    return found


@pytest.mark.parametrize("case", SERVED)
def test_command_result_is_the_same_with_and_without_the_daemon(shop: Ready, case: str) -> None:
    words = SERVED[case]
    plain = shop.plain.fw(*words, status=3 if case == "run a script" else 0)
    before = _files(shop)
    assert shop.served.fw(*words, status=plain.status) == plain
    assert _files(shop) == before
    assert plain.out


@pytest.mark.parametrize(("tool", "question"), [("git", GIT), ("docker", b"https://example.com")])
def test_credential_helper_output_is_the_same_with_and_without_the_daemon(
    shop: Ready, tool: str, question: bytes
) -> None:
    plain = shop.plain.fw("helper", tool, "get", stdin=question)
    assert b"made-up" in plain.out
    assert shop.served.fw("helper", tool, "get", stdin=question) == plain
    assert shop.served.run_program(f"{tool}-credential-factorywager", "get", stdin=question) == plain
    (shop.directory / "question").write_bytes(question)
    line = f"fw helper {tool} get < question"
    assert shop.served.run_program("sh", "-c", line) == plain
    assert shop.plain.run_program(f"{tool}-credential-factorywager", "get", stdin=question) == plain


def test_get_of_a_mistyped_name_gives_the_same_suggestion_with_and_without_the_daemon(shop: Ready) -> None:
    plain = shop.plain.fw("get API_TOKN", status=3)
    assert "did you mean API_TOKEN?" in plain.err
    assert shop.refused.fw("get API_TOKN", status=3) == plain


def test_get_writes_exactly_one_audit_record_while_the_daemon_is_running(fresh: Ready) -> None:
    """The plain program writes the record, which names its process."""
    fresh.plain.fw("audit on")
    fresh.start()
    before = fresh.plain.fw("audit show --json").json()[-1]["number"]
    assert fresh.refused.fw("get token").out == b"made-up-value\n"
    records = fresh.plain.fw("audit show --json").json()
    assert [each["command"] for each in records if each["number"] > before].count("get") == 1


@pytest.mark.parametrize("line", ["run tty", "run stty size", "get api-token"])
def test_daemon_gives_the_same_status_and_line_count_at_a_terminal(shop: Ready, line: str) -> None:
    screens = []
    for variables in ({"FACTORYWAGER_READY": "0"}, {}):
        calls = shop.plain_calls
        terminal = Terminal(
            [str(shop.programs / "fw"), *line.split()],
            env={**shop.env, **variables},
            directory=shop.directory,
            size=(80, 24),
        )
        screens.append((terminal.end(), terminal.screen.replace("pts", "")))
    assert shop.plain_calls == calls
    assert screens[0][0] == screens[1][0] == 0
    assert len(screens[0][1].splitlines()) == len(screens[1][1].splitlines()) == 1


def test_list_is_served_with_the_same_table_at_a_narrow_terminal(shop: Ready) -> None:
    screens = []
    for route in ("0", "1"):
        calls = shop.plain_calls
        env = {**shop.env, "TERM": "xterm", "FACTORYWAGER_READY": route}
        terminal = Terminal([str(shop.programs / "fw"), "list"], env=env, directory=shop.directory, size=(40, 24))
        assert terminal.end() == 0
        screens.append(re.sub(r"(?<= )\d+[sm]\b", "AGE", terminal.screen))  # the ages grow meanwhile
    assert shop.plain_calls == calls
    assert screens[0] == screens[1]
    assert "API_TOKEN" in screens[0]


@pytest.mark.long
def test_run_prompts_for_a_value_while_the_daemon_is_running(fresh: Ready) -> None:
    (fresh.directory / "factorywager.toml").write_text(
        f'{MANIFEST}[secrets.ASKED]\nchain = ["prompt"]\nrequired = false\n'
    )
    fresh.plain.fw("set --service", SERVICE, "api-token", stdin="made-up-token")
    fresh.start()
    terminal = Terminal([str(fresh.programs / "fw"), "run", "env"], env=fresh.env, directory=fresh.directory)
    terminal.expect("ASKED")
    terminal.type("made-up-answer\n")
    terminal.expect("ASKED=made-up-answer")
    assert terminal.end() == 0


LINES = [
    "fw get api-token | head -c 3",
    "fw get api-token > /dev/full",
    "fw get api-token >&-",
    "fw get api-token 2>&-; fw get missing 2>&-",
    "fw get api-token <&-",
    "fw get get",
    "fw get -- -x",
    "fw get fw://com.example.shop/api-token?field=/x",
    "fw --store vault get api-token",
    "fw get api-token --store memory",
    "fw get api-token --timeout 0",
    "fw get api-token --store nothing",
    "FACTORYWAGER_INTERACTIVE=perhaps fw get api-token",
    "printf 'one\\ntwo\\n' | while read -r line; do fw get api-token; echo $line; done",
    "echo input | fw run cat",
    "fw run ls /proc/self/fd",
    "fw run sh -c 'kill -TERM $$'",
    "fw run grep -E 'Sig(Blk|Ign|Cgt)|NoNewPrivs|Umask' /proc/self/status",
    "(trap '' INT PIPE; fw run grep -E 'Sig(Blk|Ign|Cgt)' /proc/self/status)",
    "fw run missing-program",
    "fw run ./factorywager.toml",
    "fw run -- sh -c 'echo \"$0:$#:$1\"' '' ''",
    "fw run --no-inherit env",
    "fw run --only DB_HOST --env-file /dev/null env | sort | head -3",
    "A=1 B= fw run sh -c 'echo \"$A,${B-unset}\"'",
    'env -i PATH="$PATH" HOME="$HOME" FACTORYWAGER_STORE=vault fw get api-token',
    "mkdir gone && cd gone && rmdir ../gone && fw get api-token",
    "mkdir -p below && cd below && fw get api-token && fw run pwd",
    "X=$(printf '\\377') fw run sh -c 'printf %s \"$X\" | od -c'",
    "fw run printf %s \"$(printf '\\377')\" | od -c",
    "mkfifo values; echo A=1 > values & fw run --env-file values sh -c 'echo $A'; rm values",
    "echo A=1 > values; for each in /dev/stdin /dev/fd/3 -; do fw run --env-file $each env 3< values < values; done",
    "fw hook bash; fw hook fish --update | wc -l",
    "printf 'protocol=https\\nhost=none.example\\n\\n' | fw helper git get",
    "printf 'nonsense' | fw helper git get; fw helper git get < /dev/null; fw helper what get",
    "printf 'protocol=https\\nhost=example.com\\nusername=alice\\n\\n' > question; fw helper git get < question",
    "fw helper git get 0> written; fw helper docker get < /dev/null",
    "fw run sh -c 'grep -c factorywager:vault /proc/keys; fw get api-token'",
]


@pytest.mark.long
@pytest.mark.parametrize("line", LINES)
def test_shell_command_result_is_the_same_with_and_without_the_daemon(shop: Ready, line: str) -> None:
    done = []
    for variables in ({"FACTORYWAGER_READY": "0"}, {"FACTORYWAGER_READY": "1"}):
        run = subprocess.run(
            ["sh", "-c", line], env={**shop.env, **variables}, cwd=shop.directory, capture_output=True, timeout=60
        )
        out = run.stdout.replace(b"FACTORYWAGER_READY=0", b"FACTORYWAGER_READY=1")
        done.append((run.returncode, out, run.stderr))
    assert done[0] == done[1]


@pytest.mark.long
def test_daemon_does_not_expose_an_unlocked_vault_outside_the_session_that_unlocked_it(fresh: Ready) -> None:
    """The vault's key is in the session's keyring, which `run` does not pass on to its command."""
    passphrase = fresh.home / "passphrase"
    passphrase.write_text("made-up passphrase\n")
    passphrase.chmod(0o600)
    env = {"FACTORYWAGER_HOME": str(fresh.home / "locked"), "FACTORYWAGER_VAULT_MODE": "passphrase"}
    knowing = {**env, "FACTORYWAGER_VAULT_PASSPHRASE_FILE": str(passphrase)}
    fresh.plain.fw("set token", stdin="made-up-value", env=knowing)
    fresh.start()
    fresh.served.fw("get token")  # or it would give way to the inner `fw`, which has Python's LC_CTYPE
    locked = fresh.plain.fw("get token", env=env, status=5)
    assert fresh.refused.fw("get token", env=env, status=5) == locked
    fresh.plain.fw("vault unlock", env=knowing)
    assert fresh.refused.fw("get token", env=env).out == b"made-up-value\n"
    inner = fresh.fw("run fw get token", env=env, status=5)
    assert inner.out == locked.out
    assert inner.err.endswith(locked.err)  # after the note that `run` has nothing to give
    fresh.plain.fw("vault lock", env=env)
    assert fresh.refused.fw("get token", env=env, status=5) == locked
