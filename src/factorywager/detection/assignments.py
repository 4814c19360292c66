"""Find values assigned to secret-like names in source code, settings, documents and command lines.

`parse_assignment` handles the usual notations with one regular expression over bytes. All its repetitions are bounded,
so it takes linear time. `find_secret_after` handles defaults, descriptions and setters, and any other notation if the
value looks random.
"""

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from .heuristics import Appearance, classify_value
from .names import classify_name
from .spelling import is_wordlike

_MAX_NAME_LENGTH: Final = 81
_NAME_CHARACTERS: Final = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-"

_WORDS: Final = "pass|pwd|secret|token|key|auth|cred|salt|jwt|cookie|seed|dsn|psk|webhook|kennwort|senha|contrasena"
# Possible names of secrets, each with the character after it; for the engine and for `re`.
SECRET_NAME_PATTERNS: Final = (
    f"(?i)(?:{_WORDS})[a-z0-9_.-]*[^a-z0-9_.-]",
    "(?:[_.-]p(?:at|w)|P(?:at|w|AT|W))(?:[0-9_.-][A-Za-z0-9_.-]*)?[^A-Za-z0-9_.-]",
)
_NAME_PATTERNS: Final = tuple(re.compile(pattern.encode()) for pattern in SECRET_NAME_PATTERNS)
_ANY_WORD: Final = re.compile(f"{_WORDS}|pat|pw".encode())
_NAME_TAIL: Final = re.compile(rb"[A-Za-z0-9_.-]*+")
_NAME_START: Final = re.compile(rb"(?<![A-Za-z0-9_])[A-Za-z_]")

_SIGN: Final = rb"(?:=>|:{0,3}=|\?\??=|\.=|\+=|==|:(?!:))"
_TYPE: Final = (  # no colon follows a type, but one follows `arn`, `vault` and the like
    rb"(?::[ \t]?[&A-Za-z][A-Za-z?&<>., ]{0,24}?(?![ \t]{0,12}:(?!:{0,2}=))"
    rb"|[ \t](?!hash\b|name\b|length\b)[a-z]{3,10})?"
)
_SEPARATOR: Final = (
    rb"(?:"
    rb"(?P<closed>\\{0,3}[\"'`]|\]|)[\])]{0,2}[ \t]{0,12}(?:"
    + _TYPE
    + rb"[ \t]{0,12}(?P<sign>"
    + _SIGN
    + rb")(?:[ \t]{0,12}|[ \t]{1,3}[|>][+-]?[ \t]{0,4}\r?\n[ \t]{1,24})"
    rb"|(?P<comma>,)[ \t]{0,8})"
    rb"|(?P<element>>)\s{0,40}"
    rb"|[\"']?,?\s{1,24}[\"']?(?i:(?:parameter)?value)[\"']?[ \t]{0,3}[:=][ \t]{0,3}"
    rb"|[ \t]?/>\s{0,24}<value>\s{0,24}"
    rb"|(?P<space>[\"']?[ \t]{1,4})"
    rb")"
)
_SCHEME: Final = rb"(?:(?i:bearer|basic|token|apikey|api-key|splunk|sso-key)[ \t]{1,3})?"
# Within a long value: of a file in base64, the beginning is enough.
_VALUE_CONTINUES: Final = rb"(?<=[A-Za-z0-9+/]{20})(?=[A-Za-z0-9+/=])"
_VALUE: Final = (
    rb"(?:[bruBRU@]{0,2}+(?:"
    rb"\\{1,3}\"" + _SCHEME + rb"(?P<escaped>[^\s\"\\]{6,400}+)(?:\\{1,3}\"|" + _VALUE_CONTINUES + rb")"
    rb"|\"" + _SCHEME + rb"(?P<double>[^\s\"]{6,400}+)(?:\"|" + _VALUE_CONTINUES + rb")"
    rb"|'" + _SCHEME + rb"(?P<single>[^\s']{6,400}+)(?:'|" + _VALUE_CONTINUES + rb")"
    rb"|`" + _SCHEME + rb"(?P<back>[^\s`]{6,400}+)(?:`|" + _VALUE_CONTINUES + rb"))"
    rb"|"
    + _SCHEME
    + rb"(?P<bare>[^\s\"'`<>(){}\[\],;\\]{6,400}+)(?P<stop>[\s\"'`<>),;\]}\\]|\Z|"
    + _VALUE_CONTINUES
    + rb"))"
)
_ASSIGNED: Final = re.compile(_SEPARATOR + _VALUE)
# A line of an environment file may hold anything up to its end.
_VARIABLE: Final = re.compile(rb"[A-Z][A-Z0-9_]{2,60}")
_BEFORE_A_VARIABLE: Final = re.compile(rb"(?:\A|\n)[ \t]{0,8}(?:export |ENV |ARG )?\Z")
_LONGEST_BEFORE: Final = 16
_LINE: Final = re.compile(rb"(?m)=(?P<whole>[^\s\"'`$(][^\s\"'`]{5,400}+)(?:[ \t]?\r?$|" + _VALUE_CONTINUES + rb")")
_ATTRIBUTE: Final = re.compile(  # of an object
    rb"(?:self|this|cls)(?:\.[A-Za-z_]\w*)+|[A-Za-z_]\w*(?:\.[A-Za-z_]\w*){0,8}\.[A-Za-z_]{1,40}[0-9]?"
)
_BEFORE_AN_ARGUMENT: Final = re.compile(rb"(?:--|\bENV |\bARG |\bsetenv |\bset )\Z")
_BEFORE_A_PARAMETER: Final = re.compile(rb"[A-Za-z0-9_]\([ \t]{0,2}[brBR]?[\"'`]\Z")
_SETTINGS_CALL: Final = re.compile(rb"(?i)(?:get|set|put|env|property|header|default)[a-z]{0,12}\([ \t]{0,2}.?[\"'`]\Z")
_NEXT_PARAMETER: Final = re.compile(rb"&(?:amp;)?[A-Za-z_][A-Za-z0-9_.-]*=")


