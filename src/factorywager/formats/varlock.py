"""Recognize the function calls in a dotenv file that varlock reads (varlock.dev, "@env-spec").

Plugins add functions, so no list of names is complete. But varlock takes every unquoted ``name(…)`` for a call, and
fails if it does not know the name, so no password in such a file looks like one. In any other file, it is a value.
"""

import re
from collections.abc import Buffer, Sequence
from typing import Final

from factorywager.detection.lazy_pattern import LazyPattern

from .found import FoundValue, ValueOrigin

SCHEMA_NAME: Final = ".env.schema"
CALL: Final = ValueOrigin("a function call of varlock", is_external=True)
QUOTED_CALL: Final = ValueOrigin("like a function call of varlock", is_external=False)

_DECORATOR: Final = LazyPattern(r"(?m)^[ \t]*#[ \t]*@[a-z]", "@")
_CALL: Final = LazyPattern(r"(?s)[A-Za-z]\w*\((?:.*\))?", "(")  # the arguments may start on the next line
_PLUGIN: Final = LazyPattern(r"(?m)^[ \t]*#.*@(?:plugin|import)\(", "@")  # an imported schema may load one
# A first argument that is code, unlike that of `hunter(2024)`: a string, a variable or a URL.
_CODE: Final = r""""[^"]+"|'[^']+'|`[^`]+`|\$[A-Z_][A-Z0-9_]+|[a-z][a-z0-9+-]{1,30}://[^,()]+"""
_CALL_WITH_CODE: Final = LazyPattern(rf"(?s)[a-z][A-Za-z]{{1,30}}(?:\d\d+)?\((?:{_CODE})(?:\s*,.*)?\)", "(")
_NESTED_CALL: Final = LazyPattern(r"[a-z][A-Za-z]{1,30}\([a-z][A-Za-z]{1,30}\([^()]*\)[,)]", "(")

# The functions of varlock 1.26 and of its plugins that `fw import` of version 2.0.0 took for values.
_ONCE_IMPORTED: Final = frozenset(
    {
        *("regex", "remap", "forEnv", "eq", "if", "ifs", "not", "and", "or", "isEmpty", "domainFromUrl", "jsonKey"),
        *("randomNum", "randomUuid", "randomHex", "randomString", "generateOtp", "cache"),
    }
)
_ONCE_IMPORTED_OF_PLUGINS: Final = frozenset({"bwp", "kp", "keeper", "protonPass"})
_NEVER_IMPORTED: Final = frozenset(
    {
        *("exec", "keychain", "varlock", "ref", "concat", "fallback", "op", "awsSecret", "awsParam", "azureSecret"),
        *("gcpSecret", "gsm", "bitwarden", "infisical", "dopplerBulk", "vaultSecret"),
    }
)


def mark_calls(raw: bytes, found_values: Sequence[FoundValue], schema: str, *, is_read: bool) -> list[FoundValue]:
    """Mark the calls among a dotenv file's values as values that must stay.

    Args:
        schema: the text of ``.env.schema`` beside the file; empty if there is none.
        is_read: whether the project shows that varlock reads the file.
    """
    marked = []
    for value in found_values:
        written = b"".join(raw[slot.begin : slot.end] for slot in value.slots[-1:]).decode(errors="replace")
        if is_call(written, is_read=is_read):
            marked.append(value._replace(origin=CALL))
        elif is_stored_call(value.value, schema):  # the store has no quotes, so no program would get it
            marked.append(value._replace(origin=QUOTED_CALL))
        else:
            marked.append(value)
    return marked


def has_call_shape(value: Buffer) -> bool:
    """Whether a value looks like ``name(…)``. It is not copied."""
    return re.fullmatch(_CALL.expression.encode(), value) is not None


def is_schema(text: str) -> bool:
    """Whether a ``.env.schema`` is varlock's. dotenv-extended has a file of that name too, but without decorators."""
    return _DECORATOR.search(text) is not None


def loads_other_code(text: str) -> bool:
    """Whether a dotenv file has varlock's decorator for a plugin, or for another file, which may have one."""
    return _PLUGIN.search(text) is not None


def is_call(written: str, *, is_read: bool) -> bool:
    """Whether varlock takes a line's value, as it is written with any quotes, for a call; see `mark_calls`."""
    # varlock's binary needs neither a schema nor a package, so `exec(./token)` may be the only sign of it.
    name = written.partition("(")[0]
    if is_read or name in _NEVER_IMPORTED:
        return _CALL.fullmatch(written) is not None
    return name in _ONCE_IMPORTED | _ONCE_IMPORTED_OF_PLUGINS and _CALL_WITH_CODE.fullmatch(written) is not None


def is_stored_call(value: str, schema: str) -> bool:
    """Whether a stored value is a call that an earlier import has moved; see `mark_calls`.

    The line's quotes are lost, and a password such as ``hunter(2024)`` may have had some. So it takes varlock's schema,
    and either a function that varlock has, or two of these: a plugin, a plugin's function, an argument that is code.
    """
    if not (_CALL.fullmatch(value) and is_schema(schema)):
        return False
    name = value.partition("(")[0]
    if name in _ONCE_IMPORTED:
        return True
    has_code = bool(_CALL_WITH_CODE.fullmatch(value) or _NESTED_CALL.match(value))
    return sum([loads_other_code(schema), name in _ONCE_IMPORTED_OF_PLUGINS, has_code]) >= 2
