"""Parse JSON with comments and trailing commas, and explain syntax errors in plain words.

.NET's ``appsettings.json``, TypeScript's and VS Code's files have both.
"""

import re
from typing import Any, Final
lazy import json

from factorywager.errors import CorruptError
from factorywager.formats.document import Document

_COMMENT: Final = re.compile(r'"(?:[^"\\]|\\.)*+"|//[^\r\n]*+|/\*.*?\*/', re.DOTALL)
_TRAILING_COMMA: Final = re.compile(r'"(?:[^"\\]|\\.)*+"|,(?=\s*+[}\]])', re.DOTALL)
# Matches text without comments and trailing commas, in a tenth of the time that removing them takes.
_STRICT_JSON: Final = re.compile(r'(?:[^"/,]++|"(?:[^"\\]++|\\.)*+"|,(?!\s*+[}\]]))*+')
_NO_BREAK: Final = re.compile(r"[^\r\n]")

_HINT: Final = "fix the line and try again"
# The messages of `json`, each with words and a hint that help a file's author.
_CAUSES: Final = {
    "Expecting ',' delimiter": ("missing comma or unclosed quote", _HINT),
    "Expecting ':' delimiter": ("missing colon after a key", _HINT),
    "Expecting property name enclosed in double quotes": ("expected a key in double quotes", _HINT),
    "Illegal trailing comma before end of object": ("trailing comma", _HINT),
    "Illegal trailing comma before end of array": ("trailing comma", _HINT),
    "Expecting value": ("missing value, or a string without double quotes", _HINT),
    "Unterminated string starting at": ("unclosed quote", _HINT),
    "Invalid control character at": ("newline or tab inside a string", r"escape it as \n or \t"),
    "Invalid \\escape": ("unescaped backslash", _HINT),
    "Invalid \\uXXXX escape": ("unescaped backslash", _HINT),
    "Extra data": ("more than one document in the file", "combine them into an array with: jq --slurp ."),
}


def parse_json(document: Document) -> tuple[Any, str]:
    """The content of a document, with numbers as they are written; and its text with spaces in the place of comments.

    Raises:
        CorruptError: it is not JSON, or nested too deeply.
    """
    text = document.text
    try:
        try:
            return _loads(text), text
        except json.JSONDecodeError as error:
            plain = blank_comments(text)
            if plain != text:
                return _loads(plain), plain
            raise error from None
    except json.JSONDecodeError as error:
        cause, hint = _CAUSES.get(error.msg.removesuffix(": "), ("", _HINT))
        if not text[error.pos :].strip():
            cause, hint = "unexpected end of file", "add the missing closing brackets"
        document.reject_syntax(
            document.line_number_at(error.pos), "invalid JSON" + (f": {cause}" if cause else ""), hint
        )
    except RecursionError:
        raise CorruptError(f"{document.file}: values are nested too deeply") from None


def blank_comments(text: str) -> str:
    """The text with spaces in the place of comments and last commas: every other character stays where it is."""
    if _STRICT_JSON.fullmatch(text):
        return text
    plain = _COMMENT.sub(lambda match: match[0] if match[0][0] == '"' else _NO_BREAK.sub(" ", match[0]), text)
    return _TRAILING_COMMA.sub(lambda match: match[0] if match[0][0] == '"' else " ", plain)


def _loads(text: str) -> Any:
    return json.loads(text, parse_int=str, parse_float=str, parse_constant=str)
