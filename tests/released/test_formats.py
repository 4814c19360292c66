"""Every stored format has a number: a later one is refused and left as it is, and none means the first."""

import ast
import json
from binascii import crc32
from collections import Counter
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple

import pytest

from addons.sync.machines import Machine, fill, held
from factorywager.addons.sync import base
from factorywager.errors import CorruptError, UnavailableError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.middleware.audit.format.state import STATE_BYTES
from factorywager.middleware.history import archive
from factorywager.model import Ref, Secret
from factorywager.model.stored_format import StoredFormat
from factorywager.stores.memory import ProcessMemory
from factorywager.stores.store import PLAIN, Terms
from factorywager.stores.vault import wire as formats
from factorywager.stores.vault.engine import VaultEngine
from factorywager.stores.vault.store import VaultStore
from harness.command_line import CommandLine

from .releases import RELEASES

ROOT = Path(__file__).parents[2]
SOURCE = ROOT / "src/factorywager"
PAGE = ROOT / "STORED-FORMATS.md"
REFUSAL = "written by a newer version of factorywager (format {}; this version supports up to {})"
SERVICE = "com.example.formats"


# --- the page -----------------------------------------------------------------------------------


def _rows() -> list[tuple[str, str]]:
    """The number and the module of each row of the page's table."""
    rows = [line.strip("| ").split(" | ") for line in PAGE.read_text().splitlines() if line.endswith(".py` |")]
    return [(row[2], row[-1].strip("`")) for row in rows]


def _numbers(path: Path) -> list[int]:
    """The number of each `StoredFormat` that a module makes."""
    text = path.read_text()
    if "StoredFormat(" not in text:
        return []
    tree = ast.parse(text)
    constants = {
        target.id: node.value.value
        for node in tree.body
        if isinstance(node, ast.Assign | ast.AnnAssign) and isinstance(node.value, ast.Constant)
        for target in (node.targets if isinstance(node, ast.Assign) else [node.target])
        if isinstance(target, ast.Name)
    }
    made = [
        node
        for node in ast.walk(tree)
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id == "StoredFormat"
    ]
    numbers = [next((each.value for each in node.keywords if each.arg == "number"), node.args[-1]) for node in made]
    return [number.value if isinstance(number, ast.Constant) else constants[number.id] for number in numbers]


def test_the_page_has_every_format_with_its_number_and_its_reader() -> None:
    rows = _rows()
    made = [
        (str(number), path.relative_to(SOURCE).as_posix()) for path in SOURCE.rglob("*.py") for number in _numbers(path)
    ]
    assert made
    assert Counter(made) - Counter(rows) == Counter()
    assert [module for _, module in rows if not any(SOURCE.glob(module))] == []


def test_the_page_names_each_released_commit_once() -> None:
    assert {commit: PAGE.read_text().count(commit) for commit in RELEASES} == dict.fromkeys(RELEASES, 1)


def test_each_format_has_a_first_release_from_the_table_of_releases() -> None:
    page = PAGE.read_text()
    table = page.partition("| release | commit |")[2].partition("\n\n")[0]
    releases = {line.split(" | ")[0].strip("| ") for line in table.splitlines()[2:]}
    since = {line.split(" | ")[3] for line in page.splitlines() if line.endswith(".py` |")}
    assert since
    assert since <= releases | {"the next release"}  # for a format that is not released yet


# --- the rule -----------------------------------------------------------------------------------


def test_no_number_means_the_first_and_a_damaged_one_is_damage() -> None:
    form = StoredFormat("the made-up file", 3)
    assert [form.check_version(found) for found in (None, 1, 3, "2")] == [1, 1, 3, 2]
    for found in (0, -1, True, 1.0, "", "x", [1]):
        with pytest.raises(CorruptError, match="the made-up file: damaged"):
            form.check_version(found)
    with pytest.raises(UnavailableError, match="the made-up file: written by a newer version") as refused:
        form.check_version(4)
    assert (refused.value.hint, refused.value.absent) == ("upgrade factorywager", False)


