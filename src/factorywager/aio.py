"""The asyncio API: ``from factorywager import secrets``. Methods return awaitables."""

import builtins
from collections.abc import AsyncIterator, Awaitable, Coroutine, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from typing import TYPE_CHECKING, Any, Unpack
lazy import os

from .api.arguments import MISSING, read_ref
from .api.configuration import HybridConfigBase, SecretsManagerBase
from .api.rotation import RotationBase
from .api.secrets_base import SecretsBase
from .api.sync import SyncBase
from .errors import StoreError
from .flow.verb import Asynchronous
from .model import Ref
lazy from .api import project
lazy from .api.migration import migrate_variables
lazy from .api.project_options import ProjectLookupOptions, ResolveOptions
lazy from .api.signatures import (
    EntrySignature,
    GetManySignature,
    GetOrCreateSignature,
    SetManySignature,
    SetSignature,
    Text,
    VersionSignature,
)
lazy from .flow.asynchronous import run
lazy from .model import Change, Version
lazy from .model.partial_values import PartialValues

__all__ = [
    "AsyncSecrets",
    "FactoryWagerConfig",
    "FactoryWagerSecretsManager",
    "HybridConfig",
    "Rotation",
    "SecretsManager",
    "Sync",
    "load",
    "migrate_from_env_file",
    "resolve",
    "resolve_all",
    "secrets",
]


class AsyncSecrets(Asynchronous, SecretsBase):
    __doc__ = SecretsBase.__doc__

    # For type checkers and editors: the documented call forms and no others. `SecretsBase` has the methods.
    get: EntrySignature[Coroutine[Any, Any, str | None]]  # type: ignore[assignment]
    """Return a secret's value, or ``None`` if it does not exist. There is no argument for a default value.

    Call it as ``get(service, name)``, or as ``get(name)`` if this object has a service.
    """
    set: SetSignature[Coroutine[Any, Any, None]]  # type: ignore[assignment]
    """Store a secret, replacing its current value. An empty value deletes the secret.

    Call it as ``set(service, name, value)``, or as ``set(name, value)`` if this object has a service.
    """
    delete: EntrySignature[Coroutine[Any, Any, bool]]  # type: ignore[assignment]
    """Delete a secret, and return whether it existed.

    Call it as ``delete(service, name)``, or as ``delete(name)`` if this object has a service.
    """
    safe_get: EntrySignature[Coroutine[Any, Any, str | None]]  # type: ignore[assignment]
    """Like `get`, but if the store fails, issue an `UnreadableWarning` and return ``None``."""
    exists: EntrySignature[Coroutine[Any, Any, bool]]  # type: ignore[assignment]
    """Return whether a secret exists. Call it like `get`."""
    get_or_create: GetOrCreateSignature[Coroutine[Any, Any, str], Text | Awaitable[Text]]  # type: ignore[assignment]
    """Return a secret's value. If it does not exist, first store the result of ``make()``."""
    get_many: GetManySignature[Coroutine[Any, Any, PartialValues[str]]]  # type: ignore[assignment]
    """Return a dict with the values of the named secrets, or of a whole service. Missing secrets are omitted."""
    set_many: SetManySignature[Coroutine[Any, Any, None]]  # type: ignore[assignment]
    """Store a dict of names and values in one service. An empty value deletes that secret."""
    versions: EntrySignature[Coroutine[Any, Any, builtins.list[Version]]]  # type: ignore[assignment]
    """Return a secret's versions, oldest first, without their values. Call it like `get`."""
    get_version: VersionSignature[Coroutine[Any, Any, str | None]]  # type: ignore[assignment]
    """Return the value of the version with this ``number``, or ``None`` if it is not available."""
    restore: VersionSignature[Coroutine[Any, Any, None]]  # type: ignore[assignment]
    """Restore the version with this ``number``, by storing its value as a new version."""

    def lease(
        self, service: str | Mapping[str, object] = MISSING, name: str = MISSING
    ) -> AbstractAsyncContextManager[memoryview]:
        """Borrow a secret's bytes as a read-only view of locked memory, wiped when the ``async with`` block ends.

        Raises (on entering the block):
            NotFoundError: the secret does not exist.
        """
        return self._leased(read_ref("get", service, name, self._service))

    @asynccontextmanager
    async def _leased(self, ref: Ref) -> AsyncIterator[memoryview]:
        with (await self._drive(self._operations.require(ref))).lease() as view:
            yield view

    def watch(self, service: str | None = None) -> AsyncIterator[Change]:
        """Return an async iterator of `Change` events. It ends when it or this object is closed.

        Watching starts when you begin iterating.
        """
        return self._changes(self._service_or_all(service))

    async def _changes(self, service: str | None) -> AsyncIterator[Change]:
        watch = await self._drive(self._operations.watch(service))
        self._watches[id(watch)] = watch
        try:
            while True:
                yield await self._drive(watch.next())
        except StoreError:
            if id(watch) in self._watches:  # else this object was closed
                raise
        finally:
            if self._watches.pop(id(watch), None) is not None:
                watch.close()

    @staticmethod
    async def _wrap_cached_value[T](service: str, names: tuple[str, ...], value: T) -> T:
        return value

    async def aclose(self) -> None:
        """Close the store's connections and wipe its keys from memory. The next call reconnects."""
        self._close()

    async def __aenter__(self) -> AsyncSecrets:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.aclose()


