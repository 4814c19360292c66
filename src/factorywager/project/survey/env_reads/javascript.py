"""JavaScript and TypeScript: ``process.env``, ``import.meta.env``, ``Bun.env``, ``Deno.env.get``, SvelteKit."""

import re
from collections.abc import Iterator
from typing import Final

from .env_read import UPPERCASE_NAME, EnvRead
from .javascript_names import find_string_values
from .quoting import BLANK, JAVASCRIPT, LinePositions, blank_non_code

_ENVIRONMENT: Final = (
    rf"(?<![\w$.])(?:(?:globalThis\.)?process\s*+[?!]?(?:\.\s*env|\[[\"']{BLANK}{{3}}[\"']\])|import\.meta\.env|Bun\.env)"
    r"(?![\w$])(?:\s+as\s+[^()=;]{1,80}\))?(?:\s*+!)?"  # TypeScript: `(process.env as any).NAME`, `process.env!.NAME`
)
_MENTIONED: Final = re.compile(r"\bprocess\b|import\.meta|\b(?:Bun|Deno)\b|\$env/")
_MEMBER: Final = (
    r"\s*(?:\??\.\s*(?P<name>[A-Za-z_$][\w$]*)"
    rf"|(?:\?\.)?\[\s*(?:(?P<mark>[\"'`])(?P<text>{BLANK}+)(?P=mark)|(?P<by>[A-Za-z_$][\w$]*)(?:\s+as\s[^\[\]]+)?)\s*\])"
)
_READ: Final = re.compile(
    rf"{_ENVIRONMENT}{_MEMBER}"
    rf"|(?<![\w$.])Deno\.env\.get\(\s*(?:(?P<deno>[\"'`])(?P<asked>{BLANK}+)(?P=deno)|(?P<other>[A-Za-z_$][\w$]*))\s*\)"
)
_DESTRUCTURING: Final = re.compile(rf"\{{([^{{}}]*)\}}\s*=\s*{_ENVIRONMENT}(?!\s*[.\[])")
_PART: Final = re.compile(r"(?:^|,)\s*([A-Za-z_$][\w$]*)\s*(?::\s*[A-Za-z_$][\w$]*\s*)?(=)?")
_IMPORTED: Final = re.compile(rf"\bimport\s*\{{([^{{}}]*)\}}\s*from\s*(?P<mark>[\"'])(?P<module>{BLANK}+)(?P=mark)")
_NAME: Final = re.compile(r"([A-Za-z_$][\w$]*)(?:\s+as\s+([A-Za-z_$][\w$]*))?")
_STATIC_ENV_MODULES: Final = frozenset(("$env/static/private", "$env/static/public"))  # svelte.dev, "$env"
_ENV_OBJECT_MODULES: Final = frozenset(("$env/dynamic/private", "$env/dynamic/public", "node:process", "process"))
_ALIAS: Final = re.compile(
    rf"\b(?:const|let|var)\s+(?P<name>[A-Za-z_$][\w$]*)\s*(?::[^=;\n]+)?=\s*\(?{_ENVIRONMENT}\s*(?=[;,\n]|\Z)"
    r"|\b(?:const|let|var)\s*\{\s*env\s*(?::\s*(?P<other>[A-Za-z_$][\w$]*)\s*)?\}\s*=\s*process\b"
)
# zod, valibot, envalid and others get the whole environment, and the names with the type of each
_WHOLE_ENVIRONMENT: Final = re.compile(rf"[(,:]\s*\(?{_ENVIRONMENT}\s*[),}}\n]")
_SCHEMA_FIELD: Final = re.compile(
    r"(?:^|[{,])\s*(?P<name>[A-Z][A-Z0-9_]*)\s*:\s*"
    r"(?:(?:z|v|t|s|yup|Joi|Type)\s*\.|(?:str|bool|num|email|host|port|url|json|makeValidator)\()"
    r"(?P<rest>[^\n]*?)(?=[{,]\s*[A-Z][A-Z0-9_]*\s*:|$)",
    re.MULTILINE,
)
_OPTIONAL_MARKER: Final = re.compile(r"\b(?:optional|nullish|default|devDefault|catch)\b")
_ASSIGNMENT: Final = re.compile(r"\s*(?:=(?![=>])|\+=)")
_FALLBACK: Final = re.compile(r"\s*+\)?\s*+(?:\?\?|\|\||\?[^.?])|\s*(?:[=!]==?)")
_DELETED: Final = re.compile(r"\bdelete\s+\Z")
# Vite sets these (vite.dev, "Env Variables").
_VITE_BUILT_INS: Final = frozenset(("MODE", "BASE_URL", "PROD", "DEV", "SSR"))


def find_reads(text: str) -> Iterator[EnvRead]:
    """Every read, without the variables that the program writes or deletes."""
    if _MENTIONED.search(text) is None:
        return

    code, lines = blank_non_code(text, JAVASCRIPT), LinePositions(text)
    yield from _find_reads(_READ, text, code, lines)

    for match in _IMPORTED.finditer(code):
        module = text[match.start("module") : match.end("module")]
        for part in _NAME.finditer(match[1]):
            if module in _STATIC_ENV_MODULES:
                yield EnvRead(part[1], *lines.line_and_column(match.start(1) + part.start(1)))
            elif module in _ENV_OBJECT_MODULES and part[1] == "env":
                yield from _find_alias_reads(part[2] or part[1], text, code, lines)

    for match in _ALIAS.finditer(code):
        yield from _find_alias_reads(match["name"] or match["other"] or "env", text, code, lines)
    for match in _DESTRUCTURING.finditer(code):
        for part in _PART.finditer(match[1]):
            yield EnvRead(part[1], *lines.line_and_column(match.start(1) + part.start(1)), optional=part[2] is not None)
    yield from _find_schema_reads(code, lines)


def _find_schema_reads(code: str, lines: LinePositions) -> Iterator[EnvRead]:
    """The names that a library checks, if it gets the whole environment."""
    if not _WHOLE_ENVIRONMENT.search(code):
        return
    for field in _SCHEMA_FIELD.finditer(code):
        optional = _OPTIONAL_MARKER.search(field["rest"]) is not None
        yield EnvRead(field["name"], *lines.line_and_column(field.start("name")), optional=optional)


def _find_alias_reads(alias: str, text: str, code: str, lines: LinePositions) -> Iterator[EnvRead]:
    """Every read through a name that stands for the environment."""
    return _find_reads(re.compile(rf"(?<![\w$.]){re.escape(alias)}[?!]?{_MEMBER}"), text, code, lines)


def _find_reads(pattern: re.Pattern[str], text: str, code: str, lines: LinePositions) -> Iterator[EnvRead]:
    for match in pattern.finditer(code):
        if _ASSIGNMENT.match(code, match.end()) or _DELETED.search(code, 0, match.start()):
            continue
        optional = _FALLBACK.match(code, match.end()) is not None
        group = match.lastgroup or ""
        if group in ("by", "other"):
            for begin, end, has_default in find_string_values(match[group], code, match.start()):
                if UPPERCASE_NAME.fullmatch(text[begin:end]):
                    is_optional = optional or has_default or _FALLBACK.match(code, end + 1) is not None
                    yield EnvRead(text[begin:end], *lines.line_and_column(begin), optional=is_optional)
            continue
        name = text[slice(*match.span(group))]
        if "import.meta" not in match[0] or name not in _VITE_BUILT_INS:
            yield EnvRead(name, *lines.line_and_column(match.start(group)), optional=optional)
