"""``~/.npmrc``: npm's INI dialect (the `ini` package), with ``${VAR}`` expansion and one token per registry.

Python has no parser for it, so this module reimplements `ini`. The tests compare it with npm.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Final, NamedTuple, NoReturn
lazy import json

from factorywager.formats.document import (
    Document,
    KeyPath,
    check_value_limits,
    describe_duplicates,
    drop_unsafe_slots,
    group_by_key,
    has_surrogate,
    join_key_path,
    make_unwritable_error,
    quote_json,
)
from factorywager.formats.found import FoundValue, ValueOrigin, path_ends_with
from factorywager.formats.names import describe_variables

name = "npmrc"

# the characters that String.prototype.trim removes (ECMAScript: WhiteSpace and LineTerminator); str.strip differs
_SPACE: Final = "\t\n\v\f\r \xa0\u1680\u2028\u2029\u202f\u205f\u3000\ufeff" + "".join(map(chr, range(0x2000, 0x200B)))
_LINE: Final = re.compile(r"[^\r\n]+")
_HEADER: Final = re.compile(rf"\[([^\]]*)\][{_SPACE}]*")
# unlike Python's dot, JavaScript's does not match U+2028 and U+2029
_PAIR: Final = re.compile(r"([^=]+)(=([^\u2028\u2029]*))?")
_UNESCAPED_COMMENT: Final = re.compile(r"(?:[^\\;#]|\\.|\\\Z)*", re.DOTALL)
_ESCAPE: Final = re.compile(r"\\([\\;#])")
_VARIABLE: Final = re.compile(r"(?<!\\)(\\*)\$\{([^${}?]+)(\?)?\}")
_SECRET: Final = re.compile(r"(?:\A|:)(?:_authToken|_auth|_password|key)\Z")
_NO_TEXT: Final = ("true", "false", "null")


def recognizes(file: str) -> bool:
    """``.npmrc`` of a user or a project, and npm's global ``npmrc``."""
    return path_ends_with(file, ".npmrc", "npmrc")


class _Line(NamedTuple):
    path: KeyPath
    raw: str  # before ${…} is replaced
    begin: int
    end: int
    tail: str  # the rest of the line


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every option that is text, with environment variables replaced as npm does; arrays as ``name[0]``.

    Raises:
        CorruptError: npm does not understand a line; npm ignores such a line.
    """
    document = Document(raw, file)
    lines = group_by_key(_lines(document, environment), lambda line: join_key_path(line.path))
    found_values = [_make_found(document, key, occurrences, environment) for key, occurrences in lines.items()]
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return _values(Document(raw, file), environment)


def quote_npmrc_value(text: str) -> str:
    """The text after a ``=`` from which npm reads this value.

    Raises:
        ArgumentValueError: npm cannot.
    """
    return _writer("", {})(text).decode()


def parse_npmrc_value(text: str) -> str:
    """The value that npm reads from the text after a ``=``: without quotes and comment, and with its variables."""
    return _unquote(text) or text


def _make_found(document: Document, key: str, lines: list[_Line], environment: Mapping[str, str]) -> FoundValue:
    last = lines[-1]
    value = _expand_variables(last.raw, environment)
    alike = all(line.raw == last.raw for line in lines)
    remarks = [
        *describe_duplicates(
            (document.line_number_at(line.begin) for line in lines), "the last one is used", same_value=alike
        )
    ]

    variables = [variable[2] for variable in _VARIABLE.finditer(last.raw) if len(variable[1]) % 2 == 0]
    for status, names in (
        ("from the environment", [name for name in variables if name in environment]),
        ("but that is not set in the environment", [name for name in variables if name not in environment]),
    ):
        if names:
            remarks.append(f"the value contains {describe_variables(names)} {status}")
    origin = (
        ValueOrigin(f"built from {describe_variables(variables)} in the environment", is_external=True)
        if variables
        else None
    )

    places = tuple(
        document.make_slot(line.begin, line.end, _writer(line.tail, environment))
        for line in lines
        if line.raw == last.raw
    )
    secret = True if _SECRET.search(last.path[-1] if isinstance(last.path[-1], str) else "") else None
    others = tuple(_expand_variables(line.raw, environment) for line in lines if line.raw != last.raw)
    line = document.line_number_at(last.begin)
    return FoundValue(key, value, line, places, tuple(remarks), secret=secret, origin=origin, overridden_values=others)


def _values(document: Document, environment: Mapping[str, str]) -> dict[str, str]:
    return {
        join_key_path(line.path): _expand_variables(line.raw, environment) for line in _lines(document, environment)
    }


def _lines(document: Document, environment: Mapping[str, str]) -> Iterator[_Line]:
    section: KeyPath = ()
    counts: dict[KeyPath, int] = {}
    count = 0
    for line in _LINE.finditer(document.text):
        content = line[0].strip(_SPACE)
        if not content or content[0] in ";#":
            continue

        header = _HEADER.fullmatch(line[0])
        if header is not None:
            section = (_unquote(header[1]) or "",)
            continue

        pair = _PAIR.fullmatch(line[0])
        if pair is None:
            document.reject(line.start(), "expected name=value")
        option = _unquote(pair[1])
        if option is None or pair[2] is None:
            continue  # a bare name is `true`, which is not text

        option = _expand_variables(option, environment)
        path: KeyPath = (*section, option)
        if len(option) > 2 and option.endswith("[]"):
            path = (*section, option[:-2], counts.get(path, 0))
            counts[(*section, option)] = counts.get((*section, option), 0) + 1

        value = _unquote(pair[3])
        if value is None or value in _NO_TEXT:
            continue
        check_value_limits(path, count, document)
        if has_surrogate(value):
            document.reject(line.start(), "the value is not valid Unicode (unpaired surrogate)")
        count += 1

        begin = line.start() + pair.start(3) + len(pair[3]) - len(pair[3].lstrip(_SPACE))
        end = begin + _written_length(pair[3].strip(_SPACE))
        yield _Line(path, value, begin, end, document.text[end : line.end()])


def _is_quoted(text: str) -> bool:
    return (text.startswith('"') and text.endswith('"')) or (text.startswith("'") and text.endswith("'"))


def _written_length(text: str) -> int:
    """The length of a line's value without the comment after it."""
    if _is_quoted(text):
        return len(text)
    match = _UNESCAPED_COMMENT.match(text)
    return len(match[0].rstrip(_SPACE)) if match else 0


