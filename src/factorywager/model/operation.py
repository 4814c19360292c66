"""`Operation`: one request to a store, as a value: its verb, its entries, its caller."""

from typing import TYPE_CHECKING, ClassVar, Final, final

from factorywager.errors import DeadlineError

from .named_tuple import NamedTuple
lazy from .ref import Ref, format_list_hint

if TYPE_CHECKING:
    from factorywager.errors import StoreError


@final
class Verb:
    """The kind of an operation.  One constant for each; `ALL` has them all.

    Attributes:
        name: the value of `Event.operation`.
        reads: whether it returns values.
        writes: whether it may change an entry, or the key that opens the store.
    """

    __slots__ = ("name", "reads", "writes")

    # set below, because a class cannot make its own instances before it is there
    GET: ClassVar[Verb]
    SET: ClassVar[Verb]
    DELETE: ClassVar[Verb]
    EXISTS: ClassVar[Verb]
    GET_OR_CREATE: ClassVar[Verb]
    LIST: ClassVar[Verb]
    GET_MANY: ClassVar[Verb]
    SET_MANY: ClassVar[Verb]
    CREATE_MANY: ClassVar[Verb]
    DELETE_MANY: ClassVar[Verb]
    WATCH: ClassVar[Verb]
    VERSIONS: ClassVar[Verb]
    GET_VERSION: ClassVar[Verb]
    RESTORE: ClassVar[Verb]
    LIST_FOREIGN: ClassVar[Verb]
    GET_FOREIGN: ClassVar[Verb]
    DELETE_FOREIGN: ClassVar[Verb]
    # of the store itself, and of the key that opens it
    INIT: ClassVar[Verb]
    STATUS: ClassVar[Verb]
    UNLOCK: ClassVar[Verb]
    LOCK: ClassVar[Verb]
    REKEY: ClassVar[Verb]
    REPAIR: ClassVar[Verb]
    EXAMINE: ClassVar[Verb]
    BACKUP: ClassVar[Verb]

    ALL: ClassVar[tuple[Verb, ...]]

    def __init__(self, name: str, *, reads: bool = False, writes: bool = False) -> None:
        self.name = name
        self.reads = reads
        self.writes = writes

    def __repr__(self) -> str:
        return f"Verb.{self.name.upper()}"

    def __str__(self) -> str:
        return self.name


Verb.ALL = (
    Verb("get", reads=True),
    Verb("set", writes=True),
    Verb("delete", writes=True),
    Verb("exists"),
    Verb("get_or_create", reads=True, writes=True),
    Verb("list"),
    Verb("get_many", reads=True),
    Verb("set_many", writes=True),
    Verb("create_many", writes=True),
    Verb("delete_many", writes=True),
    Verb("watch"),
    Verb("versions"),
    Verb("get_version", reads=True),
    Verb("restore", writes=True),
    Verb("list_foreign"),
    Verb("get_foreign", reads=True),
    Verb("delete_foreign", writes=True),
    Verb("init", writes=True),
    Verb("status"),
    Verb("unlock"),
    Verb("lock"),
    Verb("rekey", writes=True),
    Verb("repair", writes=True),
    Verb("examine"),
    Verb("backup", reads=True),
)
for _verb in Verb.ALL:
    setattr(Verb, _verb.name.upper(), _verb)

_PAST_TENSE = {"delete": "deleted", "set": "stored", "create": "stored"}


class Caller(NamedTuple):
    """Who performs an operation and why. The caller reports this itself; it is not verified.

    Attributes:
        program: ``factorywager`` for the command line. ``None`` by default for an application that uses the library.
        command: the `fw` subcommand, such as ``vault rekey``.
        reason: the reason that the caller gave, if any.
        purpose: what the values are for, such as the command that ``fw run`` starts or the host that git asks about.
        internal: whether the caller may list and write the services that FactoryWager uses internally.
        rehearsing: whether this is a dry run, in which writes are checked but not performed.
    """

    program: str | None = None
    command: str | None = None
    reason: str | None = None
    purpose: str | None = None
    internal: bool = False
    rehearsing: bool = False


ANONYMOUS_CALLER: Final = Caller()  # states nothing about itself


class Operation(NamedTuple):
    """One request to a store.  Never holds a value.

    Attributes:
        service: ``None`` for all services, and for operations on the store itself.
        names: the affected entries; empty for a whole service.
    """

    verb: Verb
    service: str | None
    names: tuple[str, ...]
    caller: Caller

    @property
    def name(self) -> str | None:
        """The entry's name, if the operation means exactly one."""
        return self.names[0] if len(self.names) == 1 else None

    def annotate_error(self, error: StoreError, store: str) -> None:
        """Add the store and the secret to an error, and warn that a write that timed out may have succeeded."""
        if error.is_about_project:
            return
        error.store = error.store or store
        if error.service is not None:
            return
        error.service, error.name = self.service, self.name
        if isinstance(error, DeadlineError) and self.verb.writes and not error.unsent and not self.caller.rehearsing:
            past_tense = next(
                (past_tense for verb, past_tense in _PAST_TENSE.items() if verb in self.verb.name), "changed"
            )
            error.message += f"; the secret may still have been {past_tense}"
            if self.service is not None:
                error.hint = (
                    f"before retrying, {format_list_hint(error.store, Ref(self.service, ''))} "
                    "and when they last changed"
                )

    def __str__(self) -> str:
        target = "/".join(part for part in (self.service, ", ".join(self.names)) if part)
        return f"{self.verb} of {target}" if target else str(self.verb)
