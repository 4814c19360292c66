"""Infer a value's type from what it looks like.  No part of the value leaves this module."""

import re
from typing import Any, Final

from factorywager.detection.indirect_values import describe_indirect_value
from factorywager.detection.placeholders import is_placeholder
from factorywager.detection.tokens import identify_token
from factorywager.model.fields import InvalidValueError
from factorywager.model.reference import is_reference

from .encoded import parse_issuer
from .registry import parse_type

_MAX_LENGTH: Final = 1 << 16  # characters; no variable is written that long by hand
_WORD: Final = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+")


def infer_type(name: str, value: str, *, example: bool = False) -> Any:
    """The type, as a manifest names it; ``None`` if the shape suggests none.

    Args:
        name: the variable, because a port is a number and a host any word.
        example: whether the value is of an example file.
    """
    text = value.strip()
    if not text or len(text) > _MAX_LENGTH or describe_indirect_value(text) is not None or is_reference(text):
        return None
    is_boolean = text.lower() in ("true", "false")
    if not is_boolean and is_placeholder(text, example=example):
        return None
    proposed = "bool" if is_boolean else _guess_type(name, text)
    if proposed is None:
        return None
    try:
        parse_type(proposed).convert(value)
    except InvalidValueError:
        return None
    return proposed


def _guess_type(name: str, text: str) -> Any:
    words = [word.lower() for word in _WORD.findall(name)]
    last = words[-1] if words else ""
    token = identify_token(text)
    if token is not None:
        return _GENERIC_TOKEN_TYPES.get(token.name, {"token": parse_issuer(token.name)})
    if re.fullmatch(r"(?:0|[1-9][0-9]{0,15})", text):
        return "port" if last == "port" else "int"
    for expression, proposed in _SHAPES:
        if expression.match(text):
            return proposed
    return "host" if last in ("host", "hostname", "domain") else None


# Tokens that do not belong to one issuer.
_GENERIC_TOKEN_TYPES: Final = {"JSON Web Token": "jwt", "URL with a password": "url", "private key": "pem"}

_SHAPES: Final = (
    (re.compile(r"-----BEGIN [A-Z0-9 ]+-----"), "pem"),
    (re.compile(r"[A-Za-z][A-Za-z0-9+.-]{1,30}://\S+\Z"), "url"),
    (re.compile(r"[0-9A-Fa-f]{8}(?:-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}\Z"), "uuid"),
    (re.compile(r"[\[{].*[\]}]\Z", re.DOTALL), "json"),
    (re.compile(r"[^\s@]{1,64}@[A-Za-z0-9.-]{1,200}\.[A-Za-z]{2,}\Z"), "email"),
    (re.compile(r"-?[0-9]{1,9}\.[0-9]{1,9}\Z"), "float"),
    (re.compile(r"(?:/|\./|\.\./|~/)[^\s]{0,1000}\Z"), "path"),
)
