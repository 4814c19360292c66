"""Split a URL, a connection string or a login into its fields, the way its client library does.

======================  ===============================================================================================
URL                     RFC 3986; JDBC's for SQL Server and Db2 continue with ``;name=value``
``name=value;…``        ADO.NET (``DbConnectionOptions`` in dotnet/SqlClient) and ODBC (MS-ODBCSTR); Azure's, unquoted
``name=value name=…``   libpq (its manual, section "Connection Strings")
``host,name=value,…``   StackExchange.Redis
``name=value&…``        a query alone, such as a shared access signature
``user:password@…``     the drivers of Go; ``user/password@…`` is Oracle's
``Basic …``             the value of an HTTP header (RFC 7617, RFC 6750)
======================  ===============================================================================================
"""

import re
from collections.abc import Callable, Iterator
from functools import partial
from typing import Final
from urllib.parse import quote, unquote

from factorywager.detection.heuristics import UUID, entropy
from factorywager.detection.login import SCHEME, find_userinfo
from factorywager.formats.document import Document, make_unwritable_error
from factorywager.formats.found import FoundValue
from factorywager.formats.structured.kube_manifests import decode_base64_text, make_base64_writer

MAX_LENGTH: Final = 1 << 14  # characters; so that no text takes long, whatever its quotes are

_WEB: Final = ("http", "https", "ws", "wss")
_LIBPQ: Final = ("postgresql", "postgres")
_ENCODED_PLUS: Final = re.compile(r"%2[bB]|[A-Za-z0-9+/]{16,}={0,2}")  # then a bare plus sign is one
_PARAMETER: Final = re.compile(r"([^=&;]+)=([^&;]*)")
_KEY: Final = re.compile(r"(?=.*[0-9].*[0-9])(?=.*[A-Za-z])[A-Za-z0-9_.~:+=-]{16,1024}")
# Words and numbers, and marks between them: names of projects.
_WORDS: Final = re.compile(
    r"(?:[^A-Za-z0-9]{0,2}(?:[A-Za-z]{1,14}[0-9]{0,4}|[0-9]{1,8}[A-Za-z]{0,3})(?![A-Za-z0-9])){1,64}"
)
_MIN_ENTROPY: Final = 2.8  # for each character; 32 random hexadecimal digits have 3.4 to 3.9

_PAIR: Final = re.compile(
    r"[\s;]*(?P<name>[A-Za-z_][^=;{}\"'\n]{0,99}?)\s*=\s*"
    r"(?P<value>(?:\{(?:[^}]++|\}\})*+\}|\"(?:[^\"]++|\"\")*+\"|'(?:[^']++|'')*+')(?=\s*(?:;|\Z))|(?![\"'])[^;]*?(?=\s*(?:;|\Z)))"
)
_CLOSING_QUOTES: Final = {"{": "}", '"': '"', "'": "'"}
_NEEDS_NO_QUOTES: Final = re.compile(r"[^\s;=\"'{}]+(?: [^\s;=\"'{}]+)*")
_ODBC_SIGNS: Final = re.compile(r"(?i)(?:\A|;)\s*(?:driver|dsn)\s*=|\Ajdbc:|\Asqlserver:")
_CONNINFO: Final = re.compile(
    r"\s*(?P<name>[A-Za-z_][A-Za-z0-9_.]{0,99})\s*=\s*(?P<value>'(?:[^'\\]|\\.)*+'(?=\s|\Z)|(?!')(?:[^\s\\]|\\.)*+)",
    re.DOTALL,
)
_COMMA_PAIR: Final = re.compile(r"(?:\A|,)\s*(?P<name>[A-Za-z][A-Za-z0-9_ ]{0,99}?)\s*=\s*(?P<value>[^,]*)")
_ADDRESS: Final = re.compile(
    r"(?P<user>[^:/@\s]{1,128}):(?P<password>.+)@(?:[a-z0-9]*\([^()]*\)|[A-Za-z0-9.-]*(?::[0-9]+)?)(?:/[^/\s]*)?"
)
_GO: Final = re.compile(r"(?P<user>[^:/@\s]{1,128}):(?P<password>.+)@[a-z0-9]+\([^()\s]*\)/\S*")
_ORACLE: Final = re.compile(
    r"(?:jdbc:oracle:[a-z0-9]+:)?(?P<user>[A-Za-z][A-Za-z0-9_$#]+)/(?P<password>\"[^\"]+\"|[^@/\s\"]+)@"
    r"(?://)?[A-Za-z0-9._-]{2,}(?::[0-9]+)?(?:[:/][A-Za-z0-9._-]+)?"
)
_HEADER: Final = re.compile(r"(?i)(?:[a-z-]{1,40}:\s*)?(?P<kind>bearer|basic|token|apikey) +(?P<value>\S+)")
_LOGIN: Final = re.compile(r"(?![A-Za-z]:[\\/])(?P<user>[A-Za-z0-9_.+@-]{1,128}):(?!//|[0-9]{1,5}\Z)(?P<password>\S.*)")

