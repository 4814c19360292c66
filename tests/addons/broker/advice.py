"""The broker's advice is pasted into another terminal, so on Windows it must suit every shell."""

import os


def adapt_advice(posix_text: str) -> str:
    return posix_text.replace("fw ", "factorywager ").replace("'", '"') if os.name == "nt" else posix_text
