"""docs/reference covers every command, option and exit status, and the schema of every JSON document."""

import os
import re
import sys
from collections.abc import Callable, Iterable
from pathlib import Path

import pytest

from factorywager import errors
from factorywager.cli import main
from factorywager.cli.options import CommonOptions, OptionField
from factorywager.cli.registry import NAMES, SPELLINGS, load
from factorywager.cli.statuses import EXIT_FOUND, EXIT_NEEDS_ATTENTION, EXIT_SCAN_INCOMPLETE
from factorywager.system.launch import NOT_EXECUTABLE, NOT_FOUND
from harness.backups import back_up
from harness.command_line import CommandLine
from harness.pages.reference import (
    DOCUMENTED,
    ENTRY,
    PAGE,
    PATH,
    SCHEMA,
    SECTIONS,
    SHARED,
    generated,
    problems,
    schema_file,
)
from harness.servers.lender import leave
from harness.team import SOMEBODY, add_profile, pair, share

_COMMON = PAGE.partition("## Common options")[2].partition("\n## ")[0]
_SHARED = PAGE.partition("## Shared options")[2].partition("\n## ")[0]
_ERRORS = PATH.with_name("errors.md").read_text()
_STATUSES = _ERRORS.partition("## Exit statuses")[2].partition("\n## ")[0]


def _fields(name: str) -> tuple[OptionField, ...]:
    return load(name).Options.FIELDS


def _flags(fields: Iterable[OptionField]) -> set[str]:
    return {flag for field in fields for flag in field.flags}


def _mentioned(text: str) -> set[str]:
    return set(re.findall(r"`(--?[a-z][a-z-]*)", text))


_HELP = {"--help", "-h"}
_READS_THE_PAGE = pytest.mark.skipif("config.option.write_pages", reason="it would check the page from before the run")


@pytest.mark.parametrize(("path", "make"), [(PATH, lambda: generated(PAGE)), (SCHEMA, schema_file)])
def test_generated_reference_and_schema_are_up_to_date(
    path: Path, make: Callable[[], str], request: pytest.FixtureRequest
) -> None:
    made = make()
    if request.config.getoption("--write-pages"):
        path.write_text(made)
    else:
        assert made == path.read_text(), f"{path} differs from the code; --write-pages writes it"


def test_schema_command_with_documents_flag_prints_the_committed_schema_file(command: CommandLine) -> None:
    assert command.fw("schema --documents").out == SCHEMA.read_bytes()


def test_regenerating_the_reference_keeps_handwritten_notes() -> None:
    """A new command needs no section; text that stands there already is a note."""
    written = PAGE.replace(SECTIONS["version"], "\nServers see it, too.\n")
    assert "<!--notes-->\n\nServers see it, too.\n" in generated(written)
    assert generated(PAGE.replace(f"### `version`\n{SECTIONS['version']}", "")) == generated(PAGE)
    with pytest.raises(LookupError, match="former"):
        generated(f"{PAGE}\n### `former`\n\nSomething that is still true.\n")


@_READS_THE_PAGE
def test_every_command_is_documented_and_no_other() -> None:
    assert set(SECTIONS) == set(DOCUMENTED)
    # the aliases' table has the `sync` commands, as forms of `store sync`
    assert {SPELLINGS[name] for name in DOCUMENTED} == {name for name in NAMES if not name.startswith("sync ")}


@_READS_THE_PAGE
def test_the_common_options_are_documented_and_no_others() -> None:
    assert _mentioned(_COMMON) == _flags(CommonOptions.FIELDS) | _HELP


@_READS_THE_PAGE
def test_the_shared_options_are_documented_and_no_others() -> None:
    assert _mentioned(_SHARED) == _flags(SHARED)


@_READS_THE_PAGE
@pytest.mark.parametrize("name", DOCUMENTED)
def test_every_option_and_argument_is_documented_and_no_other(name: str) -> None:
    text = SECTIONS[name]
    fields = _fields(name)
    own = [field for field in fields if field not in CommonOptions.FIELDS]
    assert [field.label for field in own if field.help != ENTRY and f"`{field.label}" not in text] == []
    assert _mentioned(text) <= _flags(fields) | _HELP
    # the section explains them, or the one that it names
    linked = [SECTIONS[other] for other in re.findall(r"^Same as \[`([a-z -]+)`\]", text, re.M)]
    shared = [_SHARED] if "(#shared-options)" in text else []
    explained = _mentioned("".join(re.findall(r"^\| .*", "\n".join([text, *linked, *shared]), re.M)))
    assert _flags(own) <= explained