# Names of passwords in connection strings only; `detection.names` has all others.
_PASSWORDS: Final = frozenset({"pwd", "pass", "pw", "password", "accountkey", "sharedaccesskey", "key", "sig"})
_PUBLIC: Final = frozenset(
    {
        *("server", "host", "hostaddr", "datasource", "addr", "address", "networkaddress", "port", "endpoint"),
        *("user", "userid", "uid", "username", "database", "initialcatalog", "dbname", "accountname"),
        *("driver", "provider", "sslmode", "endpointsuffix", "defaultendpointsprotocol"),
    }
)


def looks_like_key(text: str) -> bool:
    """Whether a text without a name, such as a part of a path, is long and random enough to be a key."""
    return _KEY.fullmatch(text) is not None and _WORDS.fullmatch(text) is None and entropy(text) >= _MIN_ENTROPY


def is_connection_field(name: str) -> bool:
    """Whether connection strings have a field with this name, such as ``Initial Catalog`` or ``pwd``."""
    short = _shorten_name(name)
    return short in _PASSWORDS or short in _PUBLIC


def _shorten_name(name: str) -> str:
    return re.sub(r"[\s_-]", "", name).lower()


def _make_member(
    document: Document,
    name: str,
    span: tuple[int, int],
    read: Callable[[str], str],
    write: Callable[[str], str],
    secret: bool | None = None,
) -> FoundValue:
    short = _shorten_name(name)
    if secret is None:
        secret = True if short in _PASSWORDS else False if short in _PUBLIC else None
    place = document.make_slot(*span, lambda new: write(new).encode())
    return FoundValue(name, read(document.text[slice(*span)]), slots=(place,), secret=secret)


def _percent_encode(text: str) -> str:
    return quote(text, safe="")


# --- URLs -----------------------------------------------------------------------------------------


def _url(document: Document) -> Iterator[FoundValue]:
    text = document.text
    scheme = SCHEME.match(text)
    if scheme is None:
        return
    name, account = scheme["name"].lower(), find_userinfo(text)
    has_pairs = scheme["jdbc"] is not None or name == "sqlserver"
    yield _make_member(document, "scheme", scheme.span("name"), str, str, False)
    if account is not None:
        yield from _parse_userinfo(document, *account, name)
    begin = scheme.end() if account is None else account[1] + 1
    end = _find_delimiter(text, "/?#;" if has_pairs else "/?#", begin)
    yield _make_member(document, "host", (begin, end), unquote, _percent_encode, False)
    yield from _read_path_and_query(document, end, name, has_pairs=has_pairs)


def _find_delimiter(text: str, delimiters: str, begin: int) -> int:
    """The position of the first of these characters from ``begin`` on, or else the end of the text."""
    return min((offset for delimiter in delimiters if (offset := text.find(delimiter, begin)) >= 0), default=len(text))


