"""Every type of value, and its form in a manifest: ``type = "int"``, ``type = { int = { min = 1 } }``."""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from factorywager.model.fields import InvalidValueError
from factorywager.model.named_tuple import NamedTuple
lazy from factorywager.model.suggestions import suggest_name

from . import addresses, encoded, plain
from .kind import PYTHON_TYPES, KindOption, ValueKind


def _parse_list(text: str, options: Mapping[str, Any]) -> list[Any]:
    separator = options.get("separator", ",")
    parts = [part.strip() for part in text.split(separator)] if text else []
    item_type = parse_type(options.get("of", "string"))
    values = []
    for number, part in enumerate(parts, 1):
        try:
            values.append(item_type.convert(part))
        except InvalidValueError as error:
            raise InvalidValueError(f"is a list in which item {number} {error}") from None
    return values


LIST: Final = ValueKind(
    "list",
    "a list of values, separated by commas by default",
    _parse_list,
    {
        "of": KindOption("type", "type of each item (default: string)"),
        "separator": KindOption("text", "separator between items (default: a comma)"),
    },
)

KINDS: Final[Mapping[str, ValueKind]] = frozendict(
    {kind.name: kind for kind in (*plain.KINDS, *addresses.KINDS, *encoded.KINDS, LIST)}
)


class DeclaredType(NamedTuple):
    """A type with its options, as one declaration demands it."""

    kind: ValueKind
    options: Mapping[str, Any]

    def convert(self, text: str) -> Any:
        """Convert a text to Python.

        Raises:
            InvalidValueError: it is not of this type.
        """
        if text != text.strip() and self.kind.name not in ("string", "pem", "ssh-key", "json", "regex"):
            where = "start" if text != text.lstrip() else "end"
            raise InvalidValueError(f"must not {where} with whitespace (check for a copy-and-paste error)")
        return self.kind.convert(text, self.options)


class TypeSpecificationError(ValueError):
    """A type in a manifest that does not exist, or has wrong options.

    Attributes:
        path: the place of the mistake, below ``type``.
        suggestion: a name that may have been meant.
        is_unknown: whether no type has this name; a later release may have one.
    """

    def __init__(
        self, message: str, path: tuple[str, ...] = (), suggestion: str | None = None, *, is_unknown: bool = False
    ) -> None:
        super().__init__(message)
        self.path = path
        self.suggestion = suggestion
        self.is_unknown = is_unknown


def parse_type(specification: object) -> DeclaredType:
    """The type that a manifest names.

    Raises:
        TypeSpecificationError: there is no such type, or its options are wrong.
    """
    if isinstance(specification, str):
        return DeclaredType(_find_kind(specification), {})
    if not isinstance(specification, Mapping) or len(specification) != 1:
        raise TypeSpecificationError(
            'type must be a name such as "int", or a table with one key such as { int = { min = 1 } }'
        )

    ((name, options),) = specification.items()
    kind = _find_kind(name)
    if kind.name == "token" and isinstance(options, str):
        options = {"issuer": options}
    if kind.name == "enum" and isinstance(options, list):
        options = {"values": options}

    if not isinstance(options, Mapping):
        raise TypeSpecificationError(f"the options for type {name} must be a table", (name,))
    for key, value in options.items():
        _check_option(kind, key, value)
    if kind.name == "enum" and not options.get("values"):
        raise TypeSpecificationError("type enum requires a list of values", (name,))
    return DeclaredType(kind, options)


def describe_type(specification: object) -> str:
    """A type for a message, with its options: ``a string (length: 6, characters: digits)``."""
    kind, options = parse_type(specification)
    if kind.name == "token":
        return encoded.describe_token(options.get("issuer"))
    if kind.name == "enum":
        return f"one of: {', '.join(options['values'])}"
    details = ", ".join(f"{key}: {_format_option(value)}" for key, value in options.items())
    return f"{kind.summary} ({details})" if details else kind.summary


def _format_option(value: object) -> str:
    match value:
        case bool():
            return "yes" if value else "no"
        case list():
            return " or ".join(map(str, value))
        case dict():
            return describe_type(value)
    return str(value)


def _find_kind(name: str) -> ValueKind:
    kind = KINDS.get(name)
    if kind is None:
        raise TypeSpecificationError(f"unknown type {name!r}", suggestion=_suggest(name, KINDS), is_unknown=True)
    return kind


def _check_option(kind: ValueKind, key: str, value: object) -> None:
    option = kind.options.get(key)
    if option is None:
        raise TypeSpecificationError(
            f"type {kind.name} has no option {key!r}", (kind.name, key), _suggest(key, kind.options)
        )

    is_valid = isinstance(value, PYTHON_TYPES[option.shape]) and (
        option.shape == "boolean" or not isinstance(value, bool)
    )
    if option.shape == "texts":
        is_valid = isinstance(value, list) and all(isinstance(element, str) for element in value)
    if not is_valid:
        article = "an" if option.shape == "integer" else "a"
        expected = (
            "an array of strings" if option.shape == "texts" else f"{article} {option.shape.replace('text', 'string')}"
        )
        raise TypeSpecificationError(f"{key} must be {expected}", (kind.name, key))

    if option.shape == "type":
        try:
            parse_type(value)
        except TypeSpecificationError as error:
            error.path = (kind.name, key, *error.path)
            raise
    if option.choices:
        chosen = value if isinstance(value, list) else [value]
        for choice in chosen:
            if choice not in option.choices:
                raise TypeSpecificationError(
                    f"{key} must be one of: {', '.join(option.choices)}",
                    (kind.name, key),
                    _suggest(str(choice), option.choices),
                )


def _suggest(name: str, known: Iterable[str]) -> str | None:
    return suggest_name(name, known) or next(
        (candidate for candidate in known if name.lower().startswith(candidate)), None
    )
