"""The `Provider` interface for adding a store, and the providers of the system keyrings."""

import sys
from collections.abc import Callable
from importlib import import_module
from typing import TYPE_CHECKING, Final, Protocol, cast

from factorywager.errors import UnavailableError

from .choice import get_isolated_store

if TYPE_CHECKING:
    from factorywager.formats.age.plugins import PluginIdentity, PluginRecipient
    from factorywager.model import Secret
    from factorywager.model.settings import Settings
    from factorywager.system.age_plugin import AgePlugin

    from .credential_manager.store import CredentialManagerStore
    from .keychain.store import KeychainStore
    from .secret_service.store import SecretServiceStore
    from .store import Store

    # `KEYRING_PROVIDERS` names them as strings, and programs such as PyInstaller bundle only what is imported.
    _BUNDLED_STORES: tuple[type[Store], ...] = (
        CredentialManagerStore,
        KeychainStore,
        SecretServiceStore,
    )


class Provider(Protocol):
    """A factory for one kind of store.

    To add one, register a class in the entry-point group ``factorywager.stores``; see ``docs/guides/providers.md``.
    The class is imported and instantiated, without arguments, only when its store is selected.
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
        store: the store class, as ``MODULE:CLASS`` relative to this package, or a function that opens the store from
            the settings, itself or as ``registry:FUNCTION``. Nothing is imported until the store is selected.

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
        factory = getattr(import_module(f".{module}", __package__), name)
        if module == "registry":
            store = factory(settings)
        elif self.placed:
            store = factory(find_store_address(self.name, settings))
        else:
            store = factory()
        return cast("Store", store)

    def with_factory(self, factory: Callable[[Settings], Store]) -> BuiltInProvider:
        """Return a copy of this provider that opens its store with ``factory``."""
        return BuiltInProvider(self.name, self.summary, factory, self.platforms, native=self.native, placed=self.placed)


class KeyPrompt:
    """Prompt callbacks for the passphrase of a team identity file, and for an AWS MFA code.

    They are process-wide, because a project's sources and references open stores without access to the CLI session.
    Only `Session.answering_key_prompts` sets them.

    Attributes:
        ask_passphrase: prompts for a passphrase, given the file's name; ``None`` if prompting is not possible.
        ask_mfa_code: prompts for an MFA code, given the device's serial number; ``None`` likewise.
        connect_plugin: returns the age plugin for a key of a team file, with a way to ask for its PIN.
    """

    ask_passphrase: Callable[[str], Secret] | None = None
    ask_mfa_code: Callable[[str], Secret] | None = None
    connect_plugin: Callable[[PluginRecipient | PluginIdentity], AgePlugin] | None = None


def is_supported(provider: Provider) -> bool:
    """Return whether a provider supports the current platform."""
    return not provider.platforms or sys.platform in provider.platforms


def find_store_address(name: str, settings: Settings) -> str:
    """Return the address that follows ``NAME://`` in the store setting, or an empty string if there is none."""
    scheme, _, address = settings.store.partition("://")
    return address if scheme == name else ""


KEYRING_PROVIDERS: Final = (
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
)


_KEYRING_NAMES: Final = tuple(provider.name for provider in KEYRING_PROVIDERS)


def is_system_keyring(store: str) -> bool:
    """Return whether the named store is a system keyring."""
    return store in _KEYRING_NAMES


def find_keyring_name() -> str:
    """Return the name of this platform's system keyring, or of the vault if it has none."""
    return next((provider.name for provider in KEYRING_PROVIDERS if sys.platform in provider.platforms), "vault")


def open_system_keyring(settings: Settings) -> Store:
    """Return the operating system's own store; nothing is connected yet.

    Raises:
        UnavailableError: none is supported on this platform.
    """
    if (isolated := get_isolated_store()) is not None:
        return isolated
    for provider in KEYRING_PROVIDERS:
        if sys.platform in provider.platforms:
            return provider.open(settings)
    raise UnavailableError(
        f"no system keyring is supported on {sys.platform}", hint="use the vault (FACTORYWAGER_STORE=vault)"
    )


def is_user_store(store: str) -> bool:
    """Return whether the name refers to the same store for this user in every directory."""
    return store == "vault" or is_system_keyring(store)


AUTO: Final = "auto"  # asks for the default store; not the name of a store

# Here and not in the registry, which a shell hook must not load at every prompt.
BUILT_IN: Final = (
    *KEYRING_PROVIDERS,
    BuiltInProvider("vault", "an encrypted file", "registry:open_vault"),
    BuiltInProvider("openbao", "an OpenBao or HashiCorp Vault server", "registry:open_openbao", placed=True),
    BuiltInProvider("aws", "AWS Secrets Manager", "registry:open_aws", placed=True),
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
    BuiltInProvider("team", "an encrypted team file in git", "registry:open_team", placed=True),
    BuiltInProvider(
        "forwarded",
        "secrets that `fw project ssh` or `fw project forward` serves, read-only",
        "registry:open_forwarded",
    ),
    BuiltInProvider("memory", "an in-memory store for tests", "memory:get_process_store"),
)
BUILT_IN_NAMES: Final = (AUTO, *(provider.name for provider in BUILT_IN))
