"""Fork hooks. This is the only module that uses ``os.register_at_fork``.

A child has the parent's memory but none of its threads, so it must not use the parent's connections, locks or secrets.
`fork_guard` delays a fork during code that must not be interrupted by one.
"""

import os
from _thread import get_ident
from _weakrefset import WeakSet  # `weakref`, `signal` and `hmac` would add 10 % to a `get`
from collections.abc import Callable
from time import sleep
from typing import Final, Protocol


class Forkable(Protocol):
    """An object that must be reset in a forked child."""

    def after_fork(self) -> None:
        """Called in the child, where only the thread that forked exists.  It must not block."""


_objects: Final[WeakSet[Forkable]] = WeakSet()
_functions: Final[list[Callable[[], None]]] = []


def reset_in_child(forkable: Forkable) -> None:
    """Have ``forkable.after_fork`` called in every forked child, for as long as the object exists."""
    _objects.add(forkable)


def call_in_child(function: Callable[[], None]) -> None:
    """Have a function called in every forked child, before the objects are reset."""
    _functions.append(function)


def call_before_fork(function: Callable[[], None]) -> None:
    """Call a function in the parent before every fork, so that the child need not import anything."""
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(before=function)


def register_fork_hooks(
    before: Callable[[], None], in_parent: Callable[[], None], in_child: Callable[[], None]
) -> None:
    """Register hooks that run in the parent before and after every fork, and first of all in the child.

    ``in_parent`` is called twice: Python drops such a call if a signal handler raises (Ctrl-C) as it begins.
    """
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(before=before, after_in_parent=in_parent)
        os.register_at_fork(after_in_parent=in_parent)
        _functions.insert(0, in_child)


_process = os.getpid()  # the process in which the hooks last ran
_resetting: Final[dict[int, int]] = {}  # by process ID, the thread that runs the child's hooks


def detect_fork() -> None:
    """Run the child's hooks if the process has forked without telling Python, as uWSGI does in C.

    The child would otherwise use its parent's keys, which the fork has zeroed.
    """
    process = os.getpid()
    if process == _process:
        return
    if _resetting.setdefault(process, get_ident()) == get_ident():
        _reset_child()
    while process != _process:  # another thread of this child does it
        sleep(0.001)


def _reset_child() -> None:
    global _process  # noqa: PLW0603
    for function in _functions:
        function()
    for forkable in list(_objects):
        forkable.after_fork()
    _process = os.getpid()


if hasattr(os, "register_at_fork"):  # not on Windows, which cannot fork
    os.register_at_fork(after_in_child=_reset_child)
