"""`MemoryWriteGuard`: middleware that rejects writes to the memory store if the process exits with the command."""

from typing import TYPE_CHECKING, Any

from factorywager.errors import ArgumentValueError
from factorywager.model.operation import Operation, Verb

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.middleware.stack import CallNext, OperationContext


class MemoryWriteGuard:
    """Rejects every operation that stores something."""

    every_read = False
    verbs = frozenset(verb for verb in Verb.ALL if verb.writes and verb is not Verb.DELETE)

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        raise ArgumentValueError(
            "nothing was stored, because the memory store is discarded when this command exits",
            hint="choose another store with --store or FACTORYWAGER_STORE",
        )