class SecretsManager(Asynchronous, SecretsManagerBase):
    __doc__ = SecretsManagerBase.__doc__
    _make_secrets = AsyncSecrets


class Rotation(Asynchronous, RotationBase):
    __doc__ = RotationBase.__doc__
    _make_secrets = AsyncSecrets


class Sync(Asynchronous, SyncBase):
    __doc__ = SyncBase.__doc__
    _make_secrets = AsyncSecrets


class HybridConfig(Asynchronous, HybridConfigBase):
    __doc__ = HybridConfigBase.__doc__
    _make_secrets = AsyncSecrets

    async def aclose(self) -> None:
        """Close the `AsyncSecrets` that this object uses; see `AsyncSecrets.aclose`."""
        self._secrets._close()

    async def __aenter__(self) -> HybridConfig:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.aclose()


async def resolve(name: str, **where: Unpack[ProjectLookupOptions]) -> str:
    """Return the value of a variable, as a program under `fw run` would have it.

    A name that the project does not know comes from the environment, as do all names without a project.

    Args:
        name: the variable's name, such as ``DATABASE_URL``.
        where: ``directory`` (where to start looking for the manifest), ``profile`` (a list or comma-separated string;
            default ``FACTORYWAGER_PROFILE``, or that of `fw run`), ``secrets`` (the `Secrets` object whose store to
            use), ``timeout`` (seconds for the whole call; default 30) and ``mint`` (generate and store missing values,
            where the manifest says how).

    Raises:
        NotFoundError: the value is missing, or there is no project and the variable is not set.
        CorruptError: the value does not match its declaration.
        ArgumentValueError: the variable is neither in the project nor set, or the manifest is invalid.
        AccessDeniedError: the manifest does not let applications read this value.
        StoreError: a source failed.
    """
    return await run(project.resolve(name, where))


async def resolve_all(names: Sequence[str] | None = None, **where: Unpack[ProjectLookupOptions]) -> dict[str, str]:
    """Return the values of several variables, by name. Optional variables without a value are omitted.

    Args:
        names: the variables to read. Defaults to all that `fw run` would pass to a command.
        where: the same keyword arguments as for `resolve`.

    Raises:
        NotFoundError, CorruptError, ArgumentValueError, AccessDeniedError, StoreError: see `resolve`. One error
            covers all the variables.
    """
    return await run(project.resolve_all(names, where))


async def load(
    directory: str | os.PathLike[str] | None = None, *, override: bool = False, **where: Unpack[ResolveOptions]
) -> bool:
    """Load the project's variables into ``os.environ``. After `fw import`, it replaces ``load_dotenv()``.

    Args:
        directory: where to start looking for the manifest. Defaults to the current directory, then the directories of
            your application's source files, like ``load_dotenv()``.
        override: replace variables that are already set.
        where: the other keyword arguments of `resolve`.

    Returns:
        Whether any variable was set. Without a manifest, it loads only ``.env``, if there is one.

    Raises:
        NotFoundError, CorruptError, ArgumentValueError, StoreError: see `resolve_all`. No variable is set on failure.
        PlatformError: a secret is declared as a file, which only Linux supports without `fw run`.
    """
    return await run(project.load(override, os.environ, {"directory": directory, **where}))


async def migrate_from_env_file(secrets: AsyncSecrets | None = None) -> dict[str, str]:
    """Store the Bun.secrets guide's seven variables, such as ``TIER_API_TOKEN``, under their standard names.

    Like the guide's function, it reads the environment and replaces stored values. Python does not load ``.env`` by
    itself, so load that first. A variable that is empty, or is an ``fw://`` or ``op://`` reference, is skipped.

    Args:
        secrets: the `AsyncSecrets` object to use. Its service defaults to ``com.factorywager.cli``. Without one, the
            default store is used, and keeps the previous version of each secret as `fw` does.

    Returns:
        The name of the secret for each variable that was stored, such as ``{"DATABASE_HOST": "db-host"}``.
    """
    return await run(migrate_variables(secrets, AsyncSecrets))


# The names that the Bun.secrets guide gives these classes.
FactoryWagerSecretsManager = SecretsManager
FactoryWagerConfig = HybridConfig

secrets: AsyncSecrets
"""A ready-made `AsyncSecrets` object on the default store: ``await secrets.get(service, name)``."""

if not TYPE_CHECKING:  # or a type checker would accept any name

    def __getattr__(name: str) -> object:
        """Make ``secrets`` at its first use: a wrong ``FACTORYWAGER_STORE`` does not affect programs without it."""
        if name != "secrets":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return globals().setdefault(name, AsyncSecrets())