# --- with the program ---------------------------------------------------------------------------


class Stored(NamedTuple):
    """Something that the program has stored.

    Attributes:
        path: its file.
        later: the file as a later version might write it.
        without: the file without a number, as the released versions wrote it; ``None`` if they wrote one.
        refused: commands that read or write it.
    """

    path: Path
    later: bytes
    without: bytes | None
    refused: Sequence[str]


def _home(command: CommandLine) -> Path:
    return Path(command.env["FACTORYWAGER_HOME"])


def _vault(command: CommandLine) -> Stored:
    command.fw("set token", stdin="made-up")
    path = _home(command) / "vault.header"
    text = path.read_bytes().rpartition(b"check ")[0].replace(b"-vault 1\n", b"-vault 2\n")
    later = text + b"check " + formats._sha256(text).hex().encode() + b"\n"
    return Stored(path, later, None, ["get token", "set token", "vault init", "vault rekey", "vault status"])


def _database(command: CommandLine) -> Stored:
    command.fw("set token", stdin="made-up")
    header = formats.decode_header((_home(command) / "vault.header").read_bytes())
    key = formats.random_key()
    key.view[:] = (_home(command) / header.key_file).read_bytes()
    master = formats.unwrap(header, key)
    assert master is not None
    path = _home(command) / header.database
    before = path.read_bytes()
    engine = VaultEngine(str(path), formats.derive_database_key(master), Deadline(20))
    engine.execute("pragma user_version=2")
    engine.close()
    later = path.read_bytes()
    path.write_bytes(before)
    return Stored(path, later, None, ["get token", "set token", "vault rekey", "list"])


def _team(command: CommandLine) -> Stored:
    command.fw("team init alice")
    command.fw("--store team set token", stdin="made-up")
    path = command.directory / "factorywager.team"
    later = path.read_bytes().replace(b'{"factorywager-team":1}', b'{"factorywager-team":3}')
    refused = ["--store team get token", "--store team set token", "team list", "team remove alice"]
    return Stored(path, later, None, refused)


def _audit(command: CommandLine) -> Stored:
    command.fw("audit on")
    path = _home(command) / "audit/state"
    block = path.read_bytes()
    raw = b"fwaudit2" + block[8:-4]
    return Stored(path, raw + crc32(raw).to_bytes(4), None, ["audit on", "audit off", "audit show", "audit verify"])


def _records(command: CommandLine) -> Stored:
    """The records are asked only if the state is damaged."""
    command.fw("audit on")
    (_home(command) / "audit/state").write_bytes(bytes(STATE_BYTES))
    path = _home(command) / "audit/00000001.jsonl"
    text = path.read_bytes()
    return Stored(path, text.replace(b'"format":1', b'"format":2', 1), None, ["audit on"])


def _cursor(command: CommandLine) -> Stored:
    command.fw("audit on")
    command.fw("audit export ecs --cursor cursor")
    command.fw("audit off")
    path = command.directory / "cursor"
    text = path.read_bytes()
    return Stored(path, text.replace(b"\n", b" 2\n"), text, ["audit export ecs --cursor cursor"])


def _plan(command: CommandLine) -> Stored:
    """Of a sync with a team's file."""
    _project(command, '[sync.company]\nstore = "team"')
    command.fw("allow")
    command.fw("team init alice")
    command.fw("set --service shop token", stdin="made-up")
    command.fw("sync plan --save plan")
    path = command.directory / "plan"
    return _numbered(path, ["sync apply --plan plan"])


def _allowed(command: CommandLine) -> Stored:
    _project(command, '[commands]\nhello = { run = ["true"] }')
    command.fw("allow")
    (path,) = (Path(command.env["HOME"]) / ".local/state/factorywager/allowed").iterdir()
    return _numbered(path, ["allow", "run @hello"])


