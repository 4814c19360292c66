"""Read private keys as `age --identity` does: age keys, SSH keys, and either kind protected by a passphrase.

No message quotes the input.
"""

import re
from base64 import b64decode
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cached_property
from hashlib import sha512
from typing import Final

lazy from cryptography.exceptions import InvalidTag, UnsupportedAlgorithm
lazy from cryptography.hazmat.primitives import serialization as form
lazy from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
lazy from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey

from factorywager.errors import ArgumentValueError, AuthenticationError, CorruptError, UnavailableError

from .armor import decode_text, is_armored, remove_armor
from .file import VERSION_LINE, decrypt, parse_header
from .keys import (
    SECRET_PREFIX,
    Passphrase,
    PrivateKey,
    RsaPrivateKey,
    Stanza,
    decode_age_key,
    format_ssh_key,
    split_ssh_fields,
    tag_ssh_key,
)
from .plugins import PluginIdentity, parse_plugin_identity
from .recipients import is_public_key, list_key_lines

_PEM: Final = re.compile(r"-----BEGIN ((?:[A-Z0-9]+ )?PRIVATE KEY)-----\n(.*?)\n-----END \1-----", re.DOTALL)
_OPENSSH: Final = b"openssh-key-v1\0"  # PROTOCOL.key in OpenSSH's source
_SSH_TYPES: Final = (b"ssh-ed25519", b"ssh-rsa")

_KEY_FILE_HINT: Final = "use the file that `age-keygen` wrote, or an SSH private key such as ~/.ssh/id_ed25519"


class SshIdentity:
    """An SSH private key in OpenSSH, PEM or PKCS #8 format.

    OpenSSH's format has the public key in the clear, so its passphrase is asked for only when the key is needed.

    Attributes:
        public: the public key, without a comment.
    """

    def __init__(self, block: re.Match[str], where: str, ask: Callable[[], Sequence[bytes]]) -> None:
        self._pem = block[0].encode() + b"\n"
        self._is_openssh = block[1] == "OPENSSH PRIVATE KEY"
        self._where = where
        self._ask = ask
        if block[1] in ("EC PRIVATE KEY", "DSA PRIVATE KEY"):
            raise self._unsupported()
        self._wire = self._read_public_key(block[2]) if self._is_openssh else self._derive_public_key()
        self.public = format_ssh_key(self._wire)

    def unwrap(self, stanza: Stanza) -> bytes | None:
        if stanza.arguments[:2] != (self.public.partition(" ")[0], tag_ssh_key(self._wire)):
            return None
        if isinstance(self._private, RSAPrivateKey):
            return RsaPrivateKey(self._private, self._wire).unwrap(stanza)
        secret = sha512(self._private.private_bytes_raw()).digest()[:32]  # RFC 8032, section 5.1.5
        return PrivateKey(secret, self._wire).unwrap(stanza)

    def export(self) -> bytes:
        """Return the private key in OpenSSH's format, without a passphrase."""
        return self._private.private_bytes(form.Encoding.PEM, form.PrivateFormat.OpenSSH, form.NoEncryption())

    def _read_public_key(self, body: str) -> bytes:
        try:
            raw = b64decode(body)
            if not raw.startswith(_OPENSSH):
                raise ValueError("magic")
            header = split_ssh_fields(raw[len(_OPENSSH) :], 3)  # cipher, KDF, KDF options
            offset = len(_OPENSSH) + sum(4 + len(field) for field in header) + 4  # the number of keys follows them
            wire, _ = split_ssh_fields(raw[offset:], 2)
            (kind,) = split_ssh_fields(wire, 1)
        except ValueError:
            raise _make_damaged_error(self._where) from None
        if kind not in _SSH_TYPES:
            raise self._unsupported()
        return wire

    def _derive_public_key(self) -> bytes:
        line = self._private.public_key().public_bytes(form.Encoding.OpenSSH, form.PublicFormat.OpenSSH)
        return b64decode(line.split()[1])

    @cached_property
    def _private(self) -> Ed25519PrivateKey | RSAPrivateKey:
        try:
            private = self._load()
        except UnsupportedAlgorithm as error:
            if "bcrypt" in str(error):
                raise UnavailableError(
                    f"the bcrypt package is required to decrypt {self._where}", hint="reinstall FactoryWager"
                ) from None
            raise AuthenticationError(
                f"{self._where} uses an unsupported algorithm",
                hint="run `ssh-keygen -p -f FILE` to encrypt the key with the default cipher",
            ) from None
        except ValueError:
            raise _make_damaged_error(self._where) from None
        if not isinstance(private, Ed25519PrivateKey | RSAPrivateKey):
            raise self._unsupported()
        return private

    def _load(self) -> object:
        load = form.load_ssh_private_key if self._is_openssh else form.load_pem_private_key
        with suppress(TypeError):  # the key is encrypted
            return load(self._pem, None)
        for passphrase in self._ask():
            with suppress(ValueError, TypeError, InvalidTag):
                return load(self._pem, passphrase)
        raise _make_passphrase_error(self._where)

    def _unsupported(self) -> ArgumentValueError:
        return ArgumentValueError(
            f"unsupported SSH key type in {self._where}: age supports only Ed25519 and RSA keys", hint=_KEY_FILE_HINT
        )


