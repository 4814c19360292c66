"""The blocking classes: ``from factorywager.blocking import secrets``.  Never imports asyncio."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from typing import TYPE_CHECKING, TypeVar

from .api.arguments import MISSING, read_ref
from .api.body import SecretsBody
from .api.configuration import ConfigBody, ManagerBody
from .api.rotation import RotationBody
from .api.sync import SyncBody
from .errors import StoreError
from .flow.blocking import run
from .flow.verb import Blocking
from .model import Ref

if TYPE_CHECKING:
    import builtins
    import os
    from collections.abc import Sequence
    from typing import Unpack

    from .api.forms import OfEntry, OfMaker, OfNames, OfValue, OfValues, OfVersion, Text
    from .api.project import More, Where
    from .model import Change, Version
    from .model.several import Several
    from .stores.abilities import Watch

T = TypeVar("T")

__all__ = ["HybridConfig", "Rotation", "Secrets", "SecretsManager", "Sync", "load", "resolve", "resolve_all", "secrets"]


class Secrets(Blocking, SecretsBody):
    __doc__ = SecretsBody.__doc__

    if TYPE_CHECKING:  # the documented call forms and no others; see `api.forms`
        get: OfEntry[str | None]  # type: ignore[assignment]
        set: OfValue[None]  # type: ignore[assignment]
        delete: OfEntry[bool]  # type: ignore[assignment]
        safe_get: OfEntry[str | None]  # type: ignore[assignment]
        exists: OfEntry[bool]  # type: ignore[assignment]
        get_or_create: OfMaker[str, Text]  # type: ignore[assignment]
        get_many: OfNames[Several[str]]  # type: ignore[assignment]
        set_many: OfValues[None]  # type: ignore[assignment]
        versions: OfEntry[builtins.list[Version]]  # type: ignore[assignment]
        get_version: OfVersion[str | None]  # type: ignore[assignment]
        restore: OfVersion[None]  # type: ignore[assignment]

    def lease(
        self, service: str | Mapping[str, object] = MISSING, name: str = MISSING
    ) -> AbstractContextManager[memoryview]:
        """The value's bytes, read-only, in locked memory that is wiped at the end of the ``with`` block.

        Raises (in the ``with`` statement):
            NotFoundError: there is no such entry.
        """
        return self._leased(read_ref("get", service, name, self._service))

    @contextmanager
    def _leased(self, ref: Ref) -> Iterator[memoryview]:
        with self._drive(self._operations.require(ref)).lease() as view:
            yield view

    def watch(self, service: str | None = None) -> Changes:
        """Changes to the store as they happen, from this call on, until the iterator or this object is closed.

        The iterator blocks between changes.  Any thread may close it.
        """
        return Changes(self._drive(self._operations.watch(self._own_or_all(service))), self._watches)

    def close(self) -> None:
        """Close the store's connections and wipe its keys; the next call opens them again."""
        self._close()

    def __enter__(self) -> Secrets:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class Changes:
    """An iterator of `Change`s.  Its subscription ends with ``close``, with a ``with`` block, or when it is dropped.

    The iteration ends when any thread closes it, or the `Secrets` that made it.

    Raises (in the iteration):
        StoreError: the store went away, or changes came faster than they were taken.
    """

    def __init__(self, watch: Watch, running: dict[int, Watch]) -> None:
        self._watch = watch
        self._running = running
        running[id(watch)] = watch

    def __iter__(self) -> Iterator[Change]:
        return self

    def __next__(self) -> Change:
        if id(self._watch) not in self._running:
            raise StopIteration
        try:
            return run(self._watch.next())
        except StoreError:
            if id(self._watch) in self._running:
                raise
            raise StopIteration from None

    def __enter__(self) -> Changes:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def __del__(self) -> None:
        try:
            self.close()
        except (AttributeError, TypeError):  # never begun; or the interpreter ends, and has cleared the modules
            return

    def close(self) -> None:
        """End the subscription, and with it the iteration."""
        if self._running.pop(id(self._watch), None) is not None:
            self._watch.close()


class SecretsManager(Blocking, ManagerBody):
    __doc__ = ManagerBody.__doc__
    _make_secrets = Secrets


class Rotation(Blocking, RotationBody):
    __doc__ = RotationBody.__doc__
    _make_secrets = Secrets


class Sync(Blocking, SyncBody):
    __doc__ = SyncBody.__doc__
    _make_secrets = Secrets


class HybridConfig(Blocking, ConfigBody):
    __doc__ = ConfigBody.__doc__
    _make_secrets = Secrets

    def close(self) -> None:
        """Close the `Secrets` that this object uses; see `Secrets.close`.

        .. versionadded:: 1.4
        """
        self._secrets._close()

    def __enter__(self) -> HybridConfig:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


def resolve(name: str, **where: Unpack[Where]) -> str:
    """The value of one declared variable, from the first source of its chain that has it.

    Args:
        name: the variable.
        where: which project, and how; see `Where`.

    Raises:
        NotFoundError: there is no project, or the value is missing; the message lists every place that was tried.
        CorruptError: the value does not fit its declaration.
        ArgumentValueError: the name is not declared, or the project's files have a mistake.
        AccessDeniedError: the declaration gives the value to no program.
        StoreError: a source failed.

    .. versionadded:: 1.4
    """
    from .api import project

    return run(project.resolve(name, where))


def resolve_all(names: Sequence[str] | None = None, **where: Unpack[Where]) -> dict[str, str]:
    """The values of several declared variables, without optional ones that are missing.

    Args:
        names: the variables; by default all that `factorywager run` would give a command.
        where: which project, and how; see `Where`.

    Raises:
        NotFoundError, CorruptError, ArgumentValueError, AccessDeniedError, StoreError: as `resolve`; one error for all.

    .. versionadded:: 1.4
    """
    from .api import project

    return run(project.resolve_all(names, where))


def load(directory: str | os.PathLike[str] | None = None, *, override: bool = False, **where: Unpack[More]) -> bool:
    """Set the variables that the project declares in ``os.environ``: a drop-in for ``load_dotenv()``.

    In an imported project, it also sets the settings that stayed in the dotenv files.

    Args:
        directory: where the search for the project begins; by default in the current directory, and then beside the
            program's own files, as `load_dotenv()` does.
        override: replace variables that are set already.
        where: how; see `Where`.

    Returns:
        Whether any variable was set; ``False`` without a project, as ``load_dotenv()`` without a file.

    Raises:
        NotFoundError, CorruptError, ArgumentValueError, StoreError: as `resolve_all`; nothing was set then.

    .. versionadded:: 1.4
    """
    import os

    from .api import project

    return run(project.load(override, os.environ, {"directory": directory, **where}))


secrets: Secrets


def __getattr__(name: str) -> object:
    """Make ``secrets`` at its first use: a wrong ``FACTORYWAGER_STORE`` does not affect programs without it."""
    if name != "secrets":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return globals().setdefault(name, Secrets())
