"""`FullStore`: a store with every ability, which says what was asked of it; `Recorder`: a link that remembers."""

from collections.abc import Callable
from typing import Any

from factorywager import MemoryStore, Version
from factorywager.flow import Deadline, Flow, blocking
from factorywager.model import Foreign, Ref, Secret
from factorywager.model.operation import Operation
from factorywager.stores.store import Options, Terms

SERVICE = "com.example.chain"
TOKEN = Ref(SERVICE, "token")
FOREIGN = Foreign("keytar", SERVICE, "token", "full", "handle")


class FullStore(MemoryStore):
    """Has every ability, counts what reaches it, and fails when the test says so."""

    name = "full"

    def __init__(self) -> None:
        super().__init__()
        self.asked: list[str] = []
        self.failure: Exception | None = None

    def __getattribute__(self, name: str) -> Any:
        value = super().__getattribute__(name)
        if name in _FLOWS:
            asked, failure = super().__getattribute__("asked"), super().__getattribute__("failure")

            def flow(*args: Any, **kwargs: Any) -> Any:
                asked.append(name)
                if failure is not None:
                    raise failure
                return value(*args, **kwargs)

            return flow
        return value

    def put(self, name: str, value: str = "one") -> None:
        """As another program would."""
        blocking.run(self.set(Ref(SERVICE, name), Secret(value), Terms(Deadline(5), False), Options()))
        self.asked.clear()

    def create_many(self, service, values, terms, options) -> Flow[list[str]]:
        yield from ()
        return []

    def versions(self, ref: Ref, terms: Terms) -> Flow[list[Version]]:
        yield from ()
        return []

    def get_version(self, ref: Ref, number: int, terms: Terms) -> Flow[Secret | None]:
        yield from ()
        return Secret("earlier") if number == 1 else None

    def restore(self, ref: Ref, number: int, terms: Terms) -> Flow[None]:
        yield from ()

    def list_foreign(self, service: str | None, terms: Terms) -> Flow[list[Foreign]]:
        yield from ()
        return [FOREIGN]

    def get_foreign(self, wanted: Foreign, terms: Terms) -> Flow[Secret | None]:
        yield from ()
        return Secret("theirs")

    def delete_foreign(self, wanted: Foreign, terms: Terms) -> Flow[bool]:
        yield from ()
        return True


_FLOWS = frozenset(
    [
        "get",
        "set",
        "delete",
        "exists",
        "create",
        "list",
        "get_many",
        "set_many",
        "create_many",
        "watch",
        "stamps",
        "versions",
        "get_version",
        "restore",
        "list_foreign",
        "get_foreign",
        "delete_foreign",
    ]
)


class Recorder:
    """A link that does nothing but remember, in order: what passes, and how it ends."""

    verbs = None
    every_read = True

    def __init__(self) -> None:
        self.passed: list[Operation] = []
        self.results: list[object] = []

    def __call__(self, operation: Operation, context, onward) -> Flow[Any]:
        self.passed.append(operation)
        try:
            result = yield from onward()
        except BaseException as error:
            self.results.append(error)
            raise
        self.results.append(result)
        return result


def link(function: Callable[..., Flow[Any]]) -> Any:
    """A link made of a function: it hears every verb, and needs every read."""
    function.verbs, function.every_read = None, True  # type: ignore[attr-defined]
    return function