def _parse_userinfo(document: Document, begin: int, end: int, scheme: str) -> Iterator[FoundValue]:
    colon = document.text.find(":", begin, end)
    user = (begin, end if colon < 0 else colon)
    name = unquote(document.text[slice(*user)])
    password = "" if colon < 0 else document.text[colon + 1 : end]
    # a token alone logs in: https://TOKEN@…, https://TOKEN:x-oauth-basic@…
    is_token = scheme in _WEB and password in ("", "x-oauth-basic") and looks_like_key(name)
    yield _make_member(document, "user", user, unquote, _percent_encode, is_token)
    if colon >= 0:
        yield _make_member(document, "password", (colon + 1, end), unquote, _percent_encode, not is_token)


def _read_path_and_query(document: Document, offset: int, scheme: str, *, has_pairs: bool) -> Iterator[FoundValue]:
    """The values after the host: the parts of a path, and parameters."""
    text = document.text
    path_end = _find_delimiter(text, "?#;" if has_pairs else "?#", offset)
    # Db2's pairs follow a colon: jdbc:db2://host/shop:user=app;password=…;
    if has_pairs and (colon := re.compile(r":(?=[A-Za-z]+=)").search(text, offset)) is not None:
        path_end = min(path_end, colon.start())

    # A webhook has its key in the path. A UUID counts as a key only if it is the last part.
    for part in re.compile(r"[^/]+").finditer(text, offset, path_end):
        is_last = text.find("/", part.end(), path_end - 1) < 0
        may_be_key = scheme in _WEB and looks_like_key(unquote(part[0]))
        is_secret = may_be_key and (is_last or not UUID.fullmatch(part[0]))
        yield _make_member(document, "path", part.span(), unquote, _percent_encode, is_secret)

    # SQL Server and Db2 have `name=value;` pairs instead of a query.
    if text.startswith((";", ":"), path_end):
        yield from _parse_pairs(document, _PAIR, path_end + 1, unquote_value, _make_quoter(text))
        return

    # libpq does not read a plus sign as a space.
    decode = unquote if scheme in _LIBPQ else _decode_form_value
    for parameter in _PARAMETER.finditer(text, path_end + 1):
        yield _make_member(document, unquote(parameter[1].lstrip("?#")), parameter.span(2), decode, _percent_encode)


def _decode_form_value(text: str) -> str:
    """A parameter, in which a plus sign is a space unless the writer shows that it is not."""
    return unquote(text if _ENCODED_PLUS.search(text) else text.replace("+", " "))


# --- connection strings ----------------------------------------------------------------------------


def _parse_pairs(
    document: Document,
    pattern: re.Pattern[str],
    begin: int,
    read: Callable[[str], str],
    write: Callable[[str, str], str],
) -> Iterator[FoundValue]:
    """Yield every pair from ``begin`` on, or nothing unless the pairs make up all of the remaining text."""
    found_values, offset = [], begin
    while (pair := pattern.match(document.text, offset)) is not None:
        written = pair["value"]
        found_values.append(_make_member(document, pair["name"], pair.span("value"), read, partial(write, written)))
        offset = pair.end()
    if not document.text[offset:].strip("; \t\r\n"):
        yield from found_values


def _pairs(document: Document) -> Iterator[FoundValue]:
    if ";" in document.text and "=" in document.text:
        yield from _parse_pairs(document, _PAIR, 0, unquote_value, _make_quoter(document.text))


def unquote_value(text: str) -> str:
    """A value of a connection string without its quotes."""
    end = _CLOSING_QUOTES.get(text[:1])
    return text[1:-1].replace(end * 2, end) if end and len(text) > 1 and text.endswith(end) else text


def _make_quoter(text: str) -> Callable[[str, str], str]:
    """Writes a value with the quotes of the old one, or with those that this text requires."""
    default_quote = "{" if _ODBC_SIGNS.search(text) else '"'

    def write(old: str, new: str) -> str:
        mark = old[:1] if unquote_value(old) != old else "" if _NEEDS_NO_QUOTES.fullmatch(new) else default_quote
        if not mark:
            return new
        return f"{mark}{new.replace(_CLOSING_QUOTES[mark], 2 * _CLOSING_QUOTES[mark])}{_CLOSING_QUOTES[mark]}"

    return write


