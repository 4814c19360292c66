"""`vault repair`: what can be read of a damaged vault is saved, what is lost is named and can be set again."""

import os
import shutil
import signal
from pathlib import Path

import pytest

import factorywager.stores.vault as package
from factorywager.errors import CorruptError, DeadlineError
from factorywager.model import Ref, Secret
from factorywager.model.partial_values import PartialValues
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import PLAIN
from factorywager.stores.vault.pages import PAGE_SIZE
from factorywager.stores.vault.salvage import RepairResult, lock_page_file
from factorywager.stores.vault.wire import Mode
from harness.command_line import CommandLine
from harness.forks import die_at_line, fork, status_of
from harness.plugin.repeats import stride
from stores.vault.workshop import SERVICE, VaultStore, admin, ask, database, problems, put, read, run, terms

pytestmark = pytest.mark.external

VALUES = {f"entry-{number:03}": f"made-up-{number}" * (300 if number % 40 == 0 else 1) for number in range(120)}
PHRASE = "made up phrase"
ENTRIES_PAGE, VERSIONS_PAGE = 4, 5  # where the two tables begin


class Home:
    """A vault with a few hundred rows.

    Attributes:
        whole: its database as it was written.
    """

    def __init__(self, path: Path, mode: Mode) -> None:
        self.path = path
        self._keeper = MemoryStore()
        store = self.open()
        run(admin(store).init(mode, terms(), ask(PHRASE)))
        for values in (dict.fromkeys([*VALUES][:30], "made-up-before"), VALUES):
            secrets = {name: Secret(value) for name, value in values.items()}
            run(store.set_many(SERVICE, secrets, terms(interactive=True), PLAIN))
        store.close()
        self.whole = database(path).read_bytes()

    def open(self) -> VaultStore:
        return VaultStore(self.path, os_store=self._keeper, passphrase=ask(PHRASE))

    def damage(self, content: bytes) -> None:
        database(self.path).write_bytes(content)

    def without(self, *pages: int) -> bytes:
        """The database with nothing in the place of these pages, as a disk returns a sector that it has lost."""
        pieces = [self.whole[at : at + PAGE_SIZE] for at in range(0, len(self.whole), PAGE_SIZE)]
        for page in pages:
            pieces[page - 1] = bytes(PAGE_SIZE)
        return b"".join(pieces)


@pytest.fixture
def broken(home: Path) -> Home:
    return Home(home, Mode.KEY_FILE)


def check(home: Home) -> RepairResult:
    """Repair, and hold what was reported against what is there; afterwards everything can be set."""
    store = home.open()
    conditions = terms(60, interactive=True)
    rehearsed = run(store.dry_run_admin.repair(conditions))
    saved = run(admin(store).repair(conditions))
    assert rehearsed == saved._replace(damaged_folder=None)
    lost = {each.ref.name for each in saved.lost}
    there = 0
    for name, value in VALUES.items():
        try:
            found = run(store.get(Ref(SERVICE, name), conditions))
        except CorruptError:
            assert name in lost
            continue
        assert found is not None or saved.pages, f"{name} is gone, and nothing says so"
        assert found is None or (found == Secret(value) and name not in lost)
        there += found is not None
    assert there == saved.entries
    run(store.set_many(SERVICE, {name: Secret("again") for name in lost or {"new"}}, conditions, PLAIN))
    assert run(admin(store).repair(conditions)).lost == []
    store.close()
    return saved


@pytest.mark.parametrize("mode", [Mode.KEY_FILE, Mode.SEALED, pytest.param(Mode.PASSPHRASE, marks=pytest.mark.long)])
def test_repair_saves_the_intact_entries_of_a_truncated_database(home: Path, mode: Mode) -> None:
    broken = Home(home, mode)
    broken.damage(broken.whole[: -PAGE_SIZE - 100])
    saved = check(broken)
    assert saved.entries > 60
    assert saved.lost
    assert saved.damaged_folder is not None
    assert any(path.read_bytes() == broken.whole[: -PAGE_SIZE - 100] for path in Path(saved.damaged_folder).iterdir())


