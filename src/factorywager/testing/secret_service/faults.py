"""`Fault`: something that goes wrong in the fake; `Faults`: which of them are armed, where, and how often."""

from dataclasses import dataclass
from enum import Enum


class Fault(Enum):
    """A fault that was observed in a daemon or on a bus, or that a hostile one might cause."""

    # the daemon as a process
    NEVER_ANSWERS = "it takes the call and does not answer"
    DIES_BEFORE_ACTING = "it dies at the call, which has no effect"
    DIES_BEFORE_REPLYING = "it does what the call says and dies before it answers"
    RESTARTS = "it was restarted just before the call"
    DISCONNECTS = "the bus closes the connection instead of answering"

    # sessions
    STALE_SESSION = "it forgets every session that was opened before the call"
    LEADING_ZERO_SHARED_KEY = "the shared secret of the key exchange begins with a zero byte"
    LEADING_ZERO_PUBLIC_KEY = "the daemon's public key begins with a zero byte, and is sent without it"

    # prompts and locks
    PROMPTS = "everything that may require a prompt does"
    HASHED_ATTRIBUTES = "a locked item shows hashes of its attributes, and no label"
    ITEM_LOCKS = "items are locked for each client separately, and unlocked for one read"
    LOCKED_IS_EMPTY = "a search finds nothing in a locked collection"
    STAYS_LOCKED = "Unlock reports success and unlocks nothing"

    # its replies
    NO_DEFAULT_ALIAS = "the alias `default` leads nowhere"
    GET_SECRETS_FAILS = "GetSecrets fails as a whole"
    GET_SECRETS_OMITS = "GetSecrets omits the items it was asked for"
    REPLIES_OUT_OF_ORDER = "calls that arrived together are answered in reverse order"

    # bytes on the wire
    TRUNCATED = "half of the reply arrives, and then nothing more"
    TRUNCATED_AND_CLOSED = "half of the reply arrives, and then the connection ends"
    WRONG_SIGNATURE = "the reply has other types than the interface defines"
    NO_BODY = "the reply is empty"
    LONG_LENGTH = "a length inside the reply points behind its end"
    SHORT_LENGTH = "a length inside the reply ends before what follows it"
    LYING_HEADER = "the header states a length that the body does not have"
    OVERSIZED_ARRAY = "an array announces more than the 64 MiB that D-Bus allows"
    OVERSIZED_MESSAGE = "the message announces more than the 128 MiB that D-Bus allows"
    GARBAGE = "the bytes are not D-Bus"


@dataclass
class _ArmedFault:
    fault: Fault
    member: str | None
    skip: int
    times: int | None


class Faults:
    """The faults that are armed."""

    def __init__(self) -> None:
        self._armed: list[_ArmedFault] = []

    def arm(self, fault: Fault, member: str | None = None, *, skip: int = 0, times: int | None = None) -> None:
        """Arm a fault.

        Args:
            member: the method whose calls it affects, or ``None`` for all.
            skip: calls that still succeed.
            times: how often it strikes; ``None`` for always.
        """
        self._armed.append(_ArmedFault(fault, member, skip, times))

    def disarm(self) -> None:
        """Disarm all of them."""
        self._armed.clear()

    def strikes(self, fault: Fault, member: str | None = None) -> bool:
        """Whether the fault strikes now, in a call of this method; counts the call."""
        for armed in self._armed:
            if armed.fault is fault and armed.member in (None, member):
                if armed.skip:
                    armed.skip -= 1
                elif armed.times is None:
                    return True
                elif armed.times:
                    armed.times -= 1
                    return True
        return False
