"""Match paths against ``.gitignore`` rules (gitignore(5)), as git does (dir.c, wildmatch.c).

Rules come from untrusted folders. So a malformed rule matches nothing instead of raising an error, and matching time is
proportional to the lengths of the rule and the path, whatever the wildcards.
"""

import re
import string
from collections.abc import Iterator
from typing import Final, NamedTuple

_SLASH, _ESCAPED_SLASH, _STAR = b"/", b"\\/", b"*"
_BOM: Final = b"\xef\xbb\xbf"  # git skips it (dir.c, skip_utf8_bom)
_NEVER: Final = b"(?!)"
_ANY: Final = re.compile(b".*", re.DOTALL)

_CLASSES: Final = {
    "alnum": string.ascii_letters + string.digits,
    "alpha": string.ascii_letters,
    "blank": " \t",
    "cntrl": "".join(map(chr, (*range(32), 127))),
    "digit": string.digits,
    "graph": "".join(map(chr, range(33, 127))),
    "lower": string.ascii_lowercase,
    "print": "".join(map(chr, range(32, 127))),
    "punct": string.punctuation,
    "space": string.whitespace,
    "upper": string.ascii_uppercase,
    "xdigit": string.hexdigits,
}


class _MalformedError(ValueError):
    """A rule that matches nothing."""


class IgnoreRule(NamedTuple):
    """One rule of an ignore file.

    Attributes:
        text: the original line.
        negated: whether it re-includes paths that an earlier rule excludes.
        directories_only: whether it matches only directories.
        name: the pattern for the last path component, at any depth; ``None`` if the rule matches the whole path.
        parts: otherwise, a pattern for each path component; ``None`` matches any number of components (``**``).
    """

    text: bytes
    negated: bool
    directories_only: bool
    name: re.Pattern[bytes] | None
    parts: tuple[re.Pattern[bytes] | None, ...] = ()

    def matches(self, parts: list[bytes]) -> bool:
        """Whether the rule matches the path with these components."""
        if self.name is not None:
            return self.name.fullmatch(parts[-1]) is not None
        return _matches(self.parts, parts)


class IgnoreRules:
    """The rules of one ignore file, which apply to the paths below its directory."""

    def __init__(self, text: bytes) -> None:
        self.rules = list(_parse_rules(text))
        self._last_first = self.rules[::-1]
        names = [rule.name.pattern for rule in self.rules if rule.name is not None]
        self._names = re.compile(b"|".join(names) or _NEVER, re.DOTALL)
        self._paths_last_first = [rule for rule in self._last_first if rule.name is None]

    def find_last_match(self, parts: list[bytes], is_directory: bool) -> IgnoreRule | None:
        """The rule that decides about a path, which is the last that matches; ``None`` if none does.

        Args:
            parts: the path's components, relative to the ignore file's directory.
        """
        rules = self._paths_last_first if self._names.fullmatch(parts[-1]) is None else self._last_first
        for rule in rules:
            if (is_directory or not rule.directories_only) and rule.matches(parts):
                return rule
        return None


def _parse_rules(text: bytes) -> Iterator[IgnoreRule]:
    for line in text.removeprefix(_BOM).split(b"\n"):
        entry = _strip_trailing_spaces(line.removesuffix(b"\r").partition(b"\0")[0])
        if not entry or entry.startswith(b"#"):
            continue

        pattern = entry.removeprefix(b"!")
        directories = pattern.endswith(_SLASH)
        pattern = pattern.removesuffix(_SLASH)
        anywhere = _SLASH not in pattern
        try:
            parts = tuple(_parts(pattern.removeprefix(_SLASH)))
        except _MalformedError:
            continue
        if not pattern:
            continue

        negated = entry.startswith(b"!")
        if anywhere:
            yield IgnoreRule(line, negated, directories, parts[0] or _ANY)
        else:
            yield IgnoreRule(line, negated, directories, None, parts)


def _strip_trailing_spaces(line: bytes) -> bytes:
    """A line without the spaces at its end, unless a backslash precedes them."""
    kept = line.rstrip(b" ")
    spaces = len(line) - len(kept)
    backslashes = len(kept) - len(kept.rstrip(b"\\"))
    return kept + b" " if spaces and backslashes % 2 else kept


