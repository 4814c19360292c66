"""Every verb that deletes a secret tells backups that it is not lost, and no other verb does."""

import os

import pytest

from factorywager.errors import ConflictError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.model.home import records_directory
from factorywager.model.operation import Verb
from factorywager.operations import Operations
from factorywager.records.deletions import RECORDS_DIRECTORY, hash_name, read_deletion
from factorywager.stores.memory import MemoryStore

REF = Ref("shop", "key")


class RemoteStore(MemoryStore):
    """Outlasts the process, and revises several entries at once."""

    lasting = True

    def revise_many(self, service, changes, terms):
        revisions = {}
        for name, (value, revision) in changes.items():
            revisions[name] = yield from self.revise(Ref(service, name), value, revision, terms)
        return revisions


@pytest.fixture
def operations() -> Operations:
    os.makedirs(records_directory(RECORDS_DIRECTORY, "indexes"))  # as after the first backup
    return Operations(RemoteStore())


def is_recorded(operations: Operations) -> bool:
    return read_deletion(hash_name(operations.name, REF)) is not None


DELETIONS = {
    "delete": lambda operations, _: operations.delete(REF),
    "purge": lambda operations, _: operations.delete(REF, for_good=True),
    "delete_many": lambda operations, _: operations.delete_many(REF.service, [REF.name]),
    "set": lambda operations, _: operations.set(REF, Secret("")),
    "set_many": lambda operations, _: operations.set_many(REF.service, {REF.name: Secret("")}),
    "revise": lambda operations, revision: operations.revise(REF, None, revision),
    "revise_many": lambda operations, revision: operations.revise_many(REF.service, {REF.name: (None, revision)}),
}


@pytest.mark.parametrize("verb", DELETIONS)
def test_deletion_is_recorded(operations: Operations, verb: str) -> None:
    revision = run(operations.revise(REF, Secret("made-up"), None))
    run(DELETIONS[verb](operations, revision))
    assert not run(operations.exists(REF))
    assert is_recorded(operations)


def test_write_or_refused_deletion_is_not_recorded(operations: Operations) -> None:
    outdated = run(operations.revise(REF, Secret("made-up"), None))
    run(operations.revise_many(REF.service, {REF.name: (Secret("made-up too"), outdated)}))
    for verb in ("revise", "revise_many"):
        with pytest.raises(ConflictError):
            run(DELETIONS[verb](operations, outdated))
    assert not is_recorded(operations)


def test_custom_action_cannot_delete_past_the_record(operations: Operations) -> None:
    with pytest.raises(AssertionError):
        operations.administer(Verb.DELETE, lambda store, terms: store.delete(REF, terms), *REF)
