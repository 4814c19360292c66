"""`Chain`: the first available store of several, of which `auto` is one; `first`: the search behind every chain."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import TypeVar

from ..errors import FallbackWarning, StoreError, UnavailableError, warn
from ..flow import Flow, Lock, forks
from ..model.named_tuple import NamedTuple
from .store import Store, Terms

P = TypeVar("P")
T = TypeVar("T")


class TriedStore(NamedTuple):
    """A place of a chain that did not serve.

    Attributes:
        place: its name.
        failure: why not; ``None`` if it answered that it has no such thing.
    """

    place: str
    failure: StoreError | None


def first(
    places: Iterable[tuple[str, P]],
    ask: Callable[[P], Flow[T | None]],
    passes_over: Callable[[StoreError], bool],
    tried: list[TriedStore],
) -> Flow[tuple[str, T] | None]:
    """Ask places in turn, until one has an answer; ``None`` if none has.

    Args:
        places: each with its name.
        passes_over: whether a place's failure does not end the search; otherwise it is raised.
        tried: the places without an answer are added here.
    """
    for name, place in places:
        try:
            answer = yield from ask(place)
        except StoreError as error:
            if not passes_over(error):
                raise
            tried.append(TriedStore(name, error))
            continue
        if answer is not None:
            return name, answer
        tried.append(TriedStore(name, None))
    return None


class Chain:
    """The first of several stores that is there.

    Only a store that is *not there* (`UnavailableError.absent`) is passed over.  One that is locked, busy, slow or
    broken, or refuses this user, is an error: its entries would seem to be missing, and new ones would be written to
    the next store.

    One caller decides, thread or task; all others wait for that.  If it fails or is canceled, the next one decides.

    Args:
        name: what the choice is called until a store is chosen: ``auto``.
        stores: each with its name, and a function that opens it; nothing is opened before it is its turn.
        on_fallback: called with the store and the places before it, if the first place did not serve; returns why,
            as part of a sentence.

    Attributes:
        reason: why the chosen store serves; empty before the first operation.
        chosen: as in `Choice`.

    .. versionadded:: 1.4
    """

    def __init__(
        self,
        name: str,
        stores: Sequence[tuple[str, Callable[[], Store]]],
        on_fallback: Callable[[Store, Sequence[TriedStore]], str] | None = None,
    ) -> None:
        self.reason = ""
        self.tried: list[TriedStore] = []
        self._name = name
        self._stores = stores
        self._on_fallback = on_fallback
        self.chosen: Store | None = None
        self.after_fork()
        forks.reset_in_child(self)

    def after_fork(self) -> None:
        """A thread of the parent may hold the lock."""
        self._deciding = Lock("the store selection")

    @property
    def name(self) -> str:
        return self._name if self.chosen is None else self.chosen.name

    def choose(self, terms: Terms) -> Flow[Store]:
        if self.chosen is None:
            deciding = self._deciding
            yield deciding.acquire(terms.deadline)
            try:
                if self.chosen is None:
                    self.chosen = yield from self._decide(terms)
            finally:
                deciding.release()
        return self.chosen

    def close(self) -> None:
        if self.chosen is not None:
            self.chosen.close()

    def _decide(self, terms: Terms) -> Flow[Store]:
        tried: list[TriedStore] = []
        found = yield from first(self._stores, lambda make: _reached(make, terms), _is_absent, tried)
        self.tried = tried
        if found is None:
            reasons = "; ".join(each.failure.message for each in tried if each.failure is not None)
            raise UnavailableError(reasons or "no store is available", store=self._name)
        _, (store, self.reason) = found
        if tried and self._on_fallback is not None:
            self.reason = self._on_fallback(store, tried)
        return store


def _is_absent(error: StoreError) -> bool:
    return isinstance(error, UnavailableError) and error.absent


def _reached(make: Callable[[], Store], terms: Terms) -> Flow[tuple[Store, str]]:
    store = make()
    try:
        reach: Callable[[Terms], Flow[str]] | None = getattr(store, "reach", None)  # `abilities.Reachable`
        answer = f"using the {store.name} store" if reach is None else (yield from reach(terms))
    except BaseException:
        store.close()
        raise
    return store, answer


def auto(open_native: Callable[[], Store], open_vault: Callable[[], Store]) -> Chain:
    """The operating system's store if it is there, else the vault, with one warning."""
    return Chain("auto", [("native", open_native), ("vault", open_vault)], _warn)


def _warn(store: Store, tried: Sequence[TriedStore]) -> str:
    """Warn that the vault is used; returns the reason."""
    from .surroundings import here

    reason = "; ".join(each.failure.message for each in tried if each.failure is not None)
    home = getattr(store, "home", None)  # a registry may open a different class
    where = f" in {home}" if home else ""
    text = (
        f"no system keyring is available ({reason}); using the encrypted vault{where}. "
        "Set FACTORYWAGER_STORE=vault to hide this warning."
    )
    if (place := next(iter(here()), None)) is not None:
        reason += f" (running {place.where})"
        if place.advice:
            text += f" When running {place.where}, {place.advice}."
    warn(text, FallbackWarning)
    return reason
