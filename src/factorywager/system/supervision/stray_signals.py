"""Redirect signals that the kernel delivers to another thread to the main thread, which waits for them.

Between two calls of sigwait(3), a signal goes to any thread that does not block it. Reading the secrets can leave such
a thread behind: a stalled DNS lookup, the reader of a pipe that a daemon holds open, or a plugin's own. If it took
SIGCHLD, the supervisor would wait for ever.
"""

import os
import signal
import sys
import threading
from collections.abc import Collection, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Final

from .child import start_background_thread
from .signal_probe import keep_pending

if sys.platform == "win32":
    raise ImportError("this module is for Unix")

_STOP: Final = b"\0"  # no signal's number; closing the pipe is not enough, as a forked child may hold it open


@contextmanager
def redirect_stray_signals(signals: Collection[int]) -> Iterator[None]:
    """Keep these signals pending for the main thread, which must block them. A redirected one loses its sender."""
    with ExitStack() as stack:
        read_end, write_end = os.pipe()
        stack.callback(os.close, read_end)
        stack.callback(os.close, write_end)
        os.set_blocking(write_end, False)

        redirect = partial(_redirect_signals, read_end, signals, threading.get_ident())
        thread = start_background_thread(redirect, "stray-signals")
        stack.callback(thread.join)
        stack.callback(os.write, write_end, _STOP)

        # Python writes the number of each handled signal there, on whichever thread it arrives.
        previous_descriptor = signal.set_wakeup_fd(write_end)
        stack.callback(signal.set_wakeup_fd, previous_descriptor)
        for number in signals:
            previous_handler = signal.signal(number, keep_pending)  # without one, macOS also discards a blocked SIGCHLD
            stack.callback(signal.signal, number, previous_handler)
        yield


def _redirect_signals(read_end: int, signals: Collection[int], main_thread: int) -> None:
    while (received := os.read(read_end, 1)) != _STOP:
        number = ord(received)
        if number in signals:  # any other is not blocked, so it would come back here
            signal.pthread_kill(main_thread, number)