def _parts(pattern: bytes) -> Iterator[re.Pattern[bytes] | None]:
    """An expression for each part between slashes."""
    part: list[bytes] = []
    for token in (*_tokens(pattern), _SLASH):
        if token not in (_SLASH, _ESCAPED_SLASH):
            part.append(token)
            continue
        if len(part) > 1 and set(part) == {_STAR}:
            yield None
            if token == _ESCAPED_SLASH:
                yield _ANY  # wildmatch.c lets `**` stand for no part only before a plain slash
        else:
            yield _compile_part(part)
        part = []


def _tokens(pattern: bytes) -> Iterator[bytes]:
    """``*``, ``/``, ``\\/``, and expressions that match exactly one byte."""
    offset = 0
    while offset < len(pattern):
        byte = pattern[offset : offset + 1]
        offset += 1
        if byte == b"?":
            yield b"[^/]"
        elif byte == b"[":
            expression, offset = _parse_bracket(pattern, offset)
            yield expression
        elif byte in (_STAR, _SLASH):
            yield byte
        else:
            if byte == b"\\":
                byte = pattern[offset : offset + 1]
                offset += 1
                if not byte:
                    raise _MalformedError
                if byte == _SLASH:
                    yield _ESCAPED_SLASH
                    continue
            yield re.escape(byte)


def _parse_bracket(pattern: bytes, offset: int) -> tuple[bytes, int]:
    """A bracket expression whose first byte within is at ``offset``, and where it ends; as wildmatch.c reads it."""
    negated = pattern[offset : offset + 1] in (b"!", b"^")
    offset += negated
    members: set[int] = set()
    before: int | None = None  # the byte that may begin a range
    first = True

    while first or pattern[offset : offset + 1] != b"]":
        first = False
        byte = _byte(pattern, offset)
        if byte == 0x5C:
            offset += 1
            byte = _byte(pattern, offset)
            members.add(byte)
            before = byte
        elif byte == 0x2D and before is not None and pattern[offset + 1 : offset + 2] not in (b"", b"]"):
            offset += 1
            if pattern[offset] == 0x5C:
                offset += 1
            members.update(range(before, _byte(pattern, offset) + 1))
            before = None
        elif pattern.startswith(b"[:", offset) and pattern.find(b"]", offset + 2) >= 0:
            end = pattern.find(b"]", offset + 2)
            if end > offset + 2 and pattern[end - 1] == 0x3A:
                name = pattern[offset + 2 : end - 1].decode("latin-1")
                if name not in _CLASSES:
                    raise _MalformedError
                members.update(_CLASSES[name].encode())
                before = None
                offset = end
            else:
                members.add(byte)
                before = byte
        elif pattern.startswith(b"[:", offset):
            raise _MalformedError
        else:
            members.add(byte)
            before = byte
        offset += 1

    chosen = (set(range(256)) - members if negated else members) - {0x2F}
    listed = b"".join(b"\\x%02x" % byte for byte in sorted(chosen))
    return (b"[" + listed + b"]" if listed else _NEVER), offset + 1


def _byte(pattern: bytes, offset: int) -> int:
    if offset >= len(pattern):
        raise _MalformedError
    return pattern[offset]


def _compile_part(part: list[bytes]) -> re.Pattern[bytes]:
    """Compile one path segment with atomic groups, so that stars never backtrack."""
    pieces = [b""]
    for token in part:
        if token == _STAR:
            pieces.append(b"")
        else:
            pieces[-1] += token
    if len(pieces) == 1:
        return re.compile(pieces[0], re.DOTALL)
    first, *between, last = pieces
    stars = b"".join(b"(?>.*?" + piece + b")" for piece in between if piece)
    return re.compile(b"(?:" + first + stars + b".*" + last + b")", re.DOTALL)


def _matches(wanted: tuple[re.Pattern[bytes] | None, ...], parts: list[bytes]) -> bool:
    """Match greedily, backtracking only to the last ``**``, as in shell wildcard matching."""
    pattern_index = part_index = 0
    star = resume = -1

    while part_index < len(parts):
        if pattern_index < len(wanted):
            expression = wanted[pattern_index]
            if expression is None:
                if pattern_index == len(wanted) - 1:
                    return True  # it stands for all that is left, which is at least one part
                star, resume = pattern_index, part_index
                pattern_index += 1
                continue
            if expression.fullmatch(parts[part_index]) is not None:
                pattern_index += 1
                part_index += 1
                continue

        if star < 0:
            return False
        resume += 1
        pattern_index, part_index = star + 1, resume
    return pattern_index == len(wanted)
