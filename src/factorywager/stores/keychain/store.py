"""`KeychainStore`: entries in the macOS Keychain, exactly as Bun writes them (semantics §2)."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from factorywager.errors import AccessDeniedError, DeadlineError, HistoryWarning, warn
from factorywager.flow import Abandonable, Flow
from factorywager.flow.request import wait_for_dialog
from factorywager.model import Info, Ref, Secret
from factorywager.stores.store import Option, Options, Terms

from . import frameworks
from .items import KeychainItems, find_default_keychain
from .translate import NOT_THE_OWNER, STORE, format_delete_command
lazy from .examine import examine

if TYPE_CHECKING:
    from factorywager.stores.abilities import Diagnosis

    from .frameworks import Frameworks


_TIMEOUT_HINT = "check the screen for a Keychain dialog, answer it and try again, or increase the timeout (timeout=)"

# Let any program of the user read the entry without a prompt (see ``items.py``).
UNRESTRICTED: Final = Option("unrestricted", False, bool)

Infos = list[Info]  # inside the class, `list` is a method


class KeychainStore:
    """The macOS Keychain, through Security and Core Foundation.

    Args:
        core_foundation, security: libraries to use instead of macOS's, for tests.  They are arguments, not settings: a
            caller that can pass arguments already runs code in this process, but a variable or a file could be set by
            someone who cannot, and who would then receive every secret.
    """

    name = STORE
    options = (UNRESTRICTED,)
    lasting = True

    def __init__(self, core_foundation: str = frameworks.CORE_FOUNDATION, security: str = frameworks.SECURITY) -> None:
        self._paths = (core_foundation, security)

    def __repr__(self) -> str:
        return "<KeychainStore>"

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        return self._run_with_items(lambda items: items.get(ref), terms)

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        """Update the value of the entry that is there, or add one.  Deleting it first would lose the permissions that
        the user has granted, so `UNRESTRICTED` only affects an entry's first write."""

        def action(items: KeychainItems) -> None:
            while not (items.update(ref, value) or items.add(ref, value, UNRESTRICTED.of(options))):
                # another program added the entry between the two
                if terms.deadline.passed:
                    raise terms.deadline.error("other processes kept changing the secret, so it could not be written")

        return self._run_with_items(action, terms)

    def create(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[bool]:
        return self._run_with_items(
            lambda items: not items.exists(ref) and items.add(ref, value, UNRESTRICTED.of(options)), terms
        )

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        """Delete the entry from every keychain: none may be found again."""
        try:
            deleted = yield from self._run_with_items(lambda items: items.delete(ref), terms)
        except AccessDeniedError as error:
            if error.native == NOT_THE_OWNER:
                error.hint = f"{error.hint}, or run `{format_delete_command(ref)}`"
            raise
        if len(deleted) > 1:
            where = " and ".join(deleted)
            warn(
                f"{ref} was stored in {len(deleted)} keychains and has been deleted from all of them: {where}",
                HistoryWarning,
            )
        return bool(deleted)

    def exists(self, ref: Ref, terms: Terms) -> Flow[bool]:
        return self._run_with_items(lambda items: items.exists(ref), terms)

    def reach(self, terms: Terms) -> Flow[str]:
        """Find the default keychain, and nothing else; raises `UnavailableError` if there is none."""
        yield from self._run_with_frameworks(find_default_keychain, terms)
        return "found a default keychain"

    def examine(self, terms: Terms) -> Flow[list[Diagnosis]]:
        return examine(lambda check: self._run_with_frameworks(check, terms))

    def close(self) -> None:
        """Does nothing: Security's connection belongs to the process."""

    def list(self, service: str | None, terms: Terms) -> Flow[Infos]:
        return self._run_with_items(lambda items: items.list(service), terms)

    # --- internals ----------------------------------------------------------------------------

    def _run_with_items[T](self, action: Callable[[KeychainItems], T], terms: Terms) -> Flow[T]:
        return self._run_with_frameworks(lambda loaded: action(KeychainItems(loaded)), terms)

    def _run_with_frameworks[T](self, action: Callable[[Frameworks], T], terms: Terms) -> Flow[T]:
        def call() -> T:
            loaded = frameworks.load(*self._paths)
            loaded.check_process()
            with loaded.interaction.admit(terms._replace(deadline=deadline)):
                return action(loaded)

        try:
            # macOS does not say whether a call is waiting for a person.
            with wait_for_dialog(*terms) as deadline:
                result: T = yield Abandonable(call, deadline)
        except DeadlineError as error:
            error.hint = _TIMEOUT_HINT
            raise
        return result
