"""The helper processes that stay behind for a masked program's background processes, and end with them."""

import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Sequence
from typing import Final, NoReturn

from factorywager.system.files.descriptor import redirect_to_null

from .child import close_other_descriptors, fork_child
from .relay import OutputRelay

if sys.platform == "win32":
    raise ImportError("this module is for Unix")

TERMINATING_SIGNALS: Final = frozenset({signal.SIGINT, signal.SIGQUIT, signal.SIGTERM, signal.SIGHUP})

_POLL: Final = 0.5  # seconds; too short for the ID of a group that has ended to be given to another one


def start_background_relay(relays: Sequence[OutputRelay]) -> None:
    """Hand these relays over to a process that serves each of them until its stream ends."""
    _fork_helper(lambda: _serve_relays(relays))
    for relay in relays:
        relay.close()


def start_signal_forwarder(group: int) -> None:
    """Keep passing the signals that end our caller's job to what is left of the program's own process group.

    Without us, those processes would be in the job, and end when its terminal is closed.
    """
    if os.getpgrp() == os.getpid():  # no script has started us, so the job ends with us
        return
    if _signal_group(group, 0):
        _fork_helper(lambda: _forward_signals(group))


def _fork_helper(work: Callable[[], NoReturn]) -> None:
    """The helper starts with the terminating signals blocked, because the job may get one at once."""
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, TERMINATING_SIGNALS)
    try:
        fork_child(work, dies_with_parent=False)
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _serve_relays(relays: Sequence[OutputRelay]) -> NoReturn:
    close_other_descriptors(*(number for relay in relays for number in relay.descriptors))
    # The terminal's signals stay blocked: a writer that survives them, as under nohup, would get SIGPIPE without us.
    signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGTERM})
    threads = [threading.Thread(target=_serve_relay, args=[relay]) for relay in relays]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    os._exit(0)


def _serve_relay(relay: OutputRelay) -> None:
    relay.resume()
    redirect_to_null(relay.target)  # its reader must not wait for the other stream


def _forward_signals(group: int) -> NoReturn:
    close_other_descriptors()
    for number in TERMINATING_SIGNALS:
        signal.signal(number, lambda received, _: _signal_group(group, received))
    signal.pthread_sigmask(signal.SIG_UNBLOCK, TERMINATING_SIGNALS)
    while _signal_group(group, 0):
        time.sleep(_POLL)
    os._exit(0)


def _signal_group(group: int, number: int) -> bool:
    """Return whether the group has a process that we may signal."""
    try:
        os.killpg(group, number)
    except ProcessLookupError, PermissionError:
        return False
    return True
