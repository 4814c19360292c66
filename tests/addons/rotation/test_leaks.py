"""A value that `scan` finds where others may have seen it is due at once, if the project requires that."""

import json
import subprocess
from functools import partial
from pathlib import Path

import pytest

from addons.rotation.campaign import operations, store, stored
from factorywager.addons.scan.finding import Finding, ScanTarget, find_leaked_entries
from factorywager.cli.statuses import EXIT_FOUND
from factorywager.errors import UnavailableError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import leaks
from factorywager.stores.store import Options
from factorywager.stores.vault.store import VaultStore
from harness.in_process import fw
from harness.parts import require
from harness.runner import git

pytestmark = pytest.mark.external

SERVICE = "com.example.rotated"  # of `store`
LEAKED = "made-up-7Qb2aZ93"

_PROJECT = f"""
[project]
name = "shop"
service = "{SERVICE}"
[secrets.SESSION_KEY]
on_leak = "due"
window = "00:00-00:00"
rotate = {{ driver = "generated" }}
[secrets.NOTED]
on_leak = "note"
rotate = {{ driver = "generated" }}
[secrets.OLD]
rotate_after = "90d"
"""


@pytest.fixture(autouse=True)
def project(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """A project with one file in its history that has two values, and is clean by now."""
    monkeypatch.setenv("FACTORYWAGER_SERVICE", SERVICE)
    monkeypatch.chdir(tmp_path)
    Path("factorywager.toml").write_text(_PROJECT)
    Path("notes").write_text(f"{LEAKED}\n{LEAKED}-noted\n")
    for line in ("init", "add notes", "commit --message=one"):
        git(tmp_path, line)
    Path("notes").unlink()
    for name, value in (("session-key", LEAKED), ("noted", f"{LEAKED}-noted"), ("old", "made-up-9Xc4bY81")):
        store(name, value)


def test_rotate_due_replaces_a_secret_that_scan_found_leaked_and_prove_reports_it_replaced() -> None:
    assert fw("prove . --json", status=EXIT_FOUND).json()["replaced"] == []
    fw("rotate --due")
    assert stored(Ref(SERVICE, "session-key")) == LEAKED  # `prove` writes nothing of the kind
    done = fw("scan .", status=EXIT_FOUND)
    assert f"{SERVICE}/session-key is now due for rotation (on_leak)" in done.err
    planned = {each["variable"]: each["due"] for each in fw("rotate --plan --json").json()["planned"]}
    assert planned["NOTED"] is None
    assert planned["SESSION_KEY"] is not None
    found = fw("status --json").json()["found"]
    assert [(each["name"], "notes" in each["detail"]) for each in found if each["why"] == "leaked"] == [
        ("session-key", True)
    ]
    fw("rotate --due")
    assert stored(Ref(SERVICE, "session-key")) != LEAKED
    assert stored(Ref(SERVICE, "noted")) == f"{LEAKED}-noted"
    fw("rotate --undo", status=12)  # the old value must not come back
    (replaced,) = fw("prove . --json", status=EXIT_FOUND).json()["replaced"]
    assert replaced["name"] == "session-key"
    assert "notes" in replaced["where"]
    assert bool(replaced["changed"])
    done = fw("prove .", status=EXIT_FOUND)
    assert "Leaked secrets that have been replaced" in done.text


def test_rotate_leaked_records_the_leak_until_the_secret_is_purged() -> None:
    fw("rotate old --driver generated --leaked")
    (replaced,) = fw("prove notes-of-nobody --places none --json", status=21).json()["replaced"]
    assert (replaced["name"], replaced["where"]) == ("old", "marked as leaked")
    fw("purge old")
    assert fw("prove notes-of-nobody --places none --json", status=21).json()["replaced"] == []


def test_list_shows_due_and_unfinished_rotations() -> None:
    Path("jwks.json").write_text('{"keys": []}')
    subprocess.run(
        [require("openssl")[0], "genpkey", "-algorithm", "ed25519", "-out", "key.pem"], check=True, timeout=60
    )
    store("noted", Path("key.pem").read_text())
    fw("rotate noted --driver jwks --with file=jwks.json")
    listed = {each["name"]: each for each in fw("list --json").json()}
    assert {name: (each["rotation"], each["due"] is not None) for name, each in listed.items()} == {
        "noted": ("installed", False),
        "old": (None, True),
        "session-key": (None, False),
    }
    table = fw("list").text
    assert "ROTATION" in table
    assert "  installed" in table
    assert "  due 2" in table


def test_leak_record_without_a_format_version_is_read_and_a_newer_one_rejected() -> None:
    ref, where = Ref(SERVICE, "old"), "notes:1"
    run(leaks.record_leaks(operations(), {ref: where}, 1))

    def write_again(vault: VaultStore, **more: int) -> Flow[None]:
        terms = operations().terms()
        name = Ref(leaks.RECORD_KIND, json.dumps(ref))
        said = json.loads((yield from vault.get(name, terms)).reveal())
        said.pop("format", None)
        yield from vault.set(name, Secret(json.dumps({**said, **more})), terms, Options())

    run(leaks._with_records(operations(), write_again))
    assert [(each.ref, each.where, each.is_current) for each in run(leaks.list_leaks(operations()))] == [
        (ref, where, True)
    ]
    run(leaks._with_records(operations(), partial(write_again, format=2)))
    with pytest.raises(UnavailableError, match="a leak record: written by a newer version"):
        run(leaks.list_leaks(operations()))


def test_earlier_leak_stays_recorded_after_the_next_value_leaks() -> None:
    ref = Ref(SERVICE, "old")
    values = ["made-up-9Xc4bY81", "made-up-second", "made-up-third"]
    for number, value in enumerate(values[:2]):
        store("old", value)
        for _ in range(2):  # what is known of a value stays as it is
            run(leaks.record_leaks(operations(), {ref: f"notes:{number}"}, number))
    store("old", values[2])

    def known() -> list[tuple[str, bool, bool]]:
        return [(each.where, each.is_current, each.is_revoked) for each in run(leaks.list_leaks(operations()))]

    assert known() == [("notes:1", False, False), ("notes:0", False, False)]
    run(leaks.record_revocation(operations(), ref, [Secret(values[0])], 7))
    assert known() == [("notes:1", False, False), ("notes:0", False, True)]
    assert run(leaks.read_leak_records(operations())).is_revoked(Secret(values[0]))
    run(leaks.record_revocation(operations(), ref, [Secret(values[1])], 8))
    assert run(leaks.undo_revocation(operations(), ref)) == 1  # the latest only
    assert known() == [("notes:1", False, False), ("notes:0", False, True)]
    run(leaks.record_leaks(operations(), {ref: "notes:2"}, 9))
    assert known() == [("notes:2", True, False), ("notes:1", False, False)]  # the revoked one is over


def test_process_command_line_is_a_leak_but_its_environment_is_not() -> None:
    ref = Ref(SERVICE, "old")
    found = [
        Finding(ScanTarget("process", f"/proc/7/{part}"), "plain", None, 0, (ref,), "f", "i")
        for part in ("environ", "cmdline")
    ]
    assert find_leaked_entries(found[:1]) == {}
    assert find_leaked_entries(found) == {ref: "/proc/7/cmdline"}
