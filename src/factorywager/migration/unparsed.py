"""Find secrets in a file that are not a variable's whole value.

They can be in a comment, a command or a name, or be a variable's default: ``${DB_PASSWORD:-secret}``.
"""

import re
from collections.abc import Container, Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.detection.indirect_values import describe_indirect_value
from factorywager.formats.classification import find_command_passwords
from factorywager.matching.detector import find_possible_secrets
from factorywager.project.dotenv.syntax.header import KNOWN_LINES

if TYPE_CHECKING:
    from factorywager.project.value_files import ValueFile

_MAX_BYTES: Final = 1 << 20  # bytes that are looked through; longer files are tables and exports, without comments
_OPAQUE_FORMATS: Final = ("keepass", "1password", "authenticator")
# The line that `import` leaves for each secret. Judging those would take a tenth of `check` with 200 secrets.
_COMMENTED_REFERENCE: Final = re.compile(rb"(?m)^# (?:export )?\w+=fw://(?:%2F|[a-z0-9._%-])+/[a-z0-9._-]+(?=\r?$)")


class UnparsedSecret(NamedTuple):
    """A line, counted from 1, and the reason why it seems to hold a secret."""

    line: int
    reason: str


def find_unparsed_secrets(source: ValueFile, known_secrets: Container[str] = ()) -> list[UnparsedSecret]:
    """The first such secret of each line.

    Args:
        known_secrets: the variables that the caller treats as secrets, whose values are not searched.
    """
    if source.format is None or source.format.name in _OPAQUE_FORMATS:
        return []
    if len(source.raw) > _MAX_BYTES or source.is_encrypted:
        return []

    known_values: set[str] = set()
    for variable in source.values:
        known_values.add(variable.value)
        known_values.update(variable.overridden_values)

    reason_by_line: dict[int, str] = {}
    for begin, end, reason in _find_hits(_blank_parsed_text(source, known_secrets)):
        if source.raw[begin:end].decode(errors="replace") not in known_values:
            line = source.raw.count(b"\n", 0, begin) + 1
            reason_by_line.setdefault(line, reason)
    return [UnparsedSecret(line, reason) for line, reason in sorted(reason_by_line.items())]


def _blank_parsed_text(source: ValueFile, known_secrets: Container[str]) -> bytes:
    """Return a file with spaces in place of its values and of the lines that `import` wrote. No offset changes."""
    rest = bytearray(_COMMENTED_REFERENCE.sub(lambda line: b" " * len(line[0]), source.raw))

    # The header would make the detector compile most of its patterns.
    for line in map(str.encode, KNOWN_LINES):
        rest = rest.replace(line, b" " * len(line))

    for variable in source.values:
        # A value such as `${DB_PASSWORD:-secret}` is not migrated, so a secret in it must still be found.
        is_indirect = variable.origin is None and describe_indirect_value(variable.value.strip()) is not None
        if is_indirect and variable.key not in known_secrets:
            continue
        for place in variable.slots:
            rest[place.begin : place.end] = b" " * (place.end - place.begin)
    return bytes(rest)


def _find_hits(data: bytes) -> Iterator[tuple[int, int, str]]:
    for hit in find_possible_secrets(data):
        yield hit.begin, hit.end, hit.kind
    for begin, end in find_command_passwords(data.decode("latin-1")):  # so that offsets are those of bytes
        yield begin, end, "option of a command"
