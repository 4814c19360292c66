"""`SandboxGuard`: middleware that rejects store operations in the sandbox.

Without it, commands would use an empty vault in the sandbox's home directory, and report that secrets are missing or
were stored.
"""

from typing import TYPE_CHECKING, Any

from factorywager.errors import AccessDeniedError
from factorywager.model.operation import Operation, Verb

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.middleware.stack import CallNext, OperationContext


class SandboxGuard:
    every_read = False
    verbs = frozenset(Verb.ALL)

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        raise AccessDeniedError(
            "the store is not available in the sandbox",
            hint="run this command outside the sandbox; if you are an agent, ask the user to do so",
        )
