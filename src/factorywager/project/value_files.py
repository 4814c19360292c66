"""Read variables and their values from a file, a pipe or the environment."""

import os
import sys
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import CorruptError, NotFoundError
from factorywager.flow import Deadline, Flow, Work
from factorywager.formats import registry, sops, varlock
from factorywager.formats.found import FoundValue
from factorywager.model import Secret
from factorywager.model.paths import identify_path
from factorywager.system.files.descriptor import FileErrors
from factorywager.system.files.reading import (
    STDIN,
    FileKind,
    describe_path,
    read_user_file,
    read_user_file_flow,
)
lazy from factorywager.formats import dotenv
lazy from factorywager.formats.password_managers.keepass import is_database
lazy from factorywager.formats.recognition import detect_format

lazy from .keepass_process import read_keepass
lazy from .survey.varlock_files import is_read_by_varlock, read_schema

if TYPE_CHECKING:
    from factorywager.formats.found import Format

MAX_FILE_BYTES: Final = 16 << 20  # bytes; a longer file is not one of credentials

_FILE_ERRORS: Final = FileErrors(
    hints={NotFoundError: "check the path, or run `fw secret migrate --from-env` to read environment variables instead"}
)
CREDENTIALS_FILE: Final = FileKind(
    "a credentials file", MAX_FILE_BYTES, _FILE_ERRORS, "specify a file that contains variables, such as .env"
)


class ValueFile(NamedTuple):
    """A file of values that was read, or the environment.

    Attributes:
        given_path: the file as the user named it; ``None`` for the environment.
        path: the file itself, absolute and free of symbolic links; ``None`` for what cannot be read a second time.
        format: of the file; ``None`` for the environment.
        raw: every byte of the file.
        values: the values in it.
    """

    given_path: str | None
    path: str | None
    format: Format | None
    raw: bytes
    values: Sequence[FoundValue]

    def __repr__(self) -> str:
        return f"ValueFile({self.given_path!r})"

    @property
    def is_encrypted(self) -> bool:
        """Whether it is a sops file."""
        return sops.detect_type(self.raw) is not None

    def by_key(self) -> dict[str, FoundValue]:
        """The values by their names in the file; every call makes a new dict."""
        return {value.key: value for value in self.values}


def read_value_file(
    filename: str,
    format_name: str | None,
    deadline: Deadline,
    password: Callable[[str], Secret] | None = None,
    columns: Sequence[str] = (),
    *,
    strict: bool = False,
) -> Flow[ValueFile]:
    """Read a file, which may be a pipe (``<(sops -d .env)``), or ``-`` for standard input.

    Args:
        format_name: of the file; ``None`` to recognize it by its name and content.
        password: asks for the password of a KeePass database with this name; ``None`` if there can be no prompt.
        columns: the columns or fields that have secrets, as the user names them; see `registry.with_secret_fields`.
        strict: whether the values are used as they are.  Otherwise, a file of the named format ``dotenv`` may have
            misquoted lines, whose meaning the caller takes from the project's loaders.

    Raises:
        NotFoundError, AccessDeniedError, PlatformError: it cannot be opened or read.
        AuthenticationError: it needs a password, or a different one.
        ArgumentValueError: it is a directory or a device, there is no such format, or none is recognized.
        TooLongError: it is longer than `MAX_FILE_BYTES`.
        CorruptError: it is not of its format.
        DeadlineError: it is a pipe, and its writer did not finish.
    """
    wanted = registry.by_name(format_name) if format_name else None  # before anything is read

    def work() -> tuple[str | None, bytes]:
        raw, regular = read_user_file(filename, CREDENTIALS_FILE, deadline)
        return (identify_path(filename) if regular and filename != STDIN else None), raw

    path, raw = yield Work(work, deadline)
    title = describe_path(filename)
    if (encrypted := sops.detect_type(raw)) is not None:
        kind = registry.by_name(encrypted)
        try:
            return ValueFile(title, path, kind, raw, kind.read(raw, title, os.environ))
        except CorruptError:  # sops accepts lines that other parsers reject; see `project.sops_decryption`
            return ValueFile(title, path, kind, raw, ())
    kind = registry.with_secret_fields(wanted or _detect_format(raw, title), columns)
    if password is not None and kind.name == "keepass" and _is_keepass_database(raw):
        typed_password = password(title)
        # the time that a person took to type it does not count
        return ValueFile(
            title, path, kind, raw, (yield from read_keepass(raw, title, typed_password, Deadline(deadline.seconds)))
        )
    if format_name == "dotenv" and path is not None and not strict:
        values = dotenv.read(raw, title, os.environ, lenient=True)
    else:
        values = kind.read(raw, title, os.environ)
    if kind.name == "dotenv" and any("(" in value.value for value in values):
        # A pipe counts as the current folder's .env.
        values = yield Work(partial(_mark_calls, raw, values, ".env" if path is None else filename), deadline)
    if path is None and kind.name == "dotenv":
        values = sops.flag_ambiguous(raw, values)
    return ValueFile(title, path, kind, raw, values)


def _mark_calls(raw: bytes, values: Sequence[FoundValue], path: str) -> list[FoundValue]:
    return varlock.mark_calls(raw, values, read_schema(os.path.dirname(path)), is_read=is_read_by_varlock(path))


def _detect_format(raw: bytes, title: str) -> Format:
    return detect_format(raw, title)


def _is_keepass_database(raw: bytes) -> bool:
    return is_database(raw)


def read_raw(filename: str, deadline: Deadline) -> Flow[bytes]:
    """The bytes of a file that holds no values, such as a program.

    Raises:
        NotFoundError, AccessDeniedError, PlatformError, ArgumentValueError, TooLongError, DeadlineError: see
            `read_value_file`.
    """
    return (yield from read_user_file_flow(filename, CREDENTIALS_FILE, deadline)).raw


def parse_value_file(raw: bytes, filename: str, environment: Mapping[str, str]) -> ValueFile:
    """A file of values from its bytes, which cannot be changed.

    Args:
        filename: its name.
        environment: the variables for ``${NAME}``.
    """
    kind = _detect_format(raw, filename)
    return ValueFile(filename, None, kind, raw, kind.read(raw, filename, environment))


def read_environment_values() -> ValueFile:
    """The variables of this process."""
    variables: Mapping[str, str] = os.environ
    if sys.platform == "win32":
        from factorywager.system.windows_environment import restore_case  # noqa: PLC0415 - Windows only

        variables = restore_case(variables)
    return ValueFile(None, None, None, b"", [FoundValue(key, value) for key, value in variables.items()])
