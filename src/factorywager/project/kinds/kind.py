"""The definition of a value type, and of the options that it takes."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, Literal

from factorywager.model.named_tuple import NamedTuple

# The form of an option's own value in a manifest.
type OptionShape = Literal["integer", "number", "boolean", "text", "texts", "type"]

PYTHON_TYPES: Final[Mapping[OptionShape, type | tuple[type, ...]]] = {
    "integer": int,
    "number": (int, float),
    "boolean": bool,
    "text": str,
    "texts": list,
    "type": (str, dict),
}


class KindOption(NamedTuple):
    """One option of a type.

    Attributes:
        shape: the form of its own value.
        summary: one clause, for the reference and for editors.
        choices: the only texts allowed; any if empty.
    """

    shape: OptionShape
    summary: str
    choices: Sequence[str] = ()


class ValueKind(NamedTuple):
    """One type of value.

    Attributes:
        name: as a manifest has it.
        summary: one clause, for the reference and for editors.
        convert: converts a text to Python, by the type's options; raises `InvalidValueError`.
        options: by name.
    """

    name: str
    summary: str
    convert: Callable[[str, Mapping[str, Any]], Any]
    options: Mapping[str, KindOption] = {}
