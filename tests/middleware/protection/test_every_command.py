"""Without a terminal, no command waits for a passphrase, or shows a protected value or its stored form."""

import pytest

from factorywager.cli.registry import NAMES
from factorywager.errors import LockedError
from factorywager.model import standard_names
from factorywager.model.ref import HELPERS_SERVICE
from harness.backups import PUBLIC
from harness.command_line import CommandLine

from .readers import OTHER, PLAIN, SIGNING, STRIPE, create_shop, store_protected

pytestmark = pytest.mark.external

LOCKED, INCOMPLETE = LockedError.exit_status, 21
ANY = None  # the command belongs to another subject, or fails here for another reason

# Each command line, with its exit status.
LINES: dict[str, int | None] = {
    "get STRIPE_KEY": LOCKED,
    "get SIGNING_KEY": LOCKED,
    "get STRIPE_KEY --copy": LOCKED,
    "get STRIPE_KEY --version 1": LOCKED,
    "get fw://shop/stripe-key?field=/a": LOCKED,
    "get-token": LOCKED,
    "get-db --url": LOCKED,
    "otp STRIPE_KEY": LOCKED,
    "generate-jwt --force --show": 0,
    "run -- env": LOCKED,
    "run --mask -- env": LOCKED,
    "run --watch -- env": LOCKED,
    "run --only SIGNING_KEY -- env": LOCKED,
    "run --only PLAIN_KEY -- env": 0,
    "run --env-file references --only OTHER -- env": LOCKED,
    "run --no-project --resolve-args -- echo fw://shop/stripe-key": LOCKED,
    "export": 0,
    "export --secrets": LOCKED,
    "export --all --format bitwarden --output exported": ANY,
    "env-file served": LOCKED,
    "env-file served --link": LOCKED,
    "inject template": LOCKED,
    "helper aws default": LOCKED,
    "list --all --show": 0,
    "list --all --show --json --all-writers": 0,
    "find stripe": 0,
    "check --verbose": 0,
    "explain STRIPE_KEY": 0,
    "setup": 0,
    "setup STRIPE_KEY": 0,
    "status": ANY,
    "doctor": ANY,
    "hook bash --update": 0,
    "scan .": INCOMPLETE,
    "scan . --protected": LOCKED,
    "prove .": INCOMPLETE,
    "history STRIPE_KEY": 0,
    "diff STRIPE_KEY 1 1": LOCKED,
    "restore STRIPE_KEY 1": ANY,
    "set STRIPE_KEY": 0,
    "edit STRIPE_KEY": LOCKED,
    "copy STRIPE_KEY copied": LOCKED,
    "rename STRIPE_KEY renamed": LOCKED,
    "delete STRIPE_KEY": 0,
    "purge STRIPE_KEY": ANY,
    "protect STRIPE_KEY --undo": LOCKED,
    "rotate STRIPE_KEY --driver generated": LOCKED,
    "revoke STRIPE_KEY": LOCKED,
    "rule add STRIPE_KEY --dry-run": ANY,
    "checkup .": ANY,
    "integrate --list": ANY,
    f"vault backup saved --to {PUBLIC}": 0,
}
# These run without arguments. `demo` and `bench` use throwaway entries, and take long.
LINES |= {
    name: ANY
    for name in NAMES
    if name not in ("demo", "bench") and not any(f"{line} ".startswith(f"{name} ") for line in LINES)
}


@pytest.mark.parametrize("line", LINES)
def test_command_neither_waits_nor_shows_a_protected_value(command: CommandLine, line: str) -> None:
    create_shop(command)
    for name in (standard_names.API_TOKEN, standard_names.JWT_KEY, *standard_names.DATABASE_ENTRIES):
        store_protected("shop", name, STRIPE)
    store_protected(HELPERS_SERVICE, "aws:default", STRIPE)
    (command.directory / "template").write_text("{{ SIGNING_KEY }}\n")
    (command.directory / "references").write_text("OTHER=fw://com.example.other/other-key\n")
    if line.startswith("hook"):
        command.fw("allow")
    done = command.fw(line, stdin="made-up-new-value", env={"EDITOR": "cat"}, status=LINES[line])
    files = [path.read_text(errors="replace") for path in command.directory.glob("[es]*") if path.is_file()]
    for text in (done.text, done.err, *files):
        assert not any(each in text for each in ("fw-protected:", STRIPE, SIGNING, OTHER, "=the-default")), text
    assert "internal error" not in done.err


def test_locked_value_does_not_fall_through_to_the_next_source(command: CommandLine) -> None:
    create_shop(
        command, '[secrets.NEXT]\nname = "stripe-key"\nchain = [{ source = "store", on_failure = "next" }, "env"]\n'
    )
    done = command.fw("run --only NEXT -- env", env={"NEXT": "from-the-shell"}, status=LOCKED)
    assert done.out == b"", done.err


def test_list_check_and_explain_mark_protected_secrets_as_protected(command: CommandLine) -> None:
    create_shop(command, '[secrets.URL]\ncompose = "https://${STRIPE_KEY}@example.test"\n')
    assert command.fw("list --show").text.count("(protected)") == 2
    listed = {each["name"]: each for each in command.fw("list --show --json").json()}
    assert listed["stripe-key"]["value"] is None
    assert listed["stripe-key"]["protected"] is True
    assert listed["plain-key"]["value"] == PLAIN
    assert "protected" not in listed["plain-key"]
    statuses = [each["status"] for each in command.fw("check --json").json()["variables"]]
    assert statuses == ["protected", "protected", "resolved", "protected"]
    assert "no problems found (3 protected, not checked)" in command.fw("check").err
    assert command.fw("explain STRIPE_KEY").out.startswith(b"STRIPE_KEY is protected")


def test_git_hook_counts_protected_secrets_and_lets_the_commit_pass(command: CommandLine) -> None:
    create_shop(command)
    store_protected("shop", "stripe-key", f"{STRIPE}-2")  # its previous version is protected too
    command.git("init -q")
    command.git("add factorywager.toml")
    hook = command.fw("scan --hook pre-commit")
    assert "3 secrets skipped" in hook.output, hook
    staged = command.fw("scan --staged")
    assert "--protected" in staged.err, staged
    assert "damaged" not in staged.err, staged
    report = command.fw("scan factorywager.toml --json", status=INCOMPLETE).json()
    assert not report["clean"]
    assert {each["why"] for each in report["left_out"]} == {"protected"}
