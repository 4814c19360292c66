"""PHP, Java, Kotlin, C#, Rust, Elixir and Prisma: calls such as ``getenv("NAME")``, with the name as it is written.

.. versionadded:: 1.4
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import Final

from .quoting import BLANK, LinePositions, Quote, Syntax, blanked
from .use import NAME, Use

_SLASHES: Final = (("//", "\n"), ("/*", "*/"))
_TEXT: Final = rf"\s*(?P<mark>[\"'])(?P<text>{BLANK}+)(?P=mark)"
# code after a read that lets the program go on without the variable
_ELSE: Final = re.compile(
    r"\s*(?:,|[)\]]\s*(?:\?\?|\?:|\|\||[!=]==?|\.\s*(?:ok|or_else|is_ok|is_err|unwrap_or\w*|map_or\w*|orElse)\b))"
)


def _reader(syntax: Syntax, reads: str, optional: str = r"(?!)") -> Callable[[str], Iterator[Use]]:
    """The reader of a language.

    Args:
        reads: the code before the name.
        optional: the reads that do not fail without the variable.
    """
    pattern, always = re.compile(rf"(?P<how>{reads}){_TEXT}"), re.compile(optional)

    def uses(text: str) -> Iterator[Use]:
        if "env" not in text.lower():
            return
        code, lines = blanked(text, syntax), LinePositions(text)
        for found in pattern.finditer(code):
            name = text[slice(*found.span("text"))]
            if NAME.fullmatch(name):
                lacks = always.search(found["how"]) is not None or _ELSE.match(code, found.end()) is not None
                yield Use(name, *lines.place(found.start("text")), optional=lacks)

    return uses


php = _reader(
    Syntax((*_SLASHES, ("#", "\n")), (Quote('"'), Quote("'"))),  # on one line, as an apostrophe of HTML ends there
    r"(?<![\w$>:])(?:getenv|env)\(|\$_ENV\[",
)
java = _reader(
    Syntax(_SLASHES, (Quote('"'), Quote("'"))),
    r"\bSystem\.getenv\((?:\)\s*(?:\.\s*(?:get|getOrDefault|containsKey)\(|\[))?",
    "containsKey",
)
csharp = _reader(Syntax(_SLASHES, (Quote('"'), Quote("'"))), r"\bEnvironment\.GetEnvironmentVariable\(")
# an apostrophe begins a lifetime in Rust
rust = _reader(
    Syntax(_SLASHES, (Quote('"', lines=True),)),
    r"\b(?:env|dotenvy?)::var(?:_os)?\(|(?<!\w)(?:option_)?env!\(|#\[(?:arg|clap|structopt)\([^\]\n]{0,300}?\benv\s*=",
    "option_env|var_os|=$",  # an option of clap's may be on the command line instead
)
elixir = _reader(
    Syntax((("#", "\n"),), (Quote('"', lines=True, code="#{"),)),
    r"\bSystem\.(?:get_env|fetch_env!?)\(",
    "get_env|env\\(",
)
prisma = _reader(Syntax((("//", "\n"),), (Quote('"'),)), r"\benv\(")
