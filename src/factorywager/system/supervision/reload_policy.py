"""`ReloadPolicy`: what a supervisor needs to know about `run --watch`."""

from typing import Protocol


class ReloadPolicy(Protocol):
    """How to signal or restart a running program when its values change.

    Attributes:
        signal: the signal to send to the program.
        restarts: whether the program is expected to exit, so that it can be restarted.
    """

    signal: int
    restarts: bool

    def is_due(self) -> bool:
        """Whether there is a change that it has not been told of.  On Unix, SIGCHLD announces a change."""
        ...
