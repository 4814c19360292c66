"""State machines and retry rules for talking to the Secret Service.

**A connection** to the bus has an encrypted session on it. `ConnectionLifecycle` tracks its state::

    ABSENT ──connected──▶ CONNECTED ──greeted──▶ GREETED ──session opened──▶ USABLE ──▶ LOST
                              │                  │     ▲                       (session lost, daemon replaced,
                              └──────failed──────┤     └─doubtful key─┐         connection ended, message torn,
                                     LOST ◀──────┴────────────────────┘         forked, closed)

``OpenSession`` is sent only in GREETED, because as a first call it can crash GNOME Keyring (see ``greeting`` in
``messages.py``). A LOST connection is never used again; the next operation opens a new one.

**An operation** runs on a usable connection. `RETRIES` defines what happens when a step fails.

**An item** is known to hold a secret until the daemon signals a change (`ITEM_TRANSITIONS`, kept by `KnownPaths`).

**Prompts** are shown one at a time, and not right after the user has dismissed one (`PROMPT_TRANSITIONS`).

This package follows these tables and keeps no other state. The tests in ``test_states.py`` walk them.
"""

from collections.abc import Mapping
from typing import Final, Literal

from factorywager.model.named_tuple import NamedTuple

type ConnectionState = Literal[
    "absent",
    "connected",  # the bus has accepted us
    "greeted",  # the daemon has answered a call that needs no session
    "usable",  # there is a session, with a key that both sides have
    "lost",
]
"""The states of a connection."""


type ConnectionEvent = Literal[
    "connected",
    "greeted",
    "doubtful key",  # the daemon may have derived a different key: another handshake
    "session opened",
    "failed",  # an error, or no answer in time, while connecting
    "session lost",  # the daemon does not know the session, or has another key
    "daemon replaced",  # the bus name has another owner, or none
    "connection ended",
    "message torn",  # the rest of a message did not come, so nothing behind it can be understood
    "forked",  # this is a forked child; the connection is still the parent's
    "closed",  # by us
]
"""The events that change a connection's state."""


CONNECTION_TRANSITIONS: Final[Mapping[ConnectionState, Mapping[ConnectionEvent, ConnectionState]]] = {
    "absent": {"connected": "connected", "failed": "lost"},
    "connected": {"greeted": "greeted", "failed": "lost"},
    "greeted": {
        "session opened": "usable",
        "doubtful key": "greeted",
        "failed": "lost",
    },
    "usable": {
        "session lost": "lost",
        "daemon replaced": "lost",
        "connection ended": "lost",
        "message torn": "lost",
        "forked": "lost",
        "closed": "lost",
    },
    "lost": {},
}

# Handshakes until a doubtful key is an error.  One in 256 is doubtful, so four in a row are one in four billion.
MAX_HANDSHAKES: Final = 4
# Connection attempts.  A daemon that is being replaced is there again at the second
# (tests/stores/secret_service/test_life.py).
MAX_CONNECT_ATTEMPTS: Final = 2


class ConnectionLifecycle:
    """One connection's state in `CONNECTION_TRANSITIONS`."""

    __slots__ = ("state",)

    def __init__(self) -> None:
        self.state: ConnectionState = "absent"

    def transition(self, event: ConnectionEvent) -> None:
        """Apply an event. A lost connection stays lost."""
        if self.state != "lost":
            self.state = CONNECTION_TRANSITIONS[self.state][event]


class RetryPolicy(NamedTuple):
    """What to do when a step of an operation fails.

    Attributes:
        event: the event to apply to the connection, if any.
        max_retries: the maximum number of restarts; ``None`` to retry until the deadline.
        immediate_retries: how many restarts happen without a pause.
        pause: the pause before later restarts, in seconds.
    """

    event: ConnectionEvent | None
    max_retries: int | None
    immediate_retries: int = 0
    pause: float = 0.0


type FailureKind = Literal[
    "object vanished",  # `VanishedError`
    "session lost",  # `StaleSessionError`
    "connection ended",  # `UnavailableError`, and the bus is closed
    "message torn",  # any `StoreError` in the middle of a message
    "other",  # any other `StoreError`
]
"""The ways in which a step of an operation can fail."""


# Restarting an operation is safe: reading changes nothing, and writing the same value twice is the same as once.
RETRIES: Final[Mapping[FailureKind, RetryPolicy]] = {
    # Another program deleted an item between our search and our call.  If that goes on, the daemon may contradict
    # itself, so it is asked less often: 5 and 10 ms are our choice.
    "object vanished": RetryPolicy(event=None, max_retries=None, immediate_retries=5, pause=0.01),
    # These two share one reconnect: a daemon that loses the second as well is reported.
    "session lost": RetryPolicy(event="session lost", max_retries=1),
    "connection ended": RetryPolicy(event="connection ended", max_retries=1),
    "message torn": RetryPolicy(event="message torn", max_retries=0),
    "other": RetryPolicy(event=None, max_retries=0),
}

# Reads by a known path before the entry is searched for: while others change the collection without end, every
# attempt may meet new items.  Our choice; churn in tests/middleware/cache rarely takes a second one.
MAX_CACHED_PATH_ATTEMPTS: Final = 3
# Listings of a service that changes while it is listed; the last one may lack an entry that moved meanwhile.
MAX_LISTINGS: Final = 10


type ItemState = Literal[
    "unknown",
    "known",  # the only item of one entry
    "unidentified",  # appeared or changed, and may be a known entry's second item: ask before trusting any
]
"""The states of an item, by its path."""


type ItemEvent = Literal[
    "found",  # by a search or a write of ours, alone, with no change since
    "signaled",  # ItemCreated or ItemChanged
    "deleted",  # ItemDeleted
    "missed",  # the daemon returned no secret for it
    "identified",  # it was asked which entry it is
    "doubled",  # another item turned out to be the same entry
    "flooded",  # more items are unidentified than are asked about one by one
]
"""The events that change an item's state."""


ITEM_TRANSITIONS: Final[Mapping[ItemState, Mapping[ItemEvent, ItemState]]] = {
    "unknown": {"found": "known", "signaled": "unidentified", "deleted": "unknown"},
    "known": {
        "found": "known",
        "signaled": "unidentified",
        "deleted": "unknown",
        "missed": "unknown",
        "doubled": "unknown",
        "flooded": "unknown",
    },
    "unidentified": {
        "found": "known",
        "signaled": "unidentified",
        "deleted": "unknown",
        "identified": "unknown",
        "flooded": "unknown",
    },
}


type PromptState = Literal[
    "ready",
    "shown",
    "cooling",
]
"""The states of the prompts."""


type PromptEvent = Literal[
    "shown",
    "completed",
    "dismissed",
    "unanswered",  # by the deadline; the dialog is left on the screen
    "daemon replaced",
    "cooled",  # `COOL_DOWN` seconds have passed
]
"""The events that change a prompt's state."""


PROMPT_TRANSITIONS: Final[Mapping[PromptState, Mapping[PromptEvent, PromptState]]] = {
    "ready": {"shown": "shown"},
    "shown": {
        "completed": "ready",
        "dismissed": "cooling",
        "unanswered": "ready",
        "daemon replaced": "ready",
    },
    "cooling": {"cooled": "ready"},
}

# Seconds after a dismissal in which no prompt is shown.  Our choice: what is asked then is most likely asked by the
# same program for the same reason.
COOL_DOWN: Final = 5.0
