"""The shell hook's state between prompts: the variables that it has loaded, and its key and timestamp files.

The state is kept in a shell variable.  It holds the project's root, its digest, and a keyed hash of each loaded value,
so that the hook can leave alone a variable that the user has changed since.  The key is in a private per-user file.
The state also holds the variables' previous values, encrypted with that key, for subshells started in the project.
"""

import json
import os
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, Any, Final

lazy from cryptography.exceptions import InvalidTag
lazy from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from factorywager.errors import UnavailableError
from factorywager.model.digests import blake2b
from factorywager.model.home import state_directory
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.paths import get_current_directory
from factorywager.project.location import is_within
from factorywager.system.files.private import make_private_directory
from factorywager.system.files.store_changes import changes_path
from factorywager.system.files.writing import write_atomically

from .delivery_record import read_key

if TYPE_CHECKING:
    from factorywager.project.project import Project


def load_hook_key(environment: Mapping[str, str] = os.environ) -> bytes:
    """This user's key; made at first use.

    Raises:
        UnavailableError: this user has no home directory.
        AccessDeniedError, StorageFullError, PlatformError: it cannot be read or made.
    """
    state = state_directory(environment)
    if state is None:
        raise UnavailableError("cannot store the shell hook's key: no home directory found")
    key = read_key(state, create=True)
    assert key is not None
    return key


def write_shell_stamp(shell: int, environment: Mapping[str, str] = os.environ) -> str:
    """Write a shell's stamp, and return its path: any file of the project that is newer has changed since.

    Args:
        shell: its process ID.
    """
    state = state_directory(environment)
    if state is None:
        raise UnavailableError("cannot store the shell hook's timestamp: no home directory found")
    path = os.path.join(state, "hook", f"stamp-{shell}")
    make_private_directory(os.path.dirname(path))
    try:
        os.utime(path)  # writing it again would wait for the disk twice at every prompt
    except OSError:
        write_atomically(path, b"", 0o600)
    return path


def ensure_changes_file(environment: Mapping[str, str] = os.environ) -> str:
    """The file that is touched whenever this user's programs change a store; made at first use.

    Raises:
        UnavailableError: this user has no home directory.
        AccessDeniedError, StorageFullError, PlatformError: it cannot be made.
    """
    path = changes_path(environment)
    if path is None:
        raise UnavailableError("cannot store the shell hook's state: no home directory found")
    if not os.path.exists(path):
        make_private_directory(os.path.dirname(path))
        write_atomically(path, b"", 0o600)
    return path


_HASH_DIGITS: Final = 16  # hexadecimal digits of a hash
_NONCE_BYTES: Final = 12  # bytes (RFC 8439, 2.8)
# Characters of former values. A variable has at most 128 KiB (execve(2)), and an environment 2 MiB.
_MAX_FORMER_LENGTH: Final = 1 << 14


class HookState(NamedTuple):
    """The variables that a hook has loaded.

    Attributes:
        root: the project's top folder; empty for none.
        digest: a hash of its manifests and of the selected profile and store, and the time of the stores' last change.
        hashes: of the values that were set, by variable.
        sealed: the former values of the variables that were loaded in this project, encrypted; empty for none, ``None``
            if they are not known, as in the states of earlier versions.
        directory: the folder of the project's nearest manifest, such as that of a monorepo's app.
    """

    root: str = ""
    digest: str = ""
    hashes: Mapping[str, str] = {}
    sealed: str | None = ""
    directory: str = ""

    @classmethod
    def read(cls, text: str) -> HookState:
        """The state that a shell's variable holds; an empty one if the text is not a state."""
        try:
            document: Any = json.loads(urlsafe_b64decode(text.encode()).decode())
            hashes = {str(k): str(v) for k, v in document["hashes"].items()}
            directory = str(document.get("directory", ""))
            return cls(str(document["root"]), str(document["digest"]), hashes, document.get("sealed"), directory)
        except ValueError, KeyError, TypeError, AttributeError:
            return cls()

    def serialize(self) -> str:
        """The state as a shell's variable holds it."""
        return urlsafe_b64encode(json.dumps(dict(zip(self._fields, self, strict=True))).encode()).decode()

    def is_left_for(self, project: Project | None) -> bool:
        """Whether the shell has gone on to this other project, as in ``cd ../blog && …``, before the hook could run."""
        if project is None or not self.root:
            return bool(self.root)
        # A program may load another project's values beside those of its own folder.
        if not is_within(get_current_directory(), project.directory):
            return False
        if project.root != self.root:
            return True
        # A workspace's root starts its apps, and they share its values.
        directory = self.directory or self.root
        return not is_within(directory, project.directory) and not is_within(project.directory, directory)

    def list_still_set(self, environment: Mapping[str, str], key: bytes) -> list[str]:
        """The variables that still hold the loaded values."""
        return [name for name, digest in self.hashes.items() if hash_value(environment.get(name, ""), key) == digest]

    def decrypt_former_values(self, key: bytes) -> dict[str, str]:
        """The former values of the variables; none if they were encrypted with a different key."""
        if not self.sealed:
            return {}
        try:
            raw = urlsafe_b64decode(self.sealed.encode())
            values: dict[str, str] = json.loads(
                _create_cipher(key)
                .decrypt(raw[:_NONCE_BYTES], raw[_NONCE_BYTES:], None)
                .decode("utf-8", "surrogatepass")
            )
        except ValueError, InvalidTag:
            return {}
        return values

    def describe_changes(self, before: HookState, kept: Collection[str]) -> list[str]:
        """The messages for the shell about changes; none for a value that is loaded again unchanged.

        Args:
            kept: the project's variables that keep a value that the user has set.
        """
        loaded = [name for name, digest in self.hashes.items() if before.hashes.get(name) != digest]
        unloaded = [name for name in before.hashes if name not in self.hashes and name not in kept]
        is_news = bool(loaded or unloaded) or not before.hashes.keys().isdisjoint(kept)
        changes = (("loaded", loaded), ("unloaded", unloaded), ("kept your own", kept if is_news else ()))
        return [f"factorywager: {verb} {', '.join(names)}" for verb, names in changes if names]


def encrypt_former_values(values: Mapping[str, str], key: bytes) -> str:
    """The values, encrypted for `HookState.decrypt_former_values`."""
    if not values:
        return ""
    nonce = os.urandom(_NONCE_BYTES)
    return urlsafe_b64encode(nonce + _create_cipher(key).encrypt(nonce, _serialize(values), None)).decode()


def _serialize(values: Mapping[str, str]) -> bytes:
    return json.dumps(dict(values), ensure_ascii=False).encode("utf-8", "surrogatepass")


def list_oversized(values: Mapping[str, str]) -> list[str]:
    """Return the variables to drop, longest first, so that the others fit into a state."""
    excess = sum(map(len, values.values())) - _MAX_FORMER_LENGTH
    longest = []
    for name in sorted(values, key=lambda name: -len(values[name])):
        if excess > 0:
            longest.append(name)
            excess -= len(values[name])
    return longest


def _create_cipher(key: bytes) -> ChaCha20Poly1305:
    return ChaCha20Poly1305(blake2b(b"former values", key=key, digest_size=32).digest())


def hash_value(value: str, key: bytes) -> str:
    """A keyed hash of a value, from which the value cannot be guessed without the key."""
    return blake2b(value.encode("utf-8", "surrogateescape"), key=key, digest_size=16).hexdigest()[:_HASH_DIGITS]
