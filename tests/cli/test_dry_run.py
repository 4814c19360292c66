"""A dry run changes nothing, and refuses what the real run refuses: every command of the registry that writes."""

import gzip
import os
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.cli.options import DryRunOptions
from factorywager.cli.registry import NAMES, load
from factorywager.errors import AccessDeniedError
from factorywager.model.operation import Verb
from factorywager.model.settings import DEFAULT_SERVICE
from factorywager.operations.dry_run import _DRY_RUN_VERBS
from harness import team
from harness.backups import PUBLIC, back_up
from harness.command_line import NEEDS_PROJECT, CommandLine
from harness.default_store import remember_vault
from harness.runner import Result
from harness.sandbox import Sandbox
from harness.servers import lender
from harness.servers.gnome_keyring import GnomeKeyring

# What each command is given; one that is not here takes nothing.
LINES: dict[str, tuple[str, ...]] = {
    "store-token": ("made-up-token",),
    "store-db": ("host", "5432", "user", "-", "database"),
    "import": ("--all",),
    "migrate": ("--all", "--replace"),
    "set": ("new",),
    "get": ("token",),
    "edit": ("token",),
    "copy": ("token", "new"),
    "rename": ("token", "new"),
    "find": ("token",),
    "otp": ("account",),
    "delete": ("token",),
    "adopt": ("--all",),
    "rotate": ("token", "--driver", "generated"),
    "revoke": ("token", "--done"),
    "vault rekey": ("--mode", "key-file"),
    "vault backup": ("file", "--to", PUBLIC),
    "vault restore": ("saved", "--key", "key"),
    "history": ("token",),
    "diff": ("token",),
    "restore": ("token", "1"),
    "protect": ("token", "--passphrase-file", "phrase"),
    "purge": ("token",),
    "vault unlock": ("--for", "5m"),
    "run": ("--env-file", ".env", "true"),  # without anything to give it notes that it has said so
    "agent run": ("--json", "agent"),
    "store export": ("--format", "bitwarden"),
    "agent install": ("claude",),
    "agent uninstall": ("claude",),
    "helper": ("git", "capability"),
    "scan": (".", "--write-baseline", "accepted.json"),
    "status": ("--html", "page.html"),
    "prove": ("nowhere-else", "--html"),
    "bench": ("--rounds", "1", "--svg", "picture.svg"),
    "completion": ("bash",),
    "add": ("NEW",),
    "rule add": ("TOKEN", "api.example.com"),
    "rule remove": ("TOKEN",),
    "project remove": ("TOKEN",),
    "check": ("--offline",),
    "setup": ("TOKEN",),
    "explain": ("TOKEN",),
    "export": ("--unset",),
    "audit export": ("syslog",),
    "audit prune": ("90d",),
    "team init": ("alice",),
    "team add": ("carol", "age14rffztcja09yz6u62cvw9ryuwsgmz5jpzfkr34udn2zw9ycnqpusw97xfx"),
    "team remove": ("bob",),
    "team restrict": ("production", "bob"),
    "team trust": ("--yes",),
    "team push": ("MINE",),
    "team pull": ("THEIRS",),
    "team choose": ("token", "alice"),
    "sync plan": ("--save", "plan.json"),
    "lease revoke": ("s",),
    "sync watch": ("nothing",),  # which is no pairing, so that it ends
    "ssh": ("-N", "host"),  # which is rejected; see tests/addons/forwarding
    "forward": ("--json", "sockets"),
    "push": ("command", "--only", "TOKEN", "--yes", "true", "{name}"),
    "env-file": (".env",),  # which is there, so that it ends
    "inject": (".env", "--output", "filled"),
    "hook": ("bash",),
    "integrate": ("git",),
}

# The exit status of each of those that does not succeed here.
_STATUSES = {
    "adopt": 3,
    "env-file": 12,
    "sync watch": 3,
    "rule add": 8,
    "ui": 8,
    "ssh": 2,
    "forward": 2,
    "agent run": 2,
}
_FAILURES = range(2, 20)  # the statuses of the errors that fw reports

