"""The shared implementations of `SecretsManager` and `HybridConfig`."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from ..errors import ArgumentTypeError, NotFoundError, StoreError
from ..flow import Flow
from ..flow.verb import verb
from ..model import Ref, Secret, standard_names
from .arguments import MISSING, read_name, read_names, read_set_args
from .secrets_base import SecretsBase, reveal_optional, reveal_value, warn_on_failure

if TYPE_CHECKING:
    from .hybrid import BulkRead


class ServiceBoundBase:
    """Base class for objects that work on one service in one store.

    Args:
        secrets: the `Secrets` or `AsyncSecrets` object to use. Defaults to one on the default store.
        service: defaults to the service of ``secrets``, or to ``com.factorywager.cli`` if it has none.

    .. versionchanged:: 1.4
        The service of ``secrets`` is now used. Because earlier versions ignored it, a secret that is missing there is
        read from ``com.factorywager.cli``, with a `FutureWarning`. If no service is given at all, a missing secret is
        also looked up in the current project's service.
    """

    _make_secrets: type[SecretsBase]

    def __init__(self, secrets: SecretsBase | None = None, *, service: str | None = None) -> None:
        if secrets is not None and not (isinstance(secrets, SecretsBase) or hasattr(secrets, "operations")):
            raise ArgumentTypeError("Expected 'secrets' to be a Secrets or AsyncSecrets object")
        self._secrets = self._make_secrets() if secrets is None else secrets
        bound = getattr(self._secrets, "_service", None)  # a mock or a wrapper has none, or not a string
        default = bound if isinstance(bound, str) and bound else standard_names.SERVICE
        self._service = read_name(service if service is not None else default)
        # Kept since 1.3; see `legacy`.
        self._has_legacy_fallback = service is None and self._service != standard_names.SERVICE
        self._has_project_fallback = service is None and not self._has_legacy_fallback  # see `in_project`

    def _ref(self, name: str) -> Ref:
        return Ref(self._service, read_name(name))


class SecretsManagerBase(ServiceBoundBase):
    """Store and retrieve the secrets of one service.

    Args:
        secrets: the `Secrets` or `AsyncSecrets` object to use. Defaults to one on the default store.
        service: defaults to the service of ``secrets``, or to ``com.factorywager.cli`` if it has none.
    """

    @verb
    def store_securely(self, name: str, value: str | Secret) -> Flow[None]:
        """Store a secret in this manager's service. An empty value deletes the secret."""
        call = read_set_args(self._service, name, value, "enterprise", False)
        if self._has_legacy_fallback:
            from . import legacy

            return legacy.store(self._secrets.operations, call.ref, call.value)
        return self._secrets.operations.set(call.ref, call.value)

    @verb
    def retrieve_securely(self, name: str) -> Flow[str | None]:
        """Return a secret's value, or ``None`` if it does not exist."""
        return self._get(self._ref(name))

    @verb
    def safe_get(self, name: str) -> Flow[str | None]:
        """Like `retrieve_securely`, but if the store fails, issue an `UnreadableWarning` and return ``None``."""
        ref = self._ref(name)
        return warn_on_failure(ref, self._get(ref))

    def _get(self, ref: Ref) -> Flow[str | None]:
        operations = self._secrets.operations.texts
        value = yield from reveal_optional(operations, ref, operations.get(ref))
        if value is None and self._has_legacy_fallback:
            from . import legacy

            return (yield from legacy.get(operations, ref))
        if value is None and self._has_project_fallback:
            from . import in_project

            return (yield from in_project.get(operations, ref.name))
        return value


