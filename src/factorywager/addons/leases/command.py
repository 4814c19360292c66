"""Leases from a program that the user names.  It is started once for each verb, as ``PROGRAM … VERB``.

The protocol (docs/reference/leases.md): the program reads one JSON document from its standard input.  Values are never
on its command line.

=======  ===========================  ==================================================================================
verb     standard input               answer
=======  ===========================  ==================================================================================
obtain   ``{"lease": NAME}``          prints ``{"values": {…}, "seconds": N}``; without ``seconds`` they have no end
renew    and ``values``               prints ``{"seconds": N}``, from now on · 1: it cannot be renewed
revoke   and ``values``, if it had    0: they have ended, or there never were any
         come so far
=======  ===========================  ==================================================================================

NAME is unique to each lease, and is recorded before the program starts.  A program that names its credentials after
it can find them again, even if it was killed before it could print anything.
"""

import os
from collections.abc import Mapping
from json import dumps, loads
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import CorruptError, PlatformError
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.stores.store import Terms
from factorywager.system.programs import ProjectCommandRunner

from .lease import LeaseGrant

if TYPE_CHECKING:
    from factorywager.system.processes import ProcessResult

_PROTOCOL_HINT: Final = "see the protocol in docs/reference/leases.md"


class CommandLeaseIssuer:
    """A `LeaseIssuer` that runs the user's program to obtain, renew and revoke credentials."""

    def __init__(self, known: Mapping[str, Any], environment: Mapping[str, str]) -> None:
        self._argv: list[str] = list(known["argv"])
        # the project was allowed to start it when the lease was obtained
        self._programs = ProjectCommandRunner(known["directory"], environment, lambda: True)

    def close(self) -> None:
        """Do nothing: there is no connection."""

    def begin(self, terms: Terms) -> Flow[Secret]:
        yield from ()
        return Secret(dumps({"lease": f"fw-{os.urandom(8).hex()}"}))

    def obtain(self, key: Secret, terms: Terms) -> Flow[LeaseGrant]:
        finished = yield from self._run("obtain", key, terms)
        if finished.status:
            raise self._exit_error("obtain", finished.status)
        output = self._parse_output("obtain", finished)
        values = output.get("values")
        if not isinstance(values, dict) or not all(isinstance(text, str) for text in values.values()):
            raise CorruptError(
                f"{self._argv[0]} did not print credentials: expected a `values` object of strings", hint=_PROTOCOL_HINT
            )
        kept = Secret(dumps({**loads(key.reveal()), "values": values}))
        return LeaseGrant({name: Secret(text) for name, text in values.items()}, kept, self._parse_seconds(output))

    def renew(self, key: Secret, terms: Terms) -> Flow[float | None]:
        finished = yield from self._run("renew", key, terms)
        if finished.status not in (0, 1):
            raise self._exit_error("renew", finished.status)
        return None if finished.status else self._parse_seconds(self._parse_output("renew", finished))

    def revoke(self, key: Secret, terms: Terms) -> Flow[None]:
        finished = yield from self._run("revoke", key, terms)
        if finished.status:
            raise self._exit_error("revoke", finished.status)

    def _run(self, verb: str, key: Secret, terms: Terms) -> Flow[ProcessResult]:
        return self._programs.run([*self._argv, verb], terms.deadline, stdin_data=key.reveal().encode())

    def _parse_output(self, verb: str, finished: ProcessResult) -> Mapping[str, Any]:
        """Return the JSON document that the program printed."""
        try:
            output = loads(finished.output or b"{}")
        except ValueError, RecursionError:
            output = None
        if not isinstance(output, dict):
            raise CorruptError(f"`{self._argv[0]} {verb}` did not print a JSON object", hint=_PROTOCOL_HINT)
        return output

    def _parse_seconds(self, output: Mapping[str, Any]) -> float | None:
        seconds = output.get("seconds")
        if seconds is None:
            return None
        if isinstance(seconds, bool) or not isinstance(seconds, int | float) or not seconds > 0:
            raise CorruptError(
                f"{self._argv[0]} printed an invalid duration: expected `seconds` to be a positive number",
                hint=_PROTOCOL_HINT,
            )
        return float(seconds)

    def _exit_error(self, verb: str, status: int) -> PlatformError:
        return PlatformError(
            f"`{self._argv[0]} {verb}` exited with status {status}",
            hint="run the command yourself to see its error message",
        )
