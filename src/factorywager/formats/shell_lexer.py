"""Split shell code into commands, and these into words, as bash and zsh do (POSIX.1-2017, XCU 2.3). Nothing is run."""

import re
from collections.abc import Iterator, Sequence
from typing import Final

from factorywager.model.named_tuple import NamedTuple

# The reserved words after which a command begins.
BEFORE_COMMANDS: Final = frozenset({"then", "do", "else", "elif", "if", "while", "until", "{", "!", "time"})

_MAX_DEPTH: Final = 100  # nested brackets

_COMMENT: Final = r"(?<![^\s;&|()<>])#[^\n]*"
# Every package script needs these three. They are compiled on import, so that the daemon does that only once.
_TOKEN: Final = re.compile(
    # bash for Windows drops the carriage return at a line's end, and a script that has one was written there.
    rf"(?P<blank>(?:[ \t]|\r(?=\n|\Z)|\\\r?\n)+)|(?P<comment>{_COMMENT})"
    r"|[0-9]*(?P<redirection><<<|<<-?|&>>?|[<>]&|>\||<>|>>|[<>])|(?P<end>\n|;;?&?|&&?|\|[|&]?|[()])"
)
_ASSIGNMENT: Final = re.compile(r"([A-Za-z_][A-Za-z0-9_]*)(\+?=\(|=)")
_PLAIN: Final = re.compile(r"(?:[^ \t\r\n\\'\"`$;&|()<>~{]|\r(?!\n|\Z))+")

_IN_DOUBLE: Final = r"[^\\\"`$]+"
_IN_NESTED: Final = r"[^\\'\"`$(){}#<]+"
_QUOTED: Final = {"'": r"'[^']*+'", "`": r"(?s)`(?:[^\\`]|\\.)*+`", "$'": r"(?s)\$'(?:[^\\']|\\.)*+'"}
_BRACES: Final = r"\{[^\s}]{0,200}?(?:,|\.\.)"  # they may stand for several words
_HERE: Final = r"<<-?[ \t]*([\\'\"]?)(\w+)[^\n]*\n"
_PARAMETER: Final = r"\$(?:[A-Za-z_][A-Za-z0-9_]*|[0-9@*#?$!-])"


class ShellSyntaxError(Exception):
    """A quote or a bracket at this offset is not closed."""

    def __init__(self, offset: int, problem: str) -> None:
        self.offset = offset
        self.problem = problem


class ShellWord(NamedTuple):
    """A word of a command.

    Attributes:
        text: as it is written.
        value: without its quotes; for an assignment, only what follows the ``=`` from ``value_begin`` on.
        variable: the one that it assigns, if any.
        is_computed: whether the shell computes at least a part of the value.
        is_redirection: whether it is an operator such as ``>``, or the target of one.
    """

    begin: int
    text: str
    value: str
    value_begin: int
    variable: str = ""
    is_computed: bool = False
    is_redirection: bool = False

    @property
    def end(self) -> int:
        """The position after it."""
        return self.begin + len(self.text)


class ShellCommand(NamedTuple):
    """A simple command, which may have no words.

    Attributes:
        separator: the operator after it, such as ``&&``, ``)`` or a newline; empty at the end of the text.
        end: the position of that operator.
    """

    words: Sequence[ShellWord]
    separator: str
    end: int

    def list_arguments(self) -> list[ShellWord]:
        """Return the words from the program or the first assignment on, without redirections."""
        words = [word for word in self.words if not word.is_redirection]
        while words and words[0].text in BEFORE_COMMANDS:
            del words[0]
        return words


class _HereDocument(NamedTuple):
    last_line: str
    allows_tabs: bool
    is_quoted: bool


def split_commands(text: str) -> Iterator[ShellCommand]:
    """Yield the commands of a text that may be only a part of a script, so that an open quote or bracket is text."""
    return ShellLexer(text, is_lenient=True).read_commands()


