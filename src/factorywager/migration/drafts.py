"""The temporary files ("drafts") through which a migration rewrites files, and hints for their errors."""

import os
from typing import Final, Literal

from factorywager.errors import AccessDeniedError, ConflictError, StorageFullError
from factorywager.project.value_files import CREDENTIALS_FILE
from factorywager.system.files import exchange
from factorywager.system.files.descriptor import FileErrors
from factorywager.system.files.exchange import FileDraft
from factorywager.system.files.reading import stat_file

_ACCESS_HINT: Final = (
    "close any program that has the file open, check that you can write to it, and run the same command again"
    if os.name == "nt"  # which reports an open file as a missing permission
    else "check that you can write to the file and its directory, and that you belong to the file's group"
)
_FAILURES: Final = FileErrors(
    hints={
        **CREDENTIALS_FILE.errors.hints,
        ConflictError: "check the file, then run the same command again",
        AccessDeniedError: f"{_ACCESS_HINT}; the file was not changed",
        StorageFullError: "free some disk space and try again; the file was not changed",
    }
)
_KIND: Final = CREDENTIALS_FILE._replace(errors=_FAILURES)


def make_draft(path: str, migration: str, number: int, direction: Literal["new", "old"]) -> FileDraft:
    """The draft of a migration's ``number``-th file; the two directions have different names."""
    return FileDraft(
        path, os.path.join(os.path.dirname(path), f".factorywager-{migration}-{number}.{direction}"), _KIND
    )


def read(path: str) -> bytes | None:
    """The file's bytes; ``None`` if there is no such file."""
    return exchange.read_if_exists(path, CREDENTIALS_FILE)


def stat_for_rewrite(path: str) -> os.stat_result:
    """The status of a file that can be changed.

    Raises:
        NotFoundError: it is gone.
        ConflictError: it has several names, and under the others it would stay as it is.
    """
    status = stat_file(path, CREDENTIALS_FILE.errors)
    if status.st_nlink > 1:
        raise ConflictError(
            f"{path} has {status.st_nlink} hard links, and the other links would keep the secrets",
            hint="remove the other links first, or keep the values in the file (treatment=keep)",
        )
    return status


def check_rewrite(draft: FileDraft, data: bytes) -> None:
    """Raise the errors that changing the file would raise, and change nothing.

    Raises:
        NotFoundError, ConflictError: see `stat_for_rewrite`.
        AccessDeniedError, StorageFullError: see `FileDraft.write`.
    """
    stat_for_rewrite(draft.path)
    draft.check_writable(data)
