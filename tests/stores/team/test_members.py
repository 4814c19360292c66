"""Access to a team's file: for members, and not for former members or those who may only push."""

import json
import os
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    AuthenticationError,
    BestPracticeWarning,
    ConflictError,
    CorruptError,
    DeadlineError,
    FactoryWagerError,
    NotFoundError,
    UnavailableError,
)
from factorywager.stores.registry import open_user_store
from factorywager.stores.team.file import TEAM_FILE_NAME, decode_team_file
from factorywager.stores.team.store import TeamStore
from factorywager.stores.team.unlocked_file import UnlockedTeamFile
from factorywager.system.files.exchange import FileDraft
from harness import team
from harness.command_line import CommandLine

from .conftest import Member
from .damage import is_separator

SERVICE = "com.example.shop"
Make = Callable[..., Member]


def _get(member: Member, name: str = "token") -> str | None:
    return Secrets(member.store).get(SERVICE, name)


def _set(member: Member, value: str, name: str = "token") -> None:
    Secrets(member.store).set(SERVICE, name, value)


@pytest.fixture
def alice(member: Make) -> Member:
    alice = member()
    alice.init("alice")
    _set(alice, "made-up-one")
    return alice


def _rows(member: Member) -> list[dict[str, object]]:
    rows = (member.place / TEAM_FILE_NAME).read_bytes().splitlines()
    return [json.loads(row) for row in rows if not is_separator(row)]


def _write(member: Member, rows: list[dict[str, object]]) -> None:
    (member.place / TEAM_FILE_NAME).write_text("".join(json.dumps(row, ensure_ascii=False) + "\n" for row in rows))


def test_team_init_fails_if_gitattributes_cannot_be_written(member: Make) -> None:
    alice = member()
    (alice.place / ".gitattributes").mkdir()
    with pytest.raises(FactoryWagerError, match="permission denied" if os.name == "nt" else "a directory"):
        alice.init("alice")
    (alice.place / ".gitattributes").rmdir()
    alice.init("alice")
    assert "merge=union" in (alice.place / ".gitattributes").read_text()


