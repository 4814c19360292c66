"""Which library reads the entries of which other, on each store: measured, and compared with README.md here.

`pytest -m "long or not long" tests/stores/interop/test_matrix.py --write-pages` writes what was seen into that page.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path

import pytest

from harness.parties import ADOPT, FACADES, Entry, Party, on_bus
from harness.platforms.windows_parties import on_windows
from harness.platforms.wine import Wine
from harness.samples import ODD_TEXTS
from harness.servers.bus import Bus
from harness.servers.daemon import Daemon
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.keepassxc import KeePassXC
from harness.servers.kwallet import KWallet

PAGE = Path(__file__).with_name("README.md")
SUMMARY = Path(__file__).parents[3] / "docs/bun.md"

# each is the end of a service, a name and a value at once
TEXTS = ("plain", *ODD_TEXTS)

_TRIES = 3

pytestmark = pytest.mark.filterwarnings("ignore::factorywager.errors.BestPracticeWarning")


def measured(parties: Sequence[Party]) -> str:
    """The table: for each writer and reader, how many of the entries that were written were returned exactly; below
    it, what only some of them got right."""
    writers = [party for party in parties if party.name != ADOPT]
    heads = ["written by", "entries", *(party.name for party in parties)]
    rows = [heads, ["---"] * len(heads)]
    partly: dict[str, set[str]] = {}
    names = [party.name for party in parties]
    for writer in writers:
        key = re.sub(r"\W+", "-", writer.name)
        entries = [Entry(f"com.example.{key}.{text}", text, text) for text in TEXTS]
        written = _succeeding(entries, writer.write)
        row = [writer.name, f"{len(written)}"]
        if len(written) < len(entries):
            partly.setdefault(writer.name, set()).update(entry.value for entry in entries if entry not in written)
        for reader in parties:
            right = _succeeding(written, partial(_rightly_read, reader, writer.name))
            wrong = {entry.value for entry in written if entry not in right}
            row.append(f"{len(written) - len(wrong)}" if len(wrong) < len(written) else "-")
            if 0 < len(wrong) < len(written):
                partly.setdefault(reader.name, set()).update(wrong)
        rows.append(row)
    blocking, asyncio = FACADES
    if _agree(rows) and partly.get(blocking) == partly.get(asyncio):  # one row and one column for both
        at = rows[0].index(asyncio)
        rows = [row[:at] + row[at + 1 :] for row in rows if row[0] != asyncio]
        names.remove(asyncio)
    table = "".join(f"| {' | '.join(row)} |\n" for row in rows)
    if partly:
        table += "\n| value rejected or altered | by |\n| --- | --- |\n" + "".join(
            f"| `{text!a}` | {', '.join(party for party in names if text in partly.get(party, ()))} |\n"
            for text in TEXTS
            if any(text in texts for texts in partly.values())
        )
    return table if asyncio in names else table.replace(blocking, "factorywager")


def _agree(rows: Sequence[Sequence[str]]) -> bool:
    """Whether both facades were read alike, and read alike."""
    first, second = map(rows[0].index, FACADES)
    written = {row[0]: row[1:] for row in rows}
    return written[FACADES[0]] == written[FACADES[1]] and all(row[first] == row[second] for row in rows[2:])


def _rightly_read(reader: Party, writer: str, entries: Sequence[Entry]) -> list[bool]:
    values = reader.read(entries, writer)
    return [value == entry.value for value, entry in zip(values, entries, strict=True)]


def _succeeding(entries: Sequence[Entry], attempt: Callable[[Sequence[Entry]], list[bool]]) -> list[Entry]:
    """Those with which it succeeds, now or when they are tried again: one in a hundred of KWallet's sessions is bad."""
    left = list(entries)
    for _ in range(_TRIES):
        if left:
            left = [entry for entry, done in zip(left, attempt(left), strict=True) if not done]
    return [entry for entry in entries if entry not in left]


@pytest.fixture
def agrees(request: pytest.FixtureRequest) -> Callable[[str, str], None]:
    """Holds a table against the page's for that store; writes it there instead where that was asked for."""

    def check(store: str, seen: str) -> None:
        begin, end = f"<!-- {store} -->\n", f"<!-- end of {store} -->"
        page = PAGE.read_text()
        before, _, rest = page.partition(begin)
        said, _, after = rest.partition(end)
        if request.config.getoption("--write-pages"):
            PAGE.write_text(f"{before}{begin}{seen}{end}{after}")
        else:
            assert seen == said, f"{PAGE.name} says otherwise of {store}; --write-pages writes what was seen"

    return check


def _read_first_table(text: str) -> list[dict[str, str]]:
    lines = re.findall(r"(?:^\|.*\n)+", text, re.M)[0].splitlines()
    heads, _, *rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in lines]
    return [dict(zip(heads, row, strict=True)) for row in rows]


@pytest.mark.parametrize(
    ("store", "system"),
    [("GNOME Keyring", "Linux"), ("KWallet", "Linux"), ("KeePassXC", "Linux"), ("Credential Manager", "Windows")],
)
def test_library_compatibility_table_in_docs_bun_md_agrees_with_the_interop_readme(store: str, system: str) -> None:
    section = SUMMARY.read_text().partition("\n## Interoperability")[2]
    summary = {row["library"]: row[system] for row in _read_first_table(section)}
    _, *others = _read_first_table(PAGE.read_text().partition(f"<!-- {store} -->")[2])
    assert others
    for row in others:
        reader = {"shared": "factorywager", "adopt": "factorywager adopt"}[summary[row["written by"]]]
        assert row[reader] != "-", row


@pytest.mark.long
def test_readme_table_of_library_compatibility_matches_results_on_gnome_keyring(
    keyring: GnomeKeyring, agrees: Callable[[str, str], None]
) -> None:
    keyring.start()
    agrees("GNOME Keyring", measured(on_bus(keyring.bus)))


@pytest.mark.long
@pytest.mark.parametrize(("store", "start"), [("KWallet", KWallet), ("KeePassXC", KeePassXC)])
def test_readme_table_of_library_compatibility_matches_results_on_kwallet_and_keepassxc(
    store: str, start: Callable[[Bus], Daemon], bus: Bus, agrees: Callable[[str, str], None]
) -> None:
    daemon = start(bus).start()
    try:
        agrees(store, measured(on_bus(bus, interactive=True)))
    finally:
        daemon.stop()


@pytest.fixture
def wine(tmp_path: Path) -> Iterator[Wine]:
    wine = Wine(tmp_path).start()
    yield wine
    if not wine.note_crash():  # the credentials are in its server's memory, so the test then runs again
        wine.stop()


@pytest.mark.long
@pytest.mark.timeout(1800)  # hundreds of programs start in Wine, each takes a second
def test_readme_table_of_library_compatibility_matches_results_on_credential_manager_under_wine(
    wine: Wine, agrees: Callable[[str, str], None]
) -> None:
    agrees("Credential Manager", measured(on_windows(wine)))
