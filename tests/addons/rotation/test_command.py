"""The `rotate` command, with and without a manifest."""

import json
import re
from pathlib import Path

import pytest

from addons.rotation.campaign import operations, stored
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from factorywager.errors import ArgumentValueError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.project.manifest.policy import is_within_window
from harness.command_line import CommandLine
from harness.in_process import fw
from harness.terminal import at_terminal

_CLI = "com.factorywager.cli"
_PROJECT = """
[project]
name = "shop"
[secrets.SESSION_KEY]
rotate_after = "30d"
expires = "{end}"
rotate = {{ driver = "generated", length = 40, also = ["copy"] }}
[secrets.DOOR]
expires = "2020-01-31"
rotate = {{ driver = "command", command = ["./door"] }}
[secrets.BY_HAND]
expires = "2020-01-31"
[secrets.PLAIN]
"""


@pytest.fixture(autouse=True)
def vault(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    monkeypatch.chdir(tmp_path)


def _store(service: str, **values: str) -> None:
    run(
        operations()
        .declared()
        .set_many(service, {name.replace("_", "-"): Secret(value) for name, value in values.items()})
    )


def _project(end: str) -> None:
    Path("factorywager.toml").write_text(_PROJECT.format(end=end))
    _store("shop", session_key="made-up", copy="made-up", door="made-up", by_hand="made-up", plain="made-up")


def test_rotate_messages_show_the_variable_name_of_a_project_secret() -> None:
    _project("2099-01-31")
    said = fw("rotate PLAIN", status=2).err
    assert "error: don't know how to rotate PLAIN\n" in said
    assert "fw rotate PLAIN --driver generated\n" in said
    done = fw("rotate PLAIN --driver generated")
    assert "Rotated PLAIN.\n" in done.err
    done = fw("rotate --undo")
    assert done.err == "Restored the old value of PLAIN.\n"


def test_rotate_due_rotates_due_secrets_and_lists_those_that_need_attention() -> None:
    _project("2020-01-31")
    done = fw("rotate --plan --json")
    planned = {each["variable"]: each for each in done.json()["planned"]}
    assert {name: (each["driver"], bool(each["person"])) for name, each in planned.items()} == {
        "SESSION_KEY": ("generated", False),
        "DOOR": ("command", True),
        "BY_HAND": (None, True),
    }
    fw("rotate --due --dry-run", status=EXIT_NEEDS_ATTENTION)
    assert stored(Ref("shop", "session-key")) == "made-up"
    said = fw("rotate --due", status=EXIT_NEEDS_ATTENTION).err
    assert "DOOR is due for rotation and needs attention: the project is not trusted yet" in said
    assert "BY_HAND is due for rotation and needs attention: no `rotate.driver` is set" in said
    assert len(stored(Ref("shop", "session-key"))) == 40
    assert stored(Ref("shop", "copy")) == stored(Ref("shop", "session-key"))
    assert stored(Ref("shop", "door")) == stored(Ref("shop", "plain")) == "made-up"


def test_rotate_uses_the_driver_declared_in_the_manifest() -> None:
    _project("2999-01-31")
    fw("rotate --due --quiet", status=EXIT_NEEDS_ATTENTION)
    assert stored(Ref("shop", "session-key")) == "made-up"  # not due
    fw("rotate SESSION_KEY --with length=50")
    assert len(stored(Ref("shop", "session-key"))) == 50
    done = fw("rotate DOOR", status=4)  # this project was not allowed
    assert "run `fw allow`" in done.err


def test_rotate_status_and_undo_work_without_a_manifest() -> None:
    _store("com.factorywager.cli", token="made-up", github="ghp_" + "a" * 36)
    fw("rotate token --driver generated --with kind=hex --with length=16")
    assert len(stored(Ref("com.factorywager.cli", "token"))) == 32
    done = fw("rotate --status")
    assert "com.factorywager.cli/token  done" in done.text
    fw("rotate --undo --dry-run")
    fw("rotate --undo")
    assert stored(Ref("com.factorywager.cli", "token")) == "made-up"
    fw("rotate --undo", status=3)
    fw("rotate --resume")
    said = fw("rotate token", status=2).err
    assert said.startswith("error: don't know how to rotate ")
    assert re.findall(r"fw rotate token --driver (\S+)", said) == ["generated", "by-hand"]
    done = fw("rotate token --driver generate", status=2)
    assert "unknown driver; did you mean `generated`?\nhint: use one of: generated" in done.err
    done = fw("rotate token --driver generated --with lenght=16", status=2)
    assert "did you mean `length`?" in done.err
    done = fw("rotate github --with length=16", status=2)
    assert "unknown option for the `by-hand` driver" in done.err  # the value shows what it is


def test_by_hand_rotation_reminds_the_user_to_revoke_the_old_value() -> None:
    _store("com.factorywager.cli", token="made-up")
    done = fw("rotate token --driver by-hand", stdin="another\n")
    assert "The old value stays valid until you revoke it at its issuer" in done.err
    assert stored(Ref("com.factorywager.cli", "token")) == "another"


@pytest.mark.parametrize(
    "line",
    [
        [],
        ["token", "--resume", "--driver", "generated"],
        ["token", "--force"],
        ["--undo", "--resume"],
        ["token", "--with", "length"],
        ["token", "--driver", "generated", "--with", "length=3"],
        ["token", "--driver", "generated", "--with", "kind=rsa"],
    ],
)
def test_rotate_rejects_invalid_option_combinations(line: list[str]) -> None:
    _store("com.factorywager.cli", token="made-up")
    fw("rotate", *line, status=2)
    assert stored(Ref("com.factorywager.cli", "token")) == "made-up"


def test_rotate_fails_on_the_memory_store(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FACTORYWAGER_STORE", "memory")
    done = fw("rotate token --driver generated", status=2)
    assert "cannot keep a record of the rotation" in done.err


def test_is_within_window_accepts_a_time_window_that_spans_midnight() -> None:
    from datetime import datetime

    at = {hour: datetime(2027, 1, 31, hour) for hour in (0, 4, 12, 23)}
    assert [is_within_window("22:00-05:30", moment) for moment in at.values()] == [True, True, False, True]
    assert [is_within_window("04:00-12:00", moment) for moment in at.values()] == [False, True, False, False]
    with pytest.raises(ArgumentValueError, match="expected a time window"):
        is_within_window("at night", at[0])


def test_audit_log_shows_that_rotate_read_a_secret_to_search_for_copies() -> None:
    _store("com.factorywager.cli", token="made-up", other="something")
    fw("audit on")
    fw("rotate token --driver generated")
    done = fw("audit show other")
    assert " rotate (searched for copies of token)" in done.text


def test_rotate_warns_of_another_entry_that_contains_the_old_value() -> None:
    _store(
        "com.factorywager.cli",
        database_url="postgresql://app:made-up@example.com/shop",
        database_password="made-up",
        database_user="app",
        other="something",
    )
    line = "rotate database-password --driver generated"
    for options in (["--dry-run"], []):
        done = fw(line, *options)
        assert "database-url also contains the old value and will not be updated" in done.err
    assert "contains the old value" not in fw("rotate --undo").err
    assert "contains the old value" not in fw(f"{line} --also database-url").err
    assert stored(Ref("com.factorywager.cli", "database-password")) in stored(
        Ref("com.factorywager.cli", "database-url")
    )


@pytest.mark.parametrize("line", ["rotate jwt-signing-key", "rotate jwt-signing-key --driver generated"])
def test_rotated_jwt_signing_key_keeps_its_hex_format(line: str) -> None:
    """Programs that use the key decode it as hexadecimal."""
    fw("generate-jwt")
    first = stored(Ref(_CLI, "jwt-signing-key"))
    fw(line)
    second = stored(Ref(_CLI, "jwt-signing-key"))
    assert second != first
    assert re.fullmatch("[0-9a-f]{64}", second)
    fw(line, "--driver", "generated", "--with", "length=40")
    assert len(stored(Ref(_CLI, "jwt-signing-key"))) == 40


def test_rotate_changes_only_the_declared_json_field() -> None:
    Path("factorywager.toml").write_text(
        '[project]\nname = "shop"\n[secrets.API_KEY]\nfield = "/keys/api"\nrotate = { driver = "generated" }\n'
    )
    first = {"url": "https://example.com", "keys": {"api": "made-up-4711", "other_key": "made-up-4712"}}
    _store("shop", api_key=json.dumps(first))
    fw("rotate API_KEY")
    now = json.loads(stored(Ref("shop", "api-key")))
    assert now["keys"].pop("api") != first["keys"].pop("api")
    assert now == first


def test_generated_driver_rejects_a_value_without_exactly_one_password() -> None:
    texts = {
        "several": '{"api_key": "made-up-4711", "password": "made-up-4712"}',
        "none": '{"host": "example.com", "port": 5432}',
        "address": "https://example.com/shop",
        "key": "-----BEGIN PRIVATE KEY-----\nTUFERSBVUA==\n-----END PRIVATE KEY-----\n",
    }
    _store(_CLI, **texts)
    for name, said in {
        "several": "several credentials: api_key, password",
        "none": "contains no password or token",
        "address": "contains no password or token",
        "key": "cannot replace a private key",
    }.items():
        done = fw("rotate", name, "--driver", "generated", status=2)
        assert said in done.err
        assert stored(Ref(_CLI, name)) == texts[name]
    fw("rotate several --driver generated --with member=api_key")
    now = json.loads(stored(Ref(_CLI, "several")))
    assert (len(now["api_key"]), now["password"]) == (32, "made-up-4712")


def test_by_hand_driver_replaces_only_the_token_in_a_json_value() -> None:
    _store(_CLI, account='{"user": "bot", "token": "made-up-4711"}')
    fw("rotate account --driver by-hand", stdin="made-up-4712\n")
    assert stored(Ref(_CLI, "account")) == '{"user": "bot", "token": "made-up-4712"}'


@pytest.mark.external
def test_rotate_plan_prints_each_secret_on_one_line_in_an_80_column_terminal(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(
        '[project]\nname = "local.shop"\n[secrets.SESSION_KEY]\nrotate_after = "30d"\n'
        'rotate = { driver = "generated" }\n'
    )
    command.fw("set SESSION_KEY", stdin="example")
    terminal = at_terminal(command, "rotate", "--plan", COLUMNS="80")
    assert terminal.end() == 0
    assert re.search(r"SESSION_KEY .* \d{4}-\d\d-\d\d \d\d:\d\d ", terminal.screen), terminal.screen
