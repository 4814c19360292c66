"""`fw team repair` restores what the last commit has, keeps what is newer, and reports what is lost."""

import json
from collections.abc import Callable

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import AccessDeniedError, CorruptError, UnavailableError
from factorywager.model import Ref
from factorywager.stores.team.profiles import OutsiderError
from harness.team import SOMEBODY

from .conftest import MAIN_FILE, PROFILE_FILE, Member
from .damage import cut, erase, forge, is_separator, repair

OLD = Ref("com.example.shop", "old")
CHANGED = Ref("com.example.shop", "changed")
NEW = Ref("com.example.shop", "new")
LIVE = Ref("com.example.shop/production", "token")
VALUES = {OLD: "made-up-old", CHANGED: "made-up-after", NEW: "made-up-new"}


def damage(raw: bytes, text: str, change: Callable[[bytes], bytes]) -> bytes:
    """Change the lines that have this text in quotes, apart from separators."""
    rows = raw.splitlines(keepends=True)
    damaged = b"".join(change(row) if f'"{text}"'.encode() in row and not is_separator(row) else row for row in rows)
    assert damaged != raw
    return damaged


@pytest.fixture
def alice(clone: Callable[[str], Member]) -> Member:
    alice = clone("alice")
    alice.init("alice")
    return alice


@pytest.fixture
def committed(alice: Member) -> bytes:
    """The last commit. Since then, Alice has changed one secret and added another."""
    alice.add("bob", SOMEBODY)
    alice.set(OLD, VALUES[OLD])
    alice.set(CHANGED, "made-up-before")
    committed = alice.commit()[MAIN_FILE]
    alice.set(CHANGED, VALUES[CHANGED])
    alice.set(NEW, VALUES[NEW])
    return committed


@pytest.mark.parametrize(
    ("text", "change"),
    [("old", cut), ("old", forge), ("old", erase), ("bob", cut), ("keys", cut), ("factorywager-team", erase)],
)
def test_repair_restores_a_committed_line_and_keeps_later_changes(alice, committed, text, change) -> None:
    intact = alice.commit()
    alice.check_out({MAIN_FILE: damage(intact[MAIN_FILE], text, change)})
    assert repair(alice, committed) == []
    assert alice.commit() == intact


@pytest.mark.parametrize(
    ("change", "lost"), [(cut, "com.example.shop/new"), (forge, "com.example.shop/new"), (erase, "line 9")]
)
def test_repair_reports_a_damaged_uncommitted_secret_as_lost(alice, committed, change, lost) -> None:
    raw = damage(alice.commit()[MAIN_FILE], "new", change)
    raw = damage(raw, "old", cut)  # that this one is restored must not hide the loss
    raw = damage(raw, "keys", cut)
    alice.check_out({MAIN_FILE: raw})
    assert repair(alice, committed) == [lost]
    assert {ref: alice.get(ref) for ref in VALUES} == {**VALUES, NEW: None}
    alice.set(NEW, "made-up-again")


def cut_after_name(row: bytes) -> bytes:
    return row[: row.index(b'"by"')] + b"\n"


def cut_start(row: bytes) -> bytes:
    return row[5:]


def damage_separator(raw: bytes, name: str, change: Callable[[bytes], bytes]) -> bytes:
    row = next(row for row in raw.splitlines(keepends=True) if f'"{name}"'.encode() in row)
    return raw.replace(row, change(row))


@pytest.mark.parametrize("change", [cut, cut_after_name, forge, erase])
@pytest.mark.parametrize("name", ["old", "changed"])
def test_repair_restores_a_damaged_separator_and_keeps_the_secret(alice, committed, name, change) -> None:
    intact = alice.commit()
    alice.check_out({MAIN_FILE: damage_separator(intact[MAIN_FILE], name, change)})
    assert repair(alice, committed) == []
    assert alice.commit() == intact