_ENTRIES = ("token", "tier-api-token")
_VALUES = ("made-up-one-7Qb2aZ93", "made-up-two-7Qb2aZ93")
_WITH_PASSPHRASE = ("vault unlock", "vault lock")


@pytest.fixture
def filled(command: CommandLine) -> CommandLine:
    """A vault with entries, each of which has an earlier version, and a file to migrate."""
    _fill(command)
    return command


def _fill(command: CommandLine) -> None:
    (command.directory / ".env").write_text("API_TOKEN=made_up_token_123456\n")
    (command.directory / "nowhere-else").write_text("nothing of the store")
    if "FACTORYWAGER_VAULT_PASSPHRASE_FILE" in command.env:
        for value in _VALUES:
            for entry in _ENTRIES:
                command.fw("set", entry, stdin=value)
        return
    remember_vault(Path(command.env["FACTORYWAGER_HOME"]))
    with Secrets(service=DEFAULT_SERVICE) as secrets:  # a command for each would take most of the time
        for value in _VALUES:
            for entry in _ENTRIES:
                secrets.set(entry, value)


def _with_passphrase(command: CommandLine) -> None:
    file = command.directory / "phrase"
    file.touch(0o600)
    file.write_text("made up of several words\n")
    command.env["FACTORYWAGER_VAULT_PASSPHRASE_FILE"] = str(file)
    command.fw("vault init --mode passphrase")


def _files(*roots: Path) -> dict[str, object]:
    """Every file and folder below, with its bytes, mode and times of change."""
    return {str(path): _state(path) for root in roots for path in [root, *_below(root)]}


def _below(root: Path) -> Iterator[Path]:
    """Without the audit log, which has a record of a dry run too."""
    return (path for path in root.rglob("*") if "audit" not in path.parts) if root.is_dir() else iter(())


def _state(path: Path) -> object:
    if not path.exists():
        return None
    found = path.stat()
    return found.st_mode, found.st_mtime_ns, path.read_bytes() if path.is_file() else sorted(os.listdir(path))


def _snapshot(command: CommandLine) -> object:
    """Files, and the one thing that is not in a file: whether the kernel keeps the vault's key."""
    locked = None
    if "FACTORYWAGER_VAULT_PASSPHRASE_FILE" in command.env:
        kept = command.fw("vault status --json", env={"FACTORYWAGER_VAULT_PASSPHRASE_FILE": ""})
        locked = b'"locked": true' in kept.out
    return _files(command.directory, Path(command.env["FACTORYWAGER_HOME"]), Path(command.env["HOME"])), locked


