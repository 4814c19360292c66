"""What `set_many` says when only some of the entries could be stored."""

from collections.abc import Iterator

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import StorageFullError, StoreError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import Options, Terms

SERVICE = "com.example.many"


class OneByOne:
    """A store with the three methods only, which has room for some names and none for others."""

    name = "one-by-one"

    def __init__(self, *refused: str) -> None:
        self._refused = refused
        self._kept = MemoryStore()

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        return self._kept.get(ref, terms)

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        if ref.name in self._refused:
            raise StorageFullError("there is no room")
        return self._kept.set(ref, value, terms, options)

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        return self._kept.delete(ref, terms)

    def close(self) -> None:
        self._kept.close()


class EachForItself(OneByOne):
    """The same with the ability to write several."""

    def set_each(self, service: str, values, terms: Terms, options: Options) -> Flow[dict[str, StoreError | None]]:
        outcomes: dict[str, StoreError | None] = {}
        for name, value in values.items():
            try:
                yield from self.set(Ref(service, name), value, terms, options)
                outcomes[name] = None
            except StoreError as error:
                outcomes[name] = error
        return outcomes


@pytest.mark.parametrize(("kind", "stored"), [(OneByOne, ("a",)), (EachForItself, ("a", "c"))])
def test_set_many_error_lists_the_first_failure_and_the_stored_names(
    kind: type[OneByOne], stored: tuple[str, ...]
) -> None:
    secrets = Secrets(kind("b"))
    with pytest.raises(StorageFullError) as caught:
        secrets.set_many(SERVICE, {"a": "made-up", "b": "made-up", "c": "made-up"})
    assert caught.value.name == "b"
    assert caught.value.stored == stored
    assert all(name in str(caught.value) for name in stored)
    assert tuple(secrets.get_many(SERVICE, ["a", "b", "c"])) == stored


def test_set_many_error_lists_no_stored_names_if_none_was_stored() -> None:
    with pytest.raises(StorageFullError) as caught:
        Secrets(EachForItself("a")).set_many(SERVICE, {"a": "made-up"})
    assert caught.value.stored == ()
    assert "stored" not in str(caught.value)


def test_memory_store_get_many_does_not_scan_every_entry() -> None:
    """It looked at every entry of the store, which cost 1,700 times as much as `get`."""

    class Counted(dict):  # type: ignore[type-arg]
        def __iter__(self) -> Iterator[Ref]:
            raise AssertionError("every entry was looked at")

        items = keys = values = __iter__

    store = MemoryStore()
    secrets = Secrets(store, service="com.example.several")
    secrets.set_many({"one": "1", "two": "2"})
    store._entries = Counted(store._entries)
    assert secrets.get_many(["two", "absent"]) == {"two": "2"}
