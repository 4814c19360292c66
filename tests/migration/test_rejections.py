"""A migration stops, and changes nothing, where going on would lose or change a value."""

import pytest

from factorywager.errors import ConflictError, CorruptError, NotFoundError
from factorywager.migration.transaction import MigrationPhase
from factorywager.project.migrated.file_records import FileTreatment
from migration.workshop import MockKeyring, Workshop, interrupt_at

_FILE = "ONE=made-up-1\n"


def test_forced_migrate_raises_corrupt_error_rather_than_overwrite_a_damaged_entry(
    on_mock: Workshop, mock_keyring: MockKeyring
) -> None:
    on_mock.file.write_text(_FILE)
    on_mock.put("one", "made-up-stored")
    mock_keyring.read_errors["one"] = CorruptError("damaged")
    with pytest.raises(CorruptError):
        on_mock.migrate(force=True)
    mock_keyring.read_errors.clear()
    assert on_mock.held() == {"ONE": "made-up-stored"}
    assert on_mock.file.read_text() == _FILE


def test_migrate_raises_conflict_if_an_unselected_value_expands_a_migrated_variable(on_mock: Workshop) -> None:
    on_mock.file.write_text(_FILE + "URL=db://ada:${ONE}@host\n")
    job = on_mock.make_job()
    with pytest.raises(ConflictError, match="URL is built from migrated variables"):
        on_mock.run_job(job._replace(chosen=job.chosen[:1]))
    assert on_mock.in_file() == {"ONE": "made-up-1", "URL": "db://ada:made-up-1@host"}


@pytest.mark.parametrize("replaced", [None, "made-up-old"])
def test_resume_keeps_a_value_that_was_stored_since(on_mock: Workshop, replaced: str | None) -> None:
    on_mock.file.write_text(_FILE)
    on_mock.put("one", replaced)
    with pytest.raises(KeyboardInterrupt):
        on_mock.migrate(progress=interrupt_at(MigrationPhase.DRAFTING), force=True)
    on_mock.put("one", "made-up-newer")
    with pytest.raises(ConflictError, match="stored a different value"):
        on_mock.resume()
    assert on_mock.held() == {"ONE": "made-up-newer"}
    assert on_mock.file.read_text() == _FILE


def test_resume_does_not_follow_a_reference_to_a_changed_value(on_mock: Workshop) -> None:
    shared = on_mock._replace(service="com.example.shared")
    shared.put("one", "made-up-1")
    text = "ONE=fw://com.example.shared/one\n"
    on_mock.file.write_text(text)
    with pytest.raises(KeyboardInterrupt):
        on_mock.run_job(on_mock.make_job(follows_references=True), interrupt_at(MigrationPhase.DRAFTING))
    shared.put("one", "made-up-2")
    with pytest.raises(ConflictError, match="the value of ONE has changed since the migration started"):
        on_mock.resume()
    assert on_mock.held() == {}
    assert on_mock.file.read_text() == text
    on_mock.undo()
    on_mock.run_job(on_mock.make_job(follows_references=True))
    assert on_mock.held() == {"ONE": "made-up-2"}


def test_resume_reports_a_piped_value_that_was_never_stored(on_mock: Workshop) -> None:
    on_mock.file.write_text(_FILE)
    job = on_mock.make_job(treatment=FileTreatment.KEEP)
    piped = [value._replace(source=value.source._replace(path=None)) for value in job.chosen]
    with pytest.raises(KeyboardInterrupt):
        on_mock.run_job(job._replace(chosen=piped), interrupt_at(MigrationPhase.RECORDING))
    with pytest.raises(NotFoundError, match="ONE was not stored"):
        on_mock.resume()
    assert on_mock.held() == {}


def test_forget_keeps_the_value_that_an_interrupted_migration_replaced(on_mock: Workshop) -> None:
    on_mock.file.write_text(_FILE)
    on_mock.put("one", "made-up-old")
    with pytest.raises(KeyboardInterrupt):
        on_mock.migrate(progress=interrupt_at(MigrationPhase.VERIFYING), force=True)
    with pytest.raises(ConflictError, match="cannot forget an interrupted migration"):
        on_mock.forget()
    on_mock.undo()
    assert on_mock.held() == {"ONE": "made-up-old"}