class Assignment(NamedTuple):
    """A name and its value.

    Attributes:
        begin, end: of the value, in the data.
        quoted: whether the value is in quotation marks.
        is_explicit: whether the syntax assigns the value to the name; otherwise the two are only adjacent.
    """

    name: str
    value: str
    begin: int
    end: int
    quoted: bool
    is_explicit: bool


def find_name_ends(data: bytes) -> Iterator[int]:
    """Yield the end offset of each possible secret name: a superset of the matches of `SECRET_NAME_PATTERNS`."""
    end = 0
    for match in _ANY_WORD.finditer(data.lower()):
        if match.end() > end and (rest := _NAME_TAIL.match(data, match.end())) is not None:
            end = rest.end()
            yield end


def get_word_before(data: bytes, end: int) -> bytes:
    """The run of name characters that ends at a position; one too many if the name is too long."""
    text = data[end - _MAX_NAME_LENGTH - 1 if end > _MAX_NAME_LENGTH else 0 : end]
    return text[len(text.rstrip(_NAME_CHARACTERS)) :]


def extract_secret_name(run: bytes) -> str | None:
    """The name at the end of such a run; ``None`` if it is not one of `SECRET_NAME_PATTERNS`."""
    name_start = _NAME_START.search(run, len(run) > _MAX_NAME_LENGTH)
    if name_start is None or not any(pattern.search(run + b" ", name_start.start()) for pattern in _NAME_PATTERNS):
        return None
    return run[name_start.start() :].decode()


def is_assigned(data: bytes, end: int) -> bool:
    """Whether something may be assigned to a name that ends at a position."""
    return _ASSIGNED.match(data, end) is not None or _LINE.match(data, end) is not None


