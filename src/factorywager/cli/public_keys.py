"""Read a command-line argument that is an age or SSH public key, or the name of a file that lists some."""

import os
import re
from typing import TYPE_CHECKING, Final

from factorywager.formats.age.recipients import MAX_RSA_BITS, has_private_key, is_public_key, read_recipients
from factorywager.system.files.reading import FileKind, decode_file_text, describe_path, read_user_file

if TYPE_CHECKING:
    from factorywager.formats.age.keys import PublicKey, RsaPublicKey
    from factorywager.formats.age.plugins import PluginRecipient

    from .session import Session

_KEY_LIST_FILE: Final = FileKind("a list of public keys", 1 << 20)
_NOT_A_PATH: Final = re.compile(r"^\s*$|\n|^age1\w*$|^ssh-(?:ed25519|rsa)(?: |$)")  # nothing, a list, or part of a key


def read_public_keys(
    session: Session, argument: str, label: str, max_rsa_bits: int = MAX_RSA_BITS
) -> list[PublicKey | RsaPublicKey | PluginRecipient]:
    """Return the keys, with a warning for each SSH key in a list that age cannot use.

    Args:
        label: the argument's name in messages.

    Raises:
        ArgumentValueError: a key is invalid, or there is none.
    """
    text = argument
    is_text = is_public_key(text) or has_private_key(text) or _NOT_A_PATH.search(text)
    if not is_text or os.path.lexists(argument):
        text, label = (
            decode_file_text(read_user_file(argument, _KEY_LIST_FILE, session.start_deadline()).raw),
            describe_path(argument),
        )
    return read_recipients(text, label, session.output.warning, max_rsa_bits)
