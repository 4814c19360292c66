"""`examine_store`: the stored secrets that any program of this user can read."""

from factorywager.flow import Flow
from factorywager.middleware.verbs.protecting import can_protect
from factorywager.model.plurals import format_count
from factorywager.model.ref import Ref, is_reserved
from factorywager.model.reference import Reference
from factorywager.operations import Operations

from .findings import Exposure


def examine_store(operations: Operations) -> Flow[tuple[list[Exposure], set[Ref]]]:
    """One row for all unprotected secrets, if there are any, and the protected secrets.

    A store that cannot protect secrets is not asked.
    """
    yield from operations.serving(operations.terms())
    if not can_protect(operations.name):
        return [], set()
    refs = [Ref(info.service, info.name) for info in (yield from operations.list()) if not is_reserved(info.service)]
    protected: set[Ref] = set()
    for service in dict.fromkeys(ref.service for ref in refs):
        protected.update(Ref(service, name) for name in (yield from operations.find_protected(service)))
    refs = [ref for ref in refs if ref not in protected]
    names = tuple(str(Reference(ref)) for ref in refs)
    rows = [Exposure("store", format_count(len(refs), "unprotected secret"), names=names)] if refs else []
    return rows, protected
