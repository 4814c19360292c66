"""Commands ask a large keyring for little, and report what they would after a complete listing."""

import json
import os
from collections import Counter
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.runner import Result
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import bun_attributes

pytestmark = pytest.mark.external

_OTHERS = 30
_VALUE = "made-up-7Hq2xV91-{}"


@pytest.fixture
def project(keyring: GnomeKeyring, tmp_path: Path) -> CommandLine:
    with keyring.start().raw() as raw:
        for number in range(_OTHERS):
            attributes = bun_attributes(f"com.example.other{number % 2}", f"key-{number}")
            raw.create(attributes, _VALUE.format(f"{number:02}").encode())
        for collection in (None, raw.create_collection("second", "made-up")):
            raw.create(bun_attributes("com.example.copied", "key"), b"made-up-copy-51", collection=collection)
    (tmp_path / "app").mkdir()
    command = CommandLine(tmp_path / "app")
    (tmp_path / "app/factorywager.toml").write_text('[project]\nname = "com.example.app"\n[secrets.API_TOKEN]\n')
    for version in ("old", "new"):
        command.fw("set API_TOKEN --expires 2d", stdin=_VALUE.format(version))
    return command


def _run_both(command: CommandLine, *words: str, status: int = 0) -> tuple[Result, Result, Counter[str]]:
    """Return the results with complete and with partial listings, and the calls for the second."""
    log = command.directory.parent / "calls"
    complete, partial = (
        command.module("harness.keyring_listing", mode, str(log), *words, status=status)
        for mode in ("complete", "partial")
    )
    return complete, partial, Counter(log.read_text().split())


@pytest.mark.parametrize("is_moved", [False, pytest.param(True, marks=pytest.mark.long)])
def test_fw_status_and_get_hints_do_not_fetch_each_keyring_item_of_other_services(
    project: CommandLine, is_moved: bool
) -> None:
    if is_moved:
        project.fw("store init --move-projects --yes")
    for words, status, expected in (
        ("status --verbose", 0, "31 secrets in other services"),
        ("get KEY_7", 3, "com.example.other1"),
        ("get API_TOKN", 3, "did you mean API_TOKEN"),
    ):
        complete, partial, calls = _run_both(project, *words.split(), status=status)
        assert partial == complete
        assert expected in partial.err + partial.out.decode()
        assert calls["item_properties"] + calls["item_attributes"] < _OTHERS


def test_fw_status_counts_every_secret_changed_since_the_last_backup(project: CommandLine) -> None:
    project.fw("store backup backup.age --sheet")
    for record in Path(project.env["HOME"]).rglob("backups/secret-service*"):
        os.utime(record, (10**9, 10**9))
    _, partial, _ = _run_both(project, "status")
    assert "32 secrets changed since" in partial.err + partial.out.decode()


def test_fw_scan_finds_leaks_without_fetching_the_properties_of_every_keyring_item(project: CommandLine) -> None:
    (project.directory / "notes").write_text("\n".join(map(_VALUE.format, ("07", "new"))))
    project.shell("git init -q && git add notes")
    complete, partial, calls = _run_both(project, "scan", "--staged", "--json", status=20)
    expected, actual = ([finding["id"] for finding in json.loads(done.out)["found"]] for done in (complete, partial))
    assert (actual, len(actual)) == (expected, 2)
    assert calls["item_properties"] + calls["search"] < _OTHERS
    (project.directory / "baseline").write_bytes(partial.out)
    project.fw("scan --staged --baseline baseline")
