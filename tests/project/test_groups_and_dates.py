"""Rules over several declarations, values that a person types at each run, and dates at which values are due."""

from datetime import UTC, datetime

import pytest

from factorywager.project.manifest.compiled import Declaration
from factorywager.project.manifest.policy import compute_due_date
from harness.command_line import CommandLine
from harness.terminal import at_terminal

_GROUP = """\
[project]
name = "com.example.shop"
[secrets.TOKEN]
[secrets.KEY]
[secrets.OTP]
chain = ["prompt"]
[groups]
login = { exactly_one = ["TOKEN", "KEY"] }
"""


def _begun(command: CommandLine, text: str) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(text)
    return command


def test_setup_prompts_for_the_secrets_of_an_exactly_one_group_until_one_is_set(command: CommandLine) -> None:
    _begun(command, _GROUP)
    done = command.fw("check", status=3)
    assert "group login: exactly one of TOKEN, KEY must be set (currently set: none)" in done.text
    terminal = at_terminal(command, "setup")
    terminal.expect("Value for TOKEN: ")
    terminal.type("\n")
    terminal.expect("Value for KEY: ")
    terminal.type("made-up\n")
    assert terminal.end() == 0, terminal.screen
    assert "OTP" not in terminal.screen
    done = command.fw("check --json")
    assert {each["name"]: each["status"] for each in done.json()["variables"]} == {
        "TOKEN": "missing_optional",
        "KEY": "resolved",
        "OTP": "would_ask",
    }


def test_prompted_secret_passes_check_but_fails_run_without_a_terminal(command: CommandLine) -> None:
    _begun(command, _GROUP.partition("[groups]")[0].replace("[secrets.TOKEN]\n[secrets.KEY]\n", ""))
    command.fw("check")
    done = command.fw("run -- true", status=3)
    assert "OTP is missing" in done.err


def test_setup_of_a_composed_value_asks_for_its_parts(command: CommandLine) -> None:
    _begun(command, '[project]\nname = "com.example.shop"\n[secrets.PART]\n[secrets.WHOLE]\ncompose = "a ${PART}"\n')
    done = command.fw("check", status=3)
    assert "`fw setup PART`" in done.err
    done = command.fw("setup WHOLE --dry-run")
    assert "PART would be stored" in done.err


def test_setup_gives_no_warning_for_a_declared_name_and_type(command: CommandLine) -> None:
    _begun(command, '[project]\nname = "shop"\n[secrets.DOCUMENT]\ntype = "json"\n')
    done = command.fw("setup DOCUMENT", stdin=b'{"a": 1}')
    assert "warning" not in done.err


def test_a_git_credential_is_readable_only_by_an_allowed_project(command: CommandLine) -> None:
    _begun(
        command,
        '[project]\nname = "com.example.shop"\n[secrets.GITHUB_TOKEN]\nfrom = "git:https://git.example.com"\n'
        '[secrets.OF_ALICE]\nfrom = "git:https://alice@git.example.com"\n',
    )
    said = b"protocol=https\nhost=git.example.com\nusername=alice\npassword=made-up-1\npassword_expiry_utc=4102444800\n"
    command.fw("helper git store", stdin=said)
    done = command.fw("check", status=4)
    assert "git:https://git.example.com is outside this project" in done.text
    command.fw("allow")
    assert command.fw("run -- sh -c", "echo $GITHUB_TOKEN $OF_ALICE").out == b"made-up-1 made-up-1\n"


@pytest.mark.parametrize(
    ("said", "modified", "expires", "expected"),
    [
        (
            {"rotate_after": "90d"},
            "2026-01-01",
            None,
            "has been due for rotation since 2026-04-01 (rotate_after; last changed on 2026-01-01)",
        ),
        (
            {"rotate_after": "52w"},
            "2026-01-01",
            None,
            "is due for rotation on 2026-12-31 (rotate_after; last changed on 2026-01-01)",
        ),
        (
            {"before_expiry": "2w"},
            None,
            "2026-07-10",
            "has been due for rotation since 2026-06-26 (before_expiry; expiry date 2026-07-10)",
        ),
        (
            {"expires": "2026-08-01"},
            "2026-01-01",
            None,
            "is due for rotation on 2026-08-01 (expires; expiry date 2026-08-01)",
        ),
        (
            {"expires": "2026-08-01"},
            None,
            "2026-07-05",
            "is due for rotation on 2026-07-05 (expires; expiry date 2026-07-05)",
        ),
        (
            {"rotate_after": "90d", "expires": "2027-08-01"},
            "2026-06-01",
            None,
            "is due for rotation on 2026-08-30 (rotate_after; last changed on 2026-06-01)",
        ),
        ({"rotate_after": "90d"}, None, None, None),
    ],
)
def test_the_due_date_follows_the_rotation_policy(
    said: dict[str, str], modified: str | None, expires: str | None, expected: str | None
) -> None:
    def day(text: str | None) -> datetime | None:
        return None if text is None else datetime.fromisoformat(text).replace(tzinfo=UTC)

    found = compute_due_date(Declaration("A", said), day(modified), day(expires))
    now = datetime(2026, 7, 1, tzinfo=UTC)
    assert (None if found is None else found.describe(now)) == expected


def test_check_and_explain_say_when_a_value_is_due(command: CommandLine) -> None:
    _begun(
        command,
        '[project]\nname = "com.example.shop"\n[defaults]\nrotate_after = "90d"\n'
        "[secrets.A]\n[secrets.B]\nexpires = 2020-01-31\n",
    )
    for name in ("a", "b"):
        command.fw("set", name, "--service", "com.example.shop", stdin="made-up")
    done = command.fw("check")
    assert "A is due" not in done.text
    assert "A is due for rotation on 20" in command.fw("check --verbose").text
    assert "B has been due for rotation since 2020-01-31 (expires; expiry date 2020-01-31)" in done.text
    explained = command.fw("explain B").text
    assert "It has been due for rotation since 2020-01-31" in explained
    assert 'rotate_after = "90d"  (factorywager.toml:4:1)' in explained
