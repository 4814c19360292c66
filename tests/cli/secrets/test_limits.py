"""The limits on names and patterns, and text that looks like syntax."""

import re
import shlex
from concurrent.futures import ThreadPoolExecutor

import pytest

from factorywager.blocking import Secrets, resolve
from factorywager.errors import ArgumentValueError, FactoryWagerError
from harness.command_line import CommandLine

LONG = "n" * 4097
SLOW = "^([a-zA-Z0-9]+-?)*$"
SLOW_VALUE = "a1B2" * 10 + "_x"


def _declare(command: CommandLine, pattern: str, value: str) -> None:
    command.fw("set token --service local.shop", stdin=value)
    (command.directory / "factorywager.toml").write_text(
        f"[project]\nname = 'shop'\nservice = 'local.shop'\n[secrets.TOKEN]\npattern = '{pattern}'\n"
    )


@pytest.mark.parametrize("words", [("set", LONG), ("set", "a", "--service", LONG), ("rename", "short", LONG)])
def test_commands_reject_a_new_name_over_the_length_limit(words: tuple[str, ...], command: CommandLine) -> None:
    command.fw("set short", stdin="example")
    done = command.fw(*words, stdin="example", status=2)
    assert "the limit is 4,096" in done.err
    assert LONG not in done.err
    assert command.fw("list --all --names").out == b"com.factorywager.cli/short\n"


def test_library_rejects_a_new_name_over_the_length_limit() -> None:
    secrets = Secrets("memory", service="com.example.shop")
    secrets.set(LONG[1:], "example")
    for store in (
        lambda: secrets.set(LONG, "example"),
        lambda: secrets.set_many({"short": "example", LONG: "example"}),
        lambda: secrets.get_or_create(LONG, lambda: "example"),
    ):
        with pytest.raises(ArgumentValueError, match="the limit is 4,096"):
            store()
    assert [info.name for info in secrets.list()] == [LONG[1:]]


@pytest.mark.long
def test_existing_secret_with_a_name_over_the_length_limit_stays_usable(
    command: CommandLine, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("factorywager.middleware.MAX_NAME_LENGTH", 1 << 20)  # in this process only, as in the releases
    with Secrets("vault") as secrets:
        secrets.set("com.factorywager.cli", LONG, "first")
    command.fw("set", LONG, stdin="second")
    (command.directory / "words").write_bytes(command.fw("vault backup saved --sheet").out)
    command.fw("restore", LONG)
    assert command.fw("get", LONG).out == b"first\n"
    command.fw("delete", LONG)
    command.fw("vault restore saved --key words")
    command.fw("rename", LONG, "short")
    assert command.fw("get short").out == b"second\n"


@pytest.mark.long
@pytest.mark.parametrize(("pattern", "value"), [(SLOW, SLOW_VALUE), (".*.*.*.*.*.*.*.*.*.*.*!", "a1B2" * 50)])
def test_check_and_run_fail_if_a_manifest_validation_regex_takes_over_a_second(
    pattern: str, value: str, command: CommandLine
) -> None:
    _declare(command, pattern, value)
    for words in (("check",), ("run", "--", "true")):
        done = command.fw(*words, status=14)
        assert "its pattern took more than 1 s" in done.unwrapped
        assert value not in done.unwrapped


@pytest.mark.long
def test_slow_pattern_times_out_in_a_worker_thread(command: CommandLine) -> None:
    _declare(command, SLOW, SLOW_VALUE)
    with ThreadPoolExecutor(1) as pool, pytest.raises(FactoryWagerError, match="took more than 1 s"):
        pool.submit(resolve, "TOKEN", directory=command.directory).result()


@pytest.mark.parametrize(("value", "status"), [("grün-a1B2-c3", 0), ("_a1B2", 14)])
def test_pattern_with_nested_quantifiers_still_validates_values(value: str, status: int, command: CommandLine) -> None:
    _declare(command, "^([a-zA-Zü0-9]+-?)*$", value)
    command.fw("run -- true", status=status)


@pytest.mark.long
def test_revoke_command_suggested_by_scan_works_for_a_name_starting_with_a_dash(command: CommandLine) -> None:
    command.fw("set -- -x", stdin="example_7Qb2aZ93kLm4")
    command.fw("set -- -x", stdin="example_8Rc3bY04pQn5")
    (command.directory / "notes").write_text("example_7Qb2aZ93kLm4\n")
    done = command.fw("scan notes", status=20)
    advice = re.findall(r"`(?:fw|factorywager) (secret revoke .*?)`", done.unwrapped)[0]
    command.fw(*shlex.split(advice), "--done")


def test_init_keeps_template_braces_in_a_setting_as_text(command: CommandLine) -> None:
    (command.directory / ".env").write_text("GREETING='Hello {{name}}'\nAPI_TOKEN={{ vault_api_token }}\n")
    command.fw("init")
    assert command.fw("run -- printenv GREETING").out == b"Hello {{name}}\n"
    assert command.fw("run -- printenv API_TOKEN", status=1).out == b""
