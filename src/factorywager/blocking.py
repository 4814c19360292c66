"""The blocking API: ``from factorywager.blocking import secrets``. It never imports asyncio."""

import builtins
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from typing import TYPE_CHECKING, Unpack
lazy import os

from .api.arguments import MISSING, read_ref
from .api.configuration import HybridConfigBase, SecretsManagerBase
from .api.rotation import RotationBase
from .api.secrets_base import SecretsBase
from .api.sync import SyncBase
from .errors import StoreError
from .flow.blocking import run
from .flow.verb import Blocking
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
lazy from .model import Change, Version
lazy from .model.partial_values import PartialValues
lazy from .stores.abilities import Watch

__all__ = [
    "FactoryWagerConfig",
    "FactoryWagerSecretsManager",
    "HybridConfig",
    "Rotation",
    "Secrets",
    "SecretsManager",
    "Sync",
    "load",
    "migrate_from_env_file",
    "resolve",
    "resolve_all",
    "secrets",
]


class Secrets(Blocking, SecretsBase):
    __doc__ = SecretsBase.__doc__

    # For type checkers and editors: the documented call forms and no others. `SecretsBase` has the methods.
    get: EntrySignature[str | None]  # type: ignore[assignment]
    """Return a secret's value, or ``None`` if it does not exist. There is no argument for a default value.

    Call it as ``get(service, name)``, or as ``get(name)`` if this object has a service.
    """
    set: SetSignature[None]  # type: ignore[assignment]
    """Store a secret, replacing its current value. An empty value deletes the secret.

    Call it as ``set(service, name, value)``, or as ``set(name, value)`` if this object has a service.
    """
    delete: EntrySignature[bool]  # type: ignore[assignment]
    """Delete a secret, and return whether it existed.

    Call it as ``delete(service, name)``, or as ``delete(name)`` if this object has a service.
    """
    safe_get: EntrySignature[str | None]  # type: ignore[assignment]
    """Like `get`, but if the store fails, issue an `UnreadableWarning` and return ``None``."""
    exists: EntrySignature[bool]  # type: ignore[assignment]
    """Return whether a secret exists. Call it like `get`."""
    get_or_create: GetOrCreateSignature[str, Text]  # type: ignore[assignment]
    """Return a secret's value. If it does not exist, first store the result of ``make()``."""
    get_many: GetManySignature[PartialValues[str]]  # type: ignore[assignment]
    """Return a dict with the values of the named secrets, or of a whole service. Missing secrets are omitted."""
    set_many: SetManySignature[None]  # type: ignore[assignment]
    """Store a dict of names and values in one service. An empty value deletes that secret."""
    versions: EntrySignature[builtins.list[Version]]  # type: ignore[assignment]
    """Return a secret's versions, oldest first, without their values. Call it like `get`."""
    get_version: VersionSignature[str | None]  # type: ignore[assignment]
    """Return the value of the version with this ``number``, or ``None`` if it is not available."""
    restore: VersionSignature[None]  # type: ignore[assignment]
    """Restore the version with this ``number``, by storing its value as a new version."""

    def lease(
        self, service: str | Mapping[str, object] = MISSING, name: str = MISSING
    ) -> AbstractContextManager[memoryview]:
        """Borrow a secret's bytes as a read-only view of locked memory, wiped when the ``with`` block ends.

        Raises (on entering the block):
            NotFoundError: the secret does not exist.
        """
        return self._leased(read_ref("get", service, name, self._service))

    @contextmanager
    def _leased(self, ref: Ref) -> Iterator[memoryview]:
        with self._drive(self._operations.require(ref)).lease() as view:
            yield view

    def watch(self, service: str | None = None) -> Changes:
        """Return an iterator of the `Change` events from now on. It ends when it or this object is closed.

        The iterator blocks until the next change. Any thread may close it.
        """
        return Changes(self._drive(self._operations.watch(self._service_or_all(service))), self._watches)

    def close(self) -> None:
        """Close the store's connections and wipe its keys from memory. The next call reconnects."""
        self._close()

    def __enter__(self) -> Secrets:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class Changes:
    """An iterator of `Change` events.

    Watching stops when you call ``close`` (from any thread), leave its ``with`` block, drop the iterator, or close the
    `Secrets` object that created it.

    Raises (while iterating):
        StoreError: the store became unavailable, or changes arrived faster than they were consumed.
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
        except AttributeError, TypeError:  # never begun; or the interpreter ends, and has cleared the modules
            return

    def close(self) -> None:
        """Stop watching and end the iteration."""
        if self._running.pop(id(self._watch), None) is not None:
            self._watch.close()


class SecretsManager(Blocking, SecretsManagerBase):
    __doc__ = SecretsManagerBase.__doc__
    _make_secrets = Secrets


class Rotation(Blocking, RotationBase):
    __doc__ = RotationBase.__doc__
    _make_secrets = Secrets


class Sync(Blocking, SyncBase):
    __doc__ = SyncBase.__doc__
    _make_secrets = Secrets


class HybridConfig(Blocking, HybridConfigBase):
    __doc__ = HybridConfigBase.__doc__
    _make_secrets = Secrets

    def close(self) -> None:
        """Close the `Secrets` that this object uses; see `Secrets.close`."""
        self._secrets._close()

    def __enter__(self) -> HybridConfig:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


def resolve(name: str, **where: Unpack[ProjectLookupOptions]) -> str:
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
    return run(project.resolve(name, where))


def resolve_all(names: Sequence[str] | None = None, **where: Unpack[ProjectLookupOptions]) -> dict[str, str]:
    """Return the values of several variables, by name. Optional variables without a value are omitted.

    Args:
        names: the variables to read. Defaults to all that `fw run` would pass to a command.
        where: the same keyword arguments as for `resolve`.

    Raises:
        NotFoundError, CorruptError, ArgumentValueError, AccessDeniedError, StoreError: see `resolve`. One error
            covers all the variables.
    """
    return run(project.resolve_all(names, where))


def load(
    directory: str | os.PathLike[str] | None = None, *, override: bool = False, **where: Unpack[ResolveOptions]
) -> bool:
    """Load the project's variables into ``os.environ``. After `fw import`, it replaces ``load_dotenv()``.

    It also loads the non-secret settings that remain in the .env files.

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
    return run(project.load(override, os.environ, {"directory": directory, **where}))


def migrate_from_env_file(secrets: Secrets | None = None) -> dict[str, str]:
    """Store the Bun.secrets guide's seven variables, such as ``TIER_API_TOKEN``, under their standard names.

    Like the guide's function, it reads the environment and replaces stored values. Python does not load ``.env`` by
    itself, so load that first. A variable that is empty, or is an ``fw://`` or ``op://`` reference, is skipped.

    Args:
        secrets: the `Secrets` object to use. Its service defaults to ``com.factorywager.cli``. Without one, the
            default store is used, and keeps the previous version of each secret as `fw` does.

    Returns:
        The name of the secret for each variable that was stored, such as ``{"DATABASE_HOST": "db-host"}``.
    """
    return run(migrate_variables(secrets, Secrets))


# The names that the Bun.secrets guide gives these classes.
FactoryWagerSecretsManager = SecretsManager
FactoryWagerConfig = HybridConfig

secrets: Secrets
"""A ready-made `Secrets` object on the default store: ``secrets.get(service, name)``."""

if not TYPE_CHECKING:  # or a type checker would accept any name

    def __getattr__(name: str) -> object:
        """Make ``secrets`` at its first use: a wrong ``FACTORYWAGER_STORE`` does not affect programs without it."""
        if name != "secrets":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return globals().setdefault(name, Secrets())
