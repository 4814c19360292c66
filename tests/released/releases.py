"""The commits of the releases, oldest first. STORED-FORMATS.md has their versions."""

from pathlib import Path
from typing import Final

RELEASES: Final = (
    "6cf2ae4",
    "a3c7766",
    "5e5f8d5",
    "3ef5fb5",
    "0e615b9",
    "a41e125",
    "3d2db7e",
    "fea9af8",
    "27adeb3",
    "c83e471",
    "fa6c51c",
    "25c82b4",
    "3676a6c",
    "3e949a8",
)
LAST: Final = RELEASES[-1]
RECORDING: Final = Path(__file__).with_name(LAST)  # only this folder has interfaces and examples, besides a home
