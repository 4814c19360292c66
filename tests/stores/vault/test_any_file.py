"""Any file that the program keeps may be damaged: the rest is read, what is lost is named, and its own advice helps.

The advice is taken literally: the commands in its hints are run until the doctor has none left.
"""

import random
import re
import shlex
import shutil
from pathlib import Path

import pytest

from factorywager.flow.blocking import run
from factorywager.middleware.history.archive import HistoryArchive
from factorywager.middleware.offline.copies import OfflineCache
from factorywager.model import Ref, Secret
from factorywager.model.home import records_directory
from factorywager.operations import Operations
from factorywager.records.vaults import KeyStore
from factorywager.stores.registry import open_user_store
from factorywager.system.keyctl import keyctl
from harness.command_line import CommandLine
from harness.default_store import remember_vault
from harness.plugin.repeats import often
from harness.stores import enter_bus
from stores.vault.workshop import VaultStore, terms

VALUES = {f"entry-{number}": f"made-up-{number}-" * (1 + 300 * (number % 9 == 0)) for number in range(30)}
SERVICE = "com.example.damage"
PROJECT = '[project]\nname = "com.example.shop"\n[commands]\nhello = { run = ["true"] }\n'

_COMMANDS = re.compile(r"`(fw [^`]+)`")
_MOVED = re.compile(r"move (/\S+) away")
_BLANK = re.compile(r"\b[A-Z]{3,}\b")  # stands for something that only the user knows
_REVOKE, _SEARCH, _USER_KEYRING = 3, 10, -4  # keyctl(2)


class Household(CommandLine):
    """Everything that a user of this program has, and a copy of it."""

    def __init__(self, tmp_path: Path, mode: str) -> None:
        super().__init__(tmp_path / "shop")
        self.home = Path(self.env["FACTORYWAGER_HOME"])
        self.state = Path(self.env["HOME"]) / ".local/state/factorywager"
        self.directory.mkdir()
        self._copy = tmp_path / "copy"
        self.fw(f"vault init --mode {mode}")
        remember_vault(self.home)  # a sealed vault stands beside a keyring
        self._fill()
        for name, place in self._places().items():
            shutil.copytree(place, self._copy / name)
        self.log = next(iter(self._entries("com.factorywager.audit"))).partition(".")[0]

    def _places(self) -> dict[str, Path]:
        return {"home": self.home, "state": self.state, "project": self.directory}

    def _fill(self) -> None:
        store = VaultStore(self.home)
        operations = Operations(store)
        for name, value in VALUES.items():
            run(operations.set(Ref(SERVICE, name), Secret(value)))
        archive = HistoryArchive(records_directory("history", "vault"), KeyStore(operations))
        run(archive.keep(SERVICE, {"former": Secret("made-up")}, terms()))
        store.close()
        copy = OfflineCache("openbao", "https://bao.example.com", Operations(open_user_store()))
        run(copy.forget(None, (), terms()))
        self.fw("set token", stdin="made-up")
        self.fw("rotate token --driver generated")
        (self.directory / ".env").write_text("API_TOKEN=made-up-token\n")
        self.fw("migrate --replace .env")
        (self.directory / "factorywager.toml").write_text(PROJECT)
        self.fw("allow")
        self.fw("team init alice")
        self.fw("set shared --store team", stdin="made-up")
        self.fw("audit on")
        for line in ("init -q", "add -A", "commit -qm Begin"):
            self.git(line)

    def _entries(self, service: str) -> list[str]:
        store = VaultStore(self.home)
        try:
            return [info.name for info in run(store.list(service, terms()))]
        finally:
            store.close()

    def restore(self) -> None:
        """Have everything as it was, also what the kernel remembers of the audit log."""
        serial = keyctl(_SEARCH, _USER_KEYRING, b"user", f"factorywager:audit:{self.log}".encode(), 0)
        if serial >= 0:
            keyctl(_REVOKE, serial)
        for name, place in self._places().items():
            shutil.rmtree(place)
            shutil.copytree(self._copy / name, place)

    def files(self) -> list[Path]:
        """The files that may be damaged; git and its user look after the rest of the project."""
        found = [path for place in (self.home, self.state) for path in place.rglob("*") if path.is_file()]
        return [*sorted(path for path in found if path.stat().st_size), self.directory / "factorywager.team"]

    def follow(self) -> str:
        """Do what the program says, until there is nothing left to do; returns what it said."""
        said, tried = "", set()
        for _ in range(60):
            done = self.fw("doctor", status=None)  # it depends on the random damage
            said += done.output
            if done.status == 0 and "problem" not in done.text:
                return said
            moved = _MOVED.findall(done.text)
            for path in moved:
                Path(path.rstrip(";")).rename(self.directory.parent / f"moved-{random.getrandbits(32)}")
            advice = [line for line in _COMMANDS.findall(said) if not _BLANK.search(line) and line not in tried]
            if moved and not advice:
                continue
            assert advice, said
            tried.add(advice[-1])
            # A step may fail until other damage is repaired.
            done = self.fw(*shlex.split(advice[-1])[1:], stdin="again", status=None)
            said += f"\n$ {advice[-1]}\n" + done.output
        pytest.fail(said, pytrace=False)

    def check(self, said: str) -> None:
        """Every value is the right one, or was named, and the program works again."""
        store = VaultStore(self.home)
        for name, value in VALUES.items():
            found = run(store.get(Ref(SERVICE, name), terms()))
            if found is None:
                assert "more secrets may be lost" in said, name
            elif found != Secret(value):
                assert found == Secret("again"), name
                assert f"lost: {SERVICE}/{name}" in said
        store.close()
        more = ("rotate new --driver generated", "rotate --status", "run true") if "\n$ " in said else ()
        for line in ("set new", *more):
            self.fw(line, stdin="made-up")


@pytest.mark.long
@pytest.mark.timeout(7200)  # the full count; each time, several commands run
@pytest.mark.filterwarnings("ignore::factorywager.errors.BestPracticeWarning")
@pytest.mark.parametrize("mode", ["key-file", "passphrase", "sealed"])
def test_damage_to_any_file_is_recoverable_by_following_the_hints(
    own_environment: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest, mode: str
) -> None:
    if mode == "passphrase":
        phrase = tmp_path / "phrase"
        phrase.touch(0o600)
        phrase.write_text("made up phrase")
        monkeypatch.setenv("FACTORYWAGER_VAULT_PASSPHRASE_FILE", str(phrase))
    elif mode == "sealed":
        enter_bus(request.getfixturevalue)
    household = Household(tmp_path, mode)
    files = household.files()
    assert {path.parent.parent.name for path in files} >= {"rotations", "migrations", "history", "leaks"}
    for number in range(often(340)):
        path = random.choice(files)
        content = bytearray(path.read_bytes())
        at = random.randrange(len(content))
        if random.random() < 0.5:
            what = f"{path} cut to {at} of {len(content)} bytes"
            del content[at:]
        else:
            what = f"{path} changed at {at} of {len(content)}"
            content[at] ^= random.randrange(1, 256)
        path.write_bytes(content)
        said = ""
        try:
            said = household.follow()
            household.check(said)
        except BaseException as error:
            error.add_note(f"{what}, after {number} others\n{said}")
            raise
        household.restore()
