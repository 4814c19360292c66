"""Find possible secrets that are not in the store: credentials of known shapes, and random values that are assigned to
a name such as ``password``.

The engine finds candidates; Python's regular expressions check each one in the few bytes around it.
"""

import re
from functools import cache, lru_cache
from typing import TYPE_CHECKING, Final

from factorywager.detection.assignments import (
    SECRET_NAME_PATTERNS,
    Assignment,
    extract_secret_name,
    find_name_ends,
    find_secret_after,
    get_word_before,
    is_assigned,
    may_precede_secret,
    parse_assignment,
)
from factorywager.detection.heuristics import UUID, Appearance, classify_value, is_sample_token
from factorywager.detection.known_positions import POSITIONS, find_in_positions
from factorywager.detection.names import classify_name
from factorywager.detection.private_keys import is_in_key
from factorywager.detection.tokens import HEADERLESS_KEY_NAME, TOKENS, TokenKind

from .copies import UNKNOWN, Hit
from .vectorscan import compile_patterns

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

ASSIGNMENT_KIND: Final = "assigned to a secret's name"

_LENGTH_MARGIN: Final = 200  # bytes of a credential, beyond the sum of its pattern's limits
_MAX_CREDENTIAL_SIZE: Final = 14_000  # bytes of a credential; a JSON Web Token is the longest

# An example for each of `SECRET_NAME_PATTERNS`, for the test of the engine.
_EXAMPLES: Final = (b"my_Password_2:", b"GITHUB_PAT=")

# URLs in documentation: reserved host names (RFC 2606, section 3), and placeholders for passwords.
_EXAMPLE_URL: Final = re.compile(
    rb"(?i)[^@]*(?:@(?:[a-z0-9-]+\.)*(?:example\.(?:com|net|org)|example|test|invalid)\b"
    rb"|:(?:.{1,4}|p(?:a|%40|@)(?:%..)?s?sw(?:or)?d[0-9]{0,4}|secret|anon[a-z]*)@)"
)
_URL_PASSWORD: Final = re.compile(r"://[^:@]*:([^@]*)@")
_PORT: Final = re.compile(r"[0-9]{1,5}#")  # before a fragment with an @
_NAME_OF_FILE: Final = re.compile(rb"\.(?:png|jpe?g|gif|svg|ico|html?|js|css)\b")
_LIMIT: Final = re.compile(r"(\d+)\}")  # of a repetition
_SPACES: Final = re.compile(r" |(?<!\[\^)\\s|\[\^(?!\\s)")  # in a pattern that can match them
_REST_OF_WORD: Final = re.compile(rb"\S*")
# Before a shape that only looks like one: other data in base64.
_ENCODED: Final = re.compile(rb"[A-Za-z0-9+/\s]{31}[+/]")
# Names that begin like a credential: `md-typeset__scrollwrap--inner`.
_NAME: Final = re.compile(rb"[a-z]{1,20}(?:[-_.]{1,2}[a-z]{1,20})+[0-9]{0,2}[-_]?")
# Text in the place of the rest of a credential, or after the id of a key that signed a request.
_CUT_OFF: Final = re.compile(rb"[-_]?(?:[#*]{3}|\.{3}|\xe2\x80\xa6|[$#]?\{|<(?!/|br))|(?:/|%2F)20[0-9]{6}(?:/|%2F)")
# A salt is stored beside what it salts; those of WordPress and the like are secrets, and no digits.
_SALTS: Final = re.compile(r"(?i)salt\Z")
_SEEDS: Final = re.compile(r"(?i)seed\Z")  # of random numbers, in digits
_LAST_WORD: Final = re.compile(r"[A-Za-z][a-z]{4,}\Z")
_HEX: Final = re.compile(r"[0-9A-Fa-f]+")
# Names of values that a test expects to be rejected: `invalid_token`, `nonMatchingKey`.
_NAMES_OF_FAKES: Final = re.compile(
    r"(?i)(?:\A|[a-z._-])(?:in_?valid|non_?(?:match|exist)|(?:mis|un)_?match|wrong|incorrect|bogus|fake|mock|dummy|malformed"
    r"|truncated|signature|encrypted|hashed|sealed|redacted|masked)"
)
_PASSWORDS: Final = re.compile(r"(?i)pass|pwd|secret|kennwort|senha|contrasena|passwort")
_PEM: Final = re.compile(
    rb"(?:\\{1,4}[rn]|[\s\"'+,|>#*/.-]|[A-Z][A-Za-z-]{2,20}: [^\n]{1,120}){0,40}?[A-Za-z0-9+/=]{16}|[\s\"']*\Z"
)