@pytest.mark.external
@pytest.mark.parametrize("name", NAMES)
def test_every_command_that_writes_has_a_dry_run_that_changes_nothing(name: str, command: CommandLine) -> None:
    arguments = LINES.get(name, ())
    if name in _WITH_PASSPHRASE:
        _with_passphrase(command)
    if name == "vault lock":
        command.fw("vault unlock --for 5m")
    if name != "vault init":
        _fill(command)
    if name.startswith("audit "):
        command.fw("audit on")
    if name in (*NEEDS_PROJECT, "import", "migrate", "push", "agent uninstall", "rule remove"):
        rule = 'requests = ["example.com"]\n' if name == "rule remove" else ""
        (command.directory / "factorywager.toml").write_text(f'[project]\nname = "p"\n[secrets.TOKEN]\n{rule}')
        command.fw("schema --values")  # what is compiled is kept, which changes nothing for anybody
    if name == "run":
        command.fw(name, *arguments)  # the first run creates the key for the record of delivered values
    if name == "push":
        command.fw("set TOKEN --profile default", stdin="made-up")
    if name == "edit":
        command.env["EDITOR"] = "sh -c 'echo changed > $0'"
    if name == "protect":
        (command.directory / "phrase").write_text("made-up passphrase")
        (command.directory / "phrase").chmod(0o600)
    if name == "otp":
        command.fw("set account", stdin="JBSWY3DPEHPK3PXP")
    if name == "get-db":
        command.fw("store-db host 5432 user - database", stdin="made-up")
    if name in ("team push", "team pull"):
        team.share(command)
    elif name.startswith("team ") and name not in ("team init", "team key"):
        team.begin(command)
    if name == "team restrict":
        team.add_profile(command)
        command.fw(name, *arguments, "--dry-run")  # which caches the compiled manifest of each profile
    if name == "team trust":
        team.turn_back(command)
    if "sync" in name:
        team.pair(command)
        command.fw("allow")
        command.fw("set token --service p", stdin="made-up")
        if name == "sync undo":
            command.fw("sync apply")
    if name.startswith("lease"):
        lender.leave(command)
    if name == "vault restore":
        back_up(command)
        command.fw("delete token")
    if name == "integrate":
        (command.directory / "bin").mkdir()
        (command.directory / "bin" / "git-credential-factorywager").touch(0o755)
        command.env["PATH"] = f"{command.directory / 'bin'}:{command.env['PATH']}"
    if name.endswith("install"):
        command.env["PATH"] = os.pathsep.join([os.path.dirname(sys.executable), command.env["PATH"]])
    if name == "agent uninstall":
        command.fw("agent install claude")
    before = _snapshot(command)
    rehearses = issubclass(load(name).Options, DryRunOptions)
    if rehearses:
        dry = command.fw(
            name, *arguments, "--dry-run", stdin="made-up", status=_STATUSES["adopt"] if name == "adopt" else 0
        )
        assert _snapshot(command) == before
    command.fw(name, *arguments, stdin="made-up", status=_STATUSES.get(name, 0))
    if name == "adopt":  # needs another program's entries: tests/stores/interop/test_writers.py
        return
    assert (_snapshot(command) != before) <= rehearses
    if rehearses:
        assert dry.err.count("error:") == 0, dry.err
        said = (dry.err + dry.out.decode(errors="replace")).lower()
        assert "would " in said or "dry run" in said or name in ("demo", "doctor", "migrate")


def test_every_write_operation_supports_dry_run() -> None:
    assert {verb for verb in Verb.ALL if verb.writes} <= _DRY_RUN_VERBS


# each of these is refused by the real run, and its dry run says the same
REFUSED: dict[str, tuple[str, ...]] = {
    "no such entry": ("delete", "nothing"),
    "a service of ours": ("set", "x", "made-up", "--service", "com.factorywager.vault"),
    "a key of a vault": ("delete", "x", "--service", "com.factorywager.vault", "--internal"),
    "an empty value": ("set", "x", ""),
    "a NUL": ("store-token", "-"),
    "a store that forgets": ("set", "x", "made-up", "--store", "memory"),
    "no daemon": ("store-token", "made-up", "--store", "secret-service"),
    "no port": ("store-db", "host", "port", "user", "made-up", "database"),
    "a key already": ("generate-jwt",),
    "a vault already": ("vault", "init"),
    "no passphrase to unlock": ("vault", "unlock"),
    "no passphrase to lock": ("vault", "lock"),
    "nobody to ask": ("vault", "rekey", "--mode", "passphrase"),
    "nowhere to seal": ("vault", "rekey", "--mode", "sealed"),
    "no such version": ("restore", "token", "7"),
}


@pytest.mark.parametrize("why", REFUSED)
def test_a_dry_run_refuses_what_the_real_run_refuses(why: str, filled: CommandLine) -> None:
    filled.fw("set jwt-signing-key", stdin="made-up")
    filled.fw("set x --service com.factorywager.vault --internal --yes", stdin="made-up")
    before = _snapshot(filled)
    dry = filled.fw(*REFUSED[why], "--dry-run", stdin="a\0b", status=_FAILURES)
    assert _snapshot(filled) == before
    real = filled.fw(*REFUSED[why], stdin="a\0b", status=dry.status)
    assert _error(dry) == _error(real)


_WRITING = [("set", "x"), ("delete", "token"), ("generate-jwt",), ("vault", "rekey")]


_TROUBLES = [(trouble, line) for trouble in ("wrong key", "open to others", "below a file") for line in _WRITING]


