"""Wrap and unwrap the protection key with an age identity file, such as that of an age plugin.

Only the file's path is recorded. Some plugins keep key material in the identity, which must stay out of the store.
"""

import os
from collections.abc import Callable, Sequence
from functools import cache
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    AuthenticationError,
    NotFoundError,
    PlatformError,
    UnavailableError,
)
from factorywager.flow import Deadline
from factorywager.formats.age.file import decrypt, encrypt
from factorywager.formats.age.identities import SshIdentity, read_identities
from factorywager.formats.age.keys import PrivateKey, Recipient
from factorywager.formats.age.plugins import PluginIdentity, PluginRecipient
from factorywager.formats.age.recipients import has_private_key, is_public_key, parse_recipient
from factorywager.formats.age.tagged import TaggedKey
from factorywager.stores.vault.passphrase_file import reveal_unicode_variants
from factorywager.system.age_plugin import AgePlugin
from factorywager.system.files.reading import FileKind, read_user_file

if TYPE_CHECKING:
    from .prompter import UserPrompter

_KIND: Final = FileKind("an identity file", 1 << 18)
_READ_TIMEOUT: Final = 10.0  # seconds


class KeyFile(NamedTuple):
    """A protection key, encrypted to one identity file.

    Attributes:
        path: the absolute path of the identity file.
        plugin: the absolute path of its plugin; empty if it has none.
        wrapped: the key as an age file, which `age --decrypt --identity PATH` opens.
    """

    path: str
    plugin: str
    wrapped: bytes


def wrap_to_key_file(key: bytes, path: str, prompter: UserPrompter, warn: Callable[[str], None]) -> KeyFile:
    """Encrypt ``key`` to the first identity in a file, and prove that the identity opens it again.

    Args:
        warn: is told if the identity works without a person.

    Raises:
        ArgumentValueError, NotFoundError: it is not an identity file.
        StoreError: see `unwrap_with_key_file`.
    """
    if not os.path.isfile(path):
        if has_private_key(path) or is_public_key(path):
            raise ArgumentValueError("expected the name of an identity file, not a key", hint="pass the file's path")
        if path == "-" or os.path.exists(path):
            raise ArgumentValueError(f"{path} is not a regular file", hint="save the identity in a file that you keep")

    path = os.path.abspath(path)
    passphrases: list[bytes] = []
    identity, *others = _read_key_file(path, prompter, warn, passphrases)
    if others:
        warn(f"{path} contains {1 + len(others)} keys; only the first one is used")

    if not isinstance(identity, PluginIdentity):
        public = parse_recipient(str(identity.public))
        assert not isinstance(public, PluginRecipient)
        wrapped = encrypt(key, [public])
        _open(wrapped, [identity], path)
        if not passphrases:
            warn(f"{path} has no passphrase, so any program that reads it can read your protected secrets")
        return KeyFile(path, "", wrapped)

    plugin = AgePlugin(identity, prompter)
    program = plugin.find_program()
    wrapped = encrypt(key, [_choose_recipient(identity, plugin, prompter)])
    plugin.has_asked = False
    _open(wrapped, [plugin], path)
    if not plugin.has_asked and not passphrases:
        warn(
            f"{plugin.name} asked for neither a PIN nor a touch; unless the device itself made you confirm, any "
            f"program can use it to read your protected secrets"
        )
    return KeyFile(path, program, wrapped)


def unwrap_with_key_file(key_file: KeyFile, prompter: UserPrompter) -> bytes:
    """Return the key that `wrap_to_key_file` encrypted.

    Raises:
        UnavailableError: the file, its plugin or its device is missing, or the plugin failed.
        AuthenticationError: the PIN or the file's passphrase is wrong.
        LockedError, CanceledError, DeadlineError: see `UserPrompter`.
    """
    try:
        identities = _read_key_file(key_file.path, prompter, prompter.show_message, [])
    except (NotFoundError, AccessDeniedError, PlatformError, ArgumentValueError) as error:
        raise UnavailableError.for_now(error.message, hint="put the identity file back") from None
    if any(isinstance(identity, PluginIdentity) for identity in identities):
        prompter.require_can_prompt()
        prompter.show_purpose()  # a device may wait for a touch without any message
    keys = [
        AgePlugin(identity, prompter, key_file.plugin) if isinstance(identity, PluginIdentity) else identity
        for identity in identities
    ]
    return _open(key_file.wrapped, keys, key_file.path)


def _read_key_file(
    path: str, prompter: UserPrompter, warn: Callable[[str], None], passphrases: list[bytes]
) -> Sequence[PrivateKey | SshIdentity | PluginIdentity]:
    """Return the identities in a file. If one needs a passphrase, its forms are added to ``passphrases``."""

    @cache
    def ask() -> Sequence[bytes]:
        passphrases.extend(reveal_unicode_variants(prompter.ask_secret(f"Passphrase for {path}")))
        return passphrases

    return read_identities(read_user_file(path, _KIND, Deadline(_READ_TIMEOUT)).raw, path, ask, warn)


def _choose_recipient(identity: PluginIdentity, plugin: AgePlugin, prompter: UserPrompter) -> Recipient:
    """Prefer the public key in the file's comment: not every plugin can encrypt to an identity."""
    try:
        public = parse_recipient(identity.public)
    except ArgumentValueError:
        return plugin
    if not isinstance(public, PluginRecipient):
        return public
    if public.plugin == "tag":
        return TaggedKey(public.text)
    return AgePlugin(public, prompter) if public.plugin == identity.plugin else plugin


def _open(wrapped: bytes, keys: Sequence[PrivateKey | SshIdentity | AgePlugin], path: str) -> bytes:
    try:
        return decrypt(wrapped, keys)
    except AuthenticationError as error:
        if error.hint is not None:  # a wrong PIN or passphrase
            raise
    raise UnavailableError.for_now(
        f"{path} does not decrypt the key: its device is not connected, or it is a different key",
        hint="connect the device, and check that the file belongs to it",
    )
