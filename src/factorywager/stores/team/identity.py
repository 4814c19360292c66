"""`TeamIdentity`: the key that opens a team's file for one person: an age key of this program's own, or an SSH key.

The extra `team` brings age's implementation (`pyrage`, which is rage, in Rust).
"""

from __future__ import annotations

from typing import Any, Final

from ...errors import ArgumentValueError, AuthenticationError, UnavailableError
from ...model import Ref, Secret
from ...model.named_tuple import NamedTuple
from ...model.ref import TEAM
from ...transports.files.reading import text_of
from .file import FILE, STORE, damage

IDENTITY: Final = Ref(TEAM, "identity")  # where the user's own store keeps it

_AGE: Final = b"AGE-SECRET-KEY-"


class TeamIdentity(NamedTuple):
    """A private key, and the public one as the team's file has it."""

    public: str
    private: Any

    def open(self, envelope: bytes) -> bytes | None:
        """The contents of an envelope; ``None`` if it is not for this key.

        Raises:
            CorruptError: it is damaged.
        """
        age = _age()
        try:
            opened: bytes = age.decrypt(envelope, [self.private])
        except age.DecryptError as error:
            if "matching" in str(error):  # rage's `DecryptError::NoMatchingKeys`; pyrage has one class for all
                return None
            raise damage(f"the keys in {FILE} are damaged") from None
        return opened


def new() -> Secret:
    """A new age key, as text."""
    return Secret(str(_age().x25519.Identity.generate()))


def identity_of(key: Secret, where: str) -> TeamIdentity:
    """The identity that a private key is: age's, or an SSH key without a passphrase.

    Args:
        key: is wiped.
        where: it is from, for errors.

    Raises:
        AuthenticationError: it is neither.
    """
    age = _age()
    with key.lease() as view:
        raw = text_of(bytes(view)).encode()
    try:
        at = raw.find(_AGE)  # `age-keygen` writes comments above it
        if at >= 0:
            private = age.x25519.Identity.from_str(raw[at:].split(None, 1)[0].decode())
            return TeamIdentity(str(private.to_public()), private)
        return TeamIdentity(_public_of(raw), age.ssh.Identity.from_buffer(raw))
    except (age.IdentityError, ValueError, TypeError):  # TypeError: what `cryptography` raises for want of a passphrase
        raise AuthenticationError(
            f"invalid private key in {where}: expected an age key, or an Ed25519 or RSA SSH key without a passphrase",
            hint="use `fw team key` to generate a key and keep it in your store",
            store=STORE,
        ) from None


def _public_of(raw: bytes) -> str:
    from cryptography.hazmat.primitives import serialization as form

    public = form.load_ssh_private_key(raw, None).public_key()
    return public.public_bytes(form.Encoding.OpenSSH, form.PublicFormat.OpenSSH).decode()


def checked_public(text: str) -> str:
    """A public key as the team's file has it: without the comment of an SSH key.

    Raises:
        ArgumentValueError: it is none, or these are several.
    """
    keys = [line.split() for line in text.splitlines() if line.strip() and not line.lstrip().startswith("#")]
    if len(keys) > 1:
        raise ArgumentValueError(
            f"expected one public key, found {len(keys)}",
            hint="add each key as a separate member, such as bob-laptop and bob-desktop",
        )
    public = " ".join(keys[0][:2]) if keys else ""
    _recipient(public)
    return public


def enclose(text: bytes, publics: list[str]) -> bytes:
    """Encrypt to these public keys."""
    sealed: bytes = _age().encrypt(text, [_recipient(public) for public in publics])
    return sealed


def _recipient(public: str) -> Any:
    age = _age()
    kind = age.ssh if public.startswith("ssh-") else age.x25519
    try:
        return kind.Recipient.from_str(public)
    except (age.RecipientError, ValueError):
        raise ArgumentValueError(
            "invalid public key",
            hint="expected age1…, ssh-ed25519 … or ssh-rsa … (age plugin keys are not supported); the new member can "
            "get one with `fw team key`",
        ) from None


def _age() -> Any:
    try:
        import pyrage
    except ImportError:
        from ...model.installation import with_extra

        raise UnavailableError("team sharing requires the `team` extra", hint=with_extra("team"), store=STORE) from None
    return pyrage
