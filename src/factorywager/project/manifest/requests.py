"""`AllowedRequest`: one request that may carry a value, as a line of text: ``POST api.example.com/repos/*/issues``.

    [METHOD[,METHOD]… SPACE] HOST[:PORT] [/PATH] [?PARAMETER]

An omitted part limits nothing: any method, port 443, any path.  ``GET`` includes ``HEAD``.  In a path, ``*`` is
one segment or a part of one, and ``**`` any number of segments; ``*.`` at the beginning of a host is one label.
``?key`` allows the value in this query parameter, or field of a form or JSON object, instead of a header.
``{secret}`` in a path allows the value at that position, as well as in a header.

`describe_as_rule` writes a request that was made in the same form, so that a rejection can name the rule that is
missing.
"""

import re
from functools import lru_cache
from typing import Final

from factorywager.model.fields import InvalidValueError
from factorywager.model.named_tuple import NamedTuple

SECRET_MARKER: Final = "{secret}"  # noqa: S105 - the marker, not a secret

_HTTPS: Final = 443
_MAX_PORT: Final = 65535
_MAX_RULE_LENGTH: Final = 500  # characters of a rule; `describe_as_rule` shortens a longer path
_EXAMPLE: Final = "'GET api.example.com/repos/*'"

RULE_PATTERN: Final = re.compile(
    r"(?:([A-Za-z-]+(?:,[A-Za-z-]+)*) +)?"  # methods
    r"((?:\*\.)?[A-Za-z0-9_-]+(?:\.[A-Za-z0-9_-]+)*)"  # host
    r"(?::([0-9]{1,5}))?"  # port
    r"(/[^\s?#]*)?"  # path
    r"(?:\?([^\s#&=]+))?"  # parameter
)
_METHOD: Final = re.compile(r"[A-Za-z-]{1,40}")

# Parts of a path that a server may read differently from this program, so that a rule with a path cannot judge them.
_AMBIGUOUS: Final = re.compile(r"%(?:2e|5c|25|00)|\\|//|/\.{1,2}(?:[/;%]|\Z)", re.IGNORECASE)
# Another ambiguous part, which has a legitimate use: in GitLab's API, `projects/GROUP%2FNAME` is one project.
_SLASH: Final = re.compile("%2f", re.IGNORECASE)


class AllowedRequest(NamedTuple):
    """One rule for the requests that may carry a secret.  The module docstring has the syntax.

    Attributes:
        methods: any if empty.
        path: any if empty.
        parameter: the query parameter, or the body's field, that may carry the value; a header if empty.
    """

    methods: tuple[str, ...]
    host: str
    port: int
    path: str
    parameter: str

    def matches_server(self, host: str, port: int) -> bool:
        """Return whether the rule applies to this server.

        Args:
            host: in lowercase.
        """
        if self.host.startswith("*."):
            return port == self.port and host.partition(".")[2] == self.host[2:]
        return (host, port) == (self.host, self.port)

    def allows(self, method: str, host: str, port: int, path: str, parameter: str = "") -> bool:
        """Whether a value may go into this request, in the query parameter if one is named.

        Args:
            path: without the query, and with `SECRET_MARKER` wherever the value is to go.
        """
        return (
            self.matches_server(host, port)
            and self.parameter == parameter
            and (not self.methods or not {method.upper(), _normalize_head(method)}.isdisjoint(self.methods))
            and path.count(SECRET_MARKER) == self.path.count(SECRET_MARKER)  # no wildcard stands for it
            and (not self.path or self._matches_path(path))
        )

    def _matches_path(self, path: str) -> bool:
        # a wildcard stands for no escaped slash: each one must be in the rule itself
        return (
            not is_ambiguous_path(path)
            and len(_SLASH.findall(path)) == len(_SLASH.findall(self.path))
            and _compile_path(self.path).fullmatch(path) is not None
        )

    def __str__(self) -> str:
        methods = f"{','.join(self.methods)} " if self.methods else ""
        port = "" if self.port == _HTTPS else f":{self.port}"
        return f"{methods}{self.host}{port}{self.path}{'?' if self.parameter else ''}{self.parameter}"