def test_every_exit_status_is_documented_with_its_codes() -> None:
    kinds = [kind for kind in vars(errors).values() if isinstance(kind, type) and getattr(kind, "code", "")]
    wanted = {(kind.exit_status, kind.code) for kind in kinds}
    rows = re.findall(r"^\| (\d+) \|(.*?)\|", _STATUSES, re.M)
    found = {(int(status), code) for status, codes in rows for code in re.findall(r"`(\w+)`", codes)}
    assert found == wanted
    bare = {int(status) for status, codes in rows if not codes.strip()}
    assert bare == {
        0,
        EXIT_FOUND,
        EXIT_SCAN_INCOMPLETE,
        EXIT_NEEDS_ATTENTION,
        NOT_EXECUTABLE,
        NOT_FOUND,
        main.EXIT_BUG,
        main.EXIT_INTERRUPTED,
        main.EXIT_OUTPUT_CLOSED,
    }


# For every command, lines that prepare the vault and the one whose document is checked.
_EXAMPLES: dict[str, list[tuple[str, ...]]] = {
    "demo": [("demo",)],
    "store-token": [("store-token", "made-up")],
    "get-token": [("store-token", "made-up"), ("get-token",)],
    "store-db": [("store-db", "localhost", "5432", "user", "made-up", "db")],
    "get-db": [("store-db", "localhost", "5432", "user", "made-up", "db"), ("get-db",)],
    "generate-jwt": [("generate-jwt", "--show")],
    "migrate": [("migrate", "--all")],
    "list": [("store-token", "made-up"), ("list", "--all", "--show")],
    "delete": [("store-token", "made-up"), ("delete", "tier-api-token")],
    "set": [("set", "x", "made-up", "--expires", "1d")],
    "get": [("set", "x", "made-up"), ("get", "x")],
    "edit": [("edit", "x")],
    "copy": [("set", "x", "made-up"), ("copy", "x", "y")],
    "rename": [("set", "x", "made-up"), ("rename", "x", "y")],
    "find": [("set", "x", "made-up"), ("find", "x")],
    "otp": [("set", "x", "JBSWY3DPEHPK3PXP"), ("otp", "x")],
    "rotate": [("set", "x", "made-up"), ("rotate", "x", "--driver", "generated")],
    "revoke": [("set", "x", "one"), ("set", "x", "two"), ("revoke", "x", "--done")],
    "history": [("set", "x", "made-up"), ("history", "x")],
    "diff": [("set", "x", '{"a": 1}'), ("set", "x", '{"a": 1, "b": 2}'), ("diff", "x")],
    "restore": [("set", "x", "one"), ("set", "x", "two"), ("restore", "x", "1")],
    "status": [("set", "x", "one"), ("status", ".")],
    "protect": [("set", "x", "one"), ("protect", "x", "--dry-run"), ("protect",)],
    "purge": [("set", "x", "one"), ("purge", "x")],
    "import": [("import", "--all")],
    "init": [("init",)],
    "add": [("init",), ("add", "NEW")],
    "project remove": [("init",), ("set", "OTHER", "made-up"), ("project", "remove", "OTHER")],
    "check": [("init",), ("check", "--code", "--offline")],
    "setup": [("init",), ("setup", "--dry-run")],
    "explain": [("init",), ("explain", "OTHER")],
    "export": [("init",), ("export", "--unset")],
    "push": [
        ("init",),
        ("set", "JWT_SECRET", "a"),
        ("push", "command", "--only", "JWT_SECRET", "-y", "true", "{name}"),
    ],
    "inject": [("inject", ".env")],
    "hook": [("hook", "bash")],
    "allow": [("init",), ("allow",)],
    "deny": [("init",), ("allow",), ("deny",)],
    "schema": [("schema",)],
    "rule add": [("init",), ("rule", "add", "OTHER", "api.example.com", "--dry-run")],
    "rule remove": [("rule", "remove", "TOKEN")],
    "rule list": [("init",), ("rule", "list")],
    "integrate": [("integrate", "--list")],
    "vault init": [("vault", "init")],
    "vault status": [("vault", "status")],
    "vault unlock": [("vault", "init", "--mode", "passphrase"), ("vault", "unlock", "--for", "1m")],
    "vault lock": [("vault", "init", "--mode", "passphrase"), ("vault", "lock")],
    "vault rekey": [("vault", "init"), ("vault", "rekey", "--mode", "key-file")],
    "vault repair": [("vault", "init"), ("vault", "repair")],
    "vault backup": [("set", "x", "made-up"), ("vault", "backup", "file", "--sheet")],
    "vault restore": [("set", "x", "made-up"), ("vault", "restore", "saved", "--key", "key")],
    "team init": [("team", "init", "alice")],
    "team key": [("team", "key")],
    "team add": [("team", "init", "alice"), ("team", "add", "bob", SOMEBODY)],
    "team remove": [("team", "init", "alice"), ("team", "add", "bob", SOMEBODY), ("team", "remove", "bob")],
    "team list": [("team", "init", "alice"), ("team", "list")],
    "team push": [("team", "push", "MINE")],
    "team pull": [("team", "pull", "THEIRS")],
    "team restrict": [("team", "init", "alice"), ("team", "restrict", "production")],
    "team trust": [("team", "init", "alice"), ("team", "trust")],
    "team repair": [("team", "init", "alice"), ("team", "repair")],
    "team choose": [
        ("team", "init", "alice"),
        ("set", "x", "one", "--store", "team"),
        ("team", "choose", "x", "alice"),
    ],
    "sync plan": [("allow",), ("set", "x", "made-up", "--service", "p"), ("sync", "plan")],
    "sync apply": [("allow",), ("set", "x", "made-up", "--service", "p"), ("sync", "apply")],
    "store sync": [("store", "sync", "--status")],
    "store export": [("set", "x", "made-up"), ("store", "export", "--format", "bitwarden", "--output", "all.json")],
    "agent install": [("init",), ("agent", "install", "claude", "--dry-run")],
    "agent uninstall": [("init",), ("agent", "install", "claude"), ("agent", "uninstall", "claude")],
    "sync status": [("sync", "status")],
    "sync undo": [
        ("allow",),
        ("set", "x", "made-up", "--service", "p"),
        ("sync", "apply"),
        ("sync", "undo"),
    ],
    "lease list": [("lease", "list")],
    "lease revoke": [("lease", "revoke", "s")],
    "lease cleanup": [("lease", "cleanup")],
    "scan": [("set", "x", "nowhere-else"), ("scan", ".")],
    "prove": [("set", "x", "nowhere-else"), ("prove", ".")],
    "audit on": [("audit", "on")],
    "audit off": [("audit", "on"), ("audit", "off")],
    "audit show": [("audit", "on"), ("set", "x", "made-up"), ("audit", "show")],
    "audit verify": [("audit", "on"), ("set", "x", "made-up"), ("audit", "verify")],
    "audit review": [("audit", "on"), ("audit", "review")],
    "audit report": [("audit", "on"), ("audit", "report")],
    "audit prune": [("audit", "on"), ("audit", "prune", "90d")],
    "doctor": [("doctor",)],
    "checkup": [("set", "x", "made-up"), ("checkup",)],
    "bench": [("bench", "--rounds", "1")],
    "completion": [("completion", "bash")],
    "version": [("version",)],
}


