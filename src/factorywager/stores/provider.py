"""The `Provider` interface for adding a store, and the built-in providers."""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping
from importlib import import_module
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, Protocol

if TYPE_CHECKING:
    from ..formats.age.plugins import PluginIdentity, PluginRecipient
    from ..model import Secret
    from ..model.settings import Settings
    from ..system.age_plugin import AgePlugin
    from .aws.parameters import ParameterStore
    from .azure.store import AzureStore
    from .conjur.store import ConjurStore
    from .credential_manager.store import CredentialManagerStore
    from .doppler.store import DopplerStore
    from .google.store import GoogleStore
    from .infisical.store import InfisicalStore
    from .keychain.store import KeychainStore
    from .kubernetes.store import KubernetesStore
    from .memory import MemoryStore
    from .onepassword.store import OnePasswordStore
    from .secret_service.store import SecretServiceStore
    from .store import Store

    # `BUILT_IN` names them.  Programs such as PyInstaller put only the modules that are imported into an application.
    _NAMED: tuple[type[Store], ...] = (
        AzureStore,
        ConjurStore,
        CredentialManagerStore,
        DopplerStore,
        GoogleStore,
        InfisicalStore,
        KeychainStore,
        KubernetesStore,
        MemoryStore,
        OnePasswordStore,
        ParameterStore,
        SecretServiceStore,
    )


class Provider(Protocol):
    """A factory for one kind of store.

    To add one, register a class in the entry-point group ``factorywager.stores``; see ``docs/guides/providers.md``.
    The class is imported and instantiated, without arguments, only when its store is selected.

    .. versionadded:: 1.4
    """

    @property
    def name(self) -> str:
        """The name for ``--store``: lower-case letters, digits and dashes. Must match the store's ``name``."""
        ...

    @property
    def scheme(self) -> str:
        """The store's name in ``fw://`` references, usually the same as `name`."""
        ...

    @property
    def summary(self) -> str:
        """A description in a few words, shown in help and by ``fw doctor``."""
        ...

    @property
    def platforms(self) -> tuple[str, ...]:
        """The supported values of `sys.platform`; empty for all platforms."""
        ...

    def open(self, settings: Settings) -> Store:
        """Create the store. Do not connect, unlock or prompt here; do that in the first operation, with its timeout."""
        ...


class BuiltInProvider:
    """A provider that ships with FactoryWager.

    Args:
        store: the store class, as ``MODULE:CLASS`` relative to this package, or a function that opens the store.
            Nothing is imported until the store is selected.

    Attributes:
        native: whether this is a system keyring.
        placed: whether an address may follow the name, as in ``openbao://HOST/MOUNT``. It is passed to the class.
    """

    def __init__(
        self,
        name: str,
        summary: str,
        store: str | Callable[[Settings], Store],
        platforms: tuple[str, ...] = (),
        *,
        native: bool = False,
        placed: bool = False,
    ) -> None:
        self.name = self.scheme = name
        self.summary = summary
        self.platforms = platforms
        self.native = native
        self.placed = placed
        self._store = store

    def open(self, settings: Settings) -> Store:
        """See `Provider.open`."""
        if not isinstance(self._store, str):
            return self._store(settings)
        module, _, name = self._store.partition(":")
        make = getattr(import_module(f".{module}", __package__), name)
        store: Store = make(find_store_address(self.name, settings)) if self.placed else make()
        return store

    def with_factory(self, make: Callable[[Settings], Store]) -> BuiltInProvider:
        """Return a copy of this provider that opens its store with ``make``."""
        return BuiltInProvider(self.name, self.summary, make, self.platforms, native=self.native, placed=self.placed)


class KeyPrompt:
    """How the team store gets the passphrase of an identity file, and an AWS login its MFA code.

    It is set for the whole process, because a project's sources and references open stores without a command line.

    Attributes:
        ask: takes the file's name; ``None`` if there is nobody to ask.
        ask_code: the same, for the serial number of an MFA device.
        connect_plugin: returns the age plugin for a key of a team file, with a way to ask for its PIN.
    """

    ask: Callable[[str], Secret] | None = None
    ask_code: Callable[[str], Secret] | None = None
    connect_plugin: Callable[[PluginRecipient | PluginIdentity], AgePlugin] | None = None


def is_supported(provider: Provider) -> bool:
    """Return whether a provider supports the current platform."""
    return not provider.platforms or sys.platform in provider.platforms