def parse_request_rule(text: str) -> AllowedRequest:
    """Read a rule.

    Raises:
        InvalidValueError: it has another form.  The error does not repeat the text, which may be a value.
    """
    if re.match("https?://", text, re.IGNORECASE):
        raise InvalidValueError("must not be a URL: remove https:// and any trailing /")
    if len(text) > _MAX_RULE_LENGTH:
        raise InvalidValueError(f"must be at most {_MAX_RULE_LENGTH} characters long")

    match = RULE_PATTERN.fullmatch(text) if text.isascii() and text.isprintable() else None
    if match is None:
        raise InvalidValueError(f"must be a request pattern such as {_EXAMPLE}")

    methods, host, port, path, parameter = (part or "" for part in match.groups())
    if not 0 < int(port or _HTTPS) <= _MAX_PORT:
        raise InvalidValueError(f"must have a port from 1 to {_MAX_PORT}")
    if re.search(r"[^/]\*\*|\*\*[^/]", path):
        raise InvalidValueError("must use ** only as a whole path segment, as in /repos/**")
    if path.count(SECRET_MARKER) > 1:
        raise InvalidValueError(f"must contain {SECRET_MARKER} at most once")

    return AllowedRequest(
        tuple(methods.upper().split(",")) if methods else (), host.lower(), int(port or _HTTPS), path, parameter
    )


def parse_host(text: str) -> AllowedRequest:
    """Read a rule that names a server alone.  ``[::1]`` stands for ``localhost``.

    Raises:
        InvalidValueError: it has another form, or more parts.
    """
    request = parse_request_rule(re.sub(r"\A\[::1\](?=:|\Z)", "localhost", text))
    if request.methods or request.path or request.parameter:
        raise InvalidValueError("must be a host without a method or path, such as 'docs.example.com'")
    return request


def describe_as_rule(method: str, host: str, port: int, path: str, parameter: str = "") -> str:
    """A request that was made, as the narrowest rule that allows it.

    Args:
        path, parameter: as they are in the URL, with its escapes.
    """
    methods = (method.upper(),) if _METHOD.fullmatch(method) else ()
    path = re.sub(r"(?:[*?#]|[^!-~])+", "*", path) if path.startswith("/") and not is_ambiguous_path(path) else ""
    available = _MAX_RULE_LENGTH - len(str(AllowedRequest(methods, host, port, "/**", parameter)))
    if len(path) > available:
        path = f"{path[: path.rfind('/', 0, max(available, 0) + 1)]}/**"
    return str(AllowedRequest(methods, host, port, path, parameter))


def is_ambiguous_path(path: str) -> bool:
    """Whether a server may read this path differently: then only a rule without a path allows the request."""
    return _AMBIGUOUS.search(path) is not None


def _normalize_head(method: str) -> str:
    """Return the method in upper case, with ``HEAD`` treated as ``GET``."""
    return "GET" if method.upper() == "HEAD" else method.upper()


@lru_cache(maxsize=256)
def _compile_path(path: str) -> re.Pattern[str]:
    """The paths that a rule's path allows.

    The first place at which a part fits is as good as any later one, so no search is repeated (``(?>…)``): no rule is
    slow to match.
    """
    first, *others = re.split(r"/\*\*(?=/|\Z)", path)
    pattern = _translate_segments(first)
    for part in others[:-1]:
        pattern += rf"(?>(?:/[^/]*+)*?{_translate_segments(part)}(?=/|\Z))"
    if others:
        pattern += rf"(?:/[^/]*+)*{_translate_segments(others[-1])}"
    return re.compile(pattern)


def _translate_segments(part: str) -> str:
    pattern = []
    for segment in part.split("/"):
        first, *others = map(re.escape, segment.split("*"))
        between = "".join(f"(?>[^/]*?{text})" for text in others[:-1])
        last = rf"[^/]*{others[-1]}(?=/|\Z)" if others else ""
        pattern.append(first + between + last)
    return "/".join(pattern)
