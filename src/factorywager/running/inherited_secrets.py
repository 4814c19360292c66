"""Real values that a command behind the broker would otherwise inherit from its caller."""

from collections.abc import Mapping
from typing import Final

# A shorter value, such as the password "postgres", may be in other variables by chance.
_MIN_VALUE_BYTES: Final = 16


def replace_copies(variables: Mapping[bytes, bytes], placeholders: Mapping[bytes, bytes]) -> dict[bytes, bytes]:
    """Return those of the variables that contain a real value, with its placeholder instead.

    Args:
        placeholders: by real value.
    """
    changed: dict[bytes, bytes] = {}
    for real in sorted(placeholders, key=len, reverse=True):  # a URL before the password in it
        for name, value in {**variables, **changed}.items():
            if len(real) >= _MIN_VALUE_BYTES and real in value:
                changed[name] = value.replace(real, placeholders[real])
    return changed
