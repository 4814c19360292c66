"""Write entries to the user's own `pass` store, which encrypts each with their GPG key."""

import os
import re
from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from factorywager.errors import NotFoundError, PlatformError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.home import user_home
from factorywager.stores.command.config import StoreCommands
from factorywager.stores.command.store import CommandStore
from factorywager.stores.store import PLAIN

if TYPE_CHECKING:
    from factorywager.stores.store import Terms

_COMMANDS: Final = StoreCommands(
    get=["pass", "show", "{entry}"],
    set=["pass", "insert", "--multiline", "--force", "{entry}"],
    delete=None,
    list=None,
    missing="is not in the password store",
    entry="{service}/{name}",
    line="{service}/{name}",
)
# what would be a folder, an option, a hidden file or a way out of the folder
_SPECIAL: Final = re.compile(r"[%\x00-\x1f\x7f]|(?:^|(?<=/))[-.]")


class PassExporter:
    """Adds entries to a `pass` store, without overwriting any.

    Args:
        environment: the variables that locate the store's folder.

    Raises:
        NotFoundError: the store is not initialized.
    """

    def __init__(self, environment: Mapping[str, str] = os.environ) -> None:
        self._root = environment.get("PASSWORD_STORE_DIR") or f"{user_home()}{os.sep}.password-store"
        if not os.path.exists(f"{self._root}{os.sep}.gpg-id"):
            raise NotFoundError("the pass store is not initialized", hint="run `pass init KEY` with your GPG key")
        self._store = CommandStore("pass", _COMMANDS)

    def add(self, ref: Ref, value: Secret, terms: Terms) -> Flow[str | None]:
        """Write one entry, unless it already exists.

        Returns:
            Why it was not written, as a clause; ``None`` if `pass` has it now.

        Raises:
            StoreError: `pass` cannot be run, or did not finish.
        """
        pass_ref = Ref(_escape(ref.service), _escape(ref.name).replace("/", "%2F"))
        path = f"{self._root}{os.sep}{pass_ref}.gpg"
        if _exists(path):
            try:
                return (
                    None
                    if (yield from self._store.get(pass_ref, terms)) == value
                    else "already exists in pass with a different value"
                )
            except PlatformError:
                return "already exists in pass, which needs a terminal to decrypt it for comparison"

        try:
            yield from self._store.set(pass_ref, value, terms, PLAIN)
        except PlatformError as error:
            return error.message
        return None if _exists(path) else "pass did not save the secret"


def _escape(text: str) -> str:
    return _SPECIAL.sub(lambda match: f"%{ord(match[0]):02X}", text)


def _exists(path: str) -> bool:
    return os.path.exists(path)