# a passphrase is stretched by each command, which is slow by design: one line has to do
@pytest.mark.parametrize(("trouble", "line"), [("locked", _WRITING[0]), *_TROUBLES])
def test_a_dry_run_refuses_a_vault_that_cannot_be_opened(
    trouble: str, line: tuple[str, ...], command: CommandLine
) -> None:
    home = Path(command.env["FACTORYWAGER_HOME"])
    if trouble == "locked":
        _with_passphrase(command)
    if trouble != "below a file":
        _fill(command)
    if trouble == "locked":
        del command.env["FACTORYWAGER_VAULT_PASSPHRASE_FILE"]
    elif trouble == "wrong key":
        (key,) = home.glob("*.key")
        key.write_bytes(bytes(32))
        next(home.glob("*.copy")).unlink()  # which has the right one
    elif trouble == "open to others":
        home.chmod(0o755)
    else:
        home.parent.mkdir(parents=True, exist_ok=True)
        home.write_text("a file")
    before = _snapshot(command)
    dry = command.fw(*line, "--dry-run", stdin="made-up", status=_FAILURES)
    assert _snapshot(command) == before
    command.fw(*line, stdin="made-up", status=dry.status)


@pytest.mark.long
def test_a_dry_run_refuses_a_vault_on_a_read_only_disk(filled: CommandLine, tmp_path: Path) -> None:
    home = filled.env["FACTORYWAGER_HOME"]
    env = {name: filled.env[name] for name in ("FACTORYWAGER_HOME", "HOME")}
    place = Sandbox(tmp_path, f"mount --bind {home} {home}; mount -o remount,bind,ro {home}", env)
    lines = [each for line in _WRITING for each in ([*line, "--dry-run"], list(line))]
    done = place.run(*lines)
    for dry, real in zip(done[::2], done[1::2], strict=True):
        assert real.status != 0
        assert dry.status == real.status == AccessDeniedError.exit_status
        assert "read-only file system" in dry.err


def _error(done: Result) -> list[str]:
    return [line for line in done.err.splitlines() if line.startswith("error:")]


def test_dry_run_does_not_create_the_vault_directory(command: CommandLine) -> None:
    home = Path(command.env["FACTORYWAGER_HOME"])
    for line in (("set", "x"), ("store-token",), ("generate-jwt",), ("vault", "init"), ("demo",)):
        command.fw(*line, "--dry-run", stdin="made-up")
        assert not home.exists()


def test_dry_run_json_reports_no_changes_as_made(filled: CommandLine) -> None:
    for line, claim in (
        (("set", "new"), b'"stored": false'),
        (("store-db", "h", "1", "u", "-", "d"), b'"stored": []'),
        (("delete", "token"), b'"deleted": false'),
        (("generate-jwt",), b'"replaced": false'),
        (("restore", "token", "1"), b'"restored": null'),
    ):
        done = filled.fw(*line, "--dry-run", "--json", stdin="made-up")
        assert claim in done.out
        assert b'"dry_run": true' in done.out


@pytest.mark.external
def test_a_dry_run_on_gnome_keyring_changes_nothing_and_needs_it_unlocked(
    keyring: GnomeKeyring, command: CommandLine
) -> None:
    keyring.start()
    command.env["FACTORYWAGER_STORE"] = "secret-service"
    command.fw("set token", stdin="one")
    lines = (("set", "token"), ("set", "new"), ("delete", "token"), ("store-token",), ("generate-jwt",), ("demo",))
    before = _files(keyring.bus.home / ".local/share/keyrings")
    for line in lines:
        command.fw(*line, "--dry-run", stdin="two")
    assert command.fw("list --show --json").out.count(b'"value"') == 1
    assert command.fw("get token").out == b"one\n"
    assert _files(keyring.bus.home / ".local/share/keyrings") == before
    keyring.lock()
    for line in lines:
        command.fw(*line, "--dry-run", stdin="two", status=8)
        command.fw(*line, stdin="two", status=8)


# --- scan and prove, which write for those who ask them to ------------------------------------------


def _bytes(command: CommandLine) -> object:
    """Without times: git touches its index when it is asked for a path."""
    files = {str(path): path.read_bytes() for path in _below(command.directory) if path.is_file()}
    return files, command.fw("list --all --internal --json").out


