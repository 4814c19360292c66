"""A damaged line of a team file affects only its own entry, and is restored from git."""

import json
from collections.abc import Callable

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import CorruptError, FactoryWagerError, UnreadableWarning
from factorywager.flow.blocking import run
from factorywager.operations import Operations
from factorywager.operations.named_listing import list_named
from factorywager.stores.team.file import TEAM_FILE_NAME, parse_line_names
from harness import team
from harness.command_line import CommandLine

from .conftest import Member
from .damage import is_separator

SERVICE = "com.example.shop"
VALUES = {"one": "1", "two": "2", "three": "3"}


@pytest.fixture
def alice(member: Callable[..., Member]) -> Member:
    alice = member()
    alice.init("alice")
    Secrets(alice.store).set_many(SERVICE, VALUES)
    return alice


def _change(member: Member, begins: bytes, change: Callable[[bytes], bytes]) -> int:
    """Damage the first line with these bytes in it; returns its number."""
    path = member.place / TEAM_FILE_NAME
    lines = path.read_bytes().splitlines(keepends=True)
    number = next(at for at, line in enumerate(lines) if begins in line and not is_separator(line))
    lines[number] = change(lines[number])
    path.write_bytes(b"".join(lines))
    member.store.close()
    return number + 1


def _cut(line: bytes) -> bytes:
    return line[:-30]


def test_list_named_matches_the_full_listing_of_a_damaged_file(alice: Member) -> None:
    Secrets(alice.store).delete(SERVICE, "three")
    _change(alice, b'"name":"two"', lambda line: line.replace(b'"by":"alice"', b'"by":"bob"'))
    operations = Operations(alice.store)
    whole = run(operations.list(SERVICE))
    assert [(info.name, info.modified is None) for info in whole] == [("one", False), ("two", True)]
    assert run(list_named(operations, SERVICE, ["two", "absent", "three", "one"])) == whole
    assert run(list_named(operations, SERVICE, ["one"])) == whole[:1]


def test_a_damaged_line_does_not_look_like_a_deletion_to_sync(alice: Member) -> None:
    _change(alice, b'"name":"two"', _cut)
    with pytest.raises(CorruptError):
        run(alice.store.revisions(SERVICE, alice.terms()))


def test_damaged_keys_line_is_reported_with_its_line_number(alice: Member) -> None:
    for change in (_cut, lambda line: line.replace(b'{"keys":"YWdl', b'{"keys":"YWdm')):
        before = (alice.place / TEAM_FILE_NAME).read_bytes()
        number = _change(alice, b'"keys"', change)
        with pytest.raises(CorruptError, match=f"line {number} of factorywager.team is damaged") as caught:
            Secrets(alice.store).get(SERVICE, "one")
        assert "team repair" in str(caught.value.hint)
        (alice.place / TEAM_FILE_NAME).write_bytes(before)


@pytest.mark.parametrize(
    "change", [_cut, lambda line: line.replace(b'"sealed":"', b'"sealed":"AA')], ids=["cut", "value"]
)
def test_one_damaged_entry_leaves_the_others_readable(alice: Member, change: Callable[[bytes], bytes]) -> None:
    _change(alice, b'"name":"two"', change)
    secrets = Secrets(alice.store)
    assert [secrets.get(SERVICE, name) for name in ("one", "three")] == ["1", "3"]
    for act in (secrets.get, secrets.exists):
        if act is secrets.get or change is _cut:
            with pytest.raises(CorruptError):
                act(SERVICE, "two")
    with pytest.warns(UnreadableWarning):
        assert secrets.get_many(SERVICE) == {"one": "1", "three": "3"}
    assert len(alice.team().damaged) == 1
    assert [line.names[0] for line in alice.team().members] == ["alice"]
    secrets.set(SERVICE, "one", "changed")
    assert alice.team().damaged, "writing another entry keeps what may be mended"


