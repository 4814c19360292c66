"""What `fw integrate` needs from the module of a start hook."""

from importlib import import_module
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol, cast

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.addons.integrations.setup.states import IntegrationState
    from factorywager.cli.session import Session

RUNTIMES: Final = ("node", "python")


class HookChange(NamedTuple):
    """What was done, or would be in a dry run.

    Attributes:
        files: the path of each changed file, with one line that starts with ``+`` or ``-``.
        notes: sentences for the user.
    """

    files: Sequence[tuple[str, str]]
    notes: Sequence[str]


class StartHook(Protocol):
    """``places`` are the arguments after the runtime's name. With `Session.dry_run`, nothing is written."""

    def install_hook(self, session: Session, places: Sequence[str]) -> HookChange: ...

    def update_hooks(self) -> None:
        """Rewrite the hooks that another version has installed. Each still calls the same `fw`."""

    def remove_hook(self, session: Session, places: Sequence[str]) -> HookChange: ...

    def list_states(self, session: Session) -> list[IntegrationState]: ...


def load_hook(runtime: str) -> StartHook:
    return cast("StartHook", import_module(f".{runtime}", __package__))
