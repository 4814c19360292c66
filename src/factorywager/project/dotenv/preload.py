"""The option that makes Node load ``preload.cjs``."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Final

PRELOAD: Final = os.path.join(os.path.dirname(os.path.abspath(__file__)), "preload.cjs").replace(os.sep, "/")


def add_preload(environment: Mapping[str, str]) -> str:
    """``NODE_OPTIONS`` with the preload first, so that it runs before ``--require dotenv/config``."""
    options = environment.get("NODE_OPTIONS", "")
    option = f'--require "{PRELOAD}"' if " " in PRELOAD else f"--require {PRELOAD}"
    return options if option in options else f"{option} {options}".rstrip()
