"""Load everything that `fw ui` shows, without drawing it; fails if any part cannot be loaded."""

import sys

from factorywager.addons.diagnostics.overview.overview import Overview
from factorywager.addons.ui.source import OverviewSource
from factorywager.cli.reader import parse_options
from factorywager.cli.registry import load

shown: list[Overview] = []
source = OverviewSource(parse_options(load("ui").Options, [], "fw"))
source.gather(shown.append, anew=True)
source.close()
sys.exit(next((note for note in shown[-1].unknown if note.startswith("could not")), 0))
