"""Every registered command accesses the vault through the middleware chain, once for each operation."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from factorywager.blocking import Secrets
from factorywager.cli.registry import NAMES
from factorywager.model import ref as reserved
from factorywager.model import standard_names
from harness import team
from harness.backups import PUBLIC, back_up
from harness.command_line import NEEDS_PROJECT, CommandLine
from harness.servers import lender

Heard = list[tuple[str, str | None, tuple[str, ...]]]

OWN = standard_names.SERVICE
CHECKOUT_COMPARED = ("status", None)  # the team file, with those that the user has seen
DATABASE = tuple(standard_names.DATABASE_ENTRIES)


def _exactly(*operations: tuple[str, str | None, tuple[str, ...]]) -> Callable[[Heard], bool]:
    return lambda heard: heard == list(operations)


def _wrote(*operations: tuple[str, str | None, tuple[str, ...]]) -> Callable[[Heard], bool]:
    """These changes, and whatever was read."""
    return lambda heard: [each for each in heard if each[0] in ("set", "delete")] == list(operations)


def _only_in(family: str, *verbs: str) -> Callable[[Heard], bool]:
    """Everything in throw-away services of this family, and at least these verbs."""
    return lambda heard: (
        all(str(service).startswith(family) for _, service, _ in heard) and {verb for verb, _, _ in heard} >= set(verbs)
    )


def _migrated(heard: Heard, into: str = "com.factorywager.cli") -> bool:
    """Looked at, created once, and read back; besides, the key of the sealed records is stored."""
    own, heard = (
        [each for each in heard if each[1] == reserved.VAULT_KEYS_SERVICE],
        [each for each in heard if each[1] != reserved.VAULT_KEYS_SERVICE],
    )
    assert ("set", reserved.VAULT_KEYS_SERVICE) in {(verb, service) for verb, service, _ in own}
    (service,) = {service for _, service, _ in heard}
    assert str(service).startswith(into)
    reads = ("get_many", service, ("api-token",))
    (created,) = [at for at, (verb, _, _) in enumerate(heard) if verb in ("create_many", "get_or_create")]
    assert heard[created][2] == ("api-token",)
    before, after = heard[:created], heard[created + 1 :]
    return bool(before) and bool(after) and all(each == reads for each in [*before, *after])


def _rotated(heard: Heard) -> bool:
    """Read, compared, written once, and read back; before, who else has the value; besides, the sealed records' key.

    At the end, the record of the old value asks whether the entry is protected.
    """
    heard = [each for each in heard if each[1] != reserved.VAULT_KEYS_SERVICE]
    assert heard[:2] == [("list", None, ()), ("get_many", OWN, ())]
    del heard[:2]
    assert {(service, names) for _, service, names in heard} == {(OWN, ("token",))}
    return [verb for verb, _, _ in heard] == ["get_many", "get_many", "get_many", "set_many", "get_many", "exists"]


def _compared(heard: Heard) -> bool:
    """Each side says what it has, and its values are read, with the mark of this store; neither is written to."""
    heard = [each for each in heard if each[:2] not in (("get", reserved.SYNCS_SERVICE), CHECKOUT_COMPARED)]
    return {verb for verb, _, _ in heard} == {"list", "get_many"} and {service for _, service, _ in heard} == {"p"}


def _brought(heard: Heard) -> bool:
    """Besides, the new entry is read here and written there, and the key of the sealed records is stored, and marks."""
    heard = [each for each in heard if each[1] not in (reserved.VAULT_KEYS_SERVICE, reserved.SYNCS_SERVICE)]
    return [each for each in heard if each[0] not in ("list", "get_many") and each[:2] != CHECKOUT_COMPARED] == [
        ("get", "p", ("token",)),
        ("set_many", "p", ("token",)),
    ]


def _copied(name: str) -> Callable[[Heard], bool]:
    """One write in the project's service, and whatever was read."""
    return lambda heard: (
        [each[2] for each in heard if each[0].startswith(("set", "delete")) and each[1] == "p"] == [(name,)]
    )


def _opened(heard: Heard) -> bool:
    """Nothing but the key of the sealed records."""
    return {(verb, service) for verb, service, _ in heard} == {("get", reserved.VAULT_KEYS_SERVICE)}


def _taken_back(heard: Heard) -> bool:
    """What a run has written there is deleted."""
    heard = [each for each in heard if each[1] != reserved.SYNCS_SERVICE]
    return [each for each in heard if each[0].startswith(("set", "delete"))] == [("delete_many", "p", ("token",))]


