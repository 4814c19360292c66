"""Read public keys as `age --recipient` and `age --recipients-file` do.

No message quotes the input, which may be a private key by mistake.
"""

import re
from base64 import b64decode
from collections.abc import Callable
from typing import Final

from factorywager.errors import ArgumentValueError

from .keys import KEY_BYTES, PublicKey, RsaPublicKey, convert_ed25519, decode_age_key, is_bech32, split_ssh_fields
from .plugins import PluginRecipient, parse_plugin_name

_MIN_RSA_BITS: Final = 2048
MAX_RSA_BITS: Final = 16384  # OpenSSH's limit

_SSH_TYPE: Final = r"(?:ssh|ecdsa|sk)-[a-z0-9@.-]{1,60}"
_PUBLIC: Final = re.compile(
    rf"age1[a-z0-9]{{20}}|age1[a-z0-9._+-]+1[a-z0-9]{{20}}|{_SSH_TYPE}\s+AAAA|-{{4,5}} ?BEGIN [A-Z0-9 ]*PUBLIC KEY",
    re.I,
)
_PRIVATE: Final = re.compile(r"AGE-SECRET-KEY-|AGE-PLUGIN-|PRIVATE KEY-----|PuTTY-User-Key-File", re.I)

_EXPECTED: Final = "expected an age public key (age1…) or an SSH public key (ssh-ed25519 …, ssh-rsa …)"
_CREATE_KEY_HINT: Final = "create a key with `age-keygen` or `ssh-keygen -t ed25519`"


def is_public_key(text: str) -> bool:
    """Return whether text starts like a public key, valid or not."""
    return _PUBLIC.match(text.lstrip()) is not None


def has_private_key(text: str) -> bool:
    """Return whether text contains something that is marked as a private key, valid or not."""
    return _PRIVATE.search(text) is not None


def list_key_lines(text: str) -> list[tuple[int, str]]:
    """Return the lines of a key file that are neither empty nor comments, with their numbers."""
    lines = enumerate(map(str.strip, text.splitlines()), 1)
    return [(number, line) for number, line in lines if line and not line.startswith("#")]


def read_recipients(
    text: str, where: str, warn: Callable[[str], None] | None = None, max_rsa_bits: int = MAX_RSA_BITS
) -> list[PublicKey | RsaPublicKey | PluginRecipient]:
    """Return the different public keys in a list that has one on each line.

    Args:
        where: the list's name in messages.
        warn: is told about each SSH key that age cannot use, which is then skipped. Without it, they are errors.

    Raises:
        ArgumentValueError: a line is not a public key, or no usable key is left.
    """
    lines = list_key_lines(text)
    recipients = []
    for number, line in lines:
        try:
            recipients.append(parse_recipient(line, max_rsa_bits))
        except ArgumentValueError as error:
            location = f"{where}, line {number}" if "\n" in text.strip() else where
            if warn is None or len(lines) == 1 or _decode_ssh_key(line) is None:
                raise ArgumentValueError(f"{location}: {error.message}", hint=error.hint) from None
            warn(f"{location}: skipped a key: {error.message}")
    if not recipients:
        raise ArgumentValueError(f"{where}: no {'usable ' if lines else ''}public keys found", hint=_CREATE_KEY_HINT)
    return list(dict.fromkeys(recipients))


def parse_recipient(line: str, max_rsa_bits: int = MAX_RSA_BITS) -> PublicKey | RsaPublicKey | PluginRecipient:
    """Return the key in a line: ``age1…``, or ``ssh-ed25519 …`` or ``ssh-rsa …`` with an optional comment.

    Raises:
        ArgumentValueError: it is not a public key that age can encrypt to.
    """
    if (wire := _decode_ssh_key(line)) is not None:
        return _parse_ssh_key(line.split(maxsplit=1)[0], wire, max_rsa_bits)
    if has_private_key(line):
        raise ArgumentValueError(
            "expected a public key, found a private key",
            hint="run `age-keygen -y FILE` to print an age key's public key, or use an SSH key's .pub file",
        )
    if "PUBLIC KEY" in line:
        raise ArgumentValueError(_EXPECTED, hint="convert the key with `ssh-keygen -i -f FILE` (PEM: add `-m PKCS8`)")
    if not line.lower().startswith("age1"):
        raise ArgumentValueError(_EXPECTED, hint=_CREATE_KEY_HINT)

    plugin = parse_plugin_name(line)
    if plugin in ("pq", "tagpq"):
        raise ArgumentValueError("post-quantum keys are not supported", hint=_CREATE_KEY_HINT)
    if plugin is not None and is_bech32(line):
        return PluginRecipient(plugin, line)

    try:
        key = PublicKey(decode_age_key("age", line.strip()))
        key.wrap(bytes(KEY_BYTES))  # fails for a point of low order
    except ValueError:
        raise ArgumentValueError("invalid age public key", hint="check it for typos") from None
    return key


def _decode_ssh_key(line: str) -> bytes | None:
    """Return the binary form of an SSH public key of any type, or ``None`` if the line has none."""
    try:
        kind, encoded, *_ = line.split()
        wire = b64decode(encoded, validate=True)
    except ValueError:
        return None
    is_key = re.fullmatch(_SSH_TYPE, kind) and wire.startswith(len(kind).to_bytes(4) + kind.encode())
    return wire if is_key else None


def _parse_ssh_key(kind: str, wire: bytes, max_rsa_bits: int) -> PublicKey | RsaPublicKey:
    key: PublicKey | RsaPublicKey
    if kind not in ("ssh-ed25519", "ssh-rsa"):
        raise ArgumentValueError(f"age does not support {kind} keys", hint=_CREATE_KEY_HINT)

    bits = _MIN_RSA_BITS
    try:
        if kind == "ssh-rsa":
            _, _, modulus = split_ssh_fields(wire)
            key, bits = RsaPublicKey(wire), int.from_bytes(modulus).bit_length()
        else:
            _, point = split_ssh_fields(wire)
            key = PublicKey(convert_ed25519(point), wire)
        if _MIN_RSA_BITS <= bits <= max_rsa_bits:
            key.wrap(bytes(KEY_BYTES))  # fails for an invalid exponent, or a point of low order
            return key
    except ValueError:
        raise ArgumentValueError(f"invalid {kind} key", hint="check that the whole key was copied") from None

    limit = f"at least {_MIN_RSA_BITS} are required"
    if bits > max_rsa_bits:
        limit = f"at most {max_rsa_bits} are supported"
    raise ArgumentValueError(f"the RSA key has {bits} bits, but {limit}", hint=_CREATE_KEY_HINT)