def _conninfo(document: Document) -> Iterator[FoundValue]:
    if "=" not in document.text:
        return

    def read(written: str) -> str:
        inner = written[1:-1] if written.startswith("'") else written
        return re.sub(r"\\(.)", r"\1", inner, flags=re.DOTALL)

    def write(old: str, new: str) -> str:
        if new and not old.startswith("'") and not re.search(r"[\s'\\]", new):
            return new
        return "'" + re.sub(r"(['\\])", r"\\\1", new) + "'"

    found_values = list(_parse_pairs(document, _CONNINFO, 0, read, write))
    if len(found_values) > 1:
        yield from found_values


def _read_comma_list(document: Document) -> Iterator[FoundValue]:
    text = document.text
    if "," in text and "=" in text:
        if "=" not in (first := text.partition(",")[0]):
            yield _make_member(document, "host", (0, len(first)), str, str, False)
        for pair in _COMMA_PAIR.finditer(text):
            yield _make_member(document, pair["name"], pair.span("value"), str, _make_checked_writer(",", "a list"))


def _query(document: Document) -> Iterator[FoundValue]:
    if re.fullmatch(r"\??[^=&\s]+=[^&\s]*(?:&[^=&\s]+=[^&\s]*)+", document.text):
        for parameter in _PARAMETER.finditer(document.text):
            yield _make_member(
                document, unquote(parameter[1].lstrip("?")), parameter.span(2), _decode_form_value, _percent_encode
            )


# --- logins ----------------------------------------------------------------------------------------


def _oracle(document: Document) -> Iterator[FoundValue]:
    match = _ORACLE.fullmatch(document.text)
    if match is not None:

        def write(new: str) -> str:
            return (
                new
                if re.fullmatch(r"[A-Za-z0-9_$#]+", new)
                else '"' + _make_checked_writer('"', "an Oracle connection string")(new) + '"'
            )

        yield _make_member(document, "user", match.span("user"), str, str, False)
        yield _make_member(document, "password", match.span("password"), unquote_value, write, True)


def _header(document: Document) -> Iterator[FoundValue]:
    match = _HEADER.fullmatch(document.text)
    if match is None:
        return
    kind, span = match["kind"].lower(), match.span("value")
    login = decode_base64_text(match["value"]) if kind == "basic" else None
    if login is None or ":" not in login:
        yield _make_member(document, kind, span, str, _make_checked_writer(" ", "a header"), True)
        return
    user, _, password = login.partition(":")
    write = make_base64_writer(str.encode)
    place = document.make_slot(*span, lambda new: write(f"{user}:{new}"))
    yield FoundValue("password", password, slots=(place,), secret=True)


def _parse_user_password(document: Document, pattern: re.Pattern[str]) -> Iterator[FoundValue]:
    match = pattern.fullmatch(document.text)
    if match is not None:
        yield _make_member(document, "user", match.span("user"), str, str, False)
        yield _make_member(document, "password", match.span("password"), str, str, True)


def _make_checked_writer(mark: str, kind: str) -> Callable[[str], str]:
    def write(new: str) -> str:
        if mark in new:
            raise make_unwritable_error(kind, f"that contains {mark!r}")
        return new

    return write


def _parse_go_dsn(document: Document) -> Iterator[FoundValue]:
    text = document.text
    yield from _parse_user_password(document, _GO)
    if _GO.fullmatch(text) and (query := text.find("?", text.rfind(")/"))) >= 0:
        for parameter in _PARAMETER.finditer(text, query + 1):
            yield _make_member(document, unquote(parameter[1]), parameter.span(2), _decode_form_value, _percent_encode)


def _address(document: Document) -> Iterator[FoundValue]:
    return _parse_user_password(document, _ADDRESS)


def _login(document: Document) -> Iterator[FoundValue]:
    return _parse_user_password(document, _LOGIN)


# The forms in the order in which a text is tried. A random password can look like pairs, or like a likely form.
CERTAIN_PARSERS: Final = (_url, _parse_go_dsn, _oracle, _header)
PAIR_PARSERS: Final = (_pairs, _conninfo, _read_comma_list, _query)
LIKELY_PARSERS: Final = (_address, _login)