def test_team_add_fails_if_an_existing_members_line_in_the_team_file_is_damaged(
    alice: Member, member: Callable[..., Member]
) -> None:
    alice.add("bob", member().key)
    _change(alice, b'"member":"bob"', _cut)
    with pytest.raises(FactoryWagerError, match="damaged"):
        alice.add("carol", team.SOMEBODY)


@pytest.mark.external
def test_team_repair_restores_damaged_team_file_lines_from_git_and_lists_lost_secrets(command: CommandLine) -> None:
    team.begin(command)
    path = command.directory / TEAM_FILE_NAME
    _commit(command)
    command.fw("set newer --store team", stdin="made-up-newer")
    lines = path.read_bytes().splitlines(keepends=True)
    for broken in (1, next(at for at, line in enumerate(lines) if b'"token"' in line)):
        path.write_bytes(b"".join([*lines[:broken], lines[broken][:40] + b"\n", *lines[broken + 1 :]]))
        command.fw("doctor", status=14)
        assert command.fw("team repair --dry-run").out
        command.fw("team repair")
        assert command.fw("get token --store team").out == b"made-up\n"
        assert command.fw("get newer --store team").out == b"made-up-newer\n"
    newer = next(at for at, line in enumerate(lines) if b'"newer"' in line and not is_separator(line))
    path.write_bytes(b"".join([*lines[:newer], lines[newer][:-40] + b"\n", *lines[newer + 1 :]]))
    done = command.fw("team repair", status=14)
    assert done.out == b"com.factorywager.cli/newer\n"
    command.fw("doctor")


@pytest.mark.external
def test_deleted_team_file_is_restored_by_repair_and_blocks_team_init(command: CommandLine) -> None:
    team.begin(command)
    path = command.directory / TEAM_FILE_NAME
    _commit(command)
    content = path.read_bytes()
    path.unlink()
    assert "team repair" in command.fw("get token --store team", status=10).err
    refused = command.fw("team init alice", status=12)
    assert "team repair" in refused.err
    assert path.exists() is False
    command.fw("team repair --dry-run")
    assert not path.exists()
    command.fw("team repair")
    assert path.read_bytes() == content
    assert command.fw("get token --store team").out == b"made-up\n"


@pytest.mark.external
def test_repair_restores_an_emptied_team_file(command: CommandLine) -> None:
    team.begin(command)
    path = command.directory / TEAM_FILE_NAME
    _commit(command)
    content = path.read_bytes()
    without_keys = b"".join(line for line in content.splitlines(keepends=True) if b'"keys"' not in line)
    for left in (b"", bytes(len(content)), without_keys):
        path.write_bytes(left)
        assert "team repair" in command.fw("get token --store team", status=14).err
        command.fw("team repair")
        assert path.read_bytes() == content


def test_failed_repair_does_not_suggest_repair_if_git_has_no_intact_copy(command: CommandLine) -> None:
    team.have_key(command)
    for more in ((), ("--dry-run",)):
        refused = command.fw("team repair", *more, status=10)
        assert "team repair" not in refused.err
        assert "team init" in refused.err
    team.begin(command)
    (command.directory / TEAM_FILE_NAME).write_bytes(b"")
    refused = command.fw("team repair", status=14)
    assert "team repair" not in refused.err
    assert "or in its last committed version" in refused.err


def _commit(command: CommandLine) -> None:
    for line in ("init -q", f"add {TEAM_FILE_NAME}", "commit -qm Begin"):
        command.git(line)


@pytest.mark.parametrize("name", ["plain", 'a"b', "a\\b", "ends\\", "caf\N{LATIN SMALL LETTER E WITH ACUTE}"])
def test_parse_line_names_recovers_a_name_with_json_escapes_from_a_truncated_line(name: str) -> None:
    line = f'{{"service":"{SERVICE}","name":{json.dumps(name)},"cut'
    assert parse_line_names(line.encode()) == (SERVICE, name)
