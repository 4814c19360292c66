"""`Conversation`: the context of one operation on the keyring daemon. `run_conversation` retries it by `RETRIES`."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import nullcontext
from typing import TYPE_CHECKING, Final, TypeVar

from ...errors import PlatformError, StoreError, UnavailableError
from ...flow import Deadline, Flow, Pause
from ...transports.bus.requests import WORLD
from ...transports.bus.wire.message import MethodCall
from ...transports.bus.wire.received import Received
from ..store import Terms
from .link import SessionLink, SessionLinks
from .prompts import DaemonPrompts
from .states import RETRIES, Failure
from .translate import STORE, StaleSessionError, VanishedError

if TYPE_CHECKING:
    from asyncio import AbstractEventLoop

T = TypeVar("T")

_ANYWHERE: Final = nullcontext()  # tasks of one loop may take turns; each has its own calls


class Conversation:
    """The connection, the prompt handler and the `Terms` of one operation.

    Attributes:
        link: the open session with the daemon.
        deadline: a shortcut for ``terms.deadline``.
    """

    __slots__ = ("deadline", "link", "prompts", "terms")

    def __init__(self, link: SessionLink, prompts: DaemonPrompts, terms: Terms) -> None:
        self.link = link
        self.prompts = prompts
        self.terms = terms
        self.deadline: Deadline = terms.deadline

    def ask(self, call: MethodCall) -> Flow[Received]:
        """One call and its result; errors as `checked` raises them."""
        return self.link.ask(call, self.deadline)

    def ask_all(
        self, calls: Sequence[MethodCall], arrived: list[Received | None] | None = None
    ) -> Flow[list[Received]]:
        """Many calls, sent together, and their replies unchecked: one that fails need not fail the others.

        Args:
            arrived: see `Call`.
        """
        return self.link.ask_all(calls, self.deadline, arrived)

    def unlock(self, objects: Sequence[str]) -> Flow[None]:
        """Unlock collections or items, if there are any; see `DaemonPrompts.unlock`."""
        if objects:
            yield from self.prompts.unlock(self.link, objects, self.terms)

    def save(self, changed: Iterable[str]) -> Flow[None]:
        """Have the changes of these collections or items written to the disk, if the daemon must be told to."""
        if self.link.daemon.writes_late:
            from .kwallet import save

            yield from save(self.link, changed, self.deadline)

    def run_prompt(self, prompt: str, *, silent: bool = False) -> Flow[Received]:
        """Show one prompt and return the signal of its completion; see `DaemonPrompts.run`."""
        return self.prompts.run(self.link, prompt, self.terms, silent=silent)


def converse(
    links: SessionLinks, prompts: DaemonPrompts, terms: Terms, act: Callable[[Conversation], Flow[T]]
) -> Flow[T]:
    """Run ``act`` on a usable connection, and retry it according to `RETRIES`."""
    world: AbstractEventLoop | None = yield WORLD
    with links.inside.once() if world is None else _ANYWHERE:
        renewals = 0
        vanishings = 0
        while True:
            link = links.find(world) or (yield from links.connect(world, terms.deadline))
            try:
                return (yield from act(Conversation(link, prompts, terms)))
            except VanishedError:
                retry = RETRIES["object vanished"]
                vanishings += 1
                if terms.deadline.passed:
                    raise terms.deadline.error(
                        "other processes kept changing the secret, so the operation did not finish"
                    ) from None
                if vanishings > retry.at_once:
                    yield Pause(retry.pause)
            except (StaleSessionError, StoreError) as error:
                retry = RETRIES[_failure(link, error)]
                if retry.event is not None:
                    links.drop(link, retry.event)
                if retry.again is None or renewals >= retry.again:
                    if isinstance(error, StoreError):
                        raise
                    raise PlatformError(
                        "lost the connection to the keyring twice in a row",
                        hint="try again, or run `fw doctor` to check the keyring",
                        store=STORE,
                        native=str(error),
                    ) from None
                renewals += 1


def distrust(links: SessionLinks, link: SessionLink) -> None:
    """Drop the connection if a message was cut off. For operations that return their failures instead of raising."""
    if link.bus.router.torn:
        links.drop(link, "message torn")


def _failure(link: SessionLink, error: StaleSessionError | StoreError) -> Failure:
    if isinstance(error, StaleSessionError):
        return "session lost"
    if isinstance(error, UnavailableError) and link.bus.closed:
        return "connection ended"
    return "message torn" if link.bus.router.torn else "other"
