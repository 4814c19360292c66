"""Best practices that can be checked when an entry is stored (see "Best practices" in Bun's documentation).

The value is examined in place, in locked memory, with regular expressions, because a parser would copy it.
"""

import re
from collections.abc import Iterator

from factorywager.errors import ArgumentValueError, BestPracticeWarning, warn
from factorywager.model import Ref, Secret

_MAX_CREDENTIAL_SIZE = 4096  # bytes

# Bytes that are examined.  What a document is shows at its beginning, and a megabyte takes these expressions 0.3 s, for
# which an event loop would stand still.
_MAX_EXAMINED = 1 << 16

# Service-account files, key sets and PEM blocks are documents and credentials at once.
_CREDENTIAL_DOCUMENT = re.compile(
    rb"-----BEGIN |aws_secret_access_key\s*="
    rb"|(?i:\"(private_key|client_secret|refresh_token|access_token|secretaccesskey|auths|keys|d)\"\s*:)"
)
_JSON_OPENING = re.compile(rb"\s*(?:(\{)\s*\"|\[\s*[\[{\"\d])")
_JSON_MEMBER = re.compile(rb"\"\s*:")
_TOML_LINE = re.compile(rb"\s*(\[\[?[\w.\" -]+\]\]?|[\w.\"-]+\s*=\s*\S.*|#.*|[\]\[{}\"'\d,].*)\s*")
_YAML_LINE = re.compile(rb"\s*(---|[\w.\"'-]+:(\s.*)?|-\s.*|#.*)")
_LINE = re.compile(rb"[^\r\n]+")
_PROSE = re.compile(rb"\S\s+\S+\s+\S")


def check_best_practices(ref: Ref, value: Secret, strict: bool | None) -> None:
    """Warn about every violation, before ``value`` is stored under ``ref``.

    ``strict`` is `Operations`' own.  This is not a middleware: it needs the value, and an `Operation` has none.

    Raises:
        ArgumentValueError: there is a violation, and ``strict`` is true.
    """
    if strict is None:
        return
    for message in list_violations(ref, value):
        if strict:
            raise ArgumentValueError(message, hint="strict mode is on, so nothing was stored")
        warn(message, BestPracticeWarning)


def list_violations(ref: Ref, value: Secret) -> Iterator[str]:
    """Yield a message for each best practice that storing ``value`` under ``ref`` would violate."""
    if "." not in ref.service:
        yield (
            f"the service name {ref.service!r} is too generic and may collide with other applications; use a "
            f"reverse-domain name such as 'com.example.tool'"
        )
    with value.bytes as view:
        kind = _detect_config_format(view)
    if kind is not None:
        yield (
            f"the value of {ref} looks like {kind}, not a credential; "
            "keep configuration in a file and store only its secrets"
        )


def _detect_config_format(view: memoryview) -> str | None:
    """The kind of configuration that the value seems to be; ``None`` if it does not."""
    end = min(len(view), _MAX_EXAMINED)
    if _CREDENTIAL_DOCUMENT.search(view, 0, end):
        return None
    if _is_json(view, end):
        return "a JSON document"
    if _all_lines_match(_TOML_LINE, view, end):
        return "a TOML or INI document"
    if _all_lines_match(_YAML_LINE, view, end):
        return "a YAML document"
    if len(view) > _MAX_CREDENTIAL_SIZE and _PROSE.search(view, 0, end):
        return f"{len(view) // 1024} KiB of text"
    return None


def _is_json(view: memoryview, end: int) -> bool:
    """Whether it opens, and closes, as a JSON object or array; in linear time, which one expression would not take."""
    opening = _JSON_OPENING.match(view)
    if opening is None:
        return False
    last = len(view) - 1
    while view[last] in b" \t\r\n":
        last -= 1
    if opening[1]:
        return view[last] == ord("}") and _JSON_MEMBER.search(view, opening.end(), end) is not None
    return view[last] == ord("]")


def _all_lines_match(shape: re.Pattern[bytes], view: memoryview, end: int) -> bool:
    """Whether there are several lines and each has the shape; matched by position, so that no line is copied.

    A line that continues after ``end`` is not counted.
    """
    lines = 0
    for line in _LINE.finditer(view, 0, end):
        if line.end() == end < len(view):
            break
        if not shape.fullmatch(view, line.start(), line.end()):
            return False
        lines += 1
    return lines > 1
