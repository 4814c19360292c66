"""`rotate --leaked --all`: a checklist of every secret, which can be resumed."""

from contextlib import closing

import pytest

from factorywager.stores.vault.store import VaultStore
from harness.command_line import CommandLine
from harness.protection import PASSPHRASE, protect, reveal
from harness.terminal import at_terminal

pytestmark = pytest.mark.external

ALL = "rotate --leaked --all"


@pytest.fixture
def user(command: CommandLine) -> CommandLine:
    command.fw("generate-jwt")
    for name, value in (("api-key", "made-up-1Qa7"), ("fw://local.shop/stripe", "made-up-2Ws8"), ("region", "west")):
        command.fw("set", name, stdin=value)
    command.fw("set alias", stdin="fw://local.shop/stripe")
    return command


def read_steps(command: CommandLine, *options: str, status: int = 22) -> dict[str, str]:
    checklist = command.fw(ALL, "--json", *options, status=status).json()["checklist"]
    return {each["name"]: each["step"] for each in checklist}


def test_leaked_all_only_warns_and_lists_without_a_terminal(user: CommandLine) -> None:
    key = user.fw("get jwt-signing-key").out
    done = user.fw(ALL, status=22)
    assert done.err.startswith("warning: first clean the affected machine")
    assert read_steps(user) == dict.fromkeys(["api-key", "jwt-signing-key", "region", "stripe"], "replace")
    assert user.fw("get jwt-signing-key").out == key
    user.fw("status")


@pytest.mark.long
def test_leaked_all_with_yes_flag_rotates_a_generated_key_once_even_if_run_twice(user: CommandLine) -> None:
    keys = [user.fw("get jwt-signing-key").out]
    for _ in range(2):
        user.fw(ALL, "--yes", status=22)
        keys.append(user.fw("get jwt-signing-key").out)
    assert keys[0] != keys[1] == keys[2]
    assert read_steps(user) == {
        "api-key": "replace",
        "jwt-signing-key": "done",
        "region": "replace",
        "stripe": "replace",
    }


@pytest.mark.long
def test_set_delete_and_revoke_advance_the_checklist(user: CommandLine) -> None:
    user.fw(ALL, "--yes", status=22)
    user.fw("set api-key", stdin="made-up-new")
    user.fw("delete fw://local.shop/stripe")
    assert [read_steps(user)[name] for name in ("api-key", "stripe")] == ["revoke", "revoke"]
    user.fw("revoke api-key --done")
    assert read_steps(user)["api-key"] == "done"


@pytest.mark.long
def test_interactive_checklist_can_be_quit_and_resumed(user: CommandLine) -> None:
    def answer(*dialogue: tuple[str, str]) -> int:
        terminal = at_terminal(user, *ALL.split())
        for question, typed in dialogue:
            terminal.expect(question)
            terminal.type(f"{typed}\n")
        status = terminal.end()
        assert "made-up" not in terminal.screen
        return status

    first = [("clean?", "y"), ("api-key: [e]", "e"), ("New value", "made-up-new"), ("revoked it?", "n")]
    pasted = [("region: [e]", "npm_pasted-at-the-menu"), ("Answer enter, ", "n")]
    assert answer(*first, ("[r]otate", "r"), *pasted, ("stripe: [e]", "q")) == 22
    assert read_steps(user) == {
        "api-key": "revoke",
        "jwt-signing-key": "done",
        "region": "ignored",
        "stripe": "replace",
    }
    second = [("2 secrets to go", "y"), ("revoked it?", "y"), ("stripe: [e]", "e"), ("New value", "made-up-too")]
    assert answer(*second, ("revoked it?", "y")) == 0
    assert user.fw("get fw://local.shop/stripe").out == b"made-up-too\n"
    user.fw("status")
    user.fw(ALL, "--yes")
    assert set(read_steps(user, "--force", "--dry-run", status=0).values()) == {"replace"}


@pytest.mark.long
def test_protected_secret_is_rotated_after_one_passphrase_prompt(command: CommandLine) -> None:
    secret = ("com.factorywager.cli", "jwt-signing-key")
    with closing(VaultStore()) as store:
        protect(store, *secret, "made-up-5Tg1")
        assert read_steps(command, "--yes") == {"jwt-signing-key": "replace"}  # nobody can unlock it
        terminal = at_terminal(command, *ALL.split())
        for question, typed in (("clean?", "y"), ("Passphrase", PASSPHRASE), ("[r]otate", "r")):
            terminal.expect(question)
            terminal.type(f"{typed}\n")
        assert terminal.end() == 0, terminal.screen
        assert reveal(store, *secret) != "made-up-5Tg1"
    assert read_steps(command, status=0) == {"jwt-signing-key": "done"}


def test_leaked_all_uses_the_driver_declared_in_the_manifest(command: CommandLine) -> None:
    manifest = '[project]\nname = "shop"\n[secrets.SESSION_KEY]\nrotate = { driver = "generated" }\n'
    (command.directory / "factorywager.toml").write_text(manifest)
    command.fw("set SESSION_KEY", stdin="made-up-3Ed9")
    command.fw("set other --service com.factorywager.cli", stdin="made-up-4Rf0")
    assert read_steps(command, "--yes") == {"session-key": "done", "other": "replace"}
    assert "error" not in command.fw(ALL, "--yes", status=22).err
    assert read_steps(command, "--service", "com.factorywager.cli") == {"other": "replace"}


@pytest.mark.parametrize("line", ["--all", "--leaked --all NAME", "--leaked --all --undo", "--due --yes"])
def test_rotate_rejects_invalid_combinations_with_all_or_yes(command: CommandLine, line: str) -> None:
    command.fw("rotate", *line.split(), status=2)