@pytest.fixture
def searched(filled: CommandLine) -> CommandLine:
    """A repository in which a value of the store is left."""
    filled.git("init -q .")
    (filled.directory / "copy").write_text("made-up-two-7Qb2aZ93\n")
    return filled


@pytest.mark.external
@pytest.mark.parametrize(
    ("line", "status", "words"),
    [
        (("scan", ".", "--write-baseline", "accepted.json"), 0, "Would write baseline accepted.json with 1 accepted"),
        (("scan", "--install-hook"), 0, "Would install git hooks that scan every commit and push"),
        (("prove", ".", "--html"), 20, "Dry run: the report is not sealed"),
        (("prove", ".", "--json"), 20, "Dry run: the report is not sealed"),
        (("prove", "."), 20, ""),
        (("scan", "."), 20, "Found 1 plaintext copy"),
    ],
)
def test_dry_run_of_scan_or_prove_writes_nothing(
    line: tuple[str, ...], status: int, words: str, searched: CommandLine
) -> None:
    before = _bytes(searched)
    dry = searched.fw(*line, "--dry-run", status=status)
    assert words in dry.err, dry.err
    assert _bytes(searched) == before
    assert b"<html" not in dry.out
    assert b'"seal": "' not in dry.out


_UNWRITABLE = [
    ("scan", ".", "--write-baseline", "no/such/folder.json"),
    ("scan", ".", "--write-baseline", "."),
    ("scan", ".", "--write-baseline", "copy/below"),
    ("scan", ".", "--write-baseline", "/dev/null"),
    ("scan", ".", "--write-baseline", "-"),
    ("bench", "--rounds", "1", "--svg", "-"),
    ("vault", "rekey", "--new-key-file", "-"),
    ("scan", "--install-hook"),
]


@pytest.mark.external
@pytest.mark.parametrize("line", _UNWRITABLE, ids=" ".join)
def test_a_dry_run_refuses_a_file_that_cannot_be_written(line: tuple[str, ...], searched: CommandLine) -> None:
    if "--install-hook" in line:
        (searched.directory / ".git/hooks/pre-commit").write_text("#!/bin/sh\n# somebody else's\n")
    null = os.stat("/dev/null")
    dry = searched.fw(*line, "--dry-run", status=_FAILURES)
    real = searched.fw(*line, status=dry.status)
    assert _error(dry) == _error(real)
    assert os.stat("/dev/null").st_rdev == null.st_rdev
    assert not (searched.directory / "-").exists()


@pytest.mark.external
def test_scan_write_baseline_writes_to_a_symlinks_target_and_keeps_the_symlink(searched: CommandLine) -> None:
    (searched.directory / "kept.json").write_text("{}")
    (searched.directory / "link.json").symlink_to("kept.json")
    searched.fw("scan . --write-baseline link.json")
    assert (searched.directory / "link.json").is_symlink()
    assert "fingerprint_key" in (searched.directory / "kept.json").read_text()


@pytest.mark.parametrize("command_name", ["scan", "prove"])
@pytest.mark.parametrize(
    ("data", "status"), [(b"x" * 3_000_000 + b"made-up-two-7Qb2aZ93 ", 20), (b"nothing\n", 0), (b"", 0)]
)
def test_scan_and_prove_read_stdin_for_a_dash(command_name: str, data: bytes, status: int, filled: CommandLine) -> None:
    done = filled.fw(command_name, "-", "--json", stdin=data, status=status)
    document = done.json()
    document = document.get("scan", document)
    assert document["searched"]["bytes"] == len(data)
    assert {found["path"] for found in document["found"]} == ({"-"} if status else set())


@pytest.mark.external
def test_scan_reads_an_archive_from_redirected_stdin_but_not_from_a_pipe(filled: CommandLine) -> None:
    packed = gzip.compress(b"made-up-two-7Qb2aZ93")
    (filled.directory / "packed").write_bytes(packed)
    filled.shell("factorywager scan - < packed", status=20)
    piped = filled.shell("cat packed | factorywager scan -", status=21)
    assert "pass its path, or redirect it" in piped.err, piped.err
    filled.shell("factorywager scan - <&-", status=21)