# `adopt` needs another program's entries: tests/stores/interop/test_writers.py runs it.  What `run`, `helper` and `mcp`
# print has other programs' forms, `env-file` runs until it is stopped
# (tests/running/exports/test_env_file.py), and `ui` needs a terminal (tests/addons/ui).
_ELSEWHERE = {"adopt", "audit checkpoint", "audit export", "env-file", "helper", "mcp", "run", "sync watch", "ui"}
_ELSEWHERE |= {"agent run", "forward", "ssh"}  # they leave the output to another program (tests/addons/forwarding)


@pytest.mark.long
@pytest.mark.parametrize("name", sorted(set(NAMES) - _ELSEWHERE))
def test_every_json_output_matches_its_schema(name: str, command: CommandLine) -> None:
    (command.directory / ".env").write_text("DATABASE_HOST=localhost\nJWT_SECRET=\nOTHER=made-up\n")
    command.env["EDITOR"] = "true"
    command.env["PATH"] = os.pathsep.join([os.path.dirname(sys.executable), os.environ["PATH"]])
    if name in ("vault unlock", "vault lock"):
        phrase = command.directory / "phrase"
        phrase.touch(0o600)
        phrase.write_text("made up\n")
        command.env["FACTORYWAGER_VAULT_PASSPHRASE_FILE"] = str(phrase)
    if "sync" in name:
        pair(command)
    if name in ("team push", "team pull"):
        share(command)
    if name == "team restrict":
        add_profile(command)
    if name == "rule remove":
        manifest = '[project]\nname = "p"\n[secrets.TOKEN]\nrequests = ["example.com"]\n'
        (command.directory / "factorywager.toml").write_text(manifest)
    if name.startswith("lease"):
        leave(command)
    for line in _EXAMPLES[name]:
        if line[:2] == ("vault", "restore"):
            back_up(command)
        done = command.fw(*line, "--json")
    document = done.json()
    assert problems(name, document) == []
    assert document or name == "list"


@pytest.mark.parametrize("line", ["--replace", "--dry-run", "--undo", "--forget", "--list"])
def test_every_json_output_of_migrate_matches_its_schema(line: str, command: CommandLine) -> None:
    (command.directory / ".env").write_text("DATABASE_HOST=localhost\nJWT_SECRET=\nOTHER=made-up\n")
    command.fw("migrate --replace")
    done = command.fw("migrate", line, "--json")
    assert problems("migrate", done.json()) == []
