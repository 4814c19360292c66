"""`Registry`: finds a store's provider by name, among the built-in ones, ``stores.toml`` and installed packages.

Installed packages are looked at only for a name that is not built in, and for a list of all names: reading their
metadata costs more than a whole `get`.
"""

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import ArgumentValueError, FactoryWagerError, UnavailableError, understood
from factorywager.model.home import default_vault_directory
from factorywager.model.ref import describe_store
from factorywager.model.settings import SOCKET, STORE, Settings, describe_origin
lazy from factorywager.model.suggestions import suggest_name

from .choice import FixedChoice, LazyChoice, StoreChoice, get_isolated_store
from .provider import (
    AUTO,
    BUILT_IN,
    BUILT_IN_NAMES,
    BuiltInProvider,
    Provider,
    find_store_address,
    is_system_keyring,
    is_user_store,
    open_system_keyring,
)
from .store import Store
lazy from .aws.fields import JsonFields
lazy from .aws.store import AwsStore
lazy from .command.provider import load_command_providers
lazy from .default_store import DefaultStore, list_used_stores
lazy from .fields import FieldsStore
lazy from .forwarded.store import ForwardedStore
lazy from .memory import MemoryStore
lazy from .openbao.any_version import AnyVersionStore
lazy from .openbao.location import KV_V1_SUFFIX
lazy from .openbao.unversioned import UnversionedStore
lazy from .plugins import Plugins
lazy from .split import SplitKeyring
lazy from .team.store import TeamStore
lazy from .vault.store import VaultStore

if TYPE_CHECKING:
    from .aws.parameters import ParameterStore
    from .azure.store import AzureStore
    from .conjur.store import ConjurStore
    from .doppler.store import DopplerStore
    from .google.store import GoogleStore
    from .infisical.store import InfisicalStore
    from .kubernetes.store import KubernetesStore
    from .onepassword.store import OnePasswordStore

    # `BUILT_IN` names them as strings, and programs such as PyInstaller bundle only what is imported.
    _BUNDLED_STORES: tuple[type[Store], ...] = (
        AzureStore,
        ConjurStore,
        DopplerStore,
        GoogleStore,
        InfisicalStore,
        KubernetesStore,
        MemoryStore,
        OnePasswordStore,
        ParameterStore,
    )

_REQUIRED_ATTRIBUTES: Final = ("scheme", "summary", "platforms", "open")


def open_vault(settings: Settings) -> Store:
    return VaultStore(settings=settings)


def open_openbao(settings: Settings) -> Store:
    place = find_store_address("openbao", settings)
    if place.endswith(KV_V1_SUFFIX):
        unversioned = UnversionedStore(place)
        return FieldsStore(unversioned, unversioned)
    store = AnyVersionStore(place)
    return FieldsStore(store, store)


def open_aws(settings: Settings) -> Store:
    store = AwsStore(find_store_address("aws", settings))
    return FieldsStore(store, JsonFields(store))


_shared_teams: dict[tuple[str, str | None], TeamStore] | None = None  # by place and key file; see `share_team_stores`


def open_team(settings: Settings) -> Store:
    place = find_store_address("team", settings)
    if _shared_teams is None:
        return TeamStore(place, settings, key_store=open_user_store)

    key = place, settings.team_identity_file
    if key not in _shared_teams:
        _shared_teams[key] = TeamStore(place, settings, key_store=open_user_store)
        _shared_teams[key].is_shared = True
    return _shared_teams[key]


@contextmanager
def share_team_stores() -> Iterator[None]:
    """Keep one store open for each team in the block, so that a workspace's apps do not each unlock and check its file.

    This is for commands, not for the library. A store still notices each change of its file.
    """
    global _shared_teams  # noqa: PLW0603 - stores are opened in many places, and on other threads
    outer = _shared_teams
    shared: dict[tuple[str, str | None], TeamStore] = {}
    _shared_teams = shared
    try:
        yield
    finally:
        _shared_teams = outer
        for store in shared.values():
            store.is_shared = False
            store.close()


def open_forwarded(settings: Settings) -> Store:
    return ForwardedStore(settings.find(SOCKET)[0])


BUILT_IN_BY_NAME: Final[Mapping[str, BuiltInProvider]] = frozendict({provider.name: provider for provider in BUILT_IN})


class InstalledProvider:
    """A provider that an installed package declares, not imported yet.

    Attributes:
        package: the distribution that declares it.
        shadowed: whether it has the name of a built-in store, and is therefore never used.
    """

    def __init__(self, name: str, package: str) -> None:
        self.name = name
        self.package = package
        self.shadowed = name in BUILT_IN_NAMES