def _unquote(text: str) -> str | None:
    """The text that `ini` reads for a name or a value; ``None`` if it is JSON that is not text."""
    text = text.strip(_SPACE)
    if not _is_quoted(text):
        return _ESCAPE.sub(r"\1", text[: _written_length(text)]).strip(_SPACE)
    if text.startswith("'"):
        text = text[1:-1]
    try:
        value = json.loads(text, parse_constant=_reject_constant)
    except ValueError, RecursionError:
        return text
    return value if isinstance(value, str) else None


def _reject_constant(constant: str) -> NoReturn:
    """JSON has no NaN, but Python's parser accepts it."""
    raise ValueError(constant)


def _expand_variables(text: str, environment: Mapping[str, str]) -> str:
    """npm's `env-replace`, after its `parse-field` has stripped white space."""

    def value(match: re.Match[str]) -> str:
        escapes, variable, optional = match.groups()
        if len(escapes) % 2:
            return match[0][(len(escapes) + 1) // 2 :]
        return escapes[len(escapes) // 2 :] + environment.get(variable, "" if optional else f"${{{variable}}}")

    return _VARIABLE.sub(value, text.strip(_SPACE))


def _writer(tail: str, environment: Mapping[str, str]) -> Callable[[str], bytes]:
    """A writer for a value before ``tail``, the rest of its line: `ini` does not unquote a value before a comment."""

    def write(text: str) -> bytes:
        for candidate in _candidates(text):
            if (
                "\n" not in candidate
                and "\r" not in candidate
                and _parse_written(candidate + tail, environment) == text
            ):
                return candidate.encode()
        raise make_unwritable_error("an .npmrc file", "with surrounding spaces (or true, false or null)")

    return write


def _candidates(text: str) -> Iterator[str]:
    yield text
    escaped = _VARIABLE.sub(lambda match: f"{match[1] * 2}\\{match[0][len(match[1]) :]}", text)
    yield re.sub(r"([\\;#])", r"\\\1", escaped)
    yield quote_json(escaped).replace("\u2028", "\\u2028").replace("\u2029", "\\u2029")


def _parse_written(written: str, environment: Mapping[str, str]) -> str | None:
    """The value that npm reads if this follows the ``=``."""
    value = _unquote(written)
    if value is None or value in _NO_TEXT or "\u2028" in written or "\u2029" in written:
        return None
    return _expand_variables(value, environment)