def _open_vault(settings: Settings) -> Store:
    from .vault.store import VaultStore

    return VaultStore(settings=settings)


def _open_openbao(settings: Settings) -> Store:
    from .fields import FieldsStore
    from .openbao.location import UNVERSIONED

    place = find_store_address("openbao", settings)
    if place.endswith(UNVERSIONED):
        from .openbao.unversioned import UnversionedStore

        unversioned = UnversionedStore(place)
        return FieldsStore(unversioned, unversioned)
    from .openbao.any_version import AnyVersionStore

    store = AnyVersionStore(place)
    return FieldsStore(store, store)


def _open_aws(settings: Settings) -> Store:
    from .aws.fields import JsonFields
    from .aws.store import AwsStore
    from .fields import FieldsStore

    store = AwsStore(find_store_address("aws", settings))
    return FieldsStore(store, JsonFields(store))


def _open_team(settings: Settings) -> Store:
    from .team.store import TeamStore

    return TeamStore(find_store_address("team", settings), settings)


def _open_forwarded(settings: Settings) -> Store:
    from ..model.settings import SOCKET
    from .forwarded.store import ForwardedStore

    return ForwardedStore(settings.find(SOCKET)[0])


def find_store_address(name: str, settings: Settings) -> str:
    """Return the address that follows ``NAME://`` in the store setting, or an empty string if there is none."""
    named, _, place = settings.store.partition("://")
    return place if named == name else ""


BUILT_IN: Final = (
    BuiltInProvider(
        "secret-service",
        "the Linux desktop keyring, over D-Bus",
        "secret_service.store:SecretServiceStore",
        ("linux",),
        native=True,
    ),
    BuiltInProvider("keychain", "the macOS Keychain", "keychain.store:KeychainStore", ("darwin",), native=True),
    BuiltInProvider(
        "credential-manager",
        "Windows Credential Manager",
        "credential_manager.store:CredentialManagerStore",
        ("win32",),
        native=True,
    ),
    BuiltInProvider("vault", "an encrypted file", _open_vault),
    BuiltInProvider("openbao", "an OpenBao or HashiCorp Vault server", _open_openbao, placed=True),
    BuiltInProvider("aws", "AWS Secrets Manager", _open_aws, placed=True),
    BuiltInProvider("ssm", "AWS Systems Manager Parameter Store", "aws.parameters:ParameterStore", placed=True),
    BuiltInProvider("gcp", "Google Cloud Secret Manager", "google.store:GoogleStore", placed=True),
    BuiltInProvider("azure", "Azure Key Vault", "azure.store:AzureStore", placed=True),
    BuiltInProvider(
        "onepassword",
        "1Password, through a Connect server",
        "onepassword.store:OnePasswordStore",
        placed=True,
    ),
    BuiltInProvider("conjur", "CyberArk Conjur", "conjur.store:ConjurStore"),
    BuiltInProvider("k8s", "Kubernetes Secrets, through kubectl", "kubernetes.store:KubernetesStore", placed=True),
    BuiltInProvider("doppler", "a Doppler config", "doppler.store:DopplerStore", placed=True),
    BuiltInProvider("infisical", "an Infisical folder", "infisical.store:InfisicalStore", placed=True),
    BuiltInProvider("team", "an encrypted team file in git", _open_team, placed=True),
    BuiltInProvider("forwarded", "secrets that `fw ssh` or `fw forward` serves, read-only", _open_forwarded),
    BuiltInProvider("memory", "an in-memory store for tests", "memory:of_this_process"),
)

BY_NAME: Final[Mapping[str, BuiltInProvider]] = MappingProxyType({provider.name: provider for provider in BUILT_IN})


def is_native(store: str) -> bool:
    """Return whether the named store is a system keyring.

    .. versionadded:: 1.4
    """
    provider = BY_NAME.get(store)
    return provider is not None and provider.native


def find_keyring_name() -> str:
    """Return the name of this platform's system keyring, or of the vault if it has none."""
    return next((each.name for each in BUILT_IN if each.native and sys.platform in each.platforms), "vault")


def is_user_store(store: str) -> bool:
    """Return whether the name refers to the same store for this user in every directory.

    .. versionadded:: 1.4
    """
    return store == "vault" or is_native(store)


AUTO: Final = "auto"  # asks for the default store; not the name of a store

# All that can be chosen without a look at installed packages.
NAMES: Final = (AUTO, *BY_NAME)
