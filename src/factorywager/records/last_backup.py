"""The time of a store's last backup on this computer."""

import os
from datetime import UTC, datetime, timedelta
from typing import Final

from factorywager.errors import UnavailableError
from factorywager.model.home import records_directory

from .deletions import RECORDS_DIRECTORY

_DAY: Final = timedelta(days=1)


def find_last_backup(store: str) -> datetime | None:
    """The time of a store's last backup on this computer; ``None`` if there is none, or if a wrong clock dated it."""
    try:
        made = datetime.fromtimestamp(os.stat(records_directory(RECORDS_DIRECTORY, store)).st_mtime, UTC)
    except OSError, UnavailableError:
        return None
    return None if made > datetime.now(UTC) + _DAY else made
