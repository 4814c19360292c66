"""Verify that a tool gets its credentials from the store (`LoginCall`), before they count as moved.

Only this shows that the tool reads the changed file, finds our program, and uses the name under which the entry was
stored. The tool may not prompt, runs outside any project, and is stopped if it does not answer. Its reads appear in
the audit log with their reason.
"""

import os
import re
import sys
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from factorywager.addons.integrations.helpers.failures import VERIFICATION_REASON
from factorywager.errors import DeadlineError, InteractionNotAllowedError, LockedError, PlatformError, StoreError
from factorywager.flow import Deadline, Flow
from factorywager.model import Ref
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.model.settings import INTERACTIVE, REASON, STORE
from factorywager.model.shell import join_arguments
from factorywager.operations import Operations
from factorywager.system.processes import Command, ProcessResult, RunProcess, find_program
lazy from factorywager.stores.registry import open_store_lazily

from .change import LoginCall, ToolLogin

_TIMEOUT: Final = 30.0  # seconds, if the user has set no limit
_NO_PROJECT: Final = os.path.abspath(os.sep)
_MESSAGE: Final = re.compile(r'"message": ?"((?:[^"\\]|\\.)+)"')  # cargo and google-auth have errors in their answers


class Verification(NamedTuple):
    """The result of checking one login, or in a dry run the check that would be made.

    Attributes:
        command: the command that was run, for display.
        answered: whether it got the login; if not, this is a dry run, or the store must be unlocked interactively.
    """

    login: str
    command: str
    answered: bool


class LoginVerifier:
    """Runs a tool to check that it gets its credentials from the store.

    Args:
        environment: for the tool.
        store: the value that it needs as ``FACTORYWAGER_STORE``, if that is not in its environment.
        timeout: seconds for each answer.
    """

    def __init__(self, tool: str, environment: Mapping[str, str], store: str | None, timeout: float | None) -> None:
        self._tool = tool
        self._store = store
        self._timeout = timeout or _TIMEOUT
        self._environment = {**environment, INTERACTIVE.variable: "0", REASON.variable: VERIFICATION_REASON}
        if store is not None:
            self._environment[STORE.variable] = store

    def plan(self, login: ToolLogin, calls: Sequence[LoginCall]) -> Verification:
        """Plan the first of these calls whose program is installed."""
        call = next(
            (candidate for candidate in calls if not candidate.checks and self._find_program(candidate)), calls[-1]
        )
        return Verification(describe_login(login), _describe_call(call), False)

    def verify(self, login: ToolLogin, calls: Sequence[LoginCall]) -> Flow[Verification]:
        """Make the tool request its credentials, using the first available call.

        Raises:
            LockedError: the store opens only for a person.
            PlatformError: the tool did not get the login.
        """
        call, why = calls[-1], f"cannot start {_describe_call(calls[-1])}"
        for candidate in calls:
            if program := self._find_program(candidate):
                call = candidate
                argv = [program, *call.argv[1:]]
                variables = {**self._environment, **call.environment}
                environment = {name: value for name, value in variables.items() if value is not None}
                stdin = call.given.encode("utf-8", "surrogateescape") or None

                try:
                    done = yield RunProcess(
                        Command(argv, environment, _NO_PROJECT), Deadline(self._timeout), stdin_data=stdin
                    )
                except DeadlineError:
                    why = f"{_describe_call(call)} timed out after {self._timeout:g} seconds"
                    break
                except PlatformError as error:
                    why = str(error)
                    break
                if done.status not in call.unknown:
                    if _shows_login(done, call):
                        if call.checks:
                            continue
                        return Verification(describe_login(login), _describe_call(call), True)
                    why = _explain_failure(done, login, call)
                    break

        if (yield from self._is_locked(login)):
            step = "fw store unlock" if sys.platform == "linux" else "fw store rekey --mode sealed"
            raise LockedError(
                f"cannot verify that {self._tool} can read {describe_login(login)}, because the store must be unlocked "
                f"interactively; nothing was changed",
                hint=f"unlock the store (for the vault, run `{step}`), then try again",
            )
        raise PlatformError(
            f"{self._tool} could not get {describe_login(login)} from the store, so nothing was changed: {why}",
            hint=call.hint or "fix the problem and try again; run `fw doctor` to check the store",
        )

    def _find_program(self, call: LoginCall) -> str | None:
        """Return the path of the call's program, or ``None`` if it is not installed."""
        program = call.argv[0]
        if os.path.isabs(program):
            return program
        try:
            return find_program(program, self._environment)
        except PlatformError:
            return None

    def _is_locked(self, login: ToolLogin) -> Flow[bool]:
        """Whether a program that may not prompt cannot open the store, though this one has."""
        operations = Operations(open_store_lazily(self._store))
        try:
            value = yield from operations.get(
                Ref(login.entry, login.user) if login.user else Ref(HELPERS_SERVICE, login.entry)
            )
        except LockedError, InteractionNotAllowedError:
            return True
        except StoreError:
            return False
        finally:
            operations.close()
        if value is not None:
            value.wipe()
        return False


def describe_login(login: ToolLogin) -> str:
    """Describe credentials for a message."""
    if not login.user:
        return login.entry
    # Up to 1.8.2, the end of a password with an @ was taken for a part of the host.
    service = re.sub(r"(^|//)[^/]*@", r"\1", login.entry)
    return f"{login.user} of {service}"


def _describe_call(call: LoginCall) -> str:
    return call.name or join_arguments([os.path.basename(call.argv[0]), *call.argv[1:]])


def _shows_login(done: ProcessResult, call: LoginCall) -> bool:
    """Whether the output is the login; what is not in the form of an answer is none."""
    try:
        return done.status == 0 and call.shows(done.output.decode("utf-8", "surrogateescape"))
    except ValueError, LookupError, TypeError, AttributeError:
        return False


def _explain_failure(done: ProcessResult, login: ToolLogin, call: LoginCall) -> str:
    """The tool's own reason for a missing or wrong login."""
    message = done.error_line.removeprefix("error: ")
    if not message and (match := _MESSAGE.search(done.output.decode("utf-8", "replace"))):
        message = match[1]
    if not message or login.value in message:
        if call.checks:
            return f"`{_describe_call(call)}` does not show the updated configuration"
        return f"it did not return the expected credentials (exit status {done.status})"
    return message