class ShellLexer:
    """Reads one script.

    Attributes:
        inert: the spans read so far in which the shell expands nothing: comments, single quotes and here-documents
            with a quoted delimiter.
    """

    def __init__(self, text: str, *, is_lenient: bool = False) -> None:
        self._text = text
        self._is_lenient = is_lenient
        self._depth = 0
        self._errors_left = _MAX_DEPTH  # each one has cost a search to the end of the text
        self.inert: list[tuple[int, int]] = []

    def read_commands(self) -> Iterator[ShellCommand]:
        """Yield the simple commands.

        Raises:
            ShellSyntaxError: unless the lexer is lenient.
        """
        text = self._text
        offset = 0
        words: list[ShellWord] = []
        documents: list[_HereDocument] = []
        operator = ""  # that of a redirection whose target follows

        while offset < len(text):
            token = _TOKEN.match(text, offset)
            is_arithmetic = not words and text.startswith("((", offset)  # in which << is no here-document
            if token is None or is_arithmetic:
                word = self._read_leniently(offset)._replace(is_redirection=bool(operator))
                if operator in ("<<", "<<-"):
                    documents.append(_HereDocument(word.value, operator == "<<-", word.value != word.text))
                words.append(word)
                operator = ""
                offset = word.end
                continue

            offset = token.end()
            if token["comment"]:
                self.inert.append(token.span())
            elif token["redirection"]:
                operator = token["redirection"]
                words.append(ShellWord(token.start(), token[0], token[0], token.start(), is_redirection=True))
            elif token["end"]:
                yield ShellCommand(words, token[0], token.start())
                words = []
                operator = ""
            if token[0] == "\n":
                offset = self._skip_here_documents(documents, offset)
                documents = []
        yield ShellCommand(words, "", len(text))

    def _skip_here_documents(self, documents: Sequence[_HereDocument], offset: int) -> int:
        """The end of the here-documents that begin here."""
        for document in documents:
            before = r"\t*" if document.allows_tabs else ""
            last = re.compile(rf"(?m)^{before}{re.escape(document.last_line)}\r?$\n?").search(self._text, offset)
            end = len(self._text) if last is None else last.end()
            if document.is_quoted:
                self.inert.append((offset, end))
            offset = end
        return offset

    def _read_leniently(self, offset: int) -> ShellWord:
        """Return the next word. If the lexer is lenient, one with an error ends after the open quote or bracket."""
        known_spans = len(self.inert)
        try:
            return self._read_word(offset)
        except ShellSyntaxError as error:
            if not self._is_lenient:
                raise
            del self.inert[known_spans:]
            self._depth = 0
            self._errors_left -= 1
            text = self._text[offset : error.offset + 1 if self._errors_left else None]
            return ShellWord(offset, text, text, offset, is_computed=True)

    def _read_word(self, offset: int) -> ShellWord:
        text = self._text
        if text.startswith("((", offset):
            end = self._skip_brackets(offset + 2, ")")
            return ShellWord(offset, text[offset:end], "", offset, is_computed=True)

        assignment = _ASSIGNMENT.match(text, offset)
        variable = assignment[1] if assignment else ""
        begin = assignment.end() if assignment else offset
        if assignment and assignment[2] != "=":  # an array
            end = self._skip_brackets(begin, ")")
            return ShellWord(offset, text[offset:end], text[begin : end - 1], begin, variable, is_computed=True)

        end, value, is_computed = self._read_value(begin)
        return ShellWord(offset, text[offset : max(end, offset + 1)], value, begin, variable, is_computed)

    def _read_value(self, offset: int) -> tuple[int, str, bool]:
        """Return the end of the word at ``offset``, its unquoted text, and whether the shell computes any of it."""
        text, begin, parts, is_computed = self._text, offset, list[str](), False
        while offset < len(text):
            plain = _PLAIN.match(text, offset)
            if plain is not None:
                parts.append(plain[0])
                offset = plain.end()
                continue

            char, after = text[offset], offset + 1
            if char in " \t\r\n;&|()<>":
                break
            if char == "\\":
                after = offset + 2 + text.startswith("\r\n", offset + 1)
                parts.append(text[offset + 1 : after].lstrip("\r\n") if after <= len(text) else char)
                after = min(after, len(text))
            elif char == "'":
                after = self._skip_quoted(offset, char)
                parts.append(text[offset + 1 : after - 1])
            elif char == '"':
                after, inside, is_part_computed = self._read_double_quoted(offset)
                parts.append(inside)
                is_computed |= is_part_computed
            elif char == "~":
                is_computed |= offset == begin or text[offset - 1] == ":"
                parts.append(char)
            elif char == "{":
                is_computed |= re.compile(_BRACES).match(text, offset) is not None
                parts.append(char)
            else:
                after = self.skip_substitution(offset)
                is_computed |= after > offset + 1
                parts.append(text[offset:after])
            offset = after
        return offset, "".join(parts), is_computed

    def _read_double_quoted(self, offset: int) -> tuple[int, str, bool]:
        """Like `_read_value`, for text between double quotes."""
        text, opened, parts, is_computed = self._text, offset, list[str](), False
        offset += 1
        while True:
            plain = re.compile(_IN_DOUBLE).match(text, offset)
            if offset >= len(text):
                raise ShellSyntaxError(opened, "unclosed quote")
            if plain is not None:
                parts.append(plain[0])
                offset = plain.end()
            elif text[offset] == '"':
                return offset + 1, "".join(parts), is_computed
            elif text[offset] == "\\":
                escaped = text[offset + 1 : offset + 2]
                parts.append("" if escaped == "\n" else escaped if escaped in '$`"\\' else f"\\{escaped}")
                offset += 2
            else:
                after = self.skip_substitution(offset, in_double=True)
                is_computed |= after > offset + 1
                parts.append(text[offset:after])
                offset = after

    def skip_substitution(self, offset: int, *, in_double: bool = False) -> int:
        """The end of a substitution: ``$NAME``, ``${…}``, ``$(…)``, ``$'…'``; a lone ``$`` is text."""
        text = self._text
        if text[offset] == "`":
            return self._skip_quoted(offset, "`")
        following = text[offset + 1 : offset + 2]
        if following == "(":
            return self._skip_brackets(offset + 2, ")")
        if following == "{":
            return self._skip_brackets(offset + 2, "}", in_double=in_double)
        if following == "'" and not in_double:
            return self._skip_quoted(offset, "$'")
        if following == '"' and not in_double:
            return self._read_double_quoted(offset + 1)[0]
        parameter = re.compile(_PARAMETER).match(text, offset)
        return offset + 1 if parameter is None else parameter.end()

    def _skip_quoted(self, offset: int, quote: str) -> int:
        match = re.compile(_QUOTED[quote]).match(self._text, offset)
        if match is None:
            raise ShellSyntaxError(offset, "unclosed quote")
        if quote != "`":
            self.inert.append(match.span())
        return match.end()

    def _skip_brackets(self, offset: int, close: str, *, in_double: bool = False) -> int:
        """The position after the bracket that closes this one.

        Args:
            in_double: whether it stands between double quotes, where a single quote within ``${…}`` is text.
        """
        text, opened = self._text, offset - 1
        self._depth += 1
        if self._depth > _MAX_DEPTH:
            raise ShellSyntaxError(opened, "expressions are nested too deeply")

        is_arithmetic = text[offset - 2 : offset] == "(("  # in which << and # have other meanings
        while True:
            plain, char = re.compile(_IN_NESTED).match(text, offset), text[offset : offset + 1]
            if not char:
                raise ShellSyntaxError(opened, "unclosed bracket")
            if plain is not None:
                offset = plain.end()
            elif char == close:
                self._depth -= 1
                return offset + 1
            elif char == "\\":
                offset += 2
            elif char == "'" and not in_double:
                offset = self._skip_quoted(offset, char)
            elif char == '"':
                offset = self._read_double_quoted(offset)[0]
            elif char in "$`":
                offset = self.skip_substitution(offset, in_double=in_double)
            elif close == ")" and char == "(":
                offset = self._skip_brackets(offset + 1, ")")
            else:
                offset = offset + 1 if close == "}" or is_arithmetic else self._skip_comment_or_here_document(offset)

    def _skip_comment_or_here_document(self, offset: int) -> int:
        """The position after a comment, a here-document, or this character."""
        if here := re.compile(_HERE).match(self._text, offset):
            return self._skip_here_documents([_HereDocument(here[2], True, bool(here[1]))], here.end())
        comment = re.compile(_COMMENT).match(self._text, offset)
        if comment is None:
            return offset + 1
        self.inert.append(comment.span())
        return comment.end()
