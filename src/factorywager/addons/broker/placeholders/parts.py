"""Finds the secret parts of a value that clients parse: a URL, a connection string, or ``id:secret``.

A client sends such a value in parts, so its placeholder has the same structure, and the broker replaces each part.
Anything that is not clearly public counts as secret.
"""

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
        field for field in fields if not (_PUBLIC_FIELD.fullmatch(field[1]) and _PUBLIC_FIELD_VALUE.fullmatch(field[2]))
    ]
    return [SecretSpan(f";{field[1]}", *field.span(2)) for field in secret] if len(secret) < len(fields) else []


def is_public_segment(segment: str) -> bool:
    """Whether a segment of a URL's path is one of the fixed words, which are never secret."""
    return _PUBLIC_SEGMENT.fullmatch(segment) is not None


def _find_url_parts(url: re.Match[str]) -> Iterator[SecretSpan]:
    user, password = url["user"], url["password"] or ""
    parameters = _find_in_group(url, "query", r"(?P<name>[^&=]+)=(?P<value>[^&]+)")
    # Without a recognizable credential, any word could be the secret, such as the topic in ntfy.sh/TOPIC.
    has_credential = bool(user or password) or any(_SECRET_PARAMETER.fullmatch(pair["name"]) for pair in parameters)

    if user and _is_secret_user(user, password):
        yield SecretSpan(USER, *url.span("user"))
    if password:
        yield SecretSpan(PASSWORD, *url.span("password"))

    # The path has one secret part, from its first secret segment to its last.
    segments = [
        segment
        for segment in _find_in_group(url, "path", "[^/]+")
        if _is_secret_segment(segment[0], has_credential=has_credential, has_user=bool(user))
    ]
    if segments:
        yield SecretSpan(PATH, segments[0].start(), segments[-1].end())

    for pair in parameters:
        if _is_secret_parameter(pair["name"], pair["value"], has_credential=has_credential):
            yield SecretSpan(f"?{pair['name']}", *pair.span("value"))


def _find_in_group(url: re.Match[str], group: str, pattern: str) -> list[re.Match[str]]:
    """Return a pattern's matches in one group of `URL`, with their offsets in the whole URL."""
    if not url[group]:
        return []
    return [*re.compile(pattern).finditer(url.string, *url.span(group))]


def _is_secret_user(user: str, password: str) -> bool:
    # Beside a dummy password, the user is the token, as in https://TOKEN:x@host.
    if len(password) < 8 or password == "x-oauth-basic":  # noqa: S105
        return True
    # Beside a real password, an ordinary name such as `elastic` is public.
    return not _WORDS.fullmatch(user)


def _is_secret_segment(segment: str, *, has_credential: bool, has_user: bool) -> bool:
    if is_public_segment(segment):
        return False
    # An ordinary word is public if the secret is elsewhere, as in /daily?key=KEY.
    if has_credential and _WORDS.fullmatch(segment):
        return False
    # The number in a Sentry DSN, https://KEY@host/4507654321, only names the project.
    return not (has_user and segment.isdigit())


def _is_secret_parameter(name: str, value: str, *, has_credential: bool) -> bool:
    if _PUBLIC_PARAMETER.fullmatch(name):
        return False
    if _SECRET_PARAMETER.fullmatch(name):
        return True
    # A short word or number is public if the secret is elsewhere, as in ?units=metric&key=KEY.
    return not (has_credential and _PLAIN_VALUE.fullmatch(value))
