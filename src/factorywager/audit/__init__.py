"""The audit log: which program did what with which entry, in files that reveal later changes to them.

`Audited` is the link that passes every operation to the log, once `factorywager audit on` has made one.  It stands
outside the links that may refuse an operation, so that refusals are recorded too.  Without a log, nothing of it is
imported.

=============  =============================================================================================
`recorder`     `Recorder`: the flow around a recorded operation; `cached_reads`: the reads that a cache answered
`log`          `Log`: writes records, from any number of threads and processes
`writing`      `Writer`: mends and extends the files while the log's lock is held
`identity`     describes this process
`switching`    turns the log on and off; its first seed, which a store keeps
`reading`      `LogReader`: the records, with their names
`summaries`    `summarize_log`: who used which entry when, from new records only; `summary_files`: its cache
`walking`      `walk`: checks one segment after the other, of a large log several at once
`verifying`    finds missing and changed records, and compares the log with what others remember of it
`anchors`      places outside the files that remember the log's end
=============  =============================================================================================

The format is in ``audit/format/``.
"""

from __future__ import annotations

import os
from time import monotonic
from typing import TYPE_CHECKING, Any, Final

from ..chain.links import Context, Onward
from ..errors import UnavailableError, UnrecordedError
from ..flow import Flow
from ..model.home import default_home
from ..model.operation import Operation, Verb
from ..stores import isolation

if TYPE_CHECKING:
    from ..chain.cache import Cache
    from .recorder import Recorder

_LOOK_AGAIN: Final = 5.0  # seconds after which a program that runs already notices that the log has been turned on


class Audited:
    """
    Args:
        cache: the reads that it answers are counted.
        demanded: refuse operations that cannot be recorded, whatever the user has chosen.
    """

    verbs: frozenset[Verb] | None = None
    every_read = False

    def __init__(self, cache: Cache | None, demanded: bool) -> None:
        self._cache = cache
        self.demanded = demanded
        self._recorder: Recorder | None = None
        self._until = 0.0

    def __call__(self, operation: Operation, context: Context, onward: Onward) -> Flow[Any]:
        now = monotonic()
        if now >= self._until:
            self._until = now + _LOOK_AGAIN
            self._look()
        if (self._recorder is None and not self.demanded) or isolation.active() is not None:
            return onward()
        if self._recorder is None:
            self._until = 0.0
            raise UnrecordedError(
                "an audit log is required, but audit logging is not enabled", hint="run `fw audit on`"
            )
        return self._recorder.round(operation, context, onward)

    def close(self) -> None:
        """Record the reads that were counted."""
        if self._recorder is not None:
            self._recorder.close()

    def _look(self) -> None:
        """Find out whether the user's log is on."""
        try:
            directory = f"{default_home()}{os.sep}audit"
            os.stat(f"{directory}{os.sep}state")
        except (OSError, UnavailableError):
            self._recorder = None
            return
        from .recorder import Recorder, log_in

        log = log_in(directory)
        if log is None:
            self._recorder = None
        elif self._recorder is None or self._recorder.log is not log:
            self._recorder = Recorder(log, self._cache, self.demanded)
