"""Parse and format ``fw://`` references, which stand in for a stored secret.

::

    fw://[PROVIDER@]SERVICE/NAME[?version=NUMBER&field=/POINTER]

Service and name are percent-encoded (RFC 3986, section 2.1), so ``?``, ``#`` and ``@`` are written as ``%3F``, ``%23``
and ``%40``. A reference that names no provider means the store in use, so that a file with references works on every
machine. ``field`` is a JSON pointer (RFC 6901) into the value. ``#`` is reserved.
"""

from typing import TYPE_CHECKING, Final
lazy from urllib.parse import quote, unquote

from factorywager.errors import CorruptError

from .named_tuple import NamedTuple
from .ref import Ref
lazy from .shell import quote_argument

if TYPE_CHECKING:
    from .secret import Secret

SCHEME: Final = "fw://"
MAX_REFERENCE_LENGTH: Final = 4096  # bytes; a longer value is not taken for a reference

# Another tool's stand-in for a secret. It is here because each read checks for it, and must not import `detection`.
DOTENVX_CIPHERTEXT: Final = b"DOTENV-CIPHERTEXT-"  # starts a value that dotenvx 3 has encrypted

_RESERVED: Final = {"?": "%3F", "#": "%23", "@": "%40"}
_SYNTAX_HINT: Final = (
    f"use the form {SCHEME}[PROVIDER@]SERVICE/NAME[?version=NUMBER&field=/POINTER], with each part percent-encoded"
)
_PROVIDER_CHARACTERS: Final = frozenset("abcdefghijklmnopqrstuvwxyz0123456789-")  # of a provider's name


class Reference(NamedTuple):
    """The parts of a reference.

    Attributes:
        ref: the entry.
        provider: the provider whose store holds it; ``None`` for the store in use.
        field: a JSON pointer to a part of the value; ``None`` for the whole value.
        version: the version number; ``None`` for the current one.
    """

    ref: Ref
    provider: str | None = None
    field: str | None = None
    version: int | None = None

    def __str__(self) -> str:
        return format_reference(*self)


def format_reference(
    ref: Ref, provider: str | None = None, field: str | None = None, version: int | None = None
) -> str:
    """Format a reference. Without a provider, it refers to the store in use."""
    text = f"{SCHEME}{provider}@" if provider else SCHEME
    text += f"{quote(ref.service, safe='')}/{quote(ref.name, safe='')}"
    parameters = [] if version is None else [f"version={version}"]
    if field is not None:
        parameters.append(f"field={quote(field, safe='/')}")
    return f"{text}?{'&'.join(parameters)}" if parameters else text


def is_reference(text: str) -> bool:
    """Whether a text is meant as a reference, well-formed or not."""
    return text.startswith(SCHEME)


def holds_reference(value: Secret) -> bool:
    """`is_reference` for a stored value, without copying it out of locked memory."""
    with value.bytes as view:
        return view[: len(SCHEME)] == SCHEME.encode()


def parse(text: str) -> Reference:
    """The parts of the reference in a text.

    Raises:
        CorruptError: it is not a reference.  The text is not repeated: it may be a secret by mistake.
    """
    if not is_reference(text):
        raise _make_invalid_error()

    path, mark, query = text.removeprefix(SCHEME).partition("?")
    provider, at_sign, rest = path.partition("@")
    if at_sign and provider and _PROVIDER_CHARACTERS.issuperset(provider) and not rest.startswith("/"):
        path = rest
    else:
        provider = ""

    if mark and not query.startswith(("version=", "field=")):
        raise _make_reserved_error("?")
    for character in _RESERVED:
        if character in path or character in query:
            raise _make_reserved_error(character)

    service, _, name = path.partition("/")
    try:
        ref = Ref(_percent_decode(service), _percent_decode(name))
    except UnicodeDecodeError:
        ref = Ref("", "")
    if "/" in name or "\0" in text or not Ref.possible(*ref):
        raise _make_invalid_error()

    parameters = _parse_query(query) if mark else {}
    version = parameters.get("version")
    return Reference(ref, provider or None, parameters.get("field"), None if version is None else int(version))


def _percent_decode(text: str) -> str:
    """Decode the percent escapes in a part of a reference.

    Raises:
        UnicodeDecodeError: the escaped bytes are not UTF-8.
    """
    if "%" not in text:
        return text
    return unquote(text, errors="strict")


def _parse_query(query: str) -> dict[str, str]:
    parameters: dict[str, str] = {}
    for part in query.split("&"):
        key, _, value = part.partition("=")
        if key in parameters or key not in ("version", "field"):
            raise CorruptError("invalid reference: unknown or repeated parameter", hint=_SYNTAX_HINT)
        parameters[key] = value

    version = parameters.get("version", "1")
    if not version.isascii() or not version.isdecimal() or not 0 < len(version) < 19 or int(version) == 0:
        raise CorruptError("invalid reference: the version must be a positive integer", hint=_SYNTAX_HINT)

    if "field" in parameters:
        try:
            parameters["field"] = _percent_decode(parameters["field"])
        except UnicodeDecodeError:
            raise _make_invalid_error() from None
        if not is_pointer(parameters["field"]):
            raise CorruptError(
                "invalid reference: the field must be a JSON pointer",
                hint=f"start the field with a slash, and {_SYNTAX_HINT}",
            )
    return parameters


def is_pointer(text: str) -> bool:
    """Whether a text is a JSON pointer (RFC 6901) to a part of a document."""
    rest = text.replace("~0", "").replace("~1", "")
    return text.startswith("/") and "~" not in rest and "\0" not in text


def _make_invalid_error() -> CorruptError:
    return CorruptError("invalid secret reference", hint=_SYNTAX_HINT)


def _make_reserved_error(character: str) -> CorruptError:
    return CorruptError(
        f"invalid reference: {character!r} is a reserved character",
        hint=f"write it as {_RESERVED[character]} in a service or name, and {_SYNTAX_HINT}",
    )


def format_entry_arguments(service: str, name: str) -> str:
    """An entry, as commands take it."""
    if name.startswith("-"):  # it would be read as an option, and after `--` no option can follow
        return quote_argument(str(Reference(Ref(service, name))))
    return f"{quote_argument(name)} --service {quote_argument(service)}"
