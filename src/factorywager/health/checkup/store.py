"""`examine_store`: the stored secrets that any program of this user can read."""

from __future__ import annotations

from ...flow import Flow
from ...model.ref import is_reserved
from ...model.reference import Reference
from ...operations import Operations
from .findings import Exposure


def examine_store(operations: Operations) -> Flow[list[Exposure]]:
    """One row for all unprotected secrets, if there are any."""
    refs = [info.ref for info in (yield from operations.list()) if not is_reserved(info.service)]
    names = tuple(str(Reference(ref)) for ref in refs)
    return [Exposure("store", f"{len(refs):,} unprotected secret{'s' * (len(refs) > 1)}", names=names)] if refs else []
