"""PHP, Java, Kotlin, C#, Rust, Elixir and Prisma: calls such as ``getenv("NAME")`` with a literal name."""

import re
from collections.abc import Callable, Iterator
from typing import Final

from .env_read import VARIABLE_NAME, EnvRead
from .quoting import BLANK, LanguageSyntax, LinePositions, StringSyntax, blank_non_code

_C_COMMENTS: Final = (("//", "\n"), ("/*", "*/"))
_TEXT: Final = rf"\s*(?P<mark>[\"'])(?P<text>{BLANK}+)(?P=mark)"
# code after a read that lets the program go on without the variable
_FALLBACK: Final = re.compile(
    r"\s*(?:,|[)\]]\s*(?:\?\?|\?:|\|\||[!=]==?|\.\s*(?:ok|or_else|is_ok|is_err|unwrap_or\w*|map_or\w*|orElse)\b))"
)


def _make_reader(syntax: LanguageSyntax, reads: str, optional: str = r"(?!)") -> Callable[[str], Iterator[EnvRead]]:
    """The reader of a language.

    Args:
        reads: the code before the name.
        optional: the reads that do not fail without the variable.
    """
    pattern, optional_pattern = re.compile(rf"(?P<how>{reads}){_TEXT}"), re.compile(optional)

    def find_reads(text: str) -> Iterator[EnvRead]:
        if "env" not in text.lower():
            return
        code, lines = blank_non_code(text, syntax), LinePositions(text)
        for match in pattern.finditer(code):
            name = text[slice(*match.span("text"))]
            if VARIABLE_NAME.fullmatch(name):
                is_optional = (
                    optional_pattern.search(match["how"]) is not None or _FALLBACK.match(code, match.end()) is not None
                )
                yield EnvRead(name, *lines.line_and_column(match.start("text")), optional=is_optional)

    return find_reads


php = _make_reader(
    # Strings are limited to one line, so that an apostrophe in HTML hides no more than that.
    LanguageSyntax((*_C_COMMENTS, ("#", "\n")), (StringSyntax('"'), StringSyntax("'"))),
    r"(?<![\w$>:])(?:getenv|env)\(|\$_ENV\[",
)
java = _make_reader(
    LanguageSyntax(_C_COMMENTS, (StringSyntax('"'), StringSyntax("'"))),
    r"\bSystem\.getenv\((?:\)\s*(?:\.\s*(?:get|getOrDefault|containsKey)\(|\[))?",
    "containsKey",
)
csharp = _make_reader(
    LanguageSyntax(_C_COMMENTS, (StringSyntax('"'), StringSyntax("'"))), r"\bEnvironment\.GetEnvironmentVariable\("
)
# an apostrophe begins a lifetime in Rust
rust = _make_reader(
    LanguageSyntax(_C_COMMENTS, (StringSyntax('"', is_multiline=True),)),
    r"\b(?:env|dotenvy?)::var(?:_os)?\(|(?<!\w)(?:option_)?env!\(|#\[(?:arg|clap|structopt)\([^\]\n]{0,300}?\benv\s*=",
    "option_env|var_os|=$",  # an option of clap's may be on the command line instead
)
elixir = _make_reader(
    LanguageSyntax((("#", "\n"),), (StringSyntax('"', is_multiline=True, interpolation_start="#{"),)),
    r"\bSystem\.(?:get_env|fetch_env!?)\(",
    "get_env|env\\(",
)
prisma = _make_reader(LanguageSyntax((("//", "\n"),), (StringSyntax('"'),)), r"\benv\(")
