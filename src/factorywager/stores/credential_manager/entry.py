"""Convert between secrets and Windows credentials, and reject credentials that belong to something else."""

from typing import Final
lazy import datetime

from factorywager.errors import ConflictError, CorruptError, TooLongError
from factorywager.model import Ref, Secret
from factorywager.model.locked import LockedBuffer

from .advapi import GENERIC, MAX_BLOB_SIZE, MAX_TARGET_LENGTH, MAX_USER_LENGTH, Credential
from .translate import STORE, USE_VAULT_HINT

# what python-keyring writes into every credential of its own (keyring.backends.Windows)
KEYRING_COMMENT: Final = "Stored using python-keyring"


def format_target(ref: Ref) -> str:
    """The target of an entry's credential.

    Raises:
        TooLongError: Windows cannot hold such a credential.
    """
    name = str(ref)
    if _count_utf16_units(name) > MAX_TARGET_LENGTH:
        raise TooLongError(
            f"name too long: Windows allows {MAX_TARGET_LENGTH - 1:,} characters for the service and name combined",
            hint="use a shorter service or name",
        )
    if _count_utf16_units(ref.name) > MAX_USER_LENGTH:
        raise TooLongError(
            f"name too long: Windows allows at most {MAX_USER_LENGTH} characters", hint="use a shorter name"
        )
    return name


def format_pattern(service: str | None) -> str | None:
    """A pattern for `enumerate_credentials` that matches a service's credentials, and maybe others; ``None``: all."""
    # Microsoft documents no meaning for a second asterisk
    return (
        None
        if service is None or "*" in service or _count_utf16_units(service) > MAX_TARGET_LENGTH - 2
        else f"{service}/*"
    )


def decode_ref(credential: Credential) -> Ref | None:
    """Return the `Ref` for a credential, or ``None`` if it was not written by Bun or FactoryWager."""
    target, name = credential.target, credential.user
    if credential.type != GENERIC or not target or not name or not target.endswith(f"/{name}"):
        return None
    service = target[: -len(name) - 1]
    try:
        target.encode()
    except UnicodeEncodeError:  # a lone surrogate, which Windows accepts
        return None
    return Ref(service, name) if service else None


def check_owner(credential: Credential, wanted: Ref) -> None:
    """Reject a credential that has the wanted entry's target but belongs to another entry.

    (``a/b``, ``c``) and (``a``, ``b/c``) have the same target, and Windows compares targets without regard to case.

    Raises:
        ConflictError: it is another entry's.
    """
    if credential.target == str(wanted) and credential.user == wanted.name:
        return
    owner = f"{credential.target!r}, user name {credential.user!r}" if credential.user else "no user name"
    raise ConflictError(
        f"a different credential already uses this target name ({owner})",
        hint="choose another service or name. Windows keeps one credential per `service/name`, ignoring case and the "
        "position of the slash; open Credential Manager in the Control Panel to see them",
        store=STORE,
    )


def take_value(credential: Credential) -> Secret:
    """The value, moved into locked memory.

    Raises:
        CorruptError: another program wrote it as UTF-16.
    """
    blob = credential.take_blob()
    if credential.comment == KEYRING_COMMENT or _has_nul(blob):
        blob.wipe()
        raise CorruptError(
            "the value was stored as UTF-16 by another application, such as python-keyring, cmdkey or .NET",
            hint="read it with the application that stored it, or replace it with `fw set`",
            store=STORE,
        )
    return Secret.adopt(blob)


def check_length(view: memoryview) -> None:
    """Refuse a value that Windows would refuse with an error code.

    Raises:
        TooLongError: more than `MAX_BLOB_SIZE` bytes.
    """
    if len(view) > MAX_BLOB_SIZE:
        raise TooLongError(
            f"value too long: Credential Manager allows at most {MAX_BLOB_SIZE:,} bytes",
            hint=USE_VAULT_HINT,
            store=STORE,
        )


def _has_nul(blob: LockedBuffer) -> bool:
    """Whether a value has a NUL byte: Bun's and ours never do; UTF-16 text with any ASCII character does."""
    return 0 in blob.view


def _count_utf16_units(text: str) -> int:
    """A text's length as Windows counts it, in UTF-16 units."""
    return len(text.encode("utf-16-le")) // 2


def convert_filetime(written: int) -> datetime.datetime | None:
    """A FILETIME (units of 100 ns since 1601) as a time; ``None`` for 0."""
    if not written:
        return None
    return datetime.datetime(1601, 1, 1, tzinfo=datetime.UTC) + datetime.timedelta(microseconds=written // 10)