class Registry:
    """All available providers.

    Args:
        built_in: this package's providers, by name. The CLI may substitute one that can prompt; see `with_factory`.
    """

    def __init__(self, built_in: Mapping[str, BuiltInProvider] = BUILT_IN_BY_NAME) -> None:
        self._built_in = built_in

    def with_factory(self, name: str, factory: Callable[[Settings], Store]) -> Registry:
        """The same registry, with another way to open one of the built-in stores."""
        return Registry({**self._built_in, name: self._built_in[name].with_factory(factory)})

    # --- looking up ---------------------------------------------------------------------------

    def provider(self, name: str, source: str = "") -> Provider:
        """The provider of that name; imports it if it is an installed package's.

        Args:
            source: where the name comes from, for the error.

        Raises:
            ArgumentValueError: there is no such provider.
            UnavailableError: a package declares it, and it cannot be used.
        """
        if (built_in := self._built_in.get(name)) is not None:
            return built_in
        return load_command_providers().get(name) or _load_plugin_provider(name, source, self.names)

    def names(self) -> tuple[str, ...]:
        """Everything that can be chosen, built-in names first."""
        others = [*self.list_command_providers(), *(provider.name for provider in self.list_installed())]
        return (*BUILT_IN_NAMES, *(name for name in dict.fromkeys(others) if name not in BUILT_IN_NAMES))

    def has_name(self, name: str) -> bool:
        """Whether it is one of `names`. A built-in one is found without reading the metadata of packages."""
        return name in BUILT_IN_NAMES or name in self.names()

    def built_in(self) -> Sequence[BuiltInProvider]:
        return list(self._built_in.values())

    def list_command_providers(self) -> Mapping[str, Provider]:
        """The providers of the user's ``stores.toml``; none if the file is wrong, which `provider` reports."""
        try:
            return load_command_providers()
        except FactoryWagerError:
            return {}

    def list_installed(self) -> list[InstalledProvider]:
        """The providers that installed packages declare, without importing them."""
        return [InstalledProvider(name, package) for name, package in _plugins().list_declared()]

    # --- opening ------------------------------------------------------------------------------

    def select_store(self, settings: Settings) -> StoreChoice:
        """The store that the settings name; see `open_store`."""
        if (isolated := get_isolated_store()) is not None:
            return FixedChoice(isolated)

        text, origin = settings.find(STORE)
        name, separator, _ = (text or AUTO).partition("://")
        if name == AUTO:
            return self.open_default(settings)

        # A user who gave the option knows its source.
        source = "" if origin == "flag" else describe_origin(STORE, origin)
        provider = self.provider(name, source)
        if separator and not getattr(provider, "placed", False):
            raise ArgumentValueError(
                f"{describe_store(name)} does not accept an address",
                hint=f"remove :// and the address, leaving just `{name}`",
            )
        return FixedChoice(open_provider(provider, settings, self))

    def open_default(self, settings: Settings) -> DefaultStore:
        """The store that the user has used before; at first, the system keyring if there is one, else the vault."""
        return DefaultStore(
            lambda: self.add_moved_services(open_system_keyring(settings), settings),
            lambda: self._built_in["vault"].open(settings),
            settings,
        )

    def add_moved_services(self, keyring: Store, settings: Settings) -> Store:
        """The keyring, together with the projects that the user has moved from it into the vault."""
        with suppress(UnavailableError):  # there is no home directory
            if is_system_keyring(keyring.name) and os.path.isdir(locate_moved_services(settings)):
                return self.open_split(settings, keyring)
        return keyring

    def open_split(self, settings: Settings, keyring: Store | None = None) -> SplitKeyring:
        """Like `add_moved_services`, even if nothing has been moved yet."""
        vault, directory = self._built_in["vault"], locate_moved_services(settings)
        return SplitKeyring(keyring or open_system_keyring(settings), lambda: vault.open(settings), directory)


PROVIDERS: Final = Registry()


def open_store(settings: Settings | None = None, registry: Registry = PROVIDERS) -> StoreChoice:
    """The store that the settings name; those of this process, if none are given.

    Nothing is connected or unlocked here: the first operation does that, under its deadline.

    Raises:
        ArgumentValueError: there is no such store.
        UnavailableError: an installed package declares it, and its provider cannot be used.
    """
    return registry.select_store(Settings.current() if settings is None else settings)


