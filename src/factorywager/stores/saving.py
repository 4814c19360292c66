"""Wait for a store that confirms a write before it is on disk, as current KWallet does."""

from factorywager.flow import Flow
from factorywager.flow.progress import OnProgress, ignore_progress

from .store import Store, Terms


def wait_until_saved(store: Store, terms: Terms, progress: OnProgress = ignore_progress) -> Flow[None]:
    """Call this between writing a value and removing its only other copy.

    Raises:
        PlatformError: the store was restarted meanwhile, and may have lost the value.
    """
    if hasattr(store, "wait_until_saved"):
        yield from store.wait_until_saved(terms, progress)