def _set_up(heard: Heard) -> bool:
    """Looked for in both spellings, created once, read back, and looked for again."""
    assert {service for _, service, _ in heard} == {"p"}
    return [verb for verb, _, _ in heard] == ["get_many", "get_many", "get_or_create", "get_many"]


def _pushed(heard: Heard) -> bool:
    """Creates the fingerprint key, and only reads the project's service."""
    own = {(verb, service) for verb, service, _ in heard if service != reserved.SCAN_SERVICE}
    return ("get_or_create", reserved.SCAN_SERVICE, ("fingerprint-key",)) in heard and own == {
        ("get_many", "p"),
        ("list", "p"),
    }


def _examined(heard: Heard) -> bool:
    *examinations, written, read, deleted = heard
    names = {names for _, service, names in (written, read, deleted) if service == reserved.DOCTOR_SERVICE}
    return (
        {verb for verb, _, _ in examinations} == {"examine"}
        and [verb for verb, _, _ in (written, read, deleted)] == ["set", "get", "delete"]
        and len(names) == 1
    )


_SEARCHED = (
    ("get", reserved.SCAN_SERVICE, ("fingerprint-key",)),
    ("list", None, ()),
    ("get_many", OWN, ("db-password", "tier-api-token", "token")),
    ("get_version", OWN, ("db-password", "tier-api-token", "token")),
)

_ANOTHER = "age14rffztcja09yz6u62cvw9ryuwsgmz5jpzfkr34udn2zw9ycnqpusw97xfx"

