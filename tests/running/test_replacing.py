"""`run` becomes its command: what the command gets, and what is reported if it cannot be started."""

import ctypes
import os
import subprocess
import sys
from pathlib import Path

import pytest

from factorywager.system import keyctl
from harness.command_line import CommandLine

pytestmark = pytest.mark.skipif(os.name == "nt", reason="Windows cannot replace a process")

VALUE = "made_up_7Qb2aZ93kQ"


@pytest.fixture
def stored(command: CommandLine) -> CommandLine:
    for service, name, value in (("com.example.a", "token", VALUE), ("com.example.b", "db/password", "zwei €")):
        command.fw("set --service", service, name, stdin=value)
    return command


def _argv(*words: str) -> list[str]:
    return [sys.executable, "-m", "factorywager", "run", *words]


def test_references_in_files_and_in_the_environment_become_values(stored: CommandLine) -> None:
    (stored.directory / "one.env").write_text("A=fw://com.example.a/token\nPLAIN='x y'\nB=first\n")
    (stored.directory / "two.env").write_text("B=second\n")
    env = {"C": "fw://com.example.b/db%2Fpassword", "B": "outer"}
    script = 'printf "%s|" "$A" "$PLAIN" "$B" "$C"'
    done = stored.fw("run --env-file one.env --env-file two.env -- sh -c", script, env=env)
    assert done.err == ""
    assert done.text == f"{VALUE}|x y|second|zwei €|"


def test_run_with_only_or_except_option_filters_the_variables_of_an_env_file(stored: CommandLine) -> None:
    (stored.directory / ".env").write_text("A=fw://com.example.a/token\nB=fw://com.example.a/nothing\nC=c\n")
    show = ("--", "sh", "-c", 'printf "%s|" "$A" "$B" "$C"')
    assert stored.fw("run --env-file .env --only A", *show).text == f"{VALUE}|||"
    hidden = stored.fw("run --env-file .env --except B --except D", *show, env={"D": "d"})
    assert (hidden.text, hidden.err) == (f"{VALUE}||c|", "")
    wrong = stored.fw("run --env-file .env --only a", *show, status=2)
    assert wrong.out == b""
    assert "unknown variable: a" in wrong.err


def test_run_lists_all_missing_entries_and_starts_nothing(stored: CommandLine) -> None:
    env = {"A": "fw://com.example.a/tokne", "B": "fw://com.example.x/y"}
    done = stored.fw("run -- touch started", env=env, status=3)
    assert "A refers to com.example.a/tokne (did you mean token?)" in done.err
    assert "B refers to com.example.x/y" in done.err
    assert not (stored.directory / "started").exists()


@pytest.mark.parametrize("value", ["fw://", "fw://a/b/c", "http://user:fw://com.example.a/token@host/"])
def test_run_starts_nothing_if_a_reference_is_malformed(stored: CommandLine, value: str) -> None:
    (stored.directory / ".env").write_text(f"A={value}\n")
    done = stored.fw("run --env-file .env -- touch started", status=(2, 14))
    assert "A in the env file" in done.err
    assert not (stored.directory / "started").exists()


def test_run_rejects_a_reference_to_a_reserved_service(stored: CommandLine) -> None:
    done = stored.fw("run -- env", env={"A": "fw://com.factorywager.vault/x"}, status=4)
    assert done.out == b""
    assert "cannot read A: the service com.factorywager.vault is reserved" in done.err


def test_arguments_after_the_command_name_are_passed_unchanged(command: CommandLine) -> None:
    show = "import sys; print(sys.argv[1:])"
    words = ["", "a b", "--", "-v", "--mask", "--help", "\udcff"]
    for line in (["--", sys.executable, "-c", show, *words], [sys.executable, "-c", show, *words]):
        assert command.fw("run", *line).text.strip() == repr(words)


@pytest.mark.parametrize(
    ("line", "status", "said"),
    [
        (["no-such-command"], 127, "command not found: no-such-command"),
        (["./none"], 127, "command not found: ./none"),
        (["npm start"], 127, "put `sh -c` before it"),
        (["MODE=fast", "npm", "start"], 127, "put `env` before NAME=VALUE"),
        (["./data"], 126, "cannot run ./data: permission denied"),
        (["./bad"], 126, "cannot run ./bad: the interpreter in its #! line was not found"),
        (["./script", "word"], 0, ""),
        (["./"], 126, "cannot run ./"),
    ],
)
def test_run_exits_like_a_shell_if_the_command_cannot_start(
    command: CommandLine, line: list[str], status: int, said: str
) -> None:
    for name, text, mode in (
        ("data", "x", 0o644),
        ("bad", "#!/no/such\n", 0o755),
        ("script", '[ "$1" = word ]', 0o755),
    ):
        path = command.directory / name
        path.write_text(text)
        path.chmod(mode)
    done = command.fw("run", *line, status=status)
    assert said in done.err


