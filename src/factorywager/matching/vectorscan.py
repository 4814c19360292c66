"""Compile patterns with Vectorscan, and self-test the engine before trusting it.

A broken engine would look like a clean scan: on some processors, hyperscan before 0.9.1 finds nothing when it has
several expressions. So each process tests the engine once against known matches, and each compiled set must match its
own examples. If a test fails, an error is raised and nothing is searched.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

from factorywager.errors import UnavailableError
from factorywager.model.installation import format_extra_hint

# Matches that the engine has to find in `_sample`: (expression, whether it ignores case, match).  They are like those
# of a search: literals of all lengths, hexadecimal digits, classes, and texts with NULs.
_KINDS: Final = (
    (r"\x6d\x61\x64\x65\x2d\x75\x70", False, b"made-up"),
    (r"\x36\x64\x36\x31\x36\x34", True, b"6D6164"),
    (r"\x41\x30\x62\x5a\x31[\x26\x3d\x25]", False, b"A0bZ1="),
    (r"\x77\x00\x69\x00\x64\x00\x65", False, b"w\0i\0d\0e"),
    (r"\x61\x20\x6c\x6f\x6e\x67\x65\x72\x20\x6f\x6e\x65\x20\x30\x31\x32\x33\x34\x35", False, b"a longer one 012345"),
)
# Once in a set: an alternative takes a millisecond to be made ready.
_ALTERNATIVE: Final = (r"\x71\x77(?:\x5c{1,8}n|(?:%(?:25)*0[dD])?%(?:25)*0[aA])\x65\x72", False, b"qw%0D%0Aer")
_SIZES: Final = (1, 2, 7, 40)  # expressions of one set: Vectorscan has other matchers for few and for many
_WIDTH: Final = 61  # bytes of the text for each of them, which is not a multiple of a register's

_EXAMPLES: Final = 8  # of one set that are searched for
_LITERAL: Final = re.compile(r"(?:\\x[0-9a-f]{2})+")

_tested = False  # whether the engine of this process passed


def compile_patterns(
    expressions: Sequence[str],
    ignores_case: Sequence[bool] | None = None,
    examples: Mapping[int, bytes] | None = None,
) -> Any:
    """The engine, ready for these expressions; it reports each by its index.

    Args:
        ignores_case: for each expression, whether it ignores case; without this, none does.
        examples: texts that end with a match, by the index of the expression.  A literal is an example itself.

    Raises:
        UnavailableError: the engine is not installed, cannot compile them, or does not find what it has to find.
    """
    hyperscan = load_engine()
    database = _database(hyperscan, expressions, ignores_case or [False] * len(expressions))
    _check(hyperscan, database, {**_literals(expressions), **(examples or {})})
    return database


def load_engine() -> Any:
    """Import the engine, and test it.

    Raises:
        UnavailableError: it is not installed, or does not work.
    """
    try:
        import hyperscan  # noqa: PLC0415 - the `scan` extra
    except ImportError:
        raise UnavailableError("scanning requires the hyperscan package", hint=format_extra_hint("scan")) from None
    _self_test(hyperscan)
    return hyperscan


def _database(hyperscan: Any, expressions: Sequence[str], ignores_case: Sequence[bool]) -> Any:
    database = hyperscan.Database(mode=hyperscan.HS_MODE_BLOCK)
    flags = [hyperscan.HS_FLAG_CASELESS if is_caseless else 0 for is_caseless in ignores_case]
    try:
        database.compile(expressions=expressions, ids=list(range(len(expressions))), flags=flags)
    except hyperscan.error:  # its Windows build fails now and then with expressions that it usually accepts
        raise UnavailableError(
            "hyperscan could not compile the search patterns",
            hint="try again, and report a bug if it keeps failing",
        ) from None  # its message may quote a piece of a value
    return database


def _self_test(hyperscan: Any) -> None:
    """Compare what the engine reports with known positions, once in a process."""
    global _tested  # noqa: PLW0603 - a fact about this process
    if _tested:
        return
    for size in _SIZES:
        expressions, ignores_case, text, expected = _sample(size)
        database = _database(hyperscan, expressions, ignores_case)
        if _find_matches(database, text) != expected:
            raise _self_test_error(hyperscan)
    _tested = True


def _sample(size: int) -> tuple[list[str], list[bool], bytes, set[tuple[int, int]]]:
    """Different expressions, a text with a match of each, and where each one ends there."""
    expressions, ignores_case, parts, expected = [], [], [], set()
    for number in range(size):
        expression, is_caseless, match = _ALTERNATIVE if number == len(_KINDS) else _KINDS[number % len(_KINDS)]
        mark = b"<%d>" % number  # distinguishes it from the others of its kind
        expressions.append(expression + "".join(f"\\x{byte:02x}" for byte in mark))
        ignores_case.append(is_caseless)
        parts.append((b" " * (number % 7) + match + mark).ljust(_WIDTH, b"."))
        expected.add((number, number * _WIDTH + number % 7 + len(match) + len(mark)))
    return expressions, ignores_case, b"".join(parts), expected


def _literals(expressions: Sequence[str]) -> dict[int, bytes]:
    """Examples of some expressions that are literals."""
    step = max(1, len(expressions) // _EXAMPLES)
    chosen = {*range(0, len(expressions), step), len(expressions) - 1} if expressions else ()
    return {
        number: bytes.fromhex(expressions[number].replace("\\x", ""))
        for number in chosen
        if _LITERAL.fullmatch(expressions[number])
    }


def _check(hyperscan: Any, database: Any, examples: Mapping[int, bytes]) -> None:
    """Make sure that a set of expressions finds examples of itself."""
    text = bytearray()  # it holds pieces of values
    expected = set()
    for number, example in examples.items():
        text += b"\n" + example
        expected.add((number, len(text)))
    try:
        if not expected <= _find_matches(database, text):
            raise _self_test_error(hyperscan)
    finally:
        text[:] = bytes(len(text))


def _find_matches(database: Any, text: bytes | bytearray) -> set[tuple[int, int]]:
    """The matches that the engine reports: the index of each expression, and the end."""
    matches: set[tuple[int, int]] = set()

    def note(number: int, _begin: int, end: int, _flags: int, _context: object) -> None:
        matches.add((number, end))

    database.scan(text, match_event_handler=note)
    return matches


def _self_test_error(hyperscan: Any) -> UnavailableError:
    version = getattr(hyperscan, "__version__", "(unknown version)")
    return UnavailableError(
        f"hyperscan {version} failed its self-test on this machine, so nothing was searched",
        hint=f"versions before 0.9.1 miss matches on some CPUs; {format_extra_hint('scan')}",
    )