_REPEATED: Final = re.compile(r"\{(\d+),(\d+)\}")
_ORDER: Final = {
    name: rank
    for rank, name in enumerate(
        [*(token.name for token in TOKENS), *(position.description for position in POSITIONS), ASSIGNMENT_KIND]
    )
}
_MIN_RARE_MARK: Final = 4  # characters of a mark; with 3, 64 MB of source code held 25 times as many
_AMBIGUOUS_MARKS: Final = frozenset(("ion_", "nfo_", "live_", "secret_"))  # marks with which other names end

_MAX_CACHED_NAMES: Final = 1 << 14
_names: dict[bytes, str | None] = {}  # the names of secrets, by the run of characters that they end
_appearances: dict[int, Appearance] = {}  # by the hash of a text, since a text may be a secret
_MAX_CACHED_APPEARANCES: Final = 1 << 15


class SecretDetector:
    """Searches for possible secrets.

    Attributes:
        reach: the number of bytes before and after a candidate that can matter.

    Raises:
        UnavailableError: the engine is not installed, or finds nothing on this processor.
    """

    reach = 2 * _MAX_CREDENTIAL_SIZE

    def __init__(self) -> None:
        examples = {len(TOKENS) + number: text for number, text in enumerate(_EXAMPLES)}
        anchors = ["|".join(map(re.escape, position.marks)) for position in POSITIONS]
        self._database = compile_patterns(
            [*(_to_engine_pattern(token) for token in TOKENS), *SECRET_NAME_PATTERNS, *anchors], examples=examples
        )
        self._token_matches: list[tuple[int, int]] = []  # reported by the engine: the number of each token, and its end
        self._name_ends: list[int] = []  # where names end
        self._position_matches: list[tuple[int, int]] = []  # like `_token_matches`

    def search(self, data: bytearray | bytes | memoryview, after: int, stop: int) -> list[Hit]:
        """Return the confirmed hits that end after ``after`` and no later than ``stop``, in order."""
        self._token_matches, self._name_ends, self._position_matches = [], [], []
        self._database.scan(data, match_event_handler=self._record_match)
        if not self._token_matches and not self._name_ends and not self._position_matches:
            return []
        text = bytes(data)
        hits = set(_find_assigned(text, [end for end in self._name_ends if after <= end < stop]))
        hits.update(_find_by_shape(text, [(number, end) for number, end in self._token_matches if after < end <= stop]))
        hits.update(
            _find_by_position(text, [(number, end) for number, end in self._position_matches if after < end <= stop])
        )
        return sorted(hits, key=lambda hit: (hit.begin, hit.kind == ASSIGNMENT_KIND, -hit.end, _ORDER[hit.kind]))

    def _record_match(self, number: int, _begin: int, end: int, _flags: int, _context: object) -> None:
        if number >= len(TOKENS) + len(SECRET_NAME_PATTERNS):
            self._position_matches.append((number - len(TOKENS) - len(SECRET_NAME_PATTERNS), end))
        elif number >= len(TOKENS):
            self._name_ends.append(end - 1)
        else:
            self._token_matches.append((number, end))


def find_possible_secrets(data: bytes) -> Iterator[Hit]:
    """Find the same as `SecretDetector` without the engine: for data as small as a file of credentials."""
    for token in TOKENS:
        if any(mark.encode() in data for mark in token.marks):
            yield from _find_credentials(data, token, 0, len(data))
    yield from _find_assigned(data, find_name_ends(data))
    yield from _find_by_position(data)


