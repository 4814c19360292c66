"""`MerkleTree`: the Merkle tree hash of RFC 6962, section 2.1, computed incrementally over the records."""

from collections.abc import Iterable, Sequence
from hashlib import sha256
from typing import Final

_LEAF, _NODE = b"\0", b"\1"
EMPTY: Final = sha256().digest()


class MerkleTree:
    """An append-only Merkle tree that keeps only the roots of its complete subtrees.

    Args:
        size: the number of leaves.
        peaks: the hashes of its complete subtrees, largest first.
    """

    def __init__(self, size: int = 0, peaks: Sequence[bytes] = ()) -> None:
        self.size = size
        self.subtree_roots = list(peaks)

    def copy(self) -> MerkleTree:
        return MerkleTree(self.size, self.subtree_roots)

    def add(self, leaves: Iterable[bytes]) -> None:
        for leaf in leaves:
            node = sha256(_LEAF + leaf).digest()
            self.size += 1
            size = self.size
            while size % 2 == 0:  # the new leaf completes a subtree
                node = sha256(_NODE + self.subtree_roots.pop() + node).digest()
                size //= 2
            self.subtree_roots.append(node)

    @property
    def root(self) -> bytes:
        """The hash of the whole tree."""
        if not self.subtree_roots:
            return EMPTY
        *peaks, root = self.subtree_roots
        for peak in reversed(peaks):
            root = sha256(_NODE + peak + root).digest()
        return root
