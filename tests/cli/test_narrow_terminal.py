"""What commands show a person on a terminal of 80 columns, in a project with names of a usual length."""

import re
import shlex
from contextlib import closing

import pytest

from factorywager.stores.vault.store import VaultStore
from harness import protection
from harness.command_line import CommandLine
from harness.terminal import at_terminal

pytestmark = pytest.mark.external

_SERVICE = "local.acme-storefront"
_VALUE = "Vx8Rm2Kq9TzLw4aa"


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(
        f'[project]\nname = "acme-storefront"\nservice = "{_SERVICE}"\n'
        "[secrets.STRIPE_SECRET_KEY]\n[secrets.GITHUB_CLIENT_SECRET]\n"
    )
    command.fw("audit on")
    for name in ("STRIPE_SECRET_KEY", "GITHUB_CLIENT_SECRET"):
        command.fw("set", name, stdin=f"{name}{_VALUE}")
    return command


def _show(command: CommandLine, *words: str, status: int = 0) -> list[str]:
    terminal = at_terminal(command, *words, NO_COLOR="1", COLUMNS="80")
    assert terminal.end() == status, terminal.screen
    lines = [line.rpartition("\x1b[K")[2] for line in terminal.screen.split("\n")]  # without the progress line
    assert [line for line in lines if len(line) > 80] == []
    return list(filter(None, lines))


def test_audit_show_has_one_line_for_each_use_of_a_secret(shop: CommandLine) -> None:
    shop.fw("get STRIPE_SECRET_KEY")
    head, *rows, note = _show(shop, "audit", "show")
    assert head.split() == ["TIME", "OPERATION", "SECRET", "RESULT", "PROGRAM"]
    assert [re.split(r"  +", row.strip())[1:3] for row in rows if row.count("_SECRET")] == [
        ["set", "STRIPE_SECRET_KEY"],
        ["set", "GITHUB_CLIENT_SECRET"],
        ["get", "STRIPE_SECRET_KEY"],
    ]
    assert "--all" in note
    assert "exists" not in " ".join(rows)
    assert "exists" in " ".join(_show(shop, "audit", "show", "--all"))
    assert re.search(rf"exists +{_SERVICE}/stripe-secret-key", shop.fw("audit show").text)


def test_audit_show_lists_an_attempt_to_read_a_secret_of_a_reserved_service(shop: CommandLine) -> None:
    shop.fw("get records --service com.factorywager.vault", env={"FACTORYWAGER_REASON": "hint"})
    assert "records" in _show(shop, "audit", "show", "--service", "com.factorywager.vault")[1]


@pytest.mark.parametrize(
    ("line", "first"),
    [("audit review", "REASON  "), ("audit verify", "No signs"), ("audit report", "CLAUSES  "), ("list", "NAME  ")],
)
def test_audit_and_list_tables_fit_80_columns(shop: CommandLine, line: str, first: str) -> None:
    lines = _show(shop, *line.split())
    assert lines[0].startswith(first)
    assert not any(each.startswith("TIME  ") for each in lines)  # as in a block of lines for each row


def test_list_and_protect_tables_show_which_secrets_are_passphrase_protected(shop: CommandLine) -> None:
    with closing(VaultStore()) as store:
        protection.protect(store, _SERVICE, "stripe-secret-key", _VALUE)
    for scope in ((), ("--all",), ("--service", _SERVICE)):
        head, *rows = _show(shop, "list", *scope)
        assert head.endswith("PROTECTED")
        assert ["stripe" in row.lower() for row in rows if row.endswith("yes")] == [True]
    assert _show(shop, "protect")[1].split() == [_SERVICE, "STRIPE_SECRET_KEY"]
    assert shop.fw("protect").out.split()[-1] == b"stripe-secret-key"


@pytest.mark.long
def test_recovery_key_sheets_of_protect_and_vault_backup_fit_80_columns(shop: CommandLine) -> None:
    (shop.directory / "phrase").touch(0o600)
    (shop.directory / "phrase").write_text("a passphrase of several words\n")
    lines = _show(shop, "protect", "STRIPE_SECRET_KEY", "--yes", "--passphrase-file", "phrase")
    assert any(line.startswith("AGE-SECRET-KEY-") for line in lines)
    assert lines[lines.index("Readable copies may still exist:") + 1] == "  older backups of this computer"
    assert any(line.startswith("AGE-SECRET-KEY-") for line in _show(shop, "vault", "backup", "file", "--sheet"))


def test_checkup_breaks_a_command_so_that_it_can_be_pasted(command: CommandLine) -> None:
    folder = command.directory / "payment gateway"
    folder.mkdir()
    (folder / ".env.production.local").write_text(f"API_TOKEN={_VALUE}\n")
    (finding,) = command.fw("checkup . --json", status=20).json()["findings"]
    terminal = at_terminal(command, "checkup", ".", NO_COLOR="1", COLUMNS="40")
    assert terminal.end() == 20
    shown = re.search(r"^ +(cd (?:.*\\\n)+.*)", terminal.screen, re.M)
    assert shown is not None, terminal.screen
    assert shlex.split(shown[1].replace("\\\n", "")) == shlex.split(finding["command"])


def test_copy_command_without_a_target_suggests_get_with_the_copy_flag(shop: CommandLine) -> None:
    assert "`fw get STRIPE_SECRET_KEY --copy`" in shop.fw("copy STRIPE_SECRET_KEY", status=2).err
    assert "clipboard" not in shop.fw("rename STRIPE_SECRET_KEY", status=2).err


def test_scan_pre_commit_hook_rejects_a_leak_and_explains_how_to_unstage_the_file(shop: CommandLine) -> None:
    (shop.directory / "leak.txt").write_text(f"STRIPE_SECRET_KEY{_VALUE}\n")
    commit = "git -c user.name=A -c user.email=a@example.com commit -qm message"
    done = shop.shell(f"git init -q && fw scan --install-hook && git add -A && {commit}", status=1)
    assert "The commit was rejected." in done.err
    assert "`git reset -- FILE`" in done.err
    shop.shell(f"git reset -q -- leak.txt && {commit}")


def test_integrate_lists_each_tool_on_one_line(command: CommandLine) -> None:
    command.env.pop("XDG_CONFIG_HOME", None)
    head, *rows = _show(command, "integrate", "--list")
    assert head.split()[0::4] == ["TOOL", "FILE"]
    assert rows[0].split() == ["git", "no", "~/.gitconfig"]
    assert f"{command.env['HOME']}/.gitconfig" in command.fw("integrate --list").text
