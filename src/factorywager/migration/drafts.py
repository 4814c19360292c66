"""The temporary files ("drafts") through which a migration rewrites files, and hints for their errors."""

from __future__ import annotations

import os
from typing import Final, Literal

from ..errors import AccessDeniedError, ConflictError, StorageFullError
from ..project.value_files import KIND
from ..transports.files import exchange
from ..transports.files.descriptor import Failures
from ..transports.files.exchange import FileDraft
from ..transports.files.reading import status_of

_FAILURES: Final = Failures(
    hints={
        **KIND.failures.hints,
        AccessDeniedError: "check that you can write to the file and its directory, and that you belong to the file's "
        "group; the file was not changed",
        ConflictError: "run `fw migrate --undo`, which leaves this file unchanged, then check the file and try again",
        StorageFullError: "free some disk space and try again; the file was not changed",
    }
)
_KIND: Final = KIND._replace(failures=_FAILURES)


def draft(path: str, migration: str, number: int, direction: Literal["new", "old"]) -> FileDraft:
    """The draft of a migration's ``number``-th file; the two directions have different names."""
    return FileDraft(
        path, os.path.join(os.path.dirname(path), f".factorywager-{migration}-{number}.{direction}"), _KIND
    )


def read(path: str) -> bytes | None:
    """The file's bytes; ``None`` if there is no such file."""
    return exchange.read_if_there(path, KIND)


def examine(path: str) -> os.stat_result:
    """The status of a file that can be changed.

    Raises:
        NotFoundError: it is gone.
        ConflictError: it has several names, and under the others it would stay as it is.
    """
    found = status_of(path, KIND.failures)
    if found.st_nlink > 1:
        raise ConflictError(
            f"{path} has {found.st_nlink} hard links, and the other links would keep the secrets",
            hint="remove the other links first, or keep the values in the file (treatment=keep)",
        )
    return found


def rehearse(draft: FileDraft, data: bytes) -> None:
    """Raise the errors that changing the file would raise, and change nothing.

    Raises:
        NotFoundError, ConflictError: see `examine`.
        AccessDeniedError, StorageFullError: see `FileDraft.write`.
    """
    examine(draft.path)
    draft.rehearse(data)
