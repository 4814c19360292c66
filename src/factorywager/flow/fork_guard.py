"""`fork_guard` marks critical sections during which this process must not fork.

SQLite has process-wide state: locks, and a table of the files that it has locked. A child that is forked while another
thread is in such a section inherits that state half-updated and cannot repair it: it would read without a lock, or wait
for a lock that no thread holds. So a fork waits until all sections have ended (https://sqlite.org/howtocorrupt.html
§2.6). It also waits for imports in progress, which a child could never finish.

Both sides poll instead of holding a lock, because a thread that a signal interrupts could keep a lock forever.
"""

import sys
import time
from _thread import get_ident
from typing import Final

from . import forks
from .request import Deadline

# How long a fork waits, in seconds (our choice). Writing 100,000 values takes half of `_FORK_TIMEOUT`.
_FORK_TIMEOUT: Final = 30.0
_IMPORT_TIMEOUT: Final = 3.0

_POLL_INTERVAL: Final = 0.0005  # seconds
_NO_WAIT: Final = Deadline(0)

# What threads import on this library's behalf.  A module of the program may be imported for as long as that runs, and
# `site` is for as long as a `sitecustomize` runs.
_WATCHED_PACKAGES: Final = (sys.stdlib_module_names | {"factorywager", "apsw", "cryptography"}) - {"site"}


class ForkGuard:
    """Delays forks until no thread is in a critical section. Sections may overlap and nest.

    Use::

        with fork_guard:
            ...

    Attributes:
        forked_in_section: whether this process was forked inside a section anyway, either by the thread that was in it
            (a signal handler) or because the section did not end in time.
    """

    __slots__ = ("_forking_threads", "_inside", "forked_in_section")

    def __init__(self) -> None:
        self.forked_in_section = False
        self._inside: dict[int, int] = {}  # nesting depth by thread
        self._forking_threads: dict[int, bool] = {}  # by thread that is about to fork: whether all sections have ended

    # --- critical sections --------------------------------------------------------------------

    def enter(self, deadline: Deadline | None = None) -> bool:
        """Enter a critical section.

        Args:
            deadline: until when to wait for a fork under way; ``None`` for as long as it takes.

        Returns:
            ``False`` if the fork did not end in time: then there is nothing to `leave`.
        """
        thread_id, inside = get_ident(), self._inside
        if thread_id in inside:
            inside[thread_id] += 1
            return True
        # Register first, then check. A forking thread does the same, so one of the two sees the other.
        inside[thread_id] = 1
        if not self._forking_threads or thread_id in self._forking_threads:
            return True
        inside.pop(thread_id, None)
        return self._enter_later(thread_id, deadline)

    def try_enter(self) -> bool:
        """Enter a critical section without waiting, unless a fork is in progress."""
        return self.enter(_NO_WAIT)

    def _enter_later(self, thread_id: int, deadline: Deadline | None) -> bool:
        began = time.monotonic()
        while True:
            if deadline is not None and deadline.passed:
                return False
            time.sleep(_POLL_INTERVAL)
            # No fork takes this long, so the forking thread was interrupted before it could unregister.
            if time.monotonic() - began > 2 * _FORK_TIMEOUT:
                self._forking_threads.clear()
            self._inside[thread_id] = 1
            if not self._forking_threads:
                return True
            self._inside.pop(thread_id, None)

    def leave(self) -> None:
        """Leave a critical section."""
        thread_id, inside = get_ident(), self._inside
        if inside[thread_id] == 1:
            del inside[thread_id]
        else:
            inside[thread_id] -= 1

    @property
    def is_outermost(self) -> bool:
        """Whether this thread is in a section that is not nested in another."""
        return self._inside.get(get_ident()) == 1

    def __enter__(self) -> None:
        self.enter()

    def __exit__(self, *exception: object) -> None:
        self.leave()

    # --- the fork -----------------------------------------------------------------------------

    def before_fork(self) -> None:
        """Wait until no thread is in a critical section, and block new ones."""
        thread_id = get_ident()
        began = time.monotonic()
        while True:
            self._forking_threads[thread_id] = False  # each time: a signal handler that forks meanwhile takes it away
            if thread_id in self._inside:
                return
            waited = time.monotonic() - began
            is_idle = not self._inside
            if is_idle and (waited > _IMPORT_TIMEOUT or not _is_importing()):
                self._forking_threads[thread_id] = True
                return
            if waited > _FORK_TIMEOUT:
                return
            time.sleep(_POLL_INTERVAL)

    def after_fork_in_parent(self) -> None:
        """Let the other threads go on.  Calling it twice does no harm."""
        self._forking_threads.pop(get_ident(), None)

    def after_fork(self) -> None:
        """Forget the sections of the parent's other threads, which do not exist in the child."""
        thread_id = get_ident()
        depth = self._inside.get(thread_id, 0)
        # A thread may have registered a section without entering it, so trust what `before_fork` saw.
        self.forked_in_section = self.forked_in_section or bool(
            self._inside and not self._forking_threads.get(thread_id)
        )
        self._inside.clear()
        if depth:
            self._inside[thread_id] = depth
        self._forking_threads.clear()


def _is_importing() -> bool:
    """Whether a module that this library may need is being imported; in a child it could never be."""
    for name, module in list(sys.modules.items()):
        if name.partition(".")[0] in _WATCHED_PACKAGES:
            try:  # not `getattr`, which would load a lazy module
                spec = object.__getattribute__(module, "__dict__").get("__spec__")
            except AttributeError:
                continue
            if getattr(spec, "_initializing", False) is True:
                return True
    return False


fork_guard: Final = ForkGuard()
forks.register_fork_hooks(fork_guard.before_fork, fork_guard.after_fork_in_parent, fork_guard.after_fork)
