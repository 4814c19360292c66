"""Journals that make multi-step changes crash-safe.

A feature that makes such changes (migration, rotation, sync, leases, integrations) defines a `JournalKind` for its
items, and works in this order: take the lock, record the intent, act, record the outcome. A run that was killed is
found in the journals, and is resumed or undone. This is a complete rotation of one login::

    from typing import NamedTuple

    from factorywager.model.stored_format import StoredFormat
    from factorywager.operations import checked
    from factorywager.records.journal import Codec, Stage
    from factorywager.records.reader import JournalKind

    class Login(NamedTuple):  # the item: one login and the progress of its rotation
        name: str
        state: str  # minted, installing, installed

    FORMAT = StoredFormat("the record of a rotation", 1)
    ROTATIONS = JournalKind("rotations", "rotation", Codec(FORMAT, Login._asdict, lambda document: Login(**document)))

    def rotate(records, operations, target, ref, now):
        writer = yield from records.open_writer()  # one process at a time, until it is closed
        try:
            saved = {"new": target.mint(), "old": (yield from operations.require(ref))}
            journal = yield from writer.begin([Login(ref.name, "minted")], saved, now)  # durable before any step
            yield from forwards(writer, journal, operations, target, ref)
        finally:
            writer.close()

    def forwards(writer, journal, operations, target, ref):
        # finish the rotation from any point; every step is idempotent
        (login,) = journal.items
        new = yield from writer.read_saved(journal, "new")
        if login.state != "installed":
            journal = yield from writer.update_item(journal, 0, login._replace(state="installing"))
            target.install(new)
            journal = yield from writer.update_item(journal, 0, login._replace(state="installed"))
        yield from checked.overwrite(operations, ref, new)
        yield from writer.set_stage(journal, Stage.DONE)

    def backwards(writer, journal, operations, target, ref):
        # undo the rotation from any point
        journal = yield from writer.set_stage(journal, Stage.UNDOING)
        old = yield from writer.read_saved(journal, "old")
        target.install(old)
        yield from checked.overwrite(operations, ref, old)
        yield from writer.drop(journal)

    def repair(records, operations, target, ref, now, undo):
        # resume or undo interrupted runs; an interrupted undo is always resumed
        writer = yield from records.open_writer()
        try:
            for journal in (yield from writer.drop_expired(now)):
                if journal.is_unfinished:
                    back = undo or journal.stage is Stage.UNDOING
                    yield from (backwards if back else forwards)(writer, journal, operations, target, ref)
        finally:
            writer.close()

(tests/records/test_rotation.py runs this text, and kills it at every line.)

======================  ==============================================================================
`reader.JournalReader`  reads journals without the lock; `open_writer` takes the lock
`writer.JournalWriter`  begins, updates and drops runs while holding the lock
`journal.Journal`       one run: its stage and the latest state of its items
`fingerprints`          compare two values without keeping them
`keys`, `signing`       the store's keys for fingerprints, seals and signatures
`store_access`          what all of these need from the store that keeps their keys
`vaults`                the encrypted vaults that hold all these records
======================  ==============================================================================
"""