def parse_assignment(data: bytes, name: str, end: int) -> Assignment | None:
    """The value assigned to the name that ends at a position; ``None`` if there is none."""
    begin = end - len(name)

    # In a line of an environment file, such as `DB_PASSWORD=ab;c(d`, punctuation does not end the value.
    if data[end : end + 1] == b"=" and _VARIABLE.fullmatch(data, begin, end):
        line = _LINE.match(data, end)
        if line is not None and _BEFORE_A_VARIABLE.search(data[max(0, begin - _LONGEST_BEFORE) : begin]):
            return _make_assignment(name, line, "whole", is_explicit=True)

    assigned = _ASSIGNED.match(data, end)
    if assigned is None:
        return None
    before = data[max(0, begin - 32) : begin]
    if not _fits_context(assigned, before):
        return None

    # `token = self.api_token` is code that passes a value on.
    bare = assigned["bare"]
    if bare is not None and _ATTRIBUTE.fullmatch(bare):
        return None

    # A comma assigns only in a call such as `setenv("TOKEN", "…")`, and a space only as in `--token …`.
    if assigned["comma"] is not None:
        is_explicit = _SETTINGS_CALL.search(before) is not None
    elif assigned["space"] is not None:
        is_explicit = _BEFORE_AN_ARGUMENT.search(before) is not None
    else:
        is_explicit = True

    value_group = "bare" if bare is not None else (assigned.lastgroup or "")
    return _make_assignment(name, assigned, value_group, is_explicit=is_explicit)


def _make_assignment(name: str, match: re.Match[bytes], group: str, *, is_explicit: bool) -> Assignment | None:
    value = match[group]
    if group != "whole":
        value = value.partition(b"\0")[0]  # programs hold strings one after the other
    if group == "bare":
        value = _trim_bare_value(value)

    try:
        text = value.decode()
    except UnicodeDecodeError:
        return None

    begin = match.start(group)
    return Assignment(
        name=name,
        value=text,
        begin=begin,
        end=begin + len(value),
        quoted=group not in ("bare", "whole"),
        is_explicit=is_explicit,
    )


def _fits_context(match: re.Match[bytes], before: bytes) -> bool:
    """Whether the surrounding text is consistent with the separator between name and value."""
    if before.endswith((b".svg?", b".png?")):
        return False  # a badge
    if match["element"] is not None:
        return before.endswith((b"<", b":"))
    if match["comma"] is not None:
        return bool(match["closed"]) and _BEFORE_A_PARAMETER.search(before) is not None
    if match["sign"] == b":":
        return not before.endswith(b":")  # arn:aws:secretsmanager:…:secret:NAME
    return match["sign"] is not None or match["stop"] != b")"


def _trim_bare_value(value: bytes) -> bytes:
    """Strip a following URL parameter and trailing punctuation from an unquoted value."""
    parameter = _NEXT_PARAMETER.search(value)
    value = (value if parameter is None else value[: parameter.start()]).rstrip(b":")
    ends_sentence = value.endswith(b".") and not value.endswith(b"..")
    return value[:-1] if ends_sentence else value


