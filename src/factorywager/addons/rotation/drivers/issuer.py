"""The base class of drivers whose server rotates a credential itself and stores the current one.

The server needs no value from us, and a lost response loses nothing. But a value that it has replaced is gone.
"""

from typing import Final

from factorywager.addons.rotation.driver import Facts
from factorywager.errors import DeadlineError
from factorywager.flow import Deadline, Flow, Pause
from factorywager.model import Secret

from .generated import Generated

_TIMEOUT: Final = 120.0  # seconds for a server that answers first, and replaces the value then
_POLL_INTERVAL: Final = 0.5  # seconds


class IssuerDriver(Generated):
    """Asks the server to rotate a credential. The entry holds the password, or a URL or document with it."""

    facts = Facts(mints=True, at_once=True)

    def mint(self, old: Secret, identity: str) -> Flow[Secret]:
        """The value that is valid now, which is a new one.

        If the old one is outdated already, then the server has replaced it by itself, or its answer to this rotation
        was lost.
        """
        text = old.reveal()
        if (yield from self.valid(text)) == text:
            yield from self.replace(identity)
            deadline = Deadline(_TIMEOUT)
            while (yield from self.valid(text)) == text:
                if deadline.passed:
                    raise DeadlineError("timed out waiting for the server to rotate the value")
                yield Pause(_POLL_INTERVAL)
        return Secret((yield from self.valid(text)))

    def verify(self, value: Secret) -> Flow[bool]:
        text = value.reveal()
        return (yield from self.valid(text)) == text

    # --- for the drivers --------------------------------------------------------------------------

    def valid(self, text: str) -> Flow[str]:
        """Return the entry's text with the currently valid credentials; unchanged if it has them."""
        raise NotImplementedError

    def replace(self, identity: str) -> Flow[None]:
        """Make the server generate new credentials.

        Raises:
            ConflictError, AccessDeniedError: it refuses, and has made none.
        """
        raise NotImplementedError
