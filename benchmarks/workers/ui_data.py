"""Load everything that `fw ui` shows, without drawing it; fails if any part cannot be loaded."""

import sys

from factorywager.cli.reader import read
from factorywager.cli.registry import load
from factorywager.overview.overview import Overview
from factorywager.ui.source import Source

shown: list[Overview] = []
source = Source(read(load("ui").Options, [], "fw"))
source.gather(shown.append, anew=True)
source.close()
sys.exit(next((note for note in shown[-1].unknown if note.startswith("could not")), 0))