@pytest.mark.parametrize("size", [0, 100, PAGE_SIZE, PAGE_SIZE + 1454, 2 * PAGE_SIZE, 3 * PAGE_SIZE + 7, 5 * PAGE_SIZE])
def test_repair_leaves_a_working_vault_if_only_a_few_pages_remain(home: Path, size: int) -> None:
    """The second page says what the others are."""
    store = VaultStore(home)
    put(store, "entry-001", VALUES["entry-001"])
    store.close()
    os.truncate(database(home), size)
    store = VaultStore(home)
    saved = run(admin(store).repair(terms()))
    assert saved.entries == (1 if size == 5 * PAGE_SIZE else 0)
    assert bool(saved.pages or saved.lost) == (size != 5 * PAGE_SIZE)
    put(store, "entry-001", "again")
    assert problems(store) == []
    store.close()


@pytest.mark.long
def test_repair_works_on_a_database_truncated_at_any_offset(broken: Home) -> None:
    for size in range(0, len(broken.whole), stride(PAGE_SIZE // 2)):
        broken.damage(broken.whole[:size])
        check(broken)
        shutil.rmtree(broken.path)
        broken = Home(broken.path, Mode.KEY_FILE)


def test_repair_loses_only_the_rows_of_an_unreadable_page(broken: Home) -> None:
    broken.damage(broken.without(len(broken.whole) // PAGE_SIZE))
    assert 60 < check(broken).entries < len(VALUES)


def test_repair_recovers_all_entries_if_the_entries_page_is_lost(broken: Home) -> None:
    broken.damage(broken.without(ENTRIES_PAGE))
    saved = check(broken)
    assert (saved.entries, saved.lost) == (len(VALUES), [])


def test_repair_does_not_guess_the_current_version_if_the_page_map_is_lost(broken: Home) -> None:
    """The page map says whether a page of values is among the lost pages."""
    content = bytearray(broken.without(ENTRIES_PAGE))
    for at in (PAGE_SIZE + 2000, PAGE_SIZE + 3000):
        content[at] ^= 1
    broken.damage(bytes(content))
    store = broken.open()
    saved = run(admin(store).repair(terms()))
    (lost,) = saved.lost  # whose name was on that page
    assert lost.versions
    assert saved.entries == len(VALUES) - 1
    store.close()


def test_repair_reports_a_lost_current_value_instead_of_restoring_the_previous_version(broken: Home) -> None:
    """Unless its user says so."""
    store = broken.open()
    assert read(store, "entry-003") == VALUES["entry-003"]
    with store.access.writing(terms().deadline) as opened:
        opened.engine.execute("update versions set sealed = zeroblob(60) where name = 'entry-003' and number = 2")
    saved = run(admin(store).repair(terms()))
    ((ref, versions),) = saved.lost
    assert (ref.name, versions) == ("entry-003", [1])
    with pytest.raises(CorruptError, match="entry-003"):
        read(store, "entry-003")
    assert any("entry-003 has no value" in found for found in problems(store))
    run(store.restore(ref, 1, terms()))
    assert read(store, "entry-003") == "made-up-before"
    assert problems(store) == []
    store.close()


def test_get_many_returns_the_entries_on_intact_pages(broken: Home) -> None:
    broken.damage(broken.without(len(broken.whole) // PAGE_SIZE))
    store = broken.open()
    found = run(store.get_many(SERVICE, None, terms()))
    assert isinstance(found, PartialValues)
    assert found.unreadable
    assert 60 < len(found) == len(VALUES) - len(found.unreadable)
    assert all(value == Secret(VALUES[name]) for name, value in found.items())
    store.close()


def test_repair_times_out_while_a_writer_holds_the_database_lock(broken: Home) -> None:
    broken.damage(broken.without(len(broken.whole) // PAGE_SIZE))
    store = broken.open()
    with lock_page_file(str(database(broken.path)), terms().deadline), pytest.raises(DeadlineError):
        run(admin(store).repair(terms(0.5)))
    assert run(admin(store).repair(terms())).lost
    store.close()


def test_store_opened_before_a_repair_writes_to_the_repaired_vault(broken: Home) -> None:
    writer = broken.open()
    put(writer, "entry-001", "made-up-newer")
    content = bytearray(database(broken.path).read_bytes())
    content[-PAGE_SIZE:] = bytes(PAGE_SIZE)
    broken.damage(bytes(content))
    store = broken.open()
    assert run(admin(store).repair(terms())).lost
    put(writer, "entry-002", "made-up-later")
    assert [read(store, name) for name in ("entry-001", "entry-002")] == ["made-up-newer", "made-up-later"]
    store.close()
    writer.close()


@pytest.mark.long
def test_a_killed_repair_can_be_repeated(broken: Home) -> None:
    broken.damage(broken.without(len(broken.whole) // PAGE_SIZE))
    before = shutil.copytree(broken.path, broken.path.with_name("before"))
    saved = run(VaultStore(before).dry_run_admin.repair(terms()))
    line, step, status = 1, stride(20), -signal.SIGKILL
    while status == -signal.SIGKILL:

        def work(line: int = line) -> None:
            die_at_line(line, package)
            run(admin(VaultStore(broken.path)).repair(terms()))

        status = status_of(fork(work))
        store = VaultStore(broken.path)
        assert run(admin(store).repair(terms()))._replace(damaged_folder=None, pages=saved.pages) == saved, line
        assert read(store, "entry-001") == VALUES["entry-001"], line
        store.close()
        shutil.rmtree(broken.path)
        shutil.copytree(before, broken.path)
        line += step
    assert status == 0


# --- the command --------------------------------------------------------------------------------


def _home(command: CommandLine) -> Path:
    return Path(command.env["FACTORYWAGER_HOME"])


def _cut(path: Path, size: int = PAGE_SIZE) -> None:
    os.truncate(path, path.stat().st_size - size)


def test_following_the_hints_turns_a_damaged_vault_into_a_working_one(command: CommandLine) -> None:
    for name in ("one", "two"):
        command.fw(f"set {name}", stdin="made-up")
    _cut(database(_home(command)))
    assert "fw store repair" in command.fw("get one", status=14).output
    assert "fw store repair" in command.fw("doctor", status=14).output
    said = command.fw("vault repair", status=14).output
    assert "lost: com.factorywager.cli/one" in said
    assert "fw store restore FILE" in said
    advice = command.fw("doctor", status=14).output
    for name in ("one", "two"):
        line = f"fw set --store vault --service com.factorywager.cli {name}"
        assert line in advice
        command.fw(line.removeprefix("fw "), stdin="again")
    assert "works" in command.fw("doctor").output
    assert command.fw("get one").output == "again\n"


@pytest.mark.parametrize("length", [1, 32])
@pytest.mark.parametrize("lost", [["vault.header", "vault-*.copy"], ["vault-*.key", "vault-*.copy"]])
def test_repair_moves_an_unopenable_vault_aside_only_with_start_anew_flag(
    command: CommandLine, lost: list[str], length: int
) -> None:
    command.fw("set one", stdin="made-up")
    home = _home(command)
    content = database(home).read_bytes()
    for pattern in lost:
        next(home.glob(pattern)).write_bytes(length * b"x")
    said = command.fw("vault repair", status=(7, 14))
    assert "fw store repair --start-anew" in said.err
    assert database(home).read_bytes() == content
    command.fw("vault repair --start-anew", status=14)
    assert content in [path.read_bytes() for path in (home / "damaged").iterdir()]
    command.fw("set one", stdin="again")
    assert command.fw("get one").output == "again\n"


@pytest.mark.parametrize(
    ("setting", "mistake", "status"),
    [("MODE", "passphrase", 7), ("KEY_FILE", "typo", 3), ("KEY_FILE", "phrase", 14), ("PASSPHRASE_FILE", "typo", 3)],
)
def test_start_anew_keeps_a_healthy_vault_if_a_setting_is_wrong(
    command: CommandLine, setting: str, mistake: str, status: int
) -> None:
    phrase = command.directory / "phrase"
    phrase.touch(0o600)
    phrase.write_text("made up phrase")
    variable = f"FACTORYWAGER_VAULT_{setting}"
    command.env[variable] = {"MODE": "key-file", "KEY_FILE": f"{phrase}.key", "PASSPHRASE_FILE": str(phrase)}[setting]
    command.fw("set one", stdin="made-up")

    said = command.fw("store repair --start-anew", env={variable: mistake}, status=status)
    assert "not set aside" in said.err
    assert command.fw("get one").output == "made-up\n"


def test_vault_that_was_set_aside_for_a_lost_key_file_can_be_brought_back(command: CommandLine) -> None:
    key = command.directory / "key"
    command.env["FACTORYWAGER_VAULT_KEY_FILE"] = str(key)
    command.fw("set one", stdin="made-up")
    elsewhere = key.rename(key.with_name("elsewhere"))
    command.fw("store repair --start-anew", status=14)

    elsewhere.rename(key)
    for path in (_home(command) / "damaged").iterdir():
        path.rename(_home(command) / path.name[path.name.index("vault") :])
    assert command.fw("get one").output == "made-up\n"


def test_start_anew_in_a_mistyped_home_finds_no_vault(command: CommandLine) -> None:
    mistyped = {"FACTORYWAGER_HOME": str(command.directory / "typo")}
    assert "no vault found" in command.fw("store repair --start-anew", env=mistyped, status=3).err


@pytest.mark.long
def test_repair_with_a_wrong_passphrase_explains_how_to_start_a_new_vault(command: CommandLine, tmp_path: Path) -> None:
    phrase = tmp_path / "phrase"
    phrase.touch(0o600)
    phrase.write_text("made up phrase")
    command.env["FACTORYWAGER_VAULT_PASSPHRASE_FILE"] = str(phrase)
    command.fw("set one", stdin="made-up")
    phrase.write_text("another phrase")
    assert "moving the vault* files to another directory" in command.fw("vault repair --start-anew", status=7).output
    command.shell('mkdir lost && mv "$FACTORYWAGER_HOME"/vault* lost')
    command.fw("set one", stdin="again")
    assert command.fw("get one").output == "again\n"


def test_rotate_and_migrate_can_be_undone_after_restoring_older_vault_files(
    command: CommandLine, tmp_path: Path
) -> None:
    """The copy has no keys of records that are newer, and they have the only copy of a rotated value."""
    home = _home(command)
    command.fw("set one", stdin="made-up")
    files = [path for path in home.iterdir() if path.is_file()]
    for path in files:
        shutil.copy2(path, tmp_path)
    command.fw("rotate one --driver generated")
    rotated = command.fw("get one").output
    (command.directory / ".env").write_text("API_TOKEN=made-up-token\n")
    command.fw("migrate --replace .env")
    for path in files:
        shutil.copy2(tmp_path / path.name, path)
    assert command.fw("get one").out == b"made-up\n"
    assert "one" in command.fw("rotate --status").output
    command.fw("rotate --undo one")
    command.fw("migrate --undo")
    assert (command.directory / ".env").read_text() == "API_TOKEN=made-up-token\n"
    assert "made-up" not in rotated


def test_vault_repair_also_repairs_a_damaged_rotation_journal(command: CommandLine) -> None:
    command.fw("set one", stdin="made-up")
    command.fw("rotate one --driver generated")
    _cut(database(_home(command) / "rotations/vault"))
    for line in ("rotate --status", "doctor"):
        assert "fw store repair" in command.fw(line, status=14).output
    assert "rotations/vault: lost" in command.fw("vault repair", status=14).output
    command.fw("rotate --status")
    command.fw("doctor")
    command.fw("rotate one --driver generated")
