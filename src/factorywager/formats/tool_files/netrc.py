"""``~/.netrc`` as Python's `netrc` reads it; if curl reads it differently, a remark tells the user.

`netrc` opens the file itself and reports no places, so its lexer's rules are repeated here: tokens between white space,
``"…"``, ``\\`` before any character, ``#`` to the end of the line.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from factorywager.formats.document import (
    Document,
    KeyPath,
    describe_duplicates,
    drop_unsafe_slots,
    join_key_path,
    make_unwritable_error,
)
from factorywager.formats.found import FoundValue, path_ends_with
from factorywager.formats.names import may_be_secret

name = "netrc"

_TOKEN: Final = re.compile(
    r'[ \t\r\n]*(?:"(?P<quoted>(?:[^"\\]|\\.)*)"|(?P<bare>(?!")(?:[^ \t\r\n\\]|\\.)+))', re.DOTALL
)
_ESCAPE: Final = re.compile(r"\\(.)", re.DOTALL)
_LINE_BREAK: Final = re.compile(r"\r\n|\r")  # text files are opened with universal newlines
_OTHER_ESCAPE: Final = re.compile(r"\\[nrt\r\n]")  # curl reads a line break or a tab, Python the letter
_CURL_SPACE: Final = re.compile(r"[\v\f]")
_LONE_RETURN: Final = re.compile(r"\r(?!\n)")
_REST_OF_LINE: Final = re.compile(r"[^\n]*\n?")
_SAFE: Final = re.compile(r"[^\s\"#\\][^\s\"\\]*")
_FIELDS: Final = {"login": "login", "user": "login", "account": "account", "password": "password"}
_SETTINGS: Final = ("port", "protocol")  # of git's and Emacs's readers; curl skips them
_ENTRIES: Final = ("machine", "default", "macdef")


def recognizes(file: str) -> bool:
    """``.netrc``, and ``_netrc`` on Windows."""
    return path_ends_with(file, ".netrc", "_netrc")


class _Token(NamedTuple):
    text: str
    begin: int
    end: int


class _Entry(NamedTuple):
    """One ``machine`` or ``default`` with its fields; if a field is given twice, the last one counts."""

    host: str
    fields: dict[str, _Token]
    begin: int


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every login, account and password, as ``host.password``, or ``host.login.password`` if a host has several logins.

    Raises:
        CorruptError: a word is not a keyword of netrc files.
    """
    document = Document(raw, file)
    found_values = [_make_found(document, key, tokens) for key, tokens in _fields(document).items()]
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return _values(Document(raw, file))


def _make_found(document: Document, key: str, tokens: list[_Token]) -> FoundValue:
    last = tokens[-1]
    same = [token for token in tokens if token.text == last.text]
    lines = (document.line_number_at(token.begin) for token in tokens)
    remarks = describe_duplicates(
        lines, "Python uses the last one and curl the first", same_value=len(same) == len(tokens)
    )

    places = tuple(document.make_slot(token.begin, token.end, _write) for token in same)
    all_remarks = (*remarks, *_describe_dialects(document, last))
    others, is_password = tuple(token.text for token in tokens if token.text != last.text), key.endswith("password")
    return FoundValue(
        key,
        last.text,
        document.line_number_at(last.begin),
        places,
        all_remarks,
        secret=is_password,
        overridden_values=others,
    )


def _describe_dialects(document: Document, token: _Token) -> Iterator[str]:
    """Remarks on a token that is written like this, if curl reads it differently."""
    written, before = document.text[token.begin : token.end], document.text[: token.begin]
    if written.startswith("#"):
        yield "curl treats the leading # as the start of a comment"
    if "\n" in before[len(before.rstrip(" \t\r\n")) :]:
        yield "curl may ignore a value that is not on the same line as its keyword"
    if document.has_bom:
        yield "the file starts with a byte-order mark, so Python rejects it and curl skips the first entry"

    quoted = written.startswith('"')
    if ("\\" in written and not quoted) or _OTHER_ESCAPE.search(written):
        yield "curl handles the backslashes in this value differently"
    if _CURL_SPACE.search(written) and not quoted:
        yield "curl truncates this value at its form feed or vertical tab"
    if quoted and ("\n" in written or "\r" in written):
        yield "curl cannot read multiline values"
    if _LONE_RETURN.search(document.text):
        yield "curl does not treat a lone carriage return as a line ending"


