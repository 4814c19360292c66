"""Login, logout and whoami commands for your own CLI (`Account`), and error handling for it (`exits`).

They are plain functions, so they work with Click, Typer and any other library that turns functions into commands.
"""

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from typing import TYPE_CHECKING, Final

from factorywager.errors import ArgumentValueError, FactoryWagerError, NotFoundError
from factorywager.model import Ref, Secret
lazy from factorywager.model.ref import escape_text
lazy from factorywager.model.storable import require_storable
lazy from factorywager.stores.vault.store import VaultStore

lazy from .redaction import Redactor

if TYPE_CHECKING:
    from types import TracebackType

    from factorywager.cli.session import Session
    from factorywager.model.settings import Settings

_NAME: Final = "token"
_LINE: Final = "_factorywager_line"  # the attribute with an exception's line
_NO_KEYRING: Final = "no system keyring found, so the token is stored in an encrypted file"


@contextmanager
def exits() -> Iterator[None]:
    """Handle a FactoryWager error the way `fw` does: print the message and hint, and exit with the error's status.

    Use ``with exits():`` around part of a command, or ``@exits()`` on the whole function.
    """
    try:
        yield
    except FactoryWagerError as error:
        from factorywager.cli.output import Output  # noqa: PLC0415 - freezegun would load it

        Output(has_options=False).error(error)
        raise SystemExit(error.exit_status) from None


class Account:
    """Keep a user's token for your service in the store.

    ::

        account = Account("com.example.tool", identify=api.user_of, variable="TOOL_TOKEN")
        for command in (account.login, account.logout, account.whoami):
            cli.command()(command)  # a click.Group, or a typer.Typer

    Args:
        service: the service to store the token under, such as ``com.example.tool``.
        identify: a function that validates a token with your service and returns the user's name. If it raises, the
            login fails and nothing is stored. An uncaught exception is printed as one line; set FACTORYWAGER_DEBUG=1 to
            see the traceback.
        variable: an environment variable that takes precedence over the store, for CI.
        no_keyring: the notice shown once when there is no keyring and the token goes into an encrypted file instead.
            Pass an empty string to show none.
    """

    def __init__(
        self,
        service: str,
        identify: Callable[[str], str],
        *,
        variable: str | None = None,
        no_keyring: str | None = None,
    ) -> None:
        self._ref = Ref.of(service, _NAME)
        self._ask = identify
        self._variable = variable
        self._no_keyring = _NO_KEYRING if no_keyring is None else no_keyring

    def token(self) -> str:
        """Return the token. If the user is not logged in, print a hint and exit with status 3."""
        if self._variable and (override := os.environ.get(self._variable)):
            return override
        with self._session("token") as session:
            session.allow_protected(program=sys.argv)
            secret = session.run(session.operations.get(self._ref))
            if secret is None:
                program = os.path.basename(sys.argv[0])
                raise NotFoundError("you are not logged in", hint=f"run `{program} login` to log in")
            return session.operations.text(self._ref, secret)

    def login(self) -> None:
        """Log in with a token and save it in the system's credential store."""
        with self._session("login") as session:
            try:
                secret = _read_token(session)
            except ArgumentValueError as error:
                error.hint = None  # the hint is about entries, but the user only knows of a token
                raise
            except KeyboardInterrupt as error:  # no traceback for a user who changes their mind
                error.__dict__[_LINE] = ""
                _install_excepthook()
                raise

            try:
                user = self._identify(secret.reveal())
                session.run(session.operations.set(self._ref, secret))
            finally:
                secret.wipe()
            session.output.note(f"logged in as {user}")

    def logout(self) -> None:
        """Remove the token from this machine."""
        with self._session("logout") as session:
            removed = session.run(session.operations.delete(self._ref))
            session.output.note("logged out" if removed else "you were not logged in")

    def whoami(self) -> None:
        """Show who is logged in."""
        with exits():
            sys.stdout.write(f"{escape_text(self._identify(self.token()))}\n")

    def _identify(self, token: str) -> str:
        try:
            return self._ask(token)
        except FactoryWagerError:
            raise
        except Exception as error:
            _mark_as_one_line(error, token)
            raise

    @contextmanager
    def _session(self, command: str) -> Iterator[Session]:
        from factorywager.cli.command_session import CommandSession  # noqa: PLC0415 - freezegun would load it
        from factorywager.cli.options import CommonOptions  # noqa: PLC0415 - freezegun would load it
        from factorywager.cli.output import Output  # noqa: PLC0415 - freezegun would load it

        class CustomersSession(CommandSession):
            """Leaves out what is about `factorywager` the program, which the user may not have."""

            def make_vault(self, settings: Settings) -> VaultStore:
                vault = super().make_vault(settings)
                vault.on_created = None
                return vault

        with exits():
            output = Output(has_options=False)
            options = CommonOptions(service=self._ref.service, store=None, json=False, no_input=False, quiet=False)
            session = CustomersSession(command, options, output)
            try:
                with (
                    session.answering_key_prompts(),
                    output.showing_warnings(mark_seen=True, fallback_notice=self._no_keyring),
                ):
                    yield session
            finally:
                session.close()


def _mark_as_one_line(error: Exception, token: str) -> None:
    """Have Python show this exception as a line, without the token, if it is not caught.

    It stays the exception that it is: Click shows its own, and the program may expect others.
    """
    text = Redactor({"token": token}).text(str(error))
    error.__dict__[_LINE] = text if " " in text else f"{type(error).__name__}: {text}".removesuffix(": ")
    _install_excepthook()


@cache
def _install_excepthook() -> None:
    """Install the hook that does it, once in a process; it holds neither exceptions nor tokens."""
    before = sys.excepthook

    def show(kind: type[BaseException], error: BaseException, traceback: TracebackType | None) -> None:
        from factorywager.cli.main import is_debugging  # noqa: PLC0415 - freezegun would load it
        from factorywager.cli.output import Output  # noqa: PLC0415 - freezegun would load it

        line = error.__dict__.get(_LINE)
        if line is None or is_debugging():
            before(kind, error, traceback)
        elif line:
            Output(has_options=False).write_error_text(line, None)

    sys.excepthook = show


def _read_token(session: Session) -> Secret:
    """A token from a hidden prompt, or from standard input if it is not a terminal."""
    from factorywager.cli.terminal.secret_input import read_secret  # noqa: PLC0415 - freezegun would load it

    try:
        sys.stdin.fileno()
    except AttributeError, OSError, ValueError:  # a test's own: click.testing.CliRunner
        return require_storable(Secret(sys.stdin.readline().rstrip("\n")))
    return read_secret(session, None, "Token")
