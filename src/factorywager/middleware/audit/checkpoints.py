"""Checkpoints: signed notes of the log's length and hash, to be kept where no program of this user can change them.

With a checkpoint and the public key, a later check shows whether the log still begins with the same records.  It needs
the log's files, but neither the store nor the log's key.
"""

from typing import TYPE_CHECKING, Final

from factorywager.errors import AuthenticationError, CorruptError, NotFoundError
from factorywager.flow import Deadline, Flow
from factorywager.records import signing
from factorywager.system.files.reading import FileKind, describe_path, read_user_file_flow

from .format import note
from .format.note import Checkpoint, SignedCheckpoint
from .format.tree import MerkleTree
from .writing import ERROR_STORE_NAME

if TYPE_CHECKING:
    from factorywager.middleware import BaseOperations
    from factorywager.records.signing import VerifyingKey

_FILE: Final = FileKind("a checkpoint", 1 << 16)
_READ_TIMEOUT: Final = 60.0  # seconds, if it is a pipe


def create_checkpoint(operations: BaseOperations, log: str, tree: MerkleTree) -> Flow[str]:
    """A checkpoint of a log whose records have this tree, signed with the key that also signs reports of ``prove``.

    Raises:
        StoreError: the store's key can be neither read nor made.
    """
    name = _name(log)
    text = Checkpoint(name, tree.size, tree.root).text
    signer = yield from signing.get_or_create(operations)
    try:
        return note.format_signed_note(text, name, signer.public.raw, bytes.fromhex(signer.sign(text.encode())))
    finally:
        signer.wipe()


def read(path: str) -> Flow[SignedCheckpoint]:
    """The checkpoint in a file; ``-`` is standard input.

    Raises:
        NotFoundError, AccessDeniedError, PlatformError, TooLongError, DeadlineError: the file cannot be read.
        CorruptError: the file is not a checkpoint.
    """
    raw = (yield from read_user_file_flow(path, _FILE, Deadline(_READ_TIMEOUT))).raw
    return parse_checkpoint(raw.decode(errors="replace"), describe_path(path))


def parse_checkpoint(text: str, where: str) -> SignedCheckpoint:
    """The checkpoint in a text.

    Raises:
        CorruptError: the text is not a checkpoint.
    """
    try:
        return note.read(text)
    except CorruptError:
        raise CorruptError(f"{where}: not an audit log checkpoint") from None


def compare(signed: SignedCheckpoint, key: VerifyingKey, log: str, tree: MerkleTree) -> None:
    """Check that a log has the records of a checkpoint.

    Args:
        key: must have signed it.
        tree: of as many of the log's first records.

    Raises:
        AuthenticationError: a different key signed it, or it was changed.
        NotFoundError: some of these records have been pruned.
        CorruptError: the log has other records, or fewer; or the checkpoint belongs to a different log.
    """
    checkpoint, key_id, signature = signed
    if key_id != note.key_id(checkpoint.origin, key.raw) or not key.verifies(checkpoint.text.encode(), signature.hex()):
        raise AuthenticationError(f"the checkpoint was modified, or was not signed with key {key.id}")
    if checkpoint.origin != _name(log):
        raise CorruptError(f"the checkpoint belongs to a different log: {checkpoint.origin}", store=ERROR_STORE_NAME)

    if tree.size > checkpoint.size:
        raise NotFoundError(
            f"the checkpoint covers {checkpoint.size:,} records, but the log's first {tree.size:,} have been pruned",
            hint="use a more recent checkpoint",
            store=ERROR_STORE_NAME,
        )
    if (tree.size, tree.root) != (checkpoint.size, checkpoint.root):
        raise CorruptError(
            f"the log's first {checkpoint.size:,} records do not match the checkpoint", store=ERROR_STORE_NAME
        )


def _name(log: str) -> str:
    return f"factorywager/{log}"