# what each command is given, and what must be heard of it; a command that asks no store has an empty list
COMMANDS: dict[str, tuple[list[str], Callable[[Heard], bool]]] = {
    "demo": ([], _exactly()),  # its commands have a vault of their own
    "store-token": ([], _exactly(("set", OWN, ("tier-api-token",)))),
    "get-token": ([], _exactly(("get", OWN, ("tier-api-token",)))),
    "store-db": (["host", "5432", "user", "-", "database"], _exactly(("set_many", OWN, DATABASE))),
    "get-db": ([], _exactly(("get_many", OWN, DATABASE))),
    "generate-jwt": ([], _exactly(("get_or_create", OWN, ("jwt-signing-key",)))),
    "migrate": (["--all"], _migrated),
    "list": (["--all"], _exactly(("list", None, ()))),
    "delete": (["token"], _exactly(("delete", OWN, ("token",)))),
    "set": (["new"], _exactly(("set", OWN, ("new",)))),
    "get": (["token"], _exactly(("get", OWN, ("token",)))),
    "edit": (["token"], _exactly(("get", OWN, ("token",)))),
    "copy": (["token", "new"], _wrote(("set", OWN, ("new",)), ("set", OWN, ("new",)))),  # the value, then its date
    "rename": (
        ["token", "new"],
        _wrote(("set", OWN, ("new",)), ("set", OWN, ("new",)), ("delete", OWN, ("token",))),
    ),
    "find": (["token"], _exactly(("list", None, ()))),
    "otp": (["token"], _exactly(("get", OWN, ("token",)))),
    "history": (["token"], _exactly(("versions", OWN, ("token",)))),
    "diff": (
        ["token", "1", "1"],
        _exactly(
            *[("get_version", OWN, ("token",))] * 2,
            ("get", reserved.SCAN_SERVICE, ("fingerprint-key",)),
        ),
    ),
    "restore": (["token", "1"], _exactly(("restore", OWN, ("token",)))),
    "status": ([], _exactly(("list", None, ()))),
    "ui": ([], _exactly()),  # there is no terminal
    "protect": ([], _exactly(("list", None, ()), ("exists", OWN, ()))),
    "purge": (
        ["token"],
        _exactly(*((verb, OWN, ("token",)) for verb in ("versions", "get_version", "delete", "versions"))),
    ),
    "adopt": (["--all"], _exactly(("list_foreign", None, ()))),
    "rotate": (["token", "--driver", "generated"], _rotated),
    "revoke": (["token"], _exactly(*((verb, OWN, ("token",)) for verb in ("get_version", "get_many", "exists")))),
    "import": (["--all"], lambda heard: _migrated(heard, "local.")),
    "init": ([], lambda heard: all(verb == "get" for verb, _, _ in heard)),
    "add": (["NEW"], _exactly()),
    "project remove": (["TOKEN"], _wrote()),
    "check": ([], _exactly(("get_many", "p", ("token",)), ("get_many", "p", ("TOKEN",)))),
    "setup": (["TOKEN"], _set_up),
    "explain": (["TOKEN"], _exactly(("get_many", "p", ("token",)), ("get_many", "p", ("TOKEN",)), ("list", "p", ()))),
    "export": (["--unset"], _exactly()),
    "push": (["command", "--only", "TOKEN", "true", "{name}"], _pushed),
    "env-file": (["factorywager.toml"], _exactly()),  # which is there, so that it ends
    "inject": (["factorywager.toml"], _exactly()),
    "hook": (["bash"], _exactly()),
    "allow": ([], _exactly()),
    "mcp": ([], _exactly()),  # no agent asks for anything
    "rule add": (["TOKEN", "api.example.com", "--dry-run"], _exactly()),  # without that, it asks a person
    "rule remove": (["TOKEN"], _exactly()),
    "rule list": ([], _exactly()),
    "deny": ([], _exactly()),
    "schema": ([], _exactly()),
    "ssh": (["-N", "host"], _exactly()),  # which is rejected; see tests/addons/forwarding
    "forward": (["--json", "sockets"], _exactly()),
    "run": (["no-such-command"], _exactly()),
    "integrate": (["--list"], _exactly()),
    "agent run": (["--json", "agent"], _exactly()),  # which is rejected; see tests/addons/broker
    "agent install": (["--service", "p", "claude"], _exactly()),  # rejected too; see tests/cli/test_command_tree.py
    "agent uninstall": (["--service", "p", "claude"], _exactly()),
    "store export": ([], _exactly()),  # without a format
    "store sync": ([], _brought),
    "helper": (["git", "capability"], _exactly()),
    "lease list": ([], _opened),
    "lease revoke": (["s"], _opened),
    "lease cleanup": ([], _opened),
    "vault init": ([], _exactly(("init", None, ()))),
    "vault status": ([], _exactly(("status", None, ()))),
    "vault unlock": (["--for", "5m"], _exactly(("unlock", None, ()))),
    "vault lock": ([], _exactly(("lock", None, ()), ("status", None, ()))),
    "vault rekey": ([], _exactly(("rekey", None, ()))),
    "vault repair": ([], _exactly(("repair", None, ()))),
    "vault backup": (["file", "--to", PUBLIC], _exactly(("backup", None, ()))),
    "vault restore": (
        ["saved", "--key", "key"],
        _exactly(
            ("get_many", "com.factorywager.protection", ()),
            ("restore", OWN, ("db-password", "tier-api-token", "token")),
        ),
    ),
    "team init": (["bob"], _exactly(("init", None, ()))),
    "team key": ([], _exactly(("init", None, ()))),
    "team add": (["carol", _ANOTHER], _exactly(("status", None, ()), ("rekey", None, ()), ("status", None, ()))),
    "team remove": (["bob"], _exactly(("rekey", None, ()), ("status", None, ()))),
    "team list": ([], _exactly(("status", None, ()))),
    "team push": (["MINE"], _copied("mine")),
    "team pull": (["THEIRS"], _copied("theirs")),
    "team restrict": (
        ["production"],
        _exactly(*((verb, None, ()) for verb in ("status", "status", "rekey", "status"))),
    ),
    "team trust": (["--yes"], _exactly(("status", None, ()), ("repair", None, ()))),
    "team repair": ([], _exactly(("repair", None, ()))),
    "team choose": (
        ["token", "alice"],
        _exactly(("status", None, ()), ("get_version", None, ()), ("set", OWN, ("token",))),
    ),
    "sync plan": ([], _compared),
    "sync apply": ([], _brought),
    "sync watch": (["nothing"], _exactly()),  # which is no pairing, so that it ends
    "sync status": ([], _exactly()),
    "sync undo": ([], _taken_back),
    "scan": (["."], _exactly(*_SEARCHED)),
    "prove": (["."], _exactly(*_SEARCHED, ("get", reserved.SCAN_SERVICE, ("signing-key",)))),
    "audit on": (
        [],
        lambda heard: [(verb, service) for verb, service, _ in heard] == [("set", reserved.AUDIT_SERVICE)],
    ),
    # without a log, the others ask nothing; tests/middleware/audit has them with one
    "audit off": ([], _exactly()),
    "audit show": ([], _exactly()),
    "audit verify": ([], _exactly(("list", reserved.AUDIT_SERVICE, ()))),  # whether it knows of a log that is gone
    "audit review": ([], _exactly()),
    "audit report": ([], _exactly()),
    "audit export": (["syslog"], _exactly()),
    "audit checkpoint": ([], _exactly()),
    "audit prune": (["90d"], _exactly()),
    "doctor": ([], _examined),
    "checkup": (["."], _exactly()),
    "bench": (["--rounds", "1"], _only_in(reserved.BENCH_SERVICE, "set_many", "get", "get_many", "set", "delete")),
    "completion": (["bash"], _exactly()),
    "version": ([], _exactly()),
}

