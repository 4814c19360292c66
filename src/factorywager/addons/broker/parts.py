"""Finds the secret parts of a value that clients parse: a URL, a connection string, or ``id:secret``.

A client sends such a value in parts, so its placeholder has the same structure, and the broker replaces each part.
Anything that is not clearly public counts as secret.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

USER, PASSWORD, PATH = "user", "password", "path"

URL: Final = re.compile(
    r"(?:https|wss)://(?:(?P<user>[^:/?#\s]*)(?::(?P<password>[^/?#\s]*))?@)?"
    r"(?P<host>[\w-]+(?:\.[\w-]+)*)(?::(?P<port>[0-9]{1,5}))?(?P<path>/[!-\"$->@-~]*)?"
    r"(?:\?(?P<query>[\w.%\[\]-]+=[^&#\s]*(?:&[\w.%\[\]-]+=[^&#\s]*)*))?",
    re.ASCII,
)
_PAIR: Final = re.compile(r"(?P<user>[\w.@-]+):(?P<password>[\w+=.-][\w+/=.-]{15,})", re.ASCII)
_CONNECTION_STRING: Final = re.compile(r"[A-Z][A-Za-z]+=[^;\s]+(?:;[A-Z][A-Za-z]+=[^;\s]+)+;?")
_PUBLIC_FIELD: Final = re.compile(r"\w*Endpoint|DefaultEndpointsProtocol|EndpointSuffix|\w+Name|EntityPath")
_PUBLIC_FIELD_VALUE: Final = re.compile(r"(?:\w+://)?[\w.-]+(?::[0-9]+)?/?")

_SECRET_PARAMETER: Final = re.compile(r"(?i).*(?:key|token|secret|sig|pass|pwd|auth|credential).*|code|pin|appid")
_PUBLIC_PARAMETER: Final = re.compile(r"api-version|sp|sv")  # Azure Logic Apps, which serve Teams workflows
_PLAIN_VALUE: Final = re.compile(r"[a-z]{0,12}|[0-9.-]{1,10}")
# The fixed words in the webhook and API URLs of common services.
_PUBLIC_SEGMENT: Final = re.compile(
    r"|v[0-9]{1,2}|api|services|(?:web)?hooks?|webhookb2|IncomingWebhook|workflows|triggers?|catch|incoming|with|key"
    r"|manual|paths|invoke|slack|github"
)
_WORDS: Final = re.compile(r"(?:[A-Za-z][a-z]{0,14}[0-9]{0,2}|[0-9]{1,4})(?:(?:[._-]|%40)[a-z]{1,15}[0-9]{0,2}){0,4}")


class SecretSpan(NamedTuple):
    """The position of one secret part of a structured value.

    Attributes:
        place: `USER`, `PASSWORD`, `PATH`, ``?name`` for a query parameter, or ``;name`` for a field.
        begin, end: its offsets in the value.
    """

    place: str
    begin: int
    end: int


def find_parts(text: str) -> list[SecretSpan]:
    """The secret parts, in order; none if the text has no structure that we know."""
    if url := URL.fullmatch(text):
        return [*_find_url_parts(url)]
    if pair := _PAIR.fullmatch(text):
        return [SecretSpan(place, *pair.span(place)) for place in (USER, PASSWORD)]
    if not _CONNECTION_STRING.fullmatch(text):
        return []
    fields = [*re.finditer(r"([^=;]+)=([^;]+)", text)]
    secret = [
        each for each in fields if not (_PUBLIC_FIELD.fullmatch(each[1]) and _PUBLIC_FIELD_VALUE.fullmatch(each[2]))
    ]
    return [SecretSpan(f";{each[1]}", *each.span(2)) for each in secret] if len(secret) < len(fields) else []


def is_public_segment(segment: str) -> bool:
    """Whether a segment of a URL's path is one of the fixed words, which are never secret."""
    return _PUBLIC_SEGMENT.fullmatch(segment) is not None


def _find_url_parts(url: re.Match[str]) -> Iterator[SecretSpan]:
    text, user, password = url.string, url["user"] or "", url["password"] or ""
    parameters = [*re.compile(r"([^&=]+)=([^&]+)").finditer(text, *url.span("query"))] if url["query"] else []
    # Without a recognizable credential, any word could be the secret, such as the topic in ntfy.sh/TOPIC.
    has_credential = bool(user or password) or any(_SECRET_PARAMETER.fullmatch(each[1]) for each in parameters)
    if user and not (len(password) >= 8 and password != "x-oauth-basic" and _WORDS.fullmatch(user)):  # noqa: S105
        yield SecretSpan(USER, *url.span("user"))
    if password:
        yield SecretSpan(PASSWORD, *url.span("password"))
    segments = [
        each
        for each in (re.compile("[^/]+").finditer(text, *url.span("path")) if url["path"] else ())
        if not is_public_segment(each[0])
        and not (has_credential and _WORDS.fullmatch(each[0]))
        and not (user and each[0].isdigit())  # the project in a Sentry DSN
    ]
    if segments:
        yield SecretSpan(PATH, segments[0].start(), segments[-1].end())
    for each in parameters:
        is_plain = has_credential and _PLAIN_VALUE.fullmatch(each[2]) and not _SECRET_PARAMETER.fullmatch(each[1])
        if not is_plain and not _PUBLIC_PARAMETER.fullmatch(each[1]):
            yield SecretSpan(f"?{each[1]}", *each.span(2))