_MAX_LOOKAHEAD: Final = 5000  # bytes behind a name
_MAX_LINE_LENGTH: Final = 900
_MAX_WORDS: Final = 7  # between a name and its value, on one line
_QUOTED_VALUE: Final = (
    rb"[bBrRuU@]?\\{0,3}(?:\"(?P<double>[^\s\"\\]{6,4000})\\{0,3}\"|'(?P<single>[^\s'\\]{6,4000})\\{0,3}'"
    rb"|`(?P<back>[^\s`]{6,4000})`)"
)
_FURTHER_VALUE: Final = (
    rb"(?:\"(?P<double>[^\s\"]{6,4000})\"|'(?P<single>[^\s']{6,4000})'|(?P<bare>[^\s\"'<>{},;]{6,4000}))"
)
_CLOSED: Final = rb"\\{0,3}[\"'`]?[\])}]{0,3}"
# A default: `process.env.TOKEN || "…"`, `os.getenv("TOKEN") or "…"`, `env::var("TOKEN").unwrap_or("…")`.
_DEFAULT: Final = re.compile(
    _CLOSED
    + rb"\s{0,12}(?:\|\|=?|\?\?=?|\?:|//=?|or\b|\.(?:unwrap_or|orElse|getOrElse|or)\w{0,12}\((?:\|_?\||\(\)\s?[-=]>)?)"
    + rb"\s{0,12}"
    + _QUOTED_VALUE
)
# A description, with the value on a later line or in a further element.
_DESCRIPTION: Final = re.compile(
    # variable "db_password" { … default = "…" }, "adminPassword": { "value": "…" }
    rb"(?:[\"']?\s{0,3}:?\s{0,3}\{[^{}]{0,400}?\b(?:default|defaultValue|value)[\"']?|\]\s{1,4}value)\s{0,12}[:=]\s{0,4}"
    + _FURTHER_VALUE
)
_DESCRIPTION_IN_YAML: Final = re.compile(
    rb":[ \t]{0,4}\r?\n(?:[ \t]{1,24}[A-Za-z]{2,24}:[^\n]{0,200}\n){0,8}?"
    rb"[ \t]{1,24}(?:[Dd]efault|value|example):[ \t]{0,4}" + _FURTHER_VALUE
)
# <key>ApiToken</key><string>…</string>, <string name="api_token">…</string>, <AdminPassword><Value>…, <a><![CDATA[…
_ELEMENT: Final = re.compile(
    rb"(?:</(?:key|name)>\s{0,24}<\w{1,20}>|(?:[\"'][^<>\n]{0,60}| encoding=\"\w{1,12}\")?>"
    rb"\s{0,24}(?:<[Vv]alue>|<!\[CDATA\[)?\s{0,24})"
    rb"(?P<bare>[^\s<>\]]{6,4000})"
)
_SETTER: Final = re.compile(rb"\(\s?" + _QUOTED_VALUE + rb"\s?\)")
_SETTER_PREFIX: Final = re.compile(r"(?:set|with|use|add)(?:_|(?=[A-Z]))", re.ASCII)
_GETTER_PREFIX: Final = re.compile(
    r"(?:get|has|is|find|by|check|valid|verif|hash|encode|decode|encrypt|decrypt|parse|load|read|need)"
)

_WORD: Final = re.compile(rb"</?[a-z][^<>\n]{0,80}>|[^\s\"'`<>()\[\]{},;|=:\\]++={0,2}")
# A word is a value if it directly follows the name, a mark, or a word such as `is`.
_MARK: Final = rb"(?:[\"'`=]|>[ \t]?|:[ \t]|[ \t](?:is|was|to|with|ist|auf|es|est|password|&\w{1,20})[ \t])\Z"
_MARKED: Final = re.compile(_MARK)
_CANDIDATE: Final = re.compile(
    rb"(?:[ \t|,]{1,30}|(?!\()[^\n]{0,160}?"
    + _MARK.removesuffix(rb"\Z")
    + rb")[A-Za-z0-9+!@#$%^&_-][A-Za-z0-9+/!@#$%^&*._~-]{9}"
)
_NEXT_LINE: Final = re.compile(rb":?[ \t]{0,4}\r?\n[ \t]{0,8}(?P<bare>[A-Za-z0-9+/_=-]{16,400})[ \t]{0,4}(?:\r?\n|\Z)")
_DESCRIBED: Final = re.compile(rb"\]|\r?\n|[\"']?\s{0,3}:?\s{0,3}\{|:[ \t]{0,4}\r?\n|[\"'>]|</|\(\s?[bB]?\\{0,3}[\"'`]")
_OPAQUE: Final = re.compile(r"[A-Za-z0-9+!@#$%^&_-][A-Za-z0-9+/!@#$%^&*._~-]{8,400}={0,2}")
# Names of values that are no secrets: checksums, ciphertext, parts of requests.
_NON_SECRET_NAMES: Final = re.compile(
    r"(?i)h1|sha-?[0-9]{0,3}|md5|enc|aes.*|c?nonce|response|integrity|protection|https?|data|iv|tag|.*hash.*|.*[cx]srf.*"
)
# Ordinary words, which any text may follow.
_PLAIN_NAMES: Final = frozenset(
    ("pass", "key", "keys", "token", "tokens", "secret", "secrets", "auth", "credentials", "pin")
)
# Base64 up to the end of a name, which is then no name.
_LONGEST_ENCODED: Final = 60
_ENCODED: Final = re.compile(rb"[A-Za-z0-9+/]{16,}+\Z")
_SALTS: Final = re.compile(r"(?i)(?:salt|seed)\Z")
_PASSWORDS: Final = re.compile(r"(?i)pass|pwd|secret|psk|kennwort|senha|contrasena")


