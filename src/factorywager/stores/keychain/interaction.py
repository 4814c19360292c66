"""`DialogGate`: controls whether the Security framework may show a dialog.

For the login keychain this is a setting of the whole process (``SecKeychainSetUserInteractionAllowed``); the option of
a single query (``kSecUseAuthenticationUI``) affects the data protection keychain only.  So interactive and
non-interactive calls never overlap, and the setting is restored when the last non-interactive call ends.
"""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from ctypes import CDLL, byref, c_ubyte
from typing import TYPE_CHECKING

from .translate import check_status

if TYPE_CHECKING:
    from factorywager.stores.store import Terms


class DialogGate:
    """Serializes calls that may prompt, and lets calls that may not prompt run concurrently.

    Calls that may prompt run one at a time, because a person answers one dialog at a time, and the first answer often
    unlocks the keychain for all.
    """

    def __init__(self, security: CDLL) -> None:
        self._security = security
        self._condition = threading.Condition()
        self._silent_calls = 0
        self._prompting = False
        self._was_allowed = True

    @contextmanager
    def admit(self, terms: Terms) -> Iterator[None]:
        """A context for the length of one call.

        Raises:
            DeadlineError: a call of the other kind did not end in time (a dialog is unanswered).
        """
        self._begin(terms)
        try:
            yield
        finally:
            with self._condition:
                if terms.interactive:
                    self._prompting = False
                else:
                    self._silent_calls -= 1
                    if self._silent_calls == 0:
                        self._allow(self._was_allowed)
                self._condition.notify_all()

    def _begin(self, terms: Terms) -> None:
        with self._condition:
            free = self._condition.wait_for(
                lambda: not self._prompting and not (terms.interactive and self._silent_calls),
                terms.deadline.remaining(),
            )
            # A call that begins past its deadline would act after its caller had received an error.
            if not free or terms.deadline.passed:
                raise terms.deadline.error("another thread did not release the Keychain", unsent=True)

            if terms.interactive:
                self._prompting = True
                return
            if self._silent_calls == 0:
                self._was_allowed = self.is_allowed()
                self._allow(False)
            self._silent_calls += 1

    def is_allowed(self) -> bool:
        """Whether a dialog may appear now."""
        allowed = c_ubyte()
        check_status(self._security.SecKeychainGetUserInteractionAllowed(byref(allowed)))
        return bool(allowed.value)

    def _allow(self, allowed: bool) -> None:
        check_status(self._security.SecKeychainSetUserInteractionAllowed(allowed))