def test_repair_does_not_report_an_uncommitted_separator_as_lost(alice, committed) -> None:
    alice.check_out({MAIN_FILE: damage_separator(alice.commit()[MAIN_FILE], "new", cut_start)})
    assert repair(alice, committed) == []


@pytest.mark.parametrize("change", [cut_after_name, cut_start, forge])
def test_restored_separator_does_not_hide_a_lost_line(alice, committed, change) -> None:
    alice.check_out({MAIN_FILE: damage_separator(damage(alice.commit()[MAIN_FILE], "new", erase), "old", change)})
    assert repair(alice, committed) == ["line 9"]


def test_repair_adds_no_separators_to_a_line_that_an_earlier_release_has_replaced(alice, committed) -> None:
    rows = alice.commit()[MAIN_FILE].splitlines(keepends=True)
    files = {MAIN_FILE: b"".join(row for row in rows if not (is_separator(row) and b'"changed"' in row))}
    alice.check_out(files)
    assert repair(alice, committed) == []
    assert alice.commit() == files


def test_secret_stays_readable_beside_an_altered_separator(alice, committed) -> None:
    alice.check_out({MAIN_FILE: damage_separator(alice.commit()[MAIN_FILE], "old", forge)})
    assert alice.get(OLD) == VALUES[OLD]


@pytest.mark.parametrize("field", ["identity", "replaces"])
def test_altered_separator_cannot_delete_a_secret(alice, committed, field) -> None:
    raw = alice.commit()[MAIN_FILE]
    first, line, _ = (json.loads(row) for row in raw.splitlines() if b'"old"' in row)
    altered = first | {field: line["identity"] if field == "identity" else [line["identity"]]}
    alice.check_out({MAIN_FILE: damage_separator(raw, "old", lambda _: json.dumps(altered).encode() + b"\n")})
    with pytest.raises(CorruptError):
        alice.get(OLD)
    assert OLD.name in [info.name for info in Secrets(alice.store).list(OLD.service)]


@pytest.mark.parametrize("has_commit", [False, True])
def test_repair_drops_and_reports_a_damaged_entry_that_has_no_intact_version_in_git(
    alice, committed, has_commit: bool
) -> None:
    alice.check_out({MAIN_FILE: damage(alice.commit()[MAIN_FILE], "old", forge)})
    assert repair(alice, damage(committed, "old", forge) if has_commit else None) == ["com.example.shop/old"]
    assert (alice.get(OLD), alice.team().damaged) == (None, [])


@pytest.mark.parametrize("left", [{}, {MAIN_FILE: b""}], ids=["deleted", "empty"])
def test_repair_restores_a_deleted_or_emptied_team_file_from_the_last_commit(alice, left: dict[str, bytes]) -> None:
    intact = alice.commit()
    alice.check_out(left)
    assert bool(repair(alice, intact[MAIN_FILE], dry_run=True)) == bool(left)
    assert alice.commit() == left
    assert repair(alice, intact[MAIN_FILE]) == []
    assert alice.commit() == intact


def test_repair_dry_run_lists_damaged_lines_and_leaves_the_team_file_unchanged(alice, committed) -> None:
    damaged = {MAIN_FILE: damage(damage(alice.commit()[MAIN_FILE], "old", forge), "new", cut)}
    alice.check_out(damaged)
    expected = ["com.example.shop/old is damaged", f"line 9 of {MAIN_FILE} is damaged"]
    assert repair(alice, committed, dry_run=True) == expected
    assert alice.commit() == damaged


def test_damaged_entry_raises_corrupt_error_instead_of_looking_like_a_member_removal(alice) -> None:
    alice.set(OLD, VALUES[OLD])
    base = alice.commit()[MAIN_FILE]
    alice.add("bob", SOMEBODY)
    merged = base + alice.commit()[MAIN_FILE]
    for raw in (damage(base, "old", lambda row: row.replace(b'"key":"', b'"key":"0')), damage(merged, "old", forge)):
        alice.check_out({MAIN_FILE: raw})
        with pytest.raises(CorruptError):
            alice.get(OLD)


