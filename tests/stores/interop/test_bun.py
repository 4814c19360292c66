"""Real Bun and this library on one keyring: what either writes the other reads, lists and deletes."""

import json
from collections.abc import Callable, Iterator

import pytest

from harness.bun import Bun
from harness.caller import Caller
from harness.samples import ODD_TEXTS
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import RawService, bun_attributes

SERVICE = "com.example.interop"

pytestmark = [pytest.mark.external, pytest.mark.filterwarnings("ignore::factorywager.errors.BestPracticeWarning")]


@pytest.fixture
def raw(daemon: GnomeKeyring) -> Iterator[RawService]:
    with daemon.raw() as raw:
        yield raw


@pytest.fixture
def secrets(daemon: GnomeKeyring, open_secrets: Callable[..., Caller]) -> Caller:
    return open_secrets("secret-service", interactive=False)


def test_library_reads_lists_and_deletes_an_entry_written_by_bun(bun: Bun, secrets: Caller) -> None:
    bun.set(SERVICE, "token", "from bun")
    assert secrets.get(SERVICE, "token") == "from bun"
    assert secrets.get_many(SERVICE) == {"token": "from bun"}
    assert secrets.exists(SERVICE, "token") is True
    assert [(info.service, info.name) for info in secrets.list(SERVICE)] == [(SERVICE, "token")]
    with secrets.lease(SERVICE, "token") as view:
        assert bytes(view) == b"from bun"
    assert secrets.delete(SERVICE, "token") is True
    assert bun.get(SERVICE, "token") is None
    assert bun.delete(SERVICE, "token") is False


def test_bun_reads_and_deletes_an_entry_written_by_the_library(bun: Bun, secrets: Caller) -> None:
    secrets.set(SERVICE, "token", "from here")
    assert bun.get(SERVICE, "token") == "from here"
    assert bun.delete(SERVICE, "token") is True
    assert secrets.get(SERVICE, "token") is None
    assert secrets.delete(SERVICE, "token") is False


def test_bun_and_the_library_overwrite_the_same_keyring_item(bun: Bun, secrets: Caller, raw: RawService) -> None:
    bun.set(SERVICE, "token", "1")
    secrets.set(SERVICE, "token", "2")
    assert bun.get(SERVICE, "token") == "2"
    bun.set(SERVICE, "token", "3")
    assert secrets.get(SERVICE, "token") == "3"
    assert len(raw.search(bun_attributes(SERVICE, "token"))) == 1


def test_setting_an_empty_value_deletes_the_entry_in_both_bun_and_the_library(bun: Bun, secrets: Caller) -> None:
    bun.set(SERVICE, "token", "1")
    secrets.set(SERVICE, "token", "")
    assert bun.get(SERVICE, "token") is None
    secrets.set(SERVICE, "token", "2")
    bun.set(SERVICE, "token", "")
    assert secrets.get(SERVICE, "token") is None


@pytest.mark.long
def test_unusual_values_names_and_services_round_trip_with_bun(bun: Bun, secrets: Caller) -> None:
    """Each text as value, name and service: once written by Bun, once here."""
    entries = [{"service": SERVICE + text, "name": text, "value": text} for text in ODD_TEXTS]
    keys = [{"service": entry["service"], "name": entry["name"]} for entry in entries]
    written = bun.run([{"verb": "set", "args": [entry]} for entry in entries])
    assert written == [{"value": None}] * len(entries)
    for entry in entries:
        assert secrets.get(entry["service"], entry["name"]) == entry["value"]
        assert [(info.service, info.name) for info in secrets.list(entry["service"])] == [
            (entry["service"], entry["name"])
        ]
        secrets.set(entry["service"], entry["name"], "ours: " + entry["value"])
    read = bun.run([{"verb": "get", "args": [key]} for key in keys])
    assert [one["value"] for one in read] == ["ours: " + entry["value"] for entry in entries]
    deleted = bun.run([{"verb": "delete", "args": [key]} for key in keys])
    assert deleted == [{"value": True}] * len(entries)
    assert all(secrets.list(entry["service"]) == [] for entry in entries)


def test_bun_and_the_library_create_keyring_items_with_identical_attributes_and_labels(
    bun: Bun, secrets: Caller, raw: RawService
) -> None:
    bun.set(SERVICE, "theirs", "v")
    secrets.set(SERVICE, "ours", "v")

    def described(name: str) -> tuple[object, ...]:
        (item,) = raw.search(bun_attributes(SERVICE, name))
        attributes = {key: value.replace(name, "NAME") for key, value in raw.attributes(item).items()}
        content_type = raw.secret(item)[3].split(";")[0]
        return attributes, raw.label(item).replace(name, "NAME"), raw.value(item), content_type, item.rsplit("/", 1)[0]

    assert described("ours") == described("theirs")


@pytest.mark.long
def test_get_many_and_list_return_all_100_entries_written_by_bun(bun: Bun, secrets: Caller) -> None:
    values = {f"name{number}": f"value {number}" for number in range(100)}
    bun.run([{"verb": "set", "args": [{"service": SERVICE, "name": n, "value": v}]} for n, v in values.items()])
    assert secrets.get_many(SERVICE) == values
    assert len(secrets.list(SERVICE)) == 100


def test_watch_reports_changes_made_by_bun(bun: Bun, daemon: GnomeKeyring) -> None:
    """A change that Bun makes reaches a watch here."""
    import threading

    from factorywager import Secrets
    from harness.process import eventually

    changes: list[tuple[str, str]] = []
    watcher = Secrets("secret-service", interactive=False)

    def follow() -> None:
        for change in watcher.watch(SERVICE):
            changes.append((change.kind, change.name))
            if change.name == "farewell":
                return

    follower = threading.Thread(target=follow, daemon=True)
    follower.start()
    eventually(lambda: bun.set(SERVICE, "token", "1") or changes, "the first change was told")
    bun.set(SERVICE, "token", "2")
    bun.delete(SERVICE, "token")
    bun.set(SERVICE, "farewell", "1")
    follower.join(60)
    assert not follower.is_alive()
    assert changes[-2:] == [("deleted", "token"), ("created", "farewell")]
    assert ("changed", "token") in changes


def test_bun_in_the_test_harness_throws_if_no_keyring_is_running(bus) -> None:
    """The positive control: were Bun's calls not reaching a real keyring, this would succeed too."""
    (result,) = Bun(bus.env).run([{"verb": "get", "args": [{"service": SERVICE, "name": "token"}]}])
    assert "thrown" in result, json.dumps(result)
