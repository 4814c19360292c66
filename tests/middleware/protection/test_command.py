"""`fw protect`, run in this process where possible, with a cheap scrypt work factor."""

import json
import os
import re
import shutil
import subprocess
import sys
from base64 import b64decode
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from datetime import UTC, datetime
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import LockedError
from factorywager.flow.blocking import run
from factorywager.formats.age.keys import Passphrase, PrivateKey
from factorywager.model import Ref, Secret
from factorywager.model.ref import PROTECTION_SERVICE
from factorywager.model.settings import Settings
from factorywager.operations import Operations
from factorywager.records.vaults import list_record_directories, open_record_vault
from factorywager.stores.registry import PROVIDERS
from factorywager.stores.store import Options, Store
from factorywager.stores.vault.store import VaultStore
from factorywager.testing import FakeSecretService
from harness.command_line import CommandLine
from harness.in_process import fw
from harness.protection import PASSPHRASE, create_key, read_stored, reveal
from harness.terminal import at_terminal

SERVICE = "local.shop"
KEY = Ref(SERVICE, "stripe-key")
OLD, VALUE = "sk_live_madeup0000000000000000old", "sk_live_madeup0000000000000000new"
EXPIRES = datetime(2100, 1, 1, tzinfo=UTC)


@pytest.fixture
def project(own_environment: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    monkeypatch.setenv("FACTORYWAGER_INTERACTIVE", "0")
    monkeypatch.setattr(Passphrase.__init__, "__defaults__", (2,))
    Path("phrase").write_text(PASSPHRASE)
    Path("phrase").chmod(0o600)


@pytest.fixture
def store(request: pytest.FixtureRequest, project: None, monkeypatch: pytest.MonkeyPatch) -> Iterator[Store]:
    """The vault, GNOME Keyring, or a mock keyring without history."""
    kind = getattr(request, "param", "vault")
    if kind == "vault":
        with closing(VaultStore()) as vault:
            yield vault
        return
    with ExitStack() as stack:
        if kind == "keyring":
            request.getfixturevalue("keyring").start()
        else:
            monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", stack.enter_context(FakeSecretService()).address)
        monkeypatch.setenv("FACTORYWAGER_STORE", "secret-service")
        monkeypatch.setenv("FACTORYWAGER_HISTORY", "0" if kind == "no-history" else "1")
        with closing(PROVIDERS.select_store(Settings.current())) as choice:
            yield run(choice.choose(Operations(choice).terms()))


def put(store: Store, ref: Ref, value: str | bytes, expires: datetime | None = None) -> None:
    with closing(Operations(store, history=True, strict=None)) as operations:
        run(operations.set(ref, Secret(value), Options(expires)))


def import_project(store: Store) -> None:
    Path(".env").write_text(f"STRIPE_KEY={OLD}\nAUTH_SECRET=Zk3j4h5g6f7d8s9aQwErTy\n")
    fw("import --yes .env")
    put(store, KEY, VALUE, EXPIRES)


def read_everything(store: Store) -> bytes:
    """Every version of every entry and record, opened with the store's own key."""
    found = []
    for each in (store, *(open_record_vault(directory, store) for directory in list_record_directories())):
        with closing(Operations(each).stored().internally("test")) as operations:
            for info in run(operations.list()):
                ref = Ref(info.service, info.name)
                found += [run(operations.get_version(ref, version.number)) for version in run(operations.versions(ref))]
    return b"\n".join(bytes(value.bytes) for value in found if value)


def assert_protected(store: Store) -> None:
    assert b"sk_live_" not in read_everything(store)
    assert reveal(store, *KEY) == VALUE
    with closing(Operations(store)) as operations:
        assert {info.name: info.expires for info in run(operations.list(SERVICE))}[KEY.name] == EXPIRES


@pytest.mark.smoke
@pytest.mark.long
@pytest.mark.parametrize("store", ["vault", "keyring"], indirect=True)
def test_protect_removes_plaintext_versions_and_undo_data_and_lists_copies_that_remain(store: Store) -> None:
    import_project(store)
    put(store, Ref("com.example.other", "url"), f"https://user:{VALUE}@example.com")
    Path(".env.local").write_text(f"KEY={VALUE}\n")
    assert OLD.encode() in read_everything(store)
    before = {info.name: info.modified for info in run(Operations(store).list(SERVICE))}[KEY.name]
    document = fw("protect STRIPE_KEY --passphrase-file phrase --json").json()
    assert [(each["versions"], each["runs"]) for each in document["secrets"]] == [(1, {"migrations": 1})]
    assert document["unreached"][:2] == [
        "the secret com.example.other/url contains STRIPE_KEY",
        "the file .env.local contains STRIPE_KEY",
    ]
    fw("delete url --service com.example.other")
    assert_protected(store)
    after = {info.name: info.modified for info in run(Operations(store).list(SERVICE))}[KEY.name]
    assert (after - before).total_seconds() <= 1
    assert fw("protect").text.split() == ["SERVICE", "NAME", *KEY]
    with Secrets(store) as secrets:
        secrets.set_many(SERVICE, {KEY.name: OLD})
        with pytest.raises(LockedError):
            secrets.get(*KEY)
    assert reveal(store, *KEY) == OLD
    fw("purge STRIPE_KEY")


class Killed(BaseException):
    pass


def kill_at(monkeypatch: pytest.MonkeyPatch, store: Store, step: int) -> None:
    """Make this write and all later ones fail, in the store and in every vault of records."""
    from factorywager.stores.vault.access import VaultAccess

    count = 0

    def wrap(original):
        def write(*arguments, **named):
            nonlocal count
            count += 1
            if count > step:
                raise Killed
            return original(*arguments, **named)

        return write

    monkeypatch.setattr(VaultAccess, "write", wrap(VaultAccess.write))
    if not isinstance(store, VaultStore):
        for method in ("set", "delete"):
            monkeypatch.setattr(type(store), method, wrap(getattr(type(store), method)))


def run_until_killed(store: Store, step: int, *arguments: str) -> bool:
    with pytest.MonkeyPatch.context() as patch:
        kill_at(patch, store, step)
        try:
            fw(*arguments)
        except Killed:
            return True
    return False


@pytest.mark.long
@pytest.mark.parametrize("store", [pytest.param("vault", marks=pytest.mark.smoke), "no-history"], indirect=True)
def test_protect_interrupted_at_any_write_can_be_rerun(store: Store) -> None:
    arguments = ("protect", "STRIPE_KEY", "--passphrase-file", "phrase")
    for step in range(40):
        import_project(store)
        was_killed = run_until_killed(store, step, *arguments)
        assert reveal(store, *KEY) == VALUE
        fw(*arguments)
        assert_protected(store)
        if not was_killed:
            break
        fw("purge STRIPE_KEY")
    assert 3 < step < 39


_KILLER = """
import itertools, os, sys
from factorywager.cli.main import main
from factorywager.formats.age.keys import Passphrase
from factorywager.stores.vault.access import VaultAccess

Passphrase.__init__.__defaults__ = (2,)
write, count, last = VaultAccess.write, itertools.count(), int(sys.argv.pop(1))
VaultAccess.write = lambda *words, **named: os.kill(os.getpid(), 9) if next(count) == last else write(*words, **named)
sys.exit(main(sys.argv[1:]))
"""


@pytest.mark.long
@pytest.mark.parametrize("step", range(6))
def test_sigkill_before_a_write_loses_nothing(store: Store, step: int) -> None:
    arguments = ("protect", "STRIPE_KEY", "--passphrase-file", "phrase")
    import_project(store)
    done = subprocess.run([sys.executable, "-c", _KILLER, str(step), *arguments], capture_output=True, timeout=120)
    assert done.returncode == -9, done.stderr
    assert reveal(store, *KEY) == VALUE
    fw(*arguments)
    assert_protected(store)


@pytest.mark.smoke
@pytest.mark.long
def test_rekey_with_the_recovery_sheet_revokes_the_old_unlock_methods(store: Store) -> None:
    put(store, KEY, VALUE, EXPIRES)
    Path("identity").write_text(f"{PrivateKey(os.urandom(32))}\n")
    sheet = fw(f"protect fw://{KEY} --passphrase-file phrase --add-key identity").err
    Path("first").write_text(sheet.partition("For the age")[0])
    stored, rekey = read_stored(store, *KEY), ("protect", "--rekey", "--passphrase-file", "phrase", "--sheet")
    done = fw(*rekey, "first", "--json")
    assert [each["kind"] for each in done.json()["methods"]] == ["passphrase", "sheet"]
    assert "Removed the key" in done.err
    assert_protected(store)
    fw(*rekey, "first", status=7)
    assert read_stored(store, *KEY) != stored
    run(Operations(store).stored().set(KEY, Secret(stored)))  # as a backup or an undo record has it
    assert reveal(store, *KEY) == VALUE


@pytest.mark.smoke
@pytest.mark.long
@pytest.mark.parametrize("step", range(4))
def test_an_interrupted_rekey_loses_nothing(store: Store, step: int) -> None:
    put(store, KEY, VALUE, EXPIRES)
    Path("sheet").write_text(fw(f"protect fw://{KEY} --passphrase-file phrase").err)
    assert run_until_killed(store, step, "protect", "--rekey", "--passphrase-file", "phrase", "--sheet", "sheet")
    assert_protected(store)


def test_protect_fails_instead_of_creating_a_new_key_if_the_key_in_use_is_lost_or_damaged(store: Store) -> None:
    put(store, KEY, VALUE)
    put(store, Ref(SERVICE, "other"), OLD)
    record = create_key(store)
    fw(f"protect fw://{KEY}")
    delete = ("delete", record.ref.name, "--service", PROTECTION_SERVICE, "--internal")
    assert "only key to your protected secrets" in fw(*delete, status=2).err
    fw("purge", record.ref.name, "--service", PROTECTION_SERVICE, "--yes", status=2)
    run(Operations(store).internally("test").set(record.ref, Secret("{}")))
    assert (
        "is damaged, and these need it" in fw(f"protect fw://{SERVICE}/other --passphrase-file phrase", status=14).err
    )
    fw(*delete, "--yes")
    assert (
        "is missing, and these need it" in fw(f"protect fw://{SERVICE}/other --passphrase-file phrase", status=14).err
    )
    assert read_stored(store, SERVICE, "other") == OLD


def test_protect_rejects_invalid_requests_and_changes_nothing(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    put(store, KEY, VALUE)
    put(store, Ref(SERVICE, "link"), f"fw://{KEY}")
    name = f"fw://{KEY}"
    for arguments, status, message in (
        ((name,), 8, "cannot ask for a new passphrase"),
        ((name, f"fw://{SERVICE}/absent"), 3, "no secret named absent"),
        ((f"fw://{SERVICE}/link",), 2, "is a reference"),
        (("x", "--store", "memory"), 2, "memory store"),
        (("x", "--service", PROTECTION_SERVICE), 2, "own entries"),
        (("--undo",), 2, "needs the name"),
        (("--rekey",), 2, "has no key"),
    ):
        assert message in fw("protect", *arguments, status=status).err
    monkeypatch.setattr("factorywager.stores.vault.entries.MAX_VALUE_SIZE", 100)
    assert "encryption makes a value larger" in fw("protect", name, "--passphrase-file", "phrase", status=15).err
    monkeypatch.setenv("FACTORYWAGER_BROKER", "1")
    assert "is disabled under `fw agent run`" in fw("protect --undo", name, status=4).err
    assert read_stored(store, *KEY) == VALUE
    assert run(Operations(store).list(PROTECTION_SERVICE)) == []


@pytest.mark.long
def test_protect_project_selects_only_the_projects_secrets(store: Store) -> None:
    import_project(store)
    put(store, Ref("com.example.other", "token"), "made-up")
    create_key(store)
    fw("protect --project")
    assert [each["name"] for each in fw("protect --json").json()["secrets"]] == ["auth-secret", "stripe-key"]


@pytest.mark.long
def test_two_concurrent_first_protect_commands_create_only_one_key(store: Store, command: CommandLine) -> None:
    for name in "ab":
        put(store, Ref(SERVICE, name), VALUE)
    phrase = os.path.abspath("phrase")
    with ThreadPoolExecutor() as pool:
        done = list(
            pool.map(lambda n: command.shell(f"fw protect fw://{SERVICE}/{n} --passphrase-file {phrase}"), "ab")
        )
    assert sum("Recovery sheet" in each.err for each in done) == 1
    assert len(run(Operations(store).list(PROTECTION_SERVICE))) == 1
    assert run(Operations(store).find_protected(SERVICE)) == ["a", "b"]


@pytest.mark.long
def test_age_cli_decrypts_a_protected_secret_with_only_the_recovery_sheet(store: Store) -> None:
    put(store, KEY, VALUE)
    sheet = fw(f"protect fw://{KEY} --passphrase-file phrase").err
    (info,) = run(Operations(store).list(PROTECTION_SERVICE))
    record = json.loads(read_stored(store, PROTECTION_SERVICE, info.name))
    Path("sheet.key").write_text(re.findall(r"AGE-SECRET-KEY-\w+", sheet)[0])
    Path("key.age").write_bytes(b64decode(record["ways"][1]["file"]))
    Path("value.age").write_bytes(b64decode(read_stored(store, *KEY).split(":")[2]))
    assert shutil.which("age")
    line = "age -d -i sheet.key key.age | age -d -i - value.age | tail -n +2"
    assert subprocess.run(["sh", "-c", line], capture_output=True, text=True, check=True).stdout == VALUE


@pytest.mark.long
def test_protect_recovery_and_undo_work_at_a_terminal(command: CommandLine) -> None:
    for value in (OLD, VALUE):
        command.fw("set token", stdin=value)

    def choose(terminal, passphrase: str) -> None:
        for question in ("New passphrase", "Type it again"):
            terminal.expect(question)
            terminal.type(f"{passphrase}\n")

    terminal = at_terminal(command, "protect", "token")
    terminal.expect("This deletes 1 previous version. Continue?")
    terminal.type("y\n")
    choose(terminal, "the first passphrase")
    assert terminal.end() == 0
    words = re.findall(r"\d+ ([a-z]+)", terminal.screen.partition("shown again.")[2].partition("If you")[0])
    command.fw("protect --undo token", status=5)

    terminal = at_terminal(command, "protect", "--rekey")
    terminal.expect("Passphrase")
    terminal.type("\n")
    terminal.expect("Recovery sheet words")
    terminal.type(" ".join(words) + "\n")
    choose(terminal, "the second passphrase")
    assert terminal.end() == 0

    terminal = at_terminal(command, "protect", "--undo", "token")
    terminal.expect("Passphrase")
    terminal.type("the second passphrase\n")
    assert terminal.end() == 0
    assert command.fw("get token").out == f"{VALUE}\n".encode()


def test_protect_suggests_a_rotate_command_with_the_same_service_option(store: Store) -> None:
    with Secrets(service=SERVICE) as secrets:
        secrets.set(KEY.name, VALUE)
    said = fw("protect", KEY.name, "--service", SERVICE, "--passphrase-file", "phrase").err
    assert f"rotate {KEY.name} --service {SERVICE}`" in said


@pytest.mark.external
def test_declining_on_first_use_shows_no_sheet_and_saves_no_key(command: CommandLine) -> None:
    for value in (OLD, VALUE):
        command.fw("set token", stdin=value)
    (command.directory / "phrase").touch(0o600)
    (command.directory / "phrase").write_text("a passphrase of several words\n")
    terminal = at_terminal(command, "protect", "token", "--passphrase-file", "phrase")
    terminal.expect("Continue?")
    terminal.type("n\n")
    assert terminal.end() != 0
    assert "nothing was changed" in terminal.screen
    assert "Recovery sheet" not in terminal.screen
    assert command.fw("protect --json").json()["methods"] == []