def test_damaged_entry_in_the_main_team_file_does_not_block_reading_a_restricted_profile(alice) -> None:
    alice.set(LIVE, "made-up-live")
    branch = {MAIN_FILE: damage(alice.commit()[MAIN_FILE], "token", forge)}
    alice.restrict("production")
    alice.check_out(alice.commit(), branch)
    assert alice.get(LIVE) == "made-up-live"
    assert alice.team().damaged == ["com.example.shop/production/token is damaged"]


def test_repair_fails_and_changes_nothing_if_the_team_keys_are_also_damaged_in_git(alice) -> None:
    intact = alice.commit()
    damaged = {MAIN_FILE: damage(intact[MAIN_FILE], "keys", cut)}
    alice.check_out(damaged)
    with pytest.raises(CorruptError, match="no readable keys") as caught:
        repair(alice, damaged[MAIN_FILE])
    assert f"`git log -p {MAIN_FILE}`" in caught.value.hint
    assert alice.commit() == damaged
    assert repair(alice, intact[MAIN_FILE]) == []


@pytest.mark.parametrize("dry_run", [False, True])
def test_a_file_that_was_never_committed_cannot_be_restored(alice, dry_run: bool) -> None:
    alice.restrict("production")
    alice.check_out({MAIN_FILE: alice.commit()[MAIN_FILE]})
    with pytest.raises(UnavailableError, match=f"{PROFILE_FILE} not found"):
        repair(alice, None, "production", dry_run=dry_run)
    alice.check_out()
    with pytest.raises(UnavailableError, match="or the last git commit"):
        repair(alice, None, dry_run=dry_run)


def test_repair_of_a_restricted_profiles_file_is_allowed_only_for_its_members(alice, clone) -> None:
    carol = clone("carol")
    alice.add("carol", carol.key)
    alice.set(LIVE, "made-up-live")
    alice.restrict("production")
    intact = alice.commit()
    damaged = {**intact, PROFILE_FILE: damage(intact[PROFILE_FILE], "token", forge)}
    for person in (alice, carol):
        person.check_out(damaged)
    with pytest.raises(OutsiderError):
        repair(carol, intact[PROFILE_FILE], "production")
    assert carol.commit() == damaged
    with pytest.raises(CorruptError) as caught:
        alice.get(LIVE)
    assert f"`git log -p {PROFILE_FILE}`" in caught.value.hint
    for files in (damaged, {MAIN_FILE: intact[MAIN_FILE]}):
        alice.check_out(files)
        assert repair(alice, intact[PROFILE_FILE], "production") == []
        assert alice.commit() == intact


def test_symlinked_profile_file_is_reported_as_a_link_error(alice) -> None:
    alice.restrict("production")
    file = alice.place / PROFILE_FILE
    file.symlink_to(file.rename(alice.place / "elsewhere"))
    for attempt in (lambda: alice.get(LIVE), lambda: repair(alice, file.read_bytes(), "production")):
        with pytest.raises(AccessDeniedError, match="link"):
            attempt()


def test_repair_keeps_the_first_team_if_two_unrelated_team_files_were_merged(alice, clone) -> None:
    alice.set(OLD, VALUES[OLD])
    first = alice.commit()
    bob = clone("bob")
    bob.init("bob")
    bob.set(NEW, VALUES[NEW])
    alice.check_out(first, bob.commit())
    with pytest.raises(CorruptError, match="two unrelated teams"):
        alice.get(OLD)
    assert repair(alice, None) == ["com.example.shop/new of the second team"]
    assert alice.commit() == first


def test_repair_of_two_merged_team_files_is_denied_to_a_member_of_only_the_second_team(alice, clone) -> None:
    bob = clone("bob")
    bob.init("bob")
    bob.check_out(alice.commit(), bob.commit())
    before = bob.commit()
    with pytest.raises(AccessDeniedError, match="first"):
        repair(bob, None)
    assert bob.commit() == before