@pytest.mark.long
@pytest.mark.skipif(sys.platform != "linux", reason="the limits are Linux's (execve(2))")
def test_a_too_large_environment_fails_and_names_the_largest_variables(command: CommandLine) -> None:
    # 32 pages with the name, the = and the end (linux/binfmts.h: MAX_ARG_STRLEN)
    path = command.directory / "large.env"
    path.write_text(f"LARGE={'x' * (131_072 - 7)}\n")
    command.fw("run --env-file large.env -- true")
    path.write_text(f"LARGE={'x' * (131_072 - 6)}\n")
    one = command.fw("run --env-file large.env -- true", status=126)
    assert "the limit for one variable is 131,072 bytes, exceeded by LARGE (131,073 bytes)" in one.err
    path.write_text("".join(f"V{number}={'x' * (100_000 + number)}\n" for number in range(80)))
    many = command.fw("run --env-file large.env -- true", status=126)
    assert "the largest variables are V79 (100,084 bytes)" in many.err
    assert "xxx" not in one.err + many.err


@pytest.mark.external
def test_run_passes_non_utf8_environment_variables_unchanged(command: CommandLine) -> None:
    code = "import os, sys; os.write(1, os.environb[b'RAW'])"
    env = {os.fsencode(name): os.fsencode(value) for name, value in command.env.items()}
    done = subprocess.run(
        _argv("--", sys.executable, "-c", code), env={**env, b"RAW": b"\xff\xfe=x", b"\xfe": b"y"}, capture_output=True,
        timeout=60, check=False,
    )  # fmt: skip
    assert done.returncode == 0
    assert done.stdout == b"\xff\xfe=x"


@pytest.mark.parametrize("given", ["-", "."])
def test_an_unusable_env_file_is_rejected(command: CommandLine, given: str) -> None:
    command.fw("run --env-file", given, "--", "true", stdin="A=b\n", status=2)


@pytest.mark.external
def test_env_file_accepts_process_substitution(stored: CommandLine) -> None:
    line = '"$0" -m factorywager run --env-file <(echo "A=fw://com.example.a/token") -- printenv A'
    bash = subprocess.run(
        ["bash", "-c", line, sys.executable],
        env=stored.env, capture_output=True, timeout=60, check=False,
    )  # fmt: skip
    assert bash.stdout.decode().strip() == VALUE


def test_no_value_is_in_an_argument_list_or_in_what_is_printed(stored: CommandLine) -> None:
    env = {"A": "fw://com.example.a/token"}
    done = stored.fw("run -- cat /proc/self/cmdline /proc/self/comm", env=env)
    assert VALUE.encode() not in done.out


def _session_keyring() -> int:
    return keyctl.keyctl(0, keyctl.SESSION, 0)


@pytest.mark.external
@pytest.mark.skipif(sys.platform != "linux", reason="the kernel's keyrings are Linux's")
def test_the_command_has_a_session_keyring_of_its_own(command: CommandLine) -> None:
    keyring = _session_keyring()
    if keyring < 0:
        pytest.skip("this kernel has no keyrings, or keeps them from this process")
    # by number: `SESSION` would give this process a new session keyring, and the tests after this one could not read
    # what the kernel remembers of their audit logs
    key = keyctl.add_key(b"user", b"factorywager:test", b"made-up", ctypes.c_size_t(7), keyring)
    assert key > 0
    search = "from factorywager.system.keyctl import *; print(keyctl(10, SESSION, b'user', b'factorywager:test', 0))"
    try:
        outside = subprocess.run([sys.executable, "-c", search], env=command.env, capture_output=True, timeout=60)
        inside = command.fw("run --", sys.executable, "-c", search)
    finally:
        keyctl.keyctl(3, key)  # revoke
    assert int(outside.stdout) == key
    assert int(inside.out) == -1


@pytest.mark.long
def test_an_unlocked_vault_is_locked_for_the_command(command: CommandLine, tmp_path: Path) -> None:
    phrase = tmp_path / "phrase"
    phrase.touch(0o600)
    phrase.write_text("made up of several words\n")
    given = {"FACTORYWAGER_VAULT_PASSPHRASE_FILE": str(phrase)}
    command.fw("vault init --mode passphrase", env=given)
    command.fw("set token", stdin=VALUE, env=given)
    if command.fw("vault unlock --for 5m", env=given, status=None).status != 0:  # depends on the kernel
        pytest.skip("this kernel keeps no key")
    try:
        env = {"TOKEN": "fw://com.factorywager.cli/token", "FACTORYWAGER_INTERACTIVE": "0"}
        assert command.fw("run -- printenv TOKEN", env=env).text.strip() == VALUE
        inner = command.fw("run --", sys.executable, "-m", "factorywager", "get", "token", env=env, status=5)
        assert inner.out == b""
    finally:
        command.fw("vault lock", env=given)