def _project(command: CommandLine, text: str) -> None:
    (command.directory / "factorywager.toml").write_text(f'[project]\nname = "shop"\n{text}\n')


def _numbered(path: Path, refused: Sequence[str]) -> Stored:
    """Of a JSON object."""
    said = json.loads(path.read_bytes())
    later = json.dumps(said | {"format": 2}).encode()
    del said["format"]
    return Stored(path, later, json.dumps(said).encode(), refused)


FORMATS = [_vault, _database, _team, _audit, _records, _cursor, _plan, _allowed]


def _files(*directories: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for each in directories for path in each.rglob("*") if path.is_file()}


@pytest.mark.parametrize("stored", FORMATS, ids=lambda each: each.__name__.strip("_"))
def test_what_a_later_version_has_stored_is_refused_and_left_as_it_is(
    command: CommandLine, stored: Callable[[CommandLine], Stored]
) -> None:
    path, later, _, refused = stored(command)
    current = 2 if stored is _team else 1
    assert later != path.read_bytes()
    path.write_bytes(later)
    before = _files(_home(command), command.directory)
    for line in refused:
        done = command.fw(line, stdin="another", status=10)
        assert REFUSAL.format(current + 1, current) in done.err
        assert "upgrade factorywager" in done.err
        assert "backup" not in done.err
        assert _files(_home(command), command.directory) == before, line


@pytest.mark.parametrize("stored", [_cursor, _plan, _allowed], ids=["cursor", "plan", "allowed"])
def test_what_a_released_version_has_stored_without_a_number_is_read(
    command: CommandLine, stored: Callable[[CommandLine], Stored]
) -> None:
    path, _, without, lines = stored(command)
    assert without is not None
    path.write_bytes(without)
    for line in lines:
        command.fw(line)


# --- in vaults of records -----------------------------------------------------------------------


def test_former_values_that_a_later_version_has_kept(tmp_path: Path) -> None:
    store, terms = ProcessMemory(), Terms(Deadline(20), False)
    place = str(tmp_path / "home/history/made-up")
    kept = archive.HistoryArchive(place, store)
    ref = Ref(SERVICE, "token")
    run(kept.keep(SERVICE, {"token": Secret("one")}, terms))
    vault = VaultStore(place, os_store=store)
    run(vault.set(archive.FORMAT_REF, Secret("2"), terms, PLAIN))
    for flow in (
        kept.read_history(ref, terms),
        kept.get(ref, 1, terms),
        kept.read_expiries(terms),
        kept.keep(SERVICE, {"token": Secret("two")}, terms),
        kept.set_expiry(SERVICE, ["token"], None, terms),
        kept.forget(SERVICE, ["token"], terms),
    ):
        with pytest.raises(UnavailableError, match="newer version"):
            run(flow)
    run(vault.delete(archive.FORMAT_REF, terms))  # as the released versions write it
    assert run(kept.get(ref, 1, terms)).reveal() == "one"
    run(kept.keep(SERVICE, {"token": Secret("two")}, terms))
    assert run(vault.get(archive.FORMAT_REF, terms)).reveal() == "1"


def test_what_a_later_version_remembers_of_a_sync(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "home"))
    other = VaultStore(tmp_path / "other")
    machine = Machine(tmp_path / "home", other)
    fill(machine.store, {"token": "one"})
    machine.apply()
    terms = Terms(Deadline(20), False)
    vault = run(machine.syncs._open_reader()).vault
    run(vault.set(base.FORMAT_REF, Secret("2"), terms, PLAIN))
    machine.syncs.close()
    fill(machine.store, {"token": "two"})
    for act in (machine.plan, machine.apply, machine.undo):
        with pytest.raises(UnavailableError, match="newer version"):
            act()
    assert held(other) == {"token": "one"}
    run(vault.delete(base.FORMAT_REF, terms))  # as the released versions write it
    assert machine.actions() == {"token": "push"}