@pytest.mark.posix("to replace a locked file")
def test_team_file_writes_are_serialized_between_processes_with_different_home_directories(
    alice: Member, member: Make, own_environment: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each has a home of its own, and so locks there that the other one does not see."""
    bob = member()
    alice.add("bob", bob.key)
    swap = FileDraft.swap

    def while_another_writes(draft: FileDraft, expected: bytes) -> None:
        hooks.setattr(FileDraft, "swap", swap)
        hooks.setenv("FACTORYWAGER_HOME", str(tmp_path / "container"))
        with pytest.raises(DeadlineError, match="did not finish writing"):
            Secrets(bob.store, timeout=0.2).set(SERVICE, "bobs", "made-up-bob")
        swap(draft, expected)

    with monkeypatch.context() as hooks:
        hooks.setattr(FileDraft, "swap", while_another_writes)
        _set(alice, "made-up-alice", "alices")
        _set(bob, "made-up-bob", "bobs")
    assert (_get(alice, "alices"), _get(alice, "bobs")) == ("made-up-alice", "made-up-bob")


def test_user_can_read_the_team_file_only_after_being_added_as_a_member(alice: Member, member: Make) -> None:
    bob = member()
    with pytest.raises(NotFoundError, match="do not have a team key"):
        _get(bob)
    key = bob.key
    with pytest.raises(AccessDeniedError, match="not a member"):
        _get(bob)
    alice.add("bob", key)
    assert _get(bob) == "made-up-one"
    _set(bob, "made-up-two")
    assert _get(alice) == "made-up-two"
    assert [line.names[0] for line in alice.team().members] == ["alice", "bob"]
    for name, again in (("bob", "age1usduegqzu3meqlw2w6jzq7rlp0y0c542jse9409zyvk03fvjqdasutzyyr"), ("robert", key)):
        with pytest.raises(ConflictError):
            alice.add(name, again)


def test_removed_member_cannot_read_new_values_and_old_ones_are_exposed(alice: Member, member: Make) -> None:
    bob = member()
    alice.add("bob", bob.key)
    assert _get(bob) == "made-up-one"
    before = (alice.place / TEAM_FILE_NAME).read_bytes()
    alice.remove("bob")
    _set(alice, "made-up-new", "later")
    with pytest.raises(AccessDeniedError):
        _get(bob, "later")
    assert [str(ref) for ref in alice.team().exposed] == [f"{SERVICE}/token"]
    _set(alice, "made-up-replaced")
    assert alice.team().exposed == []
    old = {line.key for lines in decode_team_file(before).lines.values() for line in lines}
    new = {
        line.key
        for lines in decode_team_file((alice.place / TEAM_FILE_NAME).read_bytes()).lines.values()
        for line in lines
    }
    assert not old & new


def test_secrets_stay_exposed_after_a_member_is_re_added_with_a_new_key(alice: Member, member: Make) -> None:
    old, new = member(), member()
    alice.add("bob", old.key)
    alice.remove("bob")
    alice.add("bob", new.key)
    assert [str(ref) for ref in alice.team().exposed] == [f"{SERVICE}/token"]
    assert [line.names[0] for line in alice.team().members] == ["alice", "bob"]
    assert alice.team().former == []
    _set(new, "made-up-replaced")
    assert alice.team().exposed == []
    with pytest.raises(AccessDeniedError):
        _get(old)


@pytest.mark.parametrize("name", ["bob", "robert"])
def test_no_secret_is_exposed_after_a_member_is_re_added_with_the_same_key(
    alice: Member, member: Make, name: str
) -> None:
    key = member().key
    alice.add("bob", key)
    alice.remove("bob")
    alice.add(name, key)
    assert alice.team().exposed == []


def test_remove_rejects_the_last_member_and_unknown_names(alice: Member) -> None:
    with pytest.raises(ArgumentValueError):
        alice.remove("alice")
    with pytest.raises(NotFoundError):
        alice.remove("nobody")
    with pytest.raises(NotFoundError) as caught:
        alice.remove("alcie")
    assert caught.value.hint == "did you mean `alice`?"
    with pytest.raises(ConflictError):
        alice.init("alice")


def test_members_cannot_remove_themselves(alice: Member, member: Make) -> None:
    bob = member()
    alice.add("Bob B", bob.key)
    with pytest.raises(ArgumentValueError, match="you cannot remove yourself") as caught:
        bob.remove("Bob B")
    assert "`fw team remove 'Bob B'`" in str(caught.value.hint)
    assert _get(alice) == "made-up-one"


def test_get_raises_corrupt_error_if_the_ciphertexts_of_two_entries_are_swapped(alice: Member) -> None:
    _set(alice, "made-up-other", "other")
    rows = _rows(alice)
    rows[-1]["sealed"], rows[-2]["sealed"] = rows[-2]["sealed"], rows[-1]["sealed"]
    _write(alice, rows)
    with pytest.raises(CorruptError, match="not written by a member"):
        _get(alice)


def test_member_line_forged_by_a_non_member_is_rejected(alice: Member, member: Make) -> None:
    mallory = member()
    rows = _rows(alice)
    like = next(row for row in rows if "member" in row)
    _write(alice, [*rows, {**like, "member": "mallory", "public": mallory.key, "identity": "0" * 12}])
    with pytest.raises(CorruptError, match="not written by a member"):
        alice.add("bob", "age1usduegqzu3meqlw2w6jzq7rlp0y0c542jse9409zyvk03fvjqdasutzyyr")
    assert _get(alice) == "made-up-one"


def test_deletion_forged_by_a_non_member_raises_corrupt_error(alice: Member) -> None:
    rows = _rows(alice)
    forged = {**rows[-1], "gone": True, "identity": "0" * 12, "replaces": [rows[-1]["identity"]]}
    _write(alice, [*rows, forged])
    with pytest.raises(CorruptError):
        _get(alice)


def test_get_rejects_a_team_file_recreated_by_an_attacker_with_the_members_public_key(
    alice: Member, member: Make
) -> None:
    """Public keys are public: an attacker who can push could give the team a new key, and read what they store next."""
    mallory = member(alice.place)
    key = alice.key
    (alice.place / TEAM_FILE_NAME).unlink()
    mallory.init("alice")
    mallory.add("alice2", key)
    alice.store.close()  # as the next command would find it
    with pytest.raises(AuthenticationError, match="may have been replaced"):
        _get(alice)


def test_replaced_team_file_is_rejected_by_a_member_who_has_written_to_it(alice: Member, member: Make) -> None:
    bob, mallory = member(), member()
    key = bob.key
    alice.add("bob", key)
    _set(bob, "made-up-two")
    (alice.place / TEAM_FILE_NAME).unlink()
    mallory.init("alice")
    mallory.add("bob", key)
    bob.store.close()
    with pytest.raises(AuthenticationError, match="may have been replaced"):
        _get(bob)


def test_team_file_from_before_a_member_removal_is_readable_with_a_warning_but_not_writable(
    alice: Member, member: Make
) -> None:
    for name in ("bob", "carol"):
        alice.add(name, member().key)
    versions = []
    for name in ("bob", "carol"):
        versions.append((alice.place / TEAM_FILE_NAME).read_bytes())
        alice.remove(name)
    present = (alice.place / TEAM_FILE_NAME).read_bytes()
    for version in versions:
        (alice.place / TEAM_FILE_NAME).write_bytes(version)
        alice.store.close()
        with pytest.warns(BestPracticeWarning, match="before a member was removed"):
            assert _get(alice) == "made-up-one"
        with pytest.raises(ConflictError, match="could read anything you store in it") as caught:
            _set(alice, "made-up-two")
        assert "older than one that you have used" in str(caught.value.hint)
        assert (alice.place / TEAM_FILE_NAME).read_bytes() == version
    (alice.place / TEAM_FILE_NAME).write_bytes(present)
    _set(alice, "made-up-two")


def _merge_branch_of_removed_member(alice: Member, bob: Member, change: Callable[[], None]) -> None:
    """Alice removes Bob, and then merges the lines of a change that he has made with the previous key."""
    alice.add("bob", bob.key)
    base = _rows(alice)
    change()
    added = [row for row in _rows(bob) if row not in base and "identity" in row]
    assert added
    _write(alice, base)
    alice.remove("bob")
    _write(alice, [*_rows(alice), *added])


def test_user_added_by_a_removed_member_with_the_old_team_key_gets_no_access(alice: Member, member: Make) -> None:
    bob = member()
    friend = member()
    _merge_branch_of_removed_member(alice, bob, lambda: bob.add("friend", friend.key))
    assert [line.names for line in alice.team().members] == [("alice",)]
    alice.add("carol", member().key)  # encrypts the team's keys to every member
    with pytest.raises(AccessDeniedError):
        _get(friend)


def test_value_written_by_a_removed_member_stays_a_conflict_after_the_file_is_re_encrypted(
    alice: Member, member: Make
) -> None:
    bob = member()
    alice.add("carol", member().key)
    _merge_branch_of_removed_member(alice, bob, lambda: _set(bob, "made-up-by-bob", "new"))
    alice.remove("carol")  # re-encrypts the file
    with pytest.raises(ConflictError, match="bob"):
        _get(alice, "new")


def test_set_many_does_not_look_up_the_member_for_each_entry(alice: Member, monkeypatch: pytest.MonkeyPatch) -> None:
    """With one lookup per entry, importing 1,000 values into a file with 100 members took half a minute."""
    looks, me = [], UnlockedTeamFile.find_own_name
    monkeypatch.setattr(UnlockedTeamFile, "find_own_name", lambda opened: looks.append(opened) or me(opened))
    Secrets(alice.store).set_many(SERVICE, {f"made-up-{at}": "made-up" for at in range(20)})
    assert len(looks) <= 2  # to write the file, and to record it
    assert {
        line.by
        for lines in decode_team_file((alice.place / TEAM_FILE_NAME).read_bytes()).lines.values()
        for line in lines
    } == {"alice"}


def test_team_file_reveals_neither_a_secret_value_nor_its_exact_length(alice: Member) -> None:
    _set(alice, "made-up", "short")
    _set(alice, "made-up-and-longer-than-that", "longer")
    text = (alice.place / TEAM_FILE_NAME).read_text()
    assert "made-up" not in text
    assert len({len(str(row["sealed"])) for row in _rows(alice) if row.get("name") in ("short", "longer")}) == 1


def test_get_raises_an_error_with_a_hint_for_an_empty_truncated_or_unsupported_team_file(alice: Member) -> None:
    file = alice.place / TEAM_FILE_NAME
    cut_short = b"\n".join(file.read_bytes().splitlines()[:-1])[:-40]  # within the secret's line
    for raw in (b"", b"{}\n", cut_short, b'{"factorywager-team":3}\n'):
        file.write_bytes(raw)
        with pytest.raises(FactoryWagerError) as caught:
            _get(alice)
        assert caught.value.hint


# --- other programs' keys -----------------------------------------------------------------------


@pytest.mark.external
def test_age_cli_can_decrypt_the_team_key_with_a_members_identity(alice: Member, tmp_path: Path) -> None:
    """So the team's keys can be had without this program."""
    identity = tmp_path / "identity"
    subprocess.run(["age-keygen", "-o", identity], check=True, capture_output=True, timeout=60)
    public = next(line for line in identity.read_text().splitlines() if "public key" in line).split()[-1]
    alice.add("bob", public)
    (envelope,) = decode_team_file((alice.place / TEAM_FILE_NAME).read_bytes()).envelopes
    done = subprocess.run(
        ["age", "--decrypt", "-i", identity], input=envelope, check=True, capture_output=True, timeout=60
    )
    assert len(bytes.fromhex(done.stdout.decode())) == 32


@pytest.mark.external
@pytest.mark.parametrize("kind", ["ed25519", "rsa"])
def test_member_with_an_ssh_key_can_read_and_write(
    alice: Member, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    file = tmp_path / "id"
    subprocess.run(["ssh-keygen", "-q", "-t", kind, "-b", "2048", "-N", "", "-f", file], check=True, timeout=60)
    alice.add("bob", file.with_suffix(".pub").read_text())
    monkeypatch.setenv("FACTORYWAGER_TEAM_IDENTITY_FILE", str(file))
    bob = TeamStore(str(alice.place), key_store=open_user_store)
    assert Secrets(bob).get(SERVICE, "token") == "made-up-one"
    Secrets(bob).set(SERVICE, "token", "bob's")
    assert _get(alice) == "bob's"
    assert [row["by"] for row in _rows(alice) if row.get("name") == "token"] == ["bob"]
    bob.close()


@pytest.mark.external
def test_passphrase_protected_ssh_key_raises_an_authentication_error_that_gives_the_reason(
    alice: Member, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "id"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "made up", "-f", file], check=True, timeout=60)
    monkeypatch.setenv("FACTORYWAGER_TEAM_IDENTITY_FILE", str(file))
    with pytest.raises(AuthenticationError, match="protected by a passphrase"):
        Secrets(TeamStore(str(alice.place), key_store=open_user_store)).get(SERVICE, "token")


def test_pyrage_is_needed_to_add_a_member_but_not_to_read(alice: Member, monkeypatch: pytest.MonkeyPatch) -> None:
    alice.store.close()
    monkeypatch.setitem(sys.modules, "pyrage", None)
    assert _get(alice) == "made-up-one"
    with pytest.raises(UnavailableError) as caught:
        alice.add("bob", team.SOMEBODY)
    assert re.search(r"\[team\]|pyrage", str(caught.value.hint))


def test_missing_team_file_error_suggests_team_init(member: Make) -> None:
    with pytest.raises(UnavailableError) as caught:
        _get(member())
    assert "team init" in str(caught.value.hint)


@pytest.mark.parametrize("encoding", ["utf-16", "utf-8-sig"])
def test_key_files_with_a_bom_in_utf_16_or_utf_8_are_accepted(command: CommandLine, encoding: str) -> None:
    """``>`` does so in PowerShell 5, and Notepad."""
    team.have_key(command)
    command.fw("team init alice")
    (command.directory / "bob.pub").write_bytes(f"{team.SOMEBODY}\r\n".encode(encoding))
    command.fw("team add bob bob.pub")
    identity = Path(command.env["FACTORYWAGER_TEAM_IDENTITY_FILE"])
    identity.write_bytes(f"# created\r\n{identity.read_text()}\r\n".encode(encoding))
    assert b"bob" in command.fw("team list").out