def _values(document: Document) -> dict[str, str]:
    return {key: tokens[-1].text for key, tokens in _fields(document).items()}


def _fields(document: Document) -> dict[str, list[_Token]]:
    """Every field by its key; an account that is there more than once has several tokens per field."""
    document.reject_cr_line_endings()
    entries = list(_entries(document))
    logins: dict[str, set[str]] = {}
    for entry in entries:
        logins.setdefault(entry.host, set()).add(entry.fields["login"].text if "login" in entry.fields else "")
    # A login may itself be a token, which must not appear in a key. The logins of such a host get numbers instead.
    numbered_logins = {host: sorted(texts) for host, texts in logins.items() if any(map(may_be_secret, texts))}

    tokens_by_key: dict[str, list[_Token]] = {}
    for entry in entries:
        fields = dict(entry.fields)
        path: KeyPath
        if len(logins[entry.host]) == 1 or "login" not in fields:
            path = (entry.host,)
        elif entry.host in numbered_logins:
            path = (entry.host, numbered_logins[entry.host].index(fields["login"].text))
        else:
            # In `host.alice.password`, the login is part of the key, so it is not listed as a value too.
            login = fields.pop("login")
            path = (entry.host, login.text)

        for field, token in fields.items():
            tokens_by_key.setdefault(join_key_path((*path, field)), []).append(token)
    return tokens_by_key


def _entries(document: Document) -> Iterator[_Entry]:
    entry: _Entry | None = None
    tokens = _Tokens(document)
    while (token := tokens.next()) is not None:
        if token.text.startswith("#"):
            tokens.skip_line(token)
        elif token.text in _ENTRIES:
            if entry is not None:
                yield entry
                entry = None
            if token.text == "default":
                entry = _Entry("default", {}, token.begin)
            else:
                host = tokens.after(token)
                if token.text == "machine":
                    entry = _Entry(host.text, {}, token.begin)
                else:
                    tokens.skip_macro(host)
        elif entry is not None and token.text in _FIELDS:
            entry.fields[_FIELDS[token.text]] = tokens.after(token)
        elif entry is not None and token.text in _SETTINGS:
            tokens.after(token)
        else:
            hint = "quote a value that contains a space, or remove the keyword"
            document.reject(token.begin, "unknown netrc keyword", hint)
    if entry is not None:
        yield entry


class _Tokens:
    """The lexer: returns one token after the other."""

    def __init__(self, document: Document) -> None:
        self._document = document
        self._at = 0

    def next(self) -> _Token | None:
        text = self._document.text
        match = _TOKEN.match(text, self._at)
        if match is None:
            begin = self._at + len(text[self._at :]) - len(text[self._at :].lstrip(" \t\r\n"))
            if begin < len(text):
                self._document.reject(begin, "unclosed quote")
            return None
        group = "bare" if match["quoted"] is None else "quoted"
        self._at = match.end()
        begin = match.start(group) - (group == "quoted")
        return _Token(_ESCAPE.sub(r"\1", _LINE_BREAK.sub("\n", match[group])), begin, match.end())

    def after(self, keyword: _Token) -> _Token:
        """The token after a keyword.

        Raises:
            CorruptError: the file ends there.
        """
        token = self.next()
        if token is None:
            self._document.reject(keyword.begin, f"expected a value after {keyword.text}")
        return token

    def skip_line(self, token: _Token) -> None:
        rest = _REST_OF_LINE.match(self._document.text, token.end)
        self._at = rest.end() if rest else token.end

    def skip_macro(self, token: _Token) -> None:
        """A macro ends at an empty line."""
        end = re.compile(r"\n\r?\n").search(self._document.text, token.end)
        if end is None:
            self._document.reject(token.begin, "expected an empty line after this macro")
        self._at = end.end()


def _write(text: str) -> bytes:
    """Write a value; raise an `ArgumentValueError` for a line break, which curl cannot read."""
    if _SAFE.fullmatch(text):
        return text.encode()
    if "\n" in text or "\r" in text:
        raise make_unwritable_error("a netrc file", "containing a newline")
    escaped = text.replace("\\", "\\\\").replace('"', '\\"')
    return f'"{escaped}"'.encode()