def open_store_lazily(store: str | None = None) -> StoreChoice:
    """The store of that name, else the one that the settings name when it is first used.

    Each that is named ``memory`` is a store of its own, unless ``FACTORYWAGER_STORE`` names it too: then all are one.

    Raises (for a name, at once; for the settings, in the first operation):
        ArgumentValueError, UnavailableError: as `open_store`.
    """
    settings = Settings.current(store=store)
    if store == "memory":
        return LazyChoice(lambda: _choose_memory(settings))
    choose_now = store and get_isolated_store() is None  # a store that is chosen during such a test ends with it
    choice = PROVIDERS.select_store(settings) if choose_now else None
    return LazyChoice(lambda: PROVIDERS.select_store(settings), choice)


def _choose_memory(settings: Settings) -> StoreChoice:
    if Settings.current().store == "memory":
        return PROVIDERS.select_store(settings)
    return FixedChoice(MemoryStore())


def open_store_by_name(name: str, source: str = "a reference", settings: Settings | None = None) -> Store:
    """The store of a provider, for a name that another person may have written.

    Raises:
        ArgumentValueError: there is no such provider.  The name is not repeated: it may be a secret by mistake.
        UnavailableError: an installed package declares it, and it cannot be used.
    """
    if name == AUTO or not PROVIDERS.has_name(name):
        raise ArgumentValueError(
            f"unknown store in {source}",
            hint=_suggest_store(name, [known for known in PROVIDERS.names() if known != AUTO]),
        )
    return open_provider(PROVIDERS.provider(name, source), Settings.current() if settings is None else settings)


def open_user_store() -> StoreChoice:
    """The user's own store on this machine: the one that the settings name, if it is one, else the default."""
    settings = Settings.current()
    return PROVIDERS.select_store(settings if is_user_store(settings.store) else settings.under(store=AUTO))


def list_other_local_stores(name: str) -> Sequence[str]:
    """Return the keyring or the vault, if ``name`` is the other one and this user is known to have used both.

    It opens no store, so it never prompts, and the store that it returns may have been emptied since.

    Raises:
        CorruptError, UnavailableError: the file that remembers the default store is damaged, or from a later version.
    """
    return [store for store in list_used_stores(Settings.current()) if store != name] if is_user_store(name) else []


def locate_moved_services(settings: Settings) -> str:
    """Return the directory that lists the keyring's services that are in the vault. It exists only after a move."""
    return f"{default_vault_directory(settings)}{os.sep}moved-services"


def open_provider(provider: Provider, settings: Settings, registry: Registry = PROVIDERS) -> Store:
    """Open a provider's store.

    Raises:
        UnavailableError: the provider raised an exception that is not one of this library's.
    """
    if (isolated := get_isolated_store()) is not None:
        return isolated
    try:
        store = provider.open(settings)
        return registry.add_moved_services(store, settings) if is_system_keyring(provider.name) else store
    except FactoryWagerError:
        raise
    except Exception as error:
        if (reason := understood(error)) is not error:
            raise reason from None
        problem = f"raised {type(error).__name__} while opening its store"
        raise _plugins().make_error(provider.name, problem) from error


def _plugins() -> Plugins:
    return Plugins("factorywager.stores", "provider")


# Names of the programs behind these stores.
_STORE_ALIASES: Final = {
    **dict.fromkeys(("gnome-keyring", "keepassxc", "keyring", "kwallet", "libsecret"), "secret-service"),
    "1password": "onepassword",
    "google": "gcp",
    "hashicorp": "openbao",
    "kubernetes": "k8s",
}


def _suggest_store(name: str, known: Sequence[str]) -> str:
    """The hint for an unknown store.  It never repeats ``name``, which could be a secret."""
    suggestion = _STORE_ALIASES.get(name.lower()) or suggest_name(name, known)
    available = f"stores: {', '.join(known)}"
    return f"did you mean `{suggestion}`? Available {available}" if suggestion else f"available {available}"


def _load_plugin_provider(name: str, source: str, names: Callable[[], Sequence[str]]) -> Provider:
    plugins = _plugins()
    plugin = plugins.load(name)
    if plugin is None:
        raise ArgumentValueError(
            f"unknown store {name!r}" + (f" (from {source})" if source else ""),
            hint=_suggest_store(name, names()),
        )

    factory, hint = plugin
    try:
        provider = factory()
    except Exception as error:
        raise plugins.make_load_error(name, error, hint) from error

    missing = [attribute for attribute in _REQUIRED_ATTRIBUTES if not hasattr(provider, attribute)]
    if missing or getattr(provider, "name", None) != name:
        problem = (
            f"is missing required attributes: {', '.join(missing)}"
            if missing
            else "has a `name` that differs from its entry point's name"
        )
        raise plugins.make_error(name, problem, hint)
    checked: Provider = provider
    return checked
