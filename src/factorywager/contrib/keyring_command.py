"""``factorywager-keyring``: answers as python-keyring's command does, for pip and uv, and needs no python-keyring.

==================================================== ==============================================
``[--mode=creds] [--output=json] get SERVICE [USER]`` the password, or user and password; 1 if there is none
``set SERVICE USER``                                  stores what comes on standard input
``del SERVICE USER``                                  removes a password
==================================================== ==============================================

Those are the forms that pip up to 26.3 and uv up to 0.13 use, seen when they ran.
"""

lazy import os
lazy from json import dumps

lazy from factorywager.addons.integrations.helpers.failures import record_failure
lazy from factorywager.addons.integrations.passwords import Passwords
lazy from factorywager.cli import main
lazy from factorywager.cli.options import BaseOptions, argument, option, optional
lazy from factorywager.cli.output import write
lazy from factorywager.cli.reader import HelpRequested, parse_options
lazy from factorywager.cli.terminal.secret_input import read_stdin
lazy from factorywager.detection.login import strip_login
lazy from factorywager.errors import ArgumentValueError, CorruptError, NotFoundError, StoreError
lazy from factorywager.flow import Deadline
lazy from factorywager.flow.blocking import run
lazy from factorywager.model import Secret
lazy from factorywager.model.storable import require_storable
lazy from factorywager.system.terminal.prompts import Prompts

# Nothing else here: `program` prepares the interpreter before anything large is imported.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Sequence
    from typing import NoReturn

    from factorywager.cli.output import Output

_MISSING = 1  # as python-keyring's command; errors have the statuses of errors.py, which begin at 2

_USAGE = b"""\
usage: factorywager-keyring get SERVICE USER
       factorywager-keyring --mode=creds [--output=json] get SERVICE [USER]
       factorywager-keyring set SERVICE USER < FILE
       factorywager-keyring del SERVICE USER

A replacement for python-keyring's `keyring` command that uses the FactoryWager store.
"""


def program() -> NoReturn:
    """The console script."""
    main.program(run=_run)


def _run(argv: Sequence[str], output: Output, alone: bool) -> int:
    output.quiet = True  # callers show on every call what is written to standard error
    with output.showing_warnings(mark_seen=False):
        return _answer(argv)


def _answer(argv: Sequence[str]) -> int:
    class Options(BaseOptions):
        mode: str = option("--mode", "MODE", "", choices=("password", "creds"), default="password")
        output: str = option("--output", "FORMAT", "", choices=("plain", "json"), default="plain")
        verb: str = argument("VERB", "", choices=("get", "set", "del"))
        service: str = argument("SERVICE", "")
        user: str | None = optional("USER", "")

    try:
        options = parse_options(Options, argv, "factorywager-keyring")
    except HelpRequested:
        write(_USAGE)
        return 0
    passwords = Passwords.in_store(history=True)
    try:
        if options.verb == "get" and options.mode == "creds":
            return _show_credential(passwords, options.service, options.user, as_json=options.output == "json")
        if options.user is None:
            raise ArgumentValueError("missing argument USER", hint="run `factorywager-keyring --help` for usage")
        if options.verb == "get":
            return _show_password(passwords, options.service, options.user, as_json=options.output == "json")
        action = _store if options.verb == "set" else _remove
        return action(passwords, options.service, options.user)
    except StoreError as error:
        record_failure("keyring", options.service, error)  # pip and uv go on without a password, and report nothing
        error.service = error.service and strip_login(error.service)
        raise


def _show_password(passwords: Passwords, service: str, user: str, *, as_json: bool) -> int:
    password = run(passwords.get(service, user))
    if password is None:
        return _MISSING
    if not as_json:
        _check_lines(service, user, password)
    _show({"password": password}, as_json=as_json)
    return 0


def _show_credential(passwords: Passwords, service: str, user: str | None, *, as_json: bool) -> int:
    if user is None:
        credential = run(passwords.newest(service))
    else:
        password = run(passwords.get(service, user))
        credential = None if password is None else (user, password)
    if credential is None:
        return _MISSING
    if not as_json:
        _check_lines(service, *credential)
    _show({"username": credential[0], "password": credential[1]}, as_json=as_json)
    return 0


def _check_lines(service: str, user: str, password: str) -> None:
    """Pip and uv read lines.

    Raises:
        CorruptError: there would be more than they expect.
    """
    if any(len(text.splitlines()) > 1 for text in (user, password)):
        raise CorruptError(
            "the password or user name contains a newline, which plain output cannot represent",
            hint="use --output=json",
            service=service,
            name=user,
        )


def _show(texts: dict[str, str], *, as_json: bool) -> None:
    if as_json:
        write(dumps(texts).encode() + b"\n")
    else:
        write("".join(f"{text}\n" for text in texts.values()).encode())


def _store(passwords: Passwords, service: str, user: str) -> int:
    if os.isatty(0):
        secret = Prompts(True).secret(f"Password for {user!r} in {service!r}")
    else:
        secret = Secret.adopt(read_stdin(Deadline(30)))
    run(passwords.set(service, user, require_storable(secret)))
    return 0


def _remove(passwords: Passwords, service: str, user: str) -> int:
    if not run(passwords.delete(service, user)):
        raise NotFoundError("password not found", service=service, name=user)
    return 0
