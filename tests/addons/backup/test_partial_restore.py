"""A restore writes all that it can, and reports the rest."""

from pathlib import Path

import pytest

from addons.backup.workshop import Computer
from factorywager.errors import AccessDeniedError, CanceledError, StoreError
from factorywager.stores.memory import MemoryStore
from harness.command_line import CommandLine
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import bun_attributes

_SERVICES = ["com.example.a", "com.example.b", "com.example.c"]


@pytest.mark.external
def test_restore_skips_an_ambiguous_entry_and_restores_the_lost_ones(keyring: GnomeKeyring, tmp_path: Path) -> None:
    command = CommandLine(tmp_path)
    entries = [bun_attributes(service, name) for service in _SERVICES for name in ("one", "two")]
    with keyring.start().raw() as raw:
        items = [raw.create(attributes, b"saved") for attributes in entries]
        (tmp_path / "sheet").write_bytes(command.fw("store backup file --sheet").out)
        for item in items:
            raw.delete(item)
        raw.create(entries[0], b"")  # as when the keyring is killed during a write
        raw.create(entries[2], b"newer")
        raw.create(entries[2], b"other")
        for options in (["--dry-run"], []):
            done = command.fw("store restore file --key sheet", *options, status=13)
            output = done.err + done.text
            assert "5 of 6" in output, output
            assert "com.example.b/one" in output, output
        values = [sorted(map(raw.value, raw.search(attributes))) for attributes in entries]
    assert values.pop(2) == [b"newer", b"other"]
    assert values == [[b"saved"]] * 5


def _prepare_failure(tmp_path: Path, error: type[StoreError], services: list[str]) -> Computer:
    class FailingStore(MemoryStore):
        def list(self, service, terms):
            if service in services:
                raise error("made up")
            return super().list(service, terms)

    old = Computer(tmp_path / "old")
    for service in _SERVICES:
        old.put("token", "saved", service=service)
    old.back_up(tmp_path / "file")
    return Computer(tmp_path / "new", FailingStore())


@pytest.mark.parametrize(("error", "failed"), [(AccessDeniedError, _SERVICES[1:2]), (CanceledError, _SERVICES[1:])])
def test_restore_reports_the_services_that_failed(tmp_path: Path, error: type[StoreError], failed: list[str]) -> None:
    new = _prepare_failure(tmp_path, error, _SERVICES[1:2])
    restorer = new.restore(tmp_path / "file")
    assert [failure.service for failure in restorer.failed] == failed
    assert set(restorer.outcomes) == set(new.histories())
    assert len(restorer.outcomes) == len(_SERVICES) - len(failed)


def test_restore_raises_one_error_if_every_write_is_denied(tmp_path: Path) -> None:
    with pytest.raises(AccessDeniedError):
        _prepare_failure(tmp_path, AccessDeniedError, _SERVICES).restore(tmp_path / "file")
