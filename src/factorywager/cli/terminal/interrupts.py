"""`guarantee_cleanup`: run cleanup code even if the user or the system terminates the program."""

import signal
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Final, NoReturn

_TERMINATING_SIGNALS: Final = ("SIGTERM", "SIGHUP")  # `kill`, and a terminal that is closed


@contextmanager
def guarantee_cleanup(clean: Callable[[], object]) -> Iterator[None]:
    """Call ``clean`` when the block ends, also after Ctrl-C, SIGTERM and SIGHUP, none of which interrupts it then.

    The signal ends the program afterwards.
    """
    received: list[int] = []

    def end(number: int, frame: FrameType | None) -> NoReturn:
        received.append(number)
        raise KeyboardInterrupt

    previous_handlers = {signal.SIGINT: signal.getsignal(signal.SIGINT)}
    for number in (getattr(signal, name) for name in _TERMINATING_SIGNALS if hasattr(signal, name)):
        if signal.getsignal(number) == signal.SIG_DFL:  # what is ignored (nohup) stays ignored
            previous_handlers[number] = signal.signal(number, end)
    try:
        yield
    finally:
        for number in previous_handlers:
            signal.signal(number, signal.SIG_IGN)
        try:
            clean()
        finally:
            for number, handler in previous_handlers.items():
                signal.signal(number, handler)
            if received:
                signal.raise_signal(received[0])
