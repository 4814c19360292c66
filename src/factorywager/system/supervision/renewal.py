"""`ReloadPolicy`: what a supervisor needs to know about `run --watch`."""

from __future__ import annotations

from typing import Protocol


class ReloadPolicy(Protocol):
    """How to signal or restart a running program when its values change.

    Attributes:
        signal: the signal that it gets.
        restarts: whether it is to end then, because another takes its place.
    """

    signal: int
    restarts: bool

    def is_due(self) -> bool:
        """Whether there is a change that it has not been told of.  On Unix, SIGCHLD announces a change."""
        ...
