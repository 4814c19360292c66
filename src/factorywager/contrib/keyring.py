"""A python-keyring backend, for pip, twine, poetry and any other tool that uses ``keyring``.

To enable it, set ``PYTHON_KEYRING_BACKEND=factorywager.contrib.keyring.Keyring``, or ``default-keyring`` in
``keyringrc.cfg``.
"""

from typing import TYPE_CHECKING, Final

from keyring.backend import KeyringBackend
from keyring.credentials import Credential, SimpleCredential
from keyring.errors import InitError, KeyringError, KeyringLocked, PasswordDeleteError, PasswordSetError

from factorywager.errors import AccessError, FactoryWagerError, UnavailableError
lazy from factorywager.api.arguments import read_text_value
lazy from factorywager.flow import blocking
lazy from factorywager.flow.blocking import scrub_error

if TYPE_CHECKING:
    from factorywager.addons.integrations.passwords import Passwords
    from factorywager.flow import Flow


# python-keyring loads every installed backend.  It puts those above zero into a chain that then serves in the place of
# the system's own, and takes `fail.Keyring`, which has zero, where there is none.  Installing this package
# must do neither.
_OPT_IN_PRIORITY: Final = -0.5


class Keyring(KeyringBackend):
    """A python-keyring backend that keeps passwords in a FactoryWager store.

    Attributes:
        store: the store's name, which ``KEYRING_PROPERTY_STORE`` sets. By default, the default store.
    """

    priority = _OPT_IN_PRIORITY
    store: str | None = None

    _opened: "tuple[str | None, Passwords] | None" = None  # noqa: UP037 - `inspect.get_annotations` would evaluate it

    def get_password(self, service: str, username: str | None) -> str | None:
        """Return this user's password, or ``None``. Without a user name, choose one as `get_credential` does.

        Raises:
            KeyringLocked: the store is locked, or access was denied.
            InitError: no store is available.
            KeyringError: the store failed.
        """
        if username is None:
            credential = self.get_credential(service, None)
            return None if credential is None else credential.password
        return self._run(self._passwords().get(service, username), KeyringError)

    def get_credential(self, service: str, username: str | None) -> Credential | None:
        """Return this user's credentials for a service or, without a user name, the most recently stored ones.

        Raises:
            KeyringLocked, InitError, KeyringError: see `get_password`.
        """
        if username is not None:
            password = self.get_password(service, username)
            return None if password is None else SimpleCredential(username, password)
        credential = self._run(self._passwords().newest(service), KeyringError)
        return None if credential is None else SimpleCredential(*credential)

    def set_password(self, service: str, username: str | None, password: str) -> None:
        """Store a password, replacing the current one.

        Raises:
            PasswordSetError: the password could not be stored.
        """
        try:
            secret = read_text_value(password)
        except FactoryWagerError as error:
            scrub_error(error)
            raise PasswordSetError(str(error)) from None
        finally:
            password = ""  # what is passed as `str` must not be in an error's frames
        self._run(self._passwords().set(service, username or "", secret), PasswordSetError)

    def delete_password(self, service: str, username: str | None) -> None:
        """Delete a password.

        Raises:
            PasswordDeleteError: the password does not exist, is protected, or could not be deleted.
        """
        if not self._run(self._passwords().delete(service, username or ""), PasswordDeleteError):
            raise PasswordDeleteError("password not found")

    def _passwords(self) -> Passwords:
        from factorywager.addons.integrations.passwords import Passwords  # noqa: PLC0415 - freezegun would load it

        if self._opened is None or self._opened[0] != self.store:
            try:
                self._opened = self.store, Passwords.in_store(self.store)
            except FactoryWagerError as error:
                raise InitError(_format_error(error)) from None
        return self._opened[1]

    @staticmethod
    def _run[T](flow: Flow[T], otherwise: type[KeyringError]) -> T:
        try:
            return blocking.run(flow)
        except AccessError as error:
            raise (KeyringLocked if otherwise is KeyringError else otherwise)(_format_error(error)) from error
        except UnavailableError as error:
            raise (InitError if otherwise is KeyringError else otherwise)(_format_error(error)) from error
        except FactoryWagerError as error:
            raise otherwise(_format_error(error)) from error


def _format_error(error: FactoryWagerError) -> str:
    """The error in one line, because callers print nothing else."""
    return f"{error} ({error.hint})" if error.hint else str(error)