# The exit status of each case that does not succeed.
_FAILING = {
    "get-db": 3,  # only the password is stored
    "otp": 14,  # the value is not a setup key
    "ui": 8,  # there is no terminal
    "adopt": 3,  # no other program has entries
    "check": 3,  # TOKEN has no value
    "push": 22,  # TOKEN has no value, and is skipped
    "env-file": 12,  # the file exists
    "run": 127,  # there is no such command
    "sync watch": 3,  # there is no such remote
    "checkup": 20,  # it finds the token in .env
    # The arguments are rejected.
    **dict.fromkeys(("ssh", "forward", "agent run", "agent install", "agent uninstall", "store export"), 2),
    # There is no audit log.
    **{f"audit {verb}": 3 for verb in ("show", "verify", "review", "report", "export", "checkpoint", "prune")},
}


def test_every_registered_command_has_a_middleware_test_case() -> None:
    assert set(COMMANDS) == set(NAMES)


@pytest.mark.parametrize("name", COMMANDS)
def test_every_store_operation_of_a_command_goes_through_the_middleware(
    command: CommandLine, tmp_path: Path, name: str
) -> None:
    command.env["EDITOR"] = "true"
    if name != "vault init":
        _fill(command, passphrase=name in ("vault unlock", "vault lock"))
    (tmp_path / ".env").write_text("API_TOKEN=made_up_token_123456\n")
    if name in (*NEEDS_PROJECT, "push"):
        (tmp_path / "factorywager.toml").write_text('[project]\nname = "p"\n[secrets.TOKEN]\n')
    if name == "rule remove":
        (tmp_path / "factorywager.toml").write_text(
            '[project]\nname = "p"\n[secrets.TOKEN]\nrequests = ["example.com"]\n'
        )
    if name == "team init":
        team.have_key(command)
    elif name in ("team push", "team pull"):
        team.share(command)
    elif name.startswith("team "):
        team.begin(command)
    if name == "team restrict":
        team.add_profile(command)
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
    arguments, expected = COMMANDS[name]
    report = _spied(command, tmp_path, *name.split(), *arguments, status=_FAILING.get(name, 0))
    assert report["bypassing"] == []
    heard = [(each["verb"], each["service"], tuple(each["names"])) for each in report["operations"]]
    assert expected(heard), heard
    for each in report["operations"]:
        assert (each["program"], each["command"]) == ("factorywager", "sync apply" if name == "store sync" else name)
        writes_own = each["service"] is not None and reserved.is_reserved(each["service"]) and each["verb"] != "get"
        assert each["internal"] or not writes_own


def _fill(command: CommandLine, *, passphrase: bool) -> None:
    if passphrase:
        file = command.directory / "phrase"
        file.touch(0o600)
        file.write_text("made up of several words\n")
        command.env["FACTORYWAGER_VAULT_PASSPHRASE_FILE"] = str(file)
        command.fw("vault init --mode passphrase")
    for entry in ("token", "tier-api-token", "db-password"):
        if passphrase:
            command.fw("set", entry, stdin="made-up")
        else:  # the same home; a command for each would take most of the time
            with Secrets("vault", service=OWN) as secrets:
                secrets.set(entry, "made-up")


def _spied(command: CommandLine, tmp_path: Path, *line: str, status: int) -> dict[str, Any]:
    report = tmp_path / "report.json"
    done = command.module("harness.spied_command", str(report), *line, stdin=b"made-up", status=status)
    assert report.exists(), done.err
    return dict(json.loads(report.read_text()))


@pytest.mark.external
def test_spy_detects_store_access_that_bypasses_the_middleware(command: CommandLine, tmp_path: Path) -> None:
    _fill(command, passphrase=False)
    going_round = (
        "from harness import spied_command as spy\n"
        "from factorywager.flow import Deadline, blocking\n"
        "from factorywager.model import Ref\n"
        "from factorywager.stores.store import Terms\n"
        "store = spy.VaultStore()\n"
        "blocking.run(store.get(Ref('com.factorywager.cli', 'token'), Terms(Deadline(60), False)))\n"
        "blocking.run(spy.VaultAdmin(store.access).status(Terms(Deadline(60), False)))\n"
        "print(spy.bypassing)"
    )
    (tmp_path / "going_round.py").write_text(going_round)
    search = f"{Path(__file__).parents[1]}:{tmp_path}"
    done = command.module("going_round", env={"PYTHONPATH": search})
    assert done.out.decode().strip() == "['VaultStore.get', 'VaultAdmin.status']", done.err
