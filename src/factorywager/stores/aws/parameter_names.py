"""Map entries to parameter names in AWS Parameter Store: ``/SERVICE/NAME``.

Names may contain ASCII letters, digits, ``_.-`` and slashes between levels, and must not start with ``aws`` or ``ssm``
(API reference, PutParameter). Other UTF-8 bytes are escaped as ``-_XX…_``.
"""

import re
from typing import Final

from factorywager.model import Ref

ROOT_SERVICE: Final = "/"
"""The service of parameters whose name has no slash."""

MAX_NAME_LENGTH: Final = 1011
"""The maximum length of a parameter's name, including the prefix of its ARN."""

MAX_LEVELS: Final = 15

_ARN_PREFIX: Final = "arn:aws:ssm:us-east-1:111122223333:parameter/"  # no region has a shorter one
_REFERENCE: Final = re.compile(r"\{\{.*?\}\}", re.S)
_UNSAFE: Final = re.compile("(?:[^A-Za-z0-9_.-]|-(?=_))+")
_RESERVED_PREFIX: Final = re.compile("^(?:a(?=ws)|s(?=sm))", re.I)
_ESCAPE: Final = re.compile("-_((?:[0-9A-F]{2})+)_")


def encode_path(service: str) -> str:
    """The path of a service's parameters."""
    if service == ROOT_SERVICE:
        return "/"
    parts = service.split("/")
    return "/" + _escape_reserved_prefix(_escape(service) if "" in parts else "/".join(map(_escape, parts)))


def encode_parameter_name(ref: Ref) -> str:
    """The parameter's name; no two entries have the same."""
    return (
        _escape_reserved_prefix(_escape(ref.name))
        if ref.service == ROOT_SERVICE
        else f"{encode_path(ref.service)}/{_escape(ref.name)}"
    )


def is_valid_name(parameter: str) -> bool:
    """Whether a parameter can have this name."""
    return len(_ARN_PREFIX) + len(parameter.removeprefix("/")) <= MAX_NAME_LENGTH and parameter.count("/") <= MAX_LEVELS


def has_reference(value: str) -> bool:
    """Return whether a value contains ``{{…}}``, which Parameter Store treats as a reference."""
    return _REFERENCE.search(value) is not None


def decode_ref(parameter: str) -> Ref | None:
    """Return the `Ref` for a parameter's name, or ``None`` if `encode_parameter_name` never produces it."""
    folder, slash, name = parameter.removeprefix("/").rpartition("/")
    try:
        ref = Ref(_unescape(folder) if slash else ROOT_SERVICE, _unescape(name))
    except UnicodeDecodeError:
        return None
    return ref if Ref.possible(*ref) and encode_parameter_name(ref) == parameter else None


def _escape(text: str) -> str:
    return _UNSAFE.sub(_escape_match, text)


def _escape_reserved_prefix(text: str) -> str:
    """Escape a leading ``aws`` or ``ssm``, which AWS reserves."""
    return _RESERVED_PREFIX.sub(_escape_match, text)


def _escape_match(match: re.Match[str]) -> str:
    return f"-_{match[0].encode().hex().upper()}_"


def _unescape(text: str) -> str:
    return _ESCAPE.sub(lambda match: bytes.fromhex(match[1]).decode(), text)
