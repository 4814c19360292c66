"""``~/.git-credentials``: a URL per line, with a percent-encoded password in it (git's credential-store)."""

import re
import sys
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple
from urllib.parse import quote, unquote_to_bytes

from factorywager.formats.document import Document, describe_duplicates, drop_unsafe_slots, group_by_key
from factorywager.formats.found import FoundValue, path_ends_with
from factorywager.formats.names import may_be_secret

name = "git-credentials"

_LINE: Final = re.compile(r"[^\n]+")
_IGNORED: Final = "remove this line, which git ignores, and revoke any credentials in it"
# git's credential_from_url: the user ends at the first :, the password at the first @, and neither goes past / ? #
_URL: Final = re.compile(r"(?P<scheme>[^:/\s]+)://(?P<user>[^/?#:@]*):(?P<password>[^/?#@]*)@(?P<place>.*)")


def recognizes(file: str) -> bool:
    """The paths of credential-store."""
    return path_ends_with(file, ".git-credentials", "git/credentials")


# fillers in the place of the password, where the token is the user (documented by GitHub and Bitbucket)
_FILLERS: Final = ("", "x-oauth-basic", "x", "X")


class _Line(NamedTuple):
    """The secret in one line: the password, or the user name if that is a token."""

    key: str
    password: str
    begin: int
    end: int


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every password, as ``https://user@host``; if an account has several lines, git uses the first one.

    A token that stands in the user's place is a value too: ``https://host user``.

    Raises:
        CorruptError: a line is not a URL with a password; git ignores such a line.
    """
    document = Document(raw, file)
    lines = group_by_key(_lines(document), lambda line: line.key)
    found_values = [_make_found(document, occurrences) for occurrences in lines.values()]
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return _values(Document(raw, file))


def _make_found(document: Document, lines: list[_Line]) -> FoundValue:
    first = lines[0]
    places = tuple(
        document.make_slot(line.begin, line.end, _write) for line in lines if line.password == first.password
    )
    remarks = describe_duplicates(
        (document.line_number_at(line.begin) for line in lines),
        "the first one is used",
        same_value=len(places) == len(lines),
    )
    others = tuple(line.password for line in lines if line.password != first.password)

    return FoundValue(
        first.key,
        first.password,
        document.line_number_at(first.begin),
        places,
        remarks,
        secret=True,
        overridden_values=others,
    )


def _values(document: Document) -> dict[str, str]:
    values: dict[str, str] = {}
    for line in _lines(document):
        values.setdefault(line.key, line.password)
    return values


def _lines(document: Document) -> Iterator[_Line]:
    document.reject_cr_line_endings()
    tokens = Counter[str]()
    for line in _LINE.finditer(document.text):
        if not line[0].strip() or line[0].startswith("#"):
            continue

        url = _URL.fullmatch(line[0])
        if url is None:
            document.reject(line.start(), "expected a URL with a user name and password", _IGNORED)
        if line[0] != line[0].rstrip():
            how = "with: sed -i 's/[[:space:]]*$//' FILE" if sys.platform == "linux" else "in an editor"
            hint = f"remove the trailing whitespace, for example {how}"
            document.reject(line.start(), "trailing whitespace, which git reads as part of the host name", hint)

        try:
            user, password, host = (unquote_to_bytes(url[part]).decode() for part in ("user", "password", "place"))
        except UnicodeDecodeError:
            document.reject(line.start(), "invalid UTF-8")

        begin, end = (line.start() + offset for offset in url.span("password"))
        if user and (password in _FILLERS or may_be_secret(user)):
            first, last = (line.start() + offset for offset in url.span("user"))
            account = f"{url['scheme']}://{host} user"
            tokens[account] += 1
            number = "" if tokens[account] == 1 else f" {tokens[account]}"
            yield _Line(account + number, user, first, last)
            if password not in _FILLERS:
                yield _Line(f"{url['scheme']}://{host}", password, begin, end)
        else:
            yield _Line(f"{url['scheme']}://{quote(user)}@{host}", password, begin, end)


def _write(text: str) -> bytes:
    return quote(text, safe="").encode()
