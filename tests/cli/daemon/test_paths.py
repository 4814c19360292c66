"""Workers share the paths of keyring items; after any change, `run` still gives the plain program's result."""

import os
import shutil
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest
from jeepney import DBusAddress, HeaderFields, new_method_call

from harness.process import WAIT_TIMEOUT
from harness.servers.bus import Bus
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import RawService, bun_attributes

from .conftest import Ready

pytestmark = [pytest.mark.external, pytest.mark.long]

SERVICE = "com.example.app"
NAMES = [f"key-{number}" for number in range(20)]
SHOW = ("run", "--", "sh", "-c", "env | grep ^KEY_ | sort")


@pytest.fixture
def user(programs: Path, tmp_path: Path, bus: Bus, keyring: GnomeKeyring) -> Iterator[Ready]:
    """A project with 20 secrets in the keyring, whose paths the daemon knows."""
    keyring.start()
    with keyring.raw() as raw:
        for name in NAMES:
            raw.create(bun_attributes(SERVICE, name), f"made-up-{name}".encode())
    made = Ready(tmp_path, programs)
    made.env |= {"DBUS_SESSION_BUS_ADDRESS": bus.address, "HOME": str(bus.home)}
    declared = "".join(f"[secrets.KEY_{number}]\nrequired = false\n" for number in range(len(NAMES)))
    (made.directory / "factorywager.toml").write_text(f'[project]\nname = "{SERVICE}"\n[profiles.staging]\n{declared}')
    assert made.plain.fw(*SHOW).out.count(b"=made-up-") == len(NAMES)
    made.start()
    made.served.fw(*SHOW)
    yield made
    made.stop()


@contextmanager
def record_calls(bus: Bus) -> Iterator[list[str]]:
    """The names of the methods that anybody calls meanwhile."""
    calls: list[str] = []
    address = DBusAddress("/org/freedesktop/DBus", "org.freedesktop.DBus", "org.freedesktop.DBus.Monitoring")
    with bus.connect() as monitor, bus.connect() as other:
        monitor.send_and_get_reply(new_method_call(address, "BecomeMonitor", "asu", (["type='method_call'"], 0)))
        yield calls
        other.send_and_get_reply(new_method_call(address, "EndOfRecording"))
        while "EndOfRecording" not in calls:
            calls.append(monitor.receive(timeout=WAIT_TIMEOUT).header.fields.get(HeaderFields.member))


def find_item(raw: RawService, name: str) -> str:
    (item,) = raw.search(bun_attributes(SERVICE, name))
    return item


def test_repeated_run_reads_keyring_items_by_cached_path_without_searching(user: Ready, bus: Bus) -> None:
    expected = user.plain.fw(*SHOW)
    for _ in range(2):
        with record_calls(bus) as calls:
            assert user.served.fw(*SHOW) == expected
        assert (calls.count("SearchItems"), calls.count("GetSecrets")) == (0, 1)


def test_repeated_run_with_a_mostly_inherited_profile_searches_the_keyring_only_twice(
    user: Ready, bus: Bus, keyring: GnomeKeyring
) -> None:
    with keyring.raw() as raw:
        raw.create(bun_attributes(f"{SERVICE}/staging", "key-3"), b"made-up-staging")
    user.env["FACTORYWAGER_PROFILE"] = "staging"
    expected = user.plain.fw(*SHOW)
    assert b"KEY_3=made-up-staging\n" in expected.out
    assert user.served.fw(*SHOW) == expected
    with record_calls(bus) as calls:
        assert user.served.fw(*SHOW) == expected
    assert calls.count("SearchItems") == 2  # the profile's service, for both spellings of the names


def change_value(keyring: GnomeKeyring, raw: RawService) -> None:
    raw.create(bun_attributes(SERVICE, "key-1"), b"made-up-new", replace=True)


def delete_item(keyring: GnomeKeyring, raw: RawService) -> None:
    raw.delete(find_item(raw, "key-1"))


def swap_names(keyring: GnomeKeyring, raw: RawService) -> None:
    one, two = find_item(raw, "key-1"), find_item(raw, "key-2")
    raw.set_attributes(one, bun_attributes(SERVICE, "key-2"))
    raw.set_attributes(two, bun_attributes(SERVICE, "key-1"))


def add_duplicate(keyring: GnomeKeyring, raw: RawService) -> None:
    raw.create(bun_attributes(SERVICE, "key-1"), b"made-up-other")


def change_default(keyring: GnomeKeyring, raw: RawService) -> None:
    other = raw.create_collection("other", "made-up")
    raw.create(bun_attributes(SERVICE, "key-1"), b"made-up-other", collection=other)
    raw.set_default(other)


def lock_keyring(keyring: GnomeKeyring, raw: RawService) -> None:
    raw.lock()


def swap_and_restart(keyring: GnomeKeyring, raw: RawService) -> None:
    swap_names(keyring, raw)
    keyring.restart()


@pytest.mark.parametrize(
    "change", [change_value, delete_item, swap_names, add_duplicate, change_default, lock_keyring, swap_and_restart]
)
def test_run_sees_another_programs_keyring_change_immediately(
    user: Ready, keyring: GnomeKeyring, change: Callable
) -> None:
    user.env["FACTORYWAGER_INTERACTIVE"] = "0"
    before = user.served.fw(*SHOW)
    with keyring.raw() as raw:
        change(keyring, raw)
    status = {add_duplicate: 13, lock_keyring: 8}.get(change, 0)
    first, second = user.fw(*SHOW, status=status), user.fw(*SHOW, status=status)
    assert before != first == second == user.plain.fw(*SHOW, status=status)


def test_dbus_signals_invalidate_cached_paths_without_a_file_change(
    user: Ready, keyring: GnomeKeyring, bus: Bus, tmp_path: Path
) -> None:
    """The caller's data directory is an old copy, so the files that it sees never change."""
    shutil.copytree(bus.home / ".local/share", tmp_path / "data")
    user.env["XDG_DATA_HOME"] = str(tmp_path / "data")
    user.served.fw(*SHOW)
    with keyring.raw() as raw:
        swap_names(keyring, raw)
    assert b"KEY_1=made-up-key-2\n" in user.served.fw(*SHOW).out


def test_run_sees_a_restored_keyring_file_immediately(user: Ready, keyring: GnomeKeyring, bus: Bus) -> None:
    """GNOME Keyring reloads the file without a signal, and the same paths are then other entries."""
    file = bus.home / ".local/share/keyrings/login.keyring"
    backup = file.read_bytes()
    with keyring.raw() as raw:
        swap_names(keyring, raw)
    assert b"KEY_1=made-up-key-2\n" in user.served.fw(*SHOW).out
    file.write_bytes(backup)
    for path in (file, file.parent):
        os.utime(path, (time.time() + 5,) * 2)  # it compares whole seconds
    done = user.fw(*SHOW)
    assert done == user.plain.fw(*SHOW)
    assert b"KEY_1=made-up-key-1\n" in done.out


def test_concurrent_runs_get_the_same_values_and_keep_keyring_item_paths_cached(user: Ready, bus: Bus) -> None:
    expected = user.plain.fw(*SHOW)
    with ThreadPoolExecutor(4) as pool:
        assert list(pool.map(lambda _: user.fw(*SHOW), range(12))) == [expected] * 12
    user.served.fw(*SHOW)
    with record_calls(bus) as calls:
        assert user.served.fw(*SHOW) == expected
    assert "SearchItems" not in calls
