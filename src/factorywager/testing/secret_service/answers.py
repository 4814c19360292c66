"""The types of a D-Bus reply (`Answer`) and of an error reply (`CallError`)."""

from typing import Any

type Answer = tuple[str, tuple[Any, ...]]  # a signature and values
type Variant = tuple[str, Any]


class CallError(Exception):
    """A D-Bus error to answer with."""

    def __init__(self, name: str, text: str) -> None:
        super().__init__(name, text)
        self.name = name
        self.text = text
