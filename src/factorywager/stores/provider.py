"""`Provider`, which opens a store of one kind: the interface for installed packages, and the built-in ones."""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping
from importlib import import_module
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, Protocol

if TYPE_CHECKING:
    from ..model.settings import Settings
    from .aws.parameters import ParameterStore
    from .aws.store import AwsStore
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
        AwsStore,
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
    """Opens a store of one kind.

    A package adds one as a class in the entry-point group ``factorywager.stores``: see ``docs/guides/providers.md``.
    The class is imported and called, without arguments, when its store is chosen, and not before.

    .. versionadded:: 1.4
    """

    @property
    def name(self) -> str:
        """The name that ``--store`` uses, and the store's own ``name``: lower case, digits and dashes."""
        ...

    @property
    def scheme(self) -> str:
        """Its name in references; usually the same."""
        ...

    @property
    def summary(self) -> str:
        """The kind of store, in a few words, for help and ``doctor``."""
        ...

    @property
    def platforms(self) -> tuple[str, ...]:
        """The values of `sys.platform` on which it can work; empty for all."""
        ...

    def open(self, settings: Settings) -> Store:
        """The store.  It must not connect, unlock or prompt: that is for the first operation, under its deadline."""
        ...


class BuiltIn:
    """A provider of this package.

    Args:
        store: its class, as ``MODULE:CLASS`` within this package, or a function that opens it.  Nothing is imported
            before the store is chosen.

    Attributes:
        native: whether it is the store of the operating system, or of its desktop.
        placed: whether a place may follow its name: ``openbao://HOST/MOUNT``.  The class is called with it.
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
        store: Store = make(place_of(self.name, settings)) if self.placed else make()
        return store

    def replacing(self, make: Callable[[Settings], Store]) -> BuiltIn:
        """The same provider, with another way to open its store."""
        return BuiltIn(self.name, self.summary, make, self.platforms, native=self.native, placed=self.placed)


def works_here(provider: Provider) -> bool:
    """Whether a provider's store can work on this platform."""
    return not provider.platforms or sys.platform in provider.platforms


def _vault(settings: Settings) -> Store:
    from .vault.store import VaultStore

    return VaultStore(settings=settings)


def _openbao(settings: Settings) -> Store:
    from .openbao.place import UNVERSIONED

    place = place_of("openbao", settings)
    if place.endswith(UNVERSIONED):
        from .openbao.unversioned import UnversionedStore

        return UnversionedStore(place)
    from .openbao.store import OpenBaoStore

    return OpenBaoStore(place)


def _team(settings: Settings) -> Store:
    from .team.store import TeamStore

    return TeamStore(place_of("team", settings), settings)


def place_of(name: str, settings: Settings) -> str:
    """The place after ``NAME://`` in the settings, for a store that can be in more than one; else an empty text."""
    named, _, place = settings.store.partition("://")
    return place if named == name else ""


BUILT_IN: Final = (
    BuiltIn(
        "secret-service",
        "the Linux desktop keyring, over D-Bus",
        "secret_service.store:SecretServiceStore",
        ("linux",),
        native=True,
    ),
    BuiltIn("keychain", "the macOS Keychain", "keychain.store:KeychainStore", ("darwin",), native=True),
    BuiltIn(
        "credential-manager",
        "Windows Credential Manager",
        "credential_manager.store:CredentialManagerStore",
        ("win32",),
        native=True,
    ),
    BuiltIn("vault", "an encrypted file", _vault),
    BuiltIn("openbao", "an OpenBao or HashiCorp Vault server", _openbao, placed=True),
    BuiltIn("aws", "AWS Secrets Manager", "aws.store:AwsStore", placed=True),
    BuiltIn("ssm", "AWS Systems Manager Parameter Store", "aws.parameters:ParameterStore", placed=True),
    BuiltIn("gcp", "Google Cloud Secret Manager", "google.store:GoogleStore", placed=True),
    BuiltIn("azure", "Azure Key Vault", "azure.store:AzureStore", placed=True),
    BuiltIn(
        "onepassword",
        "1Password, through a Connect server",
        "onepassword.store:OnePasswordStore",
        placed=True,
    ),
    BuiltIn("conjur", "CyberArk Conjur", "conjur.store:ConjurStore"),
    BuiltIn("k8s", "Kubernetes Secrets, through kubectl", "kubernetes.store:KubernetesStore", placed=True),
    BuiltIn("doppler", "a Doppler config", "doppler.store:DopplerStore", placed=True),
    BuiltIn("infisical", "an Infisical folder", "infisical.store:InfisicalStore", placed=True),
    BuiltIn("team", "an encrypted team file in git", _team, placed=True),
    BuiltIn("memory", "an in-memory store for tests", "memory:of_this_process"),
)

BY_NAME: Final[Mapping[str, BuiltIn]] = MappingProxyType({provider.name: provider for provider in BUILT_IN})


def is_native(store: str) -> bool:
    """Whether the store of that name is an operating system's own.

    .. versionadded:: 1.4
    """
    provider = BY_NAME.get(store)
    return provider is not None and provider.native


def is_alone(store: str) -> bool:
    """Whether a user has only one store of that name, in any directory.

    .. versionadded:: 1.4
    """
    return store == "vault" or is_native(store)


AUTO: Final = "auto"  # `chain.auto`

# All that can be chosen without a look at installed packages.
NAMES: Final = (AUTO, *BY_NAME)
