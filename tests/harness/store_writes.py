"""Check that a store keeps a value that somebody else has written, and reports a write that has failed."""

from contextlib import contextmanager
from unittest.mock import patch

import pytest

from factorywager.errors import ConflictError, FactoryWagerError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.stores.rest import RestResponse
from factorywager.stores.store import PLAIN, Terms

TERMS = Terms(Deadline(None), False)


def check_stale_writes(store):
    """A conditional write, as `sync` makes it, fails after another write."""
    ref = Ref("com.example.stale", "key")
    first = run(store.revise(ref, Secret("first"), None, TERMS))
    run(store.set(ref, Secret("newer"), TERMS, PLAIN))
    for value, revision in [(Secret("ours"), first), (Secret("ours"), None), (None, first), (None, None)]:
        with pytest.raises(ConflictError):
            run(store.revise(ref, value, revision, TERMS))
    assert run(store.get(ref, TERMS)).reveal() == "newer"


def check_racing_write(store, *, after, exists=False):
    """A conditional write fails if another one comes when the store's method ``after`` first returns."""
    ref = Ref("com.example.racing", "key")
    revision = run(store.revise(ref, Secret("first"), None, TERMS)) if exists else None
    method = getattr(store, after)

    def interfere(*arguments):
        setattr(store, after, method)
        result = yield from method(*arguments)
        yield from store.set(ref, Secret("newer"), TERMS, PLAIN)
        return result

    with patch.object(store, after, interfere), pytest.raises(ConflictError):
        run(store.revise(ref, Secret("ours"), revision, TERMS))
    assert run(store.get(ref, TERMS)).reveal() == "newer"


@contextmanager
def expect_failed_write(client, verb, kind="404"):
    """The client's requests with this method or action get the error ``kind``, and the block must raise."""
    request = client.request
    rejected = []

    def reject(requested, *arguments, **options):
        if requested != verb:
            return (yield from request(requested, *arguments, **options))
        rejected.append(requested)
        return RestResponse(404, kind, {})

    with patch.object(client, "request", reject), pytest.raises(FactoryWagerError):
        yield
    assert rejected
