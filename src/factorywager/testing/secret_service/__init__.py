"""A mock Secret Service that injects faults. It runs on a private bus, and imitates each keyring daemon.

Start at `fake`.
"""

from .fake import FakeSecretService
from .faults import Fault
from .personality import GNOME_KEYRING, KEEPASSXC, KWALLET, PERSONALITIES, Personality
from .prompts import User

__all__ = [
    "GNOME_KEYRING",
    "KEEPASSXC",
    "KWALLET",
    "PERSONALITIES",
    "FakeSecretService",
    "Fault",
    "Personality",
    "User",
]