def may_precede_secret(data: bytes, end: int) -> bool:
    """Whether the name that ends at ``end`` may be followed by a secret: a cheap pre-filter."""
    return _CANDIDATE.match(data, end) is not None or _DESCRIBED.match(data, end) is not None


def find_secret_after(name: str, data: bytes, end: int) -> tuple[int, int] | None:
    """Return the span of the secret that follows a secret-like name, or ``None``.

    Args:
        end: the end of the name in the data.
    """
    before = data[end - len(name) - 1 : end - len(name)]
    encoded = _ENCODED.search(data, max(0, end - _LONGEST_ENCODED), end)
    if _SALTS.search(name) or (encoded is not None and is_wordlike(encoded[0].decode()) is False):
        return None
    stop = data.find(b"\0", end, end + _MAX_LOOKAHEAD)  # programs hold strings one after the other
    stop = end + _MAX_LOOKAHEAD if stop < 0 else stop
    match = _match_notation(name, before, data, end, stop)
    if match is None:
        match = _NEXT_LINE.match(data, end, stop)
        if match is not None:
            return match.span("bare") if classify_value(match["bare"].decode()) is Appearance.RANDOM else None
        return _find_on_line(name, data, end, min(stop, end + _MAX_LINE_LENGTH))
    group = match.lastgroup or ""
    return match.span(group) if classify_value(match[group].decode("utf-8", "replace")) >= Appearance.PASSWORD else None


def _match_notation(name: str, before: bytes, data: bytes, end: int, stop: int) -> re.Match[bytes] | None:
    """The match of a notation that belongs to the name."""
    if data[end : end + 1] == b"(":
        last = name.rpartition(".")[2]
        sets = _SETTER_PREFIX.match(last) or ((before == b"." or "." in name) and not _GETTER_PREFIX.match(last))
        return _SETTER.match(data, end, stop) if sets else None
    is_element = before in (b"<", b">", b'"', b"'", b":")
    return (
        _DEFAULT.match(data, end, stop)
        or _DESCRIPTION.match(data, end, stop)
        or _DESCRIPTION_IN_YAML.match(data, end, stop)
        or (_ELEMENT.match(data, end, stop) if is_element else None)
    )


def _find_on_line(name: str, data: bytes, end: int, stop: int) -> tuple[int, int] | None:
    """The span of the first random word after the name, unless a word before it shows that it is no secret."""
    if name.lower() in _PLAIN_NAMES or _CANDIDATE.match(data, end, stop) is None:
        return None
    line = data[end:stop].partition(b"\n")[0]
    min_appearance = Appearance.SHORT_RANDOM if _PASSWORDS.search(name) else Appearance.RANDOM

    # Tags do not count as words. Nor does the option in `aws ssm put-parameter --name … --type SecureString --value …`.
    matches = (match for match in _WORD.finditer(line) if match[0] != b"--type" and not match[0].startswith(b"<"))
    for number, match in enumerate(matches):
        if number >= _MAX_WORDS:
            return None

        # What follows `sha256` or `nonce` is random, but is no secret.
        word = match[0].decode("utf-8", "replace")
        if _NON_SECRET_NAMES.fullmatch(word):
            return None
        # What follows a setting's name, such as `client_id`, is that setting's value.
        if word[0] != "." and classify_name(word, "x") is False:
            return None

        # A value directly follows the name, a quote, a sign, or a word such as `is`.
        if number > 0 and _MARKED.search(line, max(0, match.start() - 24), match.start()) is None:
            continue
        if _OPAQUE.fullmatch(word) and not is_wordlike(word) and classify_value(word) >= min_appearance:
            return end + match.start(), end + match.end()
    return None
