"""Runs one command in this process, and writes down every operation, and what reached the vault outside of one.

``python -m harness.spied_command REPORT COMMAND…`` writes a JSON document into the file REPORT.
"""

import json
import os
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

from factorywager.cli.main import main
from factorywager.middleware.stack import MiddlewareStack
from factorywager.model.operation import Operation
from factorywager.stores.vault.admin import VaultAdmin
from factorywager.stores.vault.store import VaultStore

operations: list[dict[str, Any]] = []
bypassing: list[str] = []
inside = 0


def _flow(links: MiddlewareStack, operation: Operation, *rest: Any) -> Any:
    global inside
    verb, service, names, caller = operation
    operations.append({"verb": verb.name, "service": service, "names": names, **caller._asdict()})
    inside += 1
    try:
        return (yield from _real_flow(links, operation, *rest))
    finally:
        inside -= 1


_real_flow = MiddlewareStack.build_flow
MiddlewareStack.build_flow = _flow  # type: ignore[method-assign]


def _watch(kind: type, home: Callable[[Any], str]) -> None:
    """Note the calls of every public method that are not part of an operation, on the vault of this run's user.

    The records of migrations are a vault, too, in a directory below; they are no store of entries.
    """
    for name, method in list(vars(kind).items()):
        if callable(method) and not name.startswith("_") and name not in ("close", "check_limits"):  # no I/O

            def watched(self: Any, *args: Any, name: str = name, method: Any = method, **kwargs: Any) -> Any:
                if not inside and home(self) == os.environ["FACTORYWAGER_HOME"]:
                    bypassing.append(f"{kind.__name__}.{name}")
                return method(self, *args, **kwargs)

            setattr(kind, name, watched)


_watch(VaultStore, lambda store: str(store.access.home.path))
_watch(VaultAdmin, lambda admin: str(admin._access.home.path))

if __name__ == "__main__":
    status = main(sys.argv[2:])
    Path(sys.argv[1]).write_text(json.dumps({"operations": operations, "bypassing": bypassing}))
    sys.exit(status)
