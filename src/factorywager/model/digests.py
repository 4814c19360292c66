"""`blake2b` and `sha256`: the implementations in `hashlib` that do not need OpenSSL.

`hashlib` loads OpenSSL's library in any case, which takes 6 % of the instructions of a command.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from hashlib import blake2b, sha256
else:
    try:
        from _blake2 import blake2b
        from _sha2 import sha256
    except ImportError:  # another Python, or one that is built to use OpenSSL's only
        from hashlib import blake2b, sha256

__all__ = ["blake2b", "sha256"]