def _find_by_shape(data: bytes, ends: Iterable[tuple[int, int]]) -> Iterator[Hit]:
    """The credentials around the places where the engine found their shapes.  No word is searched twice for a kind."""
    searched: dict[int, int] = {}  # up to where, by number
    for number, end in ends:
        if end > searched.get(number, 0):
            token = TOKENS[number]
            before = data[max(0, end - _max_length(token)) : end].rsplit(None, 1)[-1]
            after = _REST_OF_WORD.match(data, end, end + _max_length(token))
            searched[number] = stop = end if after is None else after.end()
            yield from _find_credentials(data, token, max(0, end - len(before) - 1), stop)


def _find_by_position(data: bytes, ends: Iterable[tuple[int, int]] | None = None) -> Iterator[Hit]:
    """The credentials in positions that hold one; without ``ends``, everything is searched."""
    for what, begin, end in find_in_positions(data, ends):
        yield Hit(UNKNOWN, what, begin, end)


def _find_credentials(data: bytes, token: TokenKind, begin: int, end: int) -> Iterator[Hit]:
    """The credentials of one kind that begin in a part of the data."""
    is_bare = any(mark[0].isalnum() for mark in token.marks)  # so that encoded data may hold it by chance
    for match in _matches(data, token, begin, end):
        if is_bare and _ENCODED.match(data, max(0, match.start() - 32), match.start()):
            continue
        if _is_credential(data, match, token) and not (is_bare and is_in_key(data, match.start())):
            yield Hit(UNKNOWN, token.name, *match.span(), token.revoke_hint)


def _matches(data: bytes, token: TokenKind, begin: int, end: int) -> Iterator[re.Match[bytes]]:
    """The matches that begin in a part of the data."""
    expression, mark = _expression_of(token), token.marks[0].encode()
    if len(token.marks) > 1 or not token.pattern.replace("\\", "").startswith(token.marks[0]):
        is_whole = data[end : end + 1].isspace() and not _SPACES.search(token.pattern)
        stop = end if is_whole else end + _max_length(token)
        yield from (candidate for candidate in expression.finditer(data, begin, stop) if candidate.start() < end)
        return
    while (begin := data.find(mark, begin, end + len(mark) - 1)) >= 0:  # which takes a hundredth of the time
        match = expression.match(data, begin)
        begin += 1
        if match is not None:
            yield match
            begin = match.end()


@cache
def _expression_of(token: TokenKind) -> re.Pattern[bytes]:
    return re.compile(token.expression.encode())


@cache
def _max_length(token: TokenKind) -> int:
    """An upper bound for the length of a credential of this kind, in bytes."""
    return _LENGTH_MARGIN + sum(int(limit[1]) for limit in _LIMIT.finditer(token.pattern))


def _find_assigned(data: bytes, ends: Iterable[int]) -> Iterator[Hit]:
    """The secrets that are assigned to the names that end at these offsets."""
    for end in ends:
        run = get_word_before(data, end)
        if run not in _names:
            # Most names have no value after them, and checking that is faster than classifying the name.
            if not is_assigned(data, end) and not may_precede_secret(data, end):
                continue
            name = extract_secret_name(run)
            if len(_names) >= _MAX_CACHED_NAMES:
                _names.clear()
            _names[run] = name if name is not None and _is_secret_name(name) else None

        secret_name = _names[run]
        if secret_name is None:
            continue

        # `API_TOKEN = "…"` is an assignment. Other notations, such as `env.API_TOKEN || "…"`, are tried after it.
        assignment = parse_assignment(data, secret_name, end)
        if assignment is not None and _is_secret(assignment):
            yield Hit(UNKNOWN, ASSIGNMENT_KIND, assignment.begin, assignment.end)
        elif _ends_in_secret_word(secret_name) and (span := find_secret_after(secret_name, data, end)) is not None:
            yield Hit(UNKNOWN, ASSIGNMENT_KIND, *span)


