"""`OtherValues`: what a scan searches for besides the values of the store in use."""

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from factorywager.errors import FactoryWagerError
    from factorywager.model import Info, Ref
    from factorywager.operations import Operations

    from .finding import UnsearchedPath
    from .stored_values import SkippedEntry, StoredValue


class OtherStore(NamedTuple):
    """A store to search like the one in use.

    Attributes:
        name: see `StoredValue.sources`.
        infos: the entries to search for; ``None`` for all.
    """

    name: str
    operations: Operations
    infos: dict[Ref, Info] | None = None

    def add_entry(self, ref: Ref, info: Info) -> None:
        if self.infos is not None:
            self.infos[ref] = info


class OtherValues:
    """Further stores, and the values of a project that no store keeps.

    Attributes:
        failures: the sources that could not be read, each with an entry that it may have, if that is known.
        variables: the names that the manifests give to entries.
    """

    def __init__(self) -> None:
        self.stores: dict[object, OtherStore] = {}
        self.values: list[StoredValue] = []
        self.left_out: list[SkippedEntry] = []
        self.failures: list[tuple[Ref | None, UnsearchedPath]] = []
        self.variables: dict[Ref, str] = {}


def describe_failure(error: FactoryWagerError) -> str:
    """Return why a source could not be read, and what to do."""
    return f"{error.message} ({error.hint})" if error.hint else error.message