def is_encrypted(raw: bytes) -> bool:
    """Return whether a file is an age-encrypted file, binary or armored."""
    return raw.startswith(VERSION_LINE.encode()) or is_armored(raw)


def read_identities(
    raw: bytes, where: str, ask: Callable[[], Sequence[bytes]], warn: Callable[[str], None]
) -> Sequence[PrivateKey | SshIdentity | PluginIdentity]:
    """Return the private keys in an identity file; there is at least one.

    Args:
        where: the file's name in messages.
        ask: returns the file's passphrase, in each Unicode form that should be tried.
        warn: is told about each post-quantum key and invalid plugin identity, which is skipped if there are other keys.

    Raises:
        ArgumentValueError: the file has no usable key, or has a line that is not a key.
        AuthenticationError: the passphrase is wrong, or an SSH key or an encrypted file is damaged.
    """
    if is_encrypted(raw):
        raw = _decrypt_file(raw, where, ask)
    text = "".join(decode_text([raw]))
    lines = list_key_lines(text)
    trimmed = "\n".join(map(str.strip, text.splitlines()))

    ssh = [SshIdentity(block, where, ask) for block in _PEM.finditer(trimmed)]
    if ssh:  # PEM allows other text around its blocks (RFC 7468, section 2)
        lines = [(number, line) for number, line in lines if line.upper().startswith(SECRET_PREFIX)]
    elif any("PRIVATE KEY-----" in line for _, line in lines):
        raise _make_damaged_error(where)

    identities: list[PrivateKey | SshIdentity | PluginIdentity] = [*ssh]
    unsupported = []
    for number, line in lines:
        if line.startswith(f"{SECRET_PREFIX}PQ-"):
            unsupported.append(f"{where}, line {number}: post-quantum keys are not supported")
        elif line.startswith("AGE-PLUGIN-"):
            if plugin := parse_plugin_identity(line, text.splitlines()[: number - 1]):
                identities.append(plugin)
            else:
                unsupported.append(f"{where}, line {number}: invalid age plugin identity")
        elif not line.startswith("Public key: age1"):  # what `age-keygen` prints to stderr
            identities.append(_parse_age_key(line, f"{where}, line {number}"))

    if not identities:
        raise ArgumentValueError(next(iter(unsupported), f"{where}: no private keys found"), hint=_KEY_FILE_HINT)
    for message in unsupported:
        warn(f"{message}; skipped this key")
    return identities


def _parse_age_key(line: str, location: str) -> PrivateKey:
    if line.upper().startswith(SECRET_PREFIX):
        try:
            return PrivateKey(decode_age_key(SECRET_PREFIX.lower(), line))
        except ValueError:
            raise ArgumentValueError(f"{location}: invalid age private key", hint="check it for typos") from None
    if is_public_key(line):
        raise ArgumentValueError(f"{location}: expected a private key, found a public key", hint=_KEY_FILE_HINT)
    if line.startswith("PuTTY-User-Key-File"):
        raise ArgumentValueError(
            f"{location}: PuTTY keys are not supported",
            hint="convert the key with `puttygen FILE -O private-openssh -o NEW_FILE`",
        )
    raise ArgumentValueError(
        f"{location}: expected an age or SSH private key", hint=f"{_KEY_FILE_HINT}; comments start with #"
    )


def _decrypt_file(raw: bytes, where: str, ask: Callable[[], Sequence[bytes]]) -> bytes:
    try:
        binary = b"".join(remove_armor([raw]))
        if parse_header(binary)[0][0].arguments[0] != "scrypt":
            raise ArgumentValueError(f"{where} is encrypted to a key, not with a passphrase", hint=_KEY_FILE_HINT)
        passphrases = [Passphrase(spelling) for spelling in ask()]
        try:
            return decrypt(binary, passphrases)
        except AuthenticationError:
            raise _make_passphrase_error(where) from None
    except CorruptError as error:
        raise AuthenticationError(f"cannot decrypt {where}: {error.message}", hint="try another copy of it") from None


def _make_passphrase_error(where: str) -> AuthenticationError:
    return AuthenticationError(f"incorrect passphrase for {where}", hint="nothing was changed; try again")


def _make_damaged_error(where: str) -> AuthenticationError:
    return AuthenticationError(
        f"the SSH key in {where} is damaged", hint="check that the whole key was copied, with its line breaks"
    )
