"""Recognize the function calls in a dotenv file that varlock reads (varlock.dev, "@env-spec").

Plugins add functions, so no list of names is complete. But varlock takes every unquoted ``name(…)`` for a call, and
fails if it does not know the name, so no password in such a file looks like one.
"""

import re
from collections.abc import Buffer, Sequence
from typing import Final

from factorywager.detection.indirect_values import EVIDENT_CALL
from factorywager.detection.lazy_pattern import LazyPattern

from .found import FoundValue, ValueOrigin

SCHEMA_NAME: Final = ".env.schema"
CALL: Final = ValueOrigin("a function call of varlock", is_external=True)

_DECORATOR: Final = LazyPattern(r"(?m)^[ \t]*#[ \t]*@[a-z]", "@")
_CALL: Final = LazyPattern(r"(?s)[A-Za-z]\w*\((?:.*\))?", "(")  # the arguments may start on the next line
_PLUGIN: Final = LazyPattern(r"(?m)^[ \t]*#.*@(?:plugin|import)\(", "@")  # an imported schema may load one
# The functions of varlock 1.26 and of its plugins that `fw import` of version 2.0.0 took for values.
_ONCE_IMPORTED: Final = frozenset(
    {
        *("regex", "remap", "forEnv", "eq", "if", "ifs", "not", "and", "or", "isEmpty", "domainFromUrl", "jsonKey"),
        *("randomNum", "randomUuid", "randomHex", "randomString", "generateOtp", "cache"),
        *("bwp", "kp", "keeper", "protonPass"),
    }
)


def mark_calls(raw: bytes, found_values: Sequence[FoundValue], schema: str) -> list[FoundValue]:
    """Mark the calls among a dotenv file's values as values that must stay.

    Args:
        schema: the text of ``.env.schema`` beside the file; empty if there is none.
    """
    marked = []
    for value in found_values:
        written = b"".join(raw[slot.begin : slot.end] for slot in value.slots[-1:]).decode(errors="replace")
        marked.append(value._replace(origin=CALL) if is_call(written, schema) else value)
    return marked


def has_call_shape(value: Buffer) -> bool:
    """Whether a value looks like ``name(…)``. It is not copied."""
    return re.fullmatch(_CALL.expression.encode(), value) is not None


def is_call(written: str, schema: str) -> bool:
    """Whether varlock takes a line's value, as it is written with any quotes, for a call; see `mark_calls`."""
    if not _CALL.fullmatch(written):
        return False
    # dotenv-extended has a file of that name too, but without decorators.
    return _DECORATOR.search(schema) is not None


def is_stored_call(value: str, schema: str) -> bool:
    """Whether a stored value is a call that an earlier import has moved; see `mark_calls`.

    The line's quotes are lost, and a password such as ``hunter(2024)`` may have had some. So it takes varlock's schema,
    and either a function that varlock has, or a plugin and an argument that is code.
    """
    if not is_call(value, schema):
        return False
    if value.partition("(")[0] in _ONCE_IMPORTED:
        return True
    return EVIDENT_CALL.fullmatch(value) is not None and _PLUGIN.search(schema) is not None