def _is_credential(data: bytearray | bytes | memoryview, match: re.Match[bytes], token: TokenKind) -> bool:
    """Whether what has a credential's shape is one, and not an example of it."""
    text = bytes(match[0]).decode("ascii", "replace")
    if token.name == "private key":
        return _PEM.match(bytes(data[match.end() : match.end() + 400])) is not None
    if token.name == "URL with a password":
        password = _URL_PASSWORD.search(text)
        if password is None or _PORT.match(password[1]) or _EXAMPLE_URL.match(match[0]):
            return False
        return classify_value(password[1]) > Appearance.NOT_SECRET
    if token.name == HEADERLESS_KEY_NAME and b"-----BEGIN" in data[max(0, match.start() - 200) : match.start()]:
        return False  # its header was found
    after = bytes(data[match.end() : match.end() + 6])
    if _NAME_OF_FILE.match(after) or _CUT_OFF.match(after) or _NAME.fullmatch(match[0]):
        return False
    return token.is_plausible(text) and not is_sample_token(text)


def _classify_cached(text: str) -> Appearance:
    """`classify_value` with a cache, for a text that follows names repeatedly."""
    key = hash(text)  # 64 bits, made with a secret key of this process
    if key not in _appearances:
        if len(_appearances) >= _MAX_CACHED_APPEARANCES:
            _appearances.clear()
        _appearances[key] = classify_value(text)
    return _appearances[key]


def _is_secret(assignment: Assignment) -> bool:
    if not _is_secret_name(assignment.name) or _echoes_name(assignment) or _is_public(assignment):
        return False
    appearance = _classify_cached(assignment.value)
    if not assignment.is_explicit:
        is_other = assignment.value.startswith("-") or UUID.fullmatch(assignment.value) is not None
        return appearance is Appearance.RANDOM and _ends_in_secret_word(assignment.name) and not is_other
    if not _ends_in_secret_word(assignment.name):
        return appearance >= Appearance.SHORT_RANDOM and not _HEX.fullmatch(assignment.value)
    if _PASSWORDS.search(assignment.name) is None:
        return appearance >= Appearance.PASSWORD and len(assignment.value) >= 8
    return appearance > Appearance.NOT_SECRET


def _is_public(assignment: Assignment) -> bool:
    """Whether this is a salt, or a seed that makes random numbers the same again."""
    return bool(_SALTS.search(assignment.name) and _HEX.fullmatch(assignment.value)) or (
        _SEEDS.search(assignment.name) is not None
        and (assignment.value.isdigit() or UUID.fullmatch(assignment.value) is not None)
    )


def _echoes_name(assignment: Assignment) -> bool:
    """Whether the value is a part of the name, a variable or a type: ``private_key: x25519.X25519PrivateKey``."""
    if assignment.value.strip("-_").lower() in assignment.name.lower():
        return True
    if assignment.quoted:
        return False
    name, value = assignment.name.rpartition(".")[2].replace("_", ""), assignment.value.replace("_", "").lower()
    last = _LAST_WORD.search(name)
    return len(name) > 4 and (name.lower() in value or (last is not None and value.endswith(last[0].lower())))


@lru_cache(maxsize=4096)
def _ends_in_secret_word(name: str) -> bool:
    """Whether the name ends with its secret word, unlike `TokenBoundCIDRs` or `secretFieldSelector`."""
    return classify_name(name, "0.0.0") is True


@lru_cache(maxsize=4096)
def _is_secret_name(name: str) -> bool:
    """Whether a name is that of a secret."""
    return classify_name(name, "x") is True and _NAMES_OF_FAKES.search(name) is None


def _to_engine_pattern(token: TokenKind) -> str:
    """Return the engine's expression: the markers, which compile fast, or the whole shape if common."""
    if min(map(len, token.marks)) >= _MIN_RARE_MARK and _AMBIGUOUS_MARKS.isdisjoint(token.marks):
        return "|".join(map(re.escape, token.marks))
    pattern = token.pattern
    for repetition in reversed(list(_REPEATED.finditer(pattern))):
        low, high = int(repetition[1]), int(repetition[2])
        if repetition.end() == len(pattern) and low:
            quantifier = f"{{{low}}}"  # the engine need not see the rest
        elif high >= 64:
            quantifier = f"{{{low},}}"  # upper limits of long repetitions make its tables large
        else:
            continue
        pattern = pattern[: repetition.start()] + quantifier + pattern[repetition.end() :]
    return pattern
