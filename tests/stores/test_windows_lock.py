"""No two calls of Credential Manager overlap. advapi32 is a mock: only real Windows loses such writes."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from factorywager.errors import DeadlineError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.stores.credential_manager import advapi
from factorywager.stores.credential_manager.store import CredentialManagerStore
from factorywager.stores.store import PLAIN, Terms

OTHER = Ref("com.example.other", "token")
CALLS = {
    "get": lambda store, terms: store.get(OTHER, terms),
    "set": lambda store, terms: store.set(OTHER, Secret("made-up"), terms, PLAIN),
    "delete": lambda store, terms: store.delete(OTHER, terms),
    "get_many": lambda store, terms: store.get_many(OTHER.service, None, terms),
    "list": lambda store, terms: store.list(None, terms),
    "list_foreign": lambda store, terms: store.list_foreign(None, terms),
    "watch": lambda store, terms: store.watch(None, terms),
}


@pytest.mark.parametrize("verb", CALLS)
def test_credential_manager_call_waits_while_another_thread_writes_a_different_entry(monkeypatch, verb):
    is_writing = threading.Event()
    may_finish = threading.Event()

    def call(function, *arguments):
        if function == "CredWriteW" and not is_writing.is_set():
            is_writing.set()
            assert may_finish.wait(60)
        return function == "CredWriteW"

    monkeypatch.setattr(advapi, "_call", call)
    patient = Terms(Deadline(60), False)
    write = CredentialManagerStore().set(Ref("com.example.shop", "key"), Secret("made-up"), patient, PLAIN)
    with ThreadPoolExecutor() as pool:
        written = pool.submit(run, write)
        assert is_writing.wait(60)
        try:
            with pytest.raises(DeadlineError):
                run(CALLS[verb](CredentialManagerStore(), Terms(Deadline(0.05), False)))
        finally:
            may_finish.set()
        written.result()
    run(CALLS[verb](CredentialManagerStore(), patient))