class HybridConfigBase(ServiceBoundBase):
    """Look up values in the store, and fall back to environment variables.

    Args:
        secrets, service: see `SecretsManager`.
        services: other services that a reference in an environment variable may point to (new in 1.4). A reference in
            the store may point to any service.
    """

    def __init__(
        self, secrets: SecretsBase | None = None, *, service: str | None = None, services: Iterable[str] = ()
    ) -> None:
        super().__init__(secrets, service=service)
        self._services = frozenset(read_names(services, "services") or ())

    @verb
    def get_api_token(self) -> Flow[str]:
        """Return the secret ``tier-api-token`` or the variable ``TIER_API_TOKEN``, or raise `NotFoundError`."""
        return self._resolve_with_fallbacks(standard_names.API_TOKEN, None)

    @verb
    def get_database_url(self) -> Flow[str]:
        """Build a ``postgresql://user:password@host:port/database`` URL, with each part percent-encoded.

        The parts are ``db-host``, ``db-port``, ``db-user``, ``db-password`` and ``db-database``, looked up with
        `resolve`. In an imported project, a part may also be a setting of its dotenv file, such as ``DATABASE_HOST``.

        Raises:
            NotFoundError: some parts are in neither the store nor the environment. The message lists them.
            CorruptError: the port is not a valid port number.
            StoreError: the store failed, and a fallback variable is not set.

        .. versionadded:: 1.4
        """
        from .database import find_url
        from .in_project import read_setting

        operations = self._secrets.operations.texts

        def find(service: str) -> Flow[str]:
            url = find_url(operations, service, self._services, partial(read_setting, self._secrets, service))
            return reveal_value(operations, Ref(service, "db-host"), url)

        return (
            self._fall_back_to_project("db-password", find(self._service), find)
            if self._has_project_fallback
            else find(self._service)
        )

    @verb
    def resolve(self, name: str, env: str | None = None, *, default: str = MISSING) -> Flow[str]:
        """Return a secret from the store, or else the value of the environment variable ``env``.

        ``env`` defaults to the name in upper case with underscores: ``STRIPE_KEY`` for ``stripe-key``. In the default
        service, seven names map to a different variable, such as ``DATABASE_HOST`` for ``db-host``. In other services,
        those variables are tried last, unless ``env`` or ``default`` is given.

        Args:
            default: returned if the value is in neither the store nor the environment (new in 1.4).

        Raises:
            NotFoundError: the value was not found, and there is no ``default``.
            StoreError: the store failed, and the variable is not set.
        """
        if default is not MISSING and not isinstance(default, str):
            raise ArgumentTypeError("Expected 'default' to be a string")
        if default is MISSING:
            return self._resolve_with_fallbacks(name, env)
        return _default_if_missing(lambda: default, self._resolve(name, env))

    @verb
    def resolve_many(self, names: Iterable[str]) -> Flow[dict[str, str]]:
        """Look up several names like `resolve`, and return their values by name.

        Raises:
            NotFoundError: some values are in neither the store nor the environment. The message lists them.
            StoreError: the store failed, and a fallback variable is not set.

        .. versionadded:: 1.4
        """
        wanted = read_names(names)
        if wanted is None:
            raise ArgumentTypeError("Expected 'names' to be a list or other iterable of strings")
        return self._resolve_each(wanted)

    def _resolve_each(self, names: Sequence[str]) -> Flow[dict[str, str]]:
        from .hybrid import collect_all, read_bulk

        bulk_read = yield from read_bulk(self._secrets.operations.texts, self._service, names)
        return (yield from collect_all({name: self._resolve(name, None, bulk_read) for name in names}))

    def _resolve(self, name: str, env: str | None, bulk_read: BulkRead | None = None) -> Flow[str]:
        """Resolve a value in this service and the environment and, without a service, also in the current project."""
        ref = self._ref(name)
        variable = standard_names.variable_for_name(self._service, name) if env is None else env
        found = self._find(ref, variable, read=bulk_read)
        if not self._has_project_fallback or isinstance(bulk_read, StoreError):  # do not wait for it again
            return found
        found = self._fall_back_to_project(name, found, lambda service: self._find(Ref(service, name), variable))
        if name not in standard_names.DATABASE_ENTRIES:
            return found
        return self._prefer_project_login(name, variable, self._fall_back_to_setting(ref, found, variable))

    def _resolve_with_fallbacks(self, name: str, env: str | None) -> Flow[str]:
        """Like `_resolve`, but in a given service, also look where version 1.3 would have found the value."""
        if self._has_project_fallback:
            return self._resolve(name, env)
        ref = self._ref(name)
        variables = standard_names.variables_for_name(self._service, name) if env is None else (env,)
        found = self._find(ref, *variables)
        return self._fall_back_to_legacy(ref, found) if self._has_legacy_fallback else found

    def _find(self, ref: Ref, *variables: str, read: BulkRead | None = None) -> Flow[str]:
        from .hybrid import find_in_store_or_env

        operations, named = self._secrets.operations.texts, [read_name(each) for each in variables]
        return reveal_value(operations, ref, find_in_store_or_env(operations, ref, named, self._services, read))

    def _fall_back_to_project(self, name: str, flow: Flow[str], find: Callable[[str], Flow[str]]) -> Flow[str]:
        from . import in_project

        project_service = yield from in_project.find_shadowing_service(self._secrets.operations, self._ref(name))
        if project_service is not None:
            return (yield from find(project_service))
        try:
            return (yield from flow)
        except NotFoundError as error:
            if error.service != self._service:  # a reference leads nowhere
                raise
            missing = error
        return (yield from in_project.find_in_services(missing, find))

    def _prefer_project_login(self, name: str, variable: str, flow: Flow[str]) -> Flow[str]:
        """Take a part of the database login from the project if the password comes from there, as the URL does."""
        from . import in_project

        service = yield from in_project.find_shadowing_service(self._secrets.operations, self._ref("db-password"))
        if service is not None:
            ref = Ref(service, name)
            with suppress(NotFoundError):
                return (yield from self._fall_back_to_setting(ref, self._find(ref, variable), variable))
        return (yield from flow)

    def _fall_back_to_setting(self, ref: Ref, flow: Flow[str], variable: str) -> Flow[str]:
        try:
            return (yield from flow)
        except NotFoundError as error:
            if (error.service, error.name) != ref:  # a reference leads nowhere
                raise
            missing = error
        from . import in_project

        setting = yield from in_project.read_setting(self._secrets, None, [variable])
        if setting is None:
            raise missing
        return self._secrets.operations.texts.text(ref, setting)

    def _fall_back_to_legacy(self, ref: Ref, flow: Flow[str]) -> Flow[str]:
        try:
            return (yield from flow)
        except NotFoundError as error:
            if (error.service, error.name) != ref:  # a reference leads nowhere
                raise
            missing = error
        from . import legacy

        found = yield from legacy.get(self._secrets.operations.texts, ref, follow_references=True)
        if found is None:
            raise missing
        return found


def _default_if_missing(default: Callable[[], str], flow: Flow[str]) -> Flow[str]:
    """The value, or else the default, which is not a local variable here: an error's frames would show it."""
    try:
        return (yield from flow)
    except NotFoundError:
        return default()
