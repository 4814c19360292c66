"""Import AES-GCM, for the vault and for team files."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM


def import_aesgcm() -> type[AESGCM]:
    """Return the class.

    Its public module imports every other cipher too, which is 3 % of the instructions of `fw run`. The module below
    is where the class comes from, and may move.
    """
    try:
        from cryptography.hazmat.bindings._rust import openssl  # noqa: PLC0415 - its absence is handled

        return openssl.aead.AESGCM
    except ImportError, AttributeError:
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM  # noqa: PLC0415 - its absence is handled

        return AESGCM
