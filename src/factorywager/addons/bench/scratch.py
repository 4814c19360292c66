"""A temporary service in a store, filled with test values."""

from collections.abc import Sequence
from typing import Final

from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.ref import BENCH_SERVICE, make_temporary_service
from factorywager.operations import Operations

WRITE_ENTRY: Final = "written"  # the entry that is overwritten; the others are only read


def make_test_value(number: int) -> str:
    """A value of 46 characters, about as long as a token."""
    return f"made-up-{number:05}-{'0123456789abcdef' * 2}"


def make_entry_names(count: int) -> list[str]:
    """The names of that many entries."""
    return [f"entry-{number:05}" for number in range(count)]


class ScratchService:
    """A service with a random name, which has ``size`` entries once it is filled.

    Args:
        operations: on the store.
        service: its name, if it should not be a random one.
    """

    def __init__(self, operations: Operations, size: int, service: str | None = None) -> None:
        self._operations = operations
        self.service = service or make_temporary_service(BENCH_SERVICE)
        self.names: Sequence[str] = make_entry_names(size)

    def fill(self) -> Flow[None]:
        """Store every entry."""
        values = {name: Secret(make_test_value(number)) for number, name in enumerate([*self.names, WRITE_ENTRY])}
        return self._operations.set_many(self.service, values)

    def clear(self) -> Flow[int]:
        """Delete the entries that exist, also after an interrupted `fill`, and return how many there were."""
        deleted = 0
        for name in [*self.names, WRITE_ENTRY]:
            deleted += yield from self._operations.delete(Ref(self.service, name))
        return deleted
