"""Find the secrets inside a value: document members, the password in a URL or connection string, the body of a key.

Database credentials are often stored as one document, while copies elsewhere contain only the password. So scanning,
masking and rotation also use the parts of a value. Nested parts are found too, such as a URL in JSON or a base64 key in
YAML.
"""

import re
from collections.abc import Callable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.detection.names import classify_name, is_short_number_or_path
lazy from factorywager.detection.heuristics import Appearance, classify_value
lazy from factorywager.detection.indirect_values import describe_indirect_value
lazy from factorywager.detection.tokens import identify_token
lazy from factorywager.formats.names import make_display_key

from .tls_names import is_tls_option
lazy from .connections import looks_like_key
lazy from .members import parse_members

if TYPE_CHECKING:
    from factorywager.formats.found import FoundValue

# A larger text is not read.  AWS keeps at most 65,536 bytes as one secret, Kubernetes a megabyte.
MAX_TEXT_LENGTH: Final = 1 << 18  # characters
MAX_SEPARATORS: Final = 5_000  # line ends, commas and equals signs, each of which may begin another value
_MAX_DEPTH: Final = 4  # texts within texts

# Every text with parts has white space, or a mark with text after it; or it is base64.  Few secrets are like that.
_MAY_HAVE_PARTS: Final = re.compile(r"[\s:{\[<]|=[^=]|\A\"|\A[A-Za-z0-9+/]{16,}={0,2}\Z")
_KEYWORD_VALUES: Final = frozenset({"", "true", "false", "yes", "no", "on", "off", "null", "none"})
_IN_KUBERNETES: Final = re.compile(r"(?:.*\.)?(?:data|stringData)\.[^.]+")
# `localhost:5432` looks like an assignment, and `one:5432,two:5432` like a login.
_HOST_NAME: Final = re.compile(r"(?i)(?:host|hostname|server|servername|source|addr|address|endpoint)s?\"?\Z")
_HOST: Final = r"(?:[\w.-]++|\[[\w:.%]++\])(?::[0-9]{1,5})?"
_HOSTS: Final = re.compile(rf"{_HOST}(?:,{_HOST})*+")
_MIN_UNNAMED_LENGTH: Final = 8  # characters of a secret that only its look shows


class SecretPart(NamedTuple):
    """A secret within a text.

    Attributes:
        name: as the text names it: ``password``, ``users[0].user.token``.
        text: the secret itself, without quotes and escapes.
        begin, end: its span in the UTF-8 text; for a nested part, the span of the enclosing member.
        replace: returns the whole text with a new secret here, written as this place requires.  Every other byte stays
            as it is, and the result is read again.  Raises an `ArgumentValueError` if the place cannot hold it.
        is_secret: false only for values that `find_secret_parts` returns because of ``public``.
        is_certain: whether the text around it almost certainly has parts.
    """

    name: str
    text: str
    begin: int
    end: int
    replace: Callable[[str], str]
    is_secret: bool = True
    is_certain: bool = True

    def __repr__(self) -> str:
        return f"SecretPart({self.name!r})"


class SecretParts(list[SecretPart]):
    """The secrets within a text, in its order.

    Attributes:
        is_complete: whether the text was read; one that exceeds `MAX_TEXT_LENGTH` or `MAX_SEPARATORS` is not.
        is_certain: whether the parse is unambiguous; ``a:b`` could be a login or just a password.
    """

    is_complete: bool = True
    is_certain: bool = False


def find_secret_parts(text: str, *, include_public: bool = False) -> SecretParts:
    """The secrets within a text; none if it is one secret itself, or no secret.

    A field that is named as a password always counts, however weak its value. Searches filter out ordinary words
    themselves (`detection.common_words`).

    Args:
        include_public: whether to return every other value, too, for a value that the user names.
    """
    secret_parts = SecretParts()
    if may_have_parts(text):
        secret_parts.is_complete = is_within_size_limits(text)
        parts, certain = _find_nested(text, _MAX_DEPTH, include_public)
        secret_parts += parts
        secret_parts.is_certain = certain
    return secret_parts


def may_have_parts(text: str) -> bool:
    """Whether a text may have parts: a cheap check that rules out most plain secrets."""
    return _MAY_HAVE_PARTS.search(text) is not None


def is_within_size_limits(text: str) -> bool:
    """Whether a text is small enough to be parsed; see `SecretParts.is_complete`."""
    return len(text) <= MAX_TEXT_LENGTH and sum(map(text.count, "\n,=")) <= MAX_SEPARATORS


def _find_nested(text: str, depth: int, public: bool) -> tuple[list[SecretPart], bool]:
    """The secrets within a text, and whether it almost certainly has parts."""
    members = parse_members(text) if is_within_size_limits(text) else None
    if members is None:
        return [], False
    # within a password that has a colon there is no other one
    depth = depth - 1 if members.is_certain or not members.values[0].key else 0
    parts = [
        part
        for member in members.values
        for part in _find_in_member(member, partial(members.replace, member), depth, public)
    ]
    if not members.is_certain:
        parts = [part._replace(is_certain=False) for part in parts]
    return parts, members.is_certain


def _find_in_member(
    member: FoundValue, replace: Callable[[str], str], depth: int, public: bool
) -> Iterator[SecretPart]:
    """The secrets within one value of a text, or that value itself."""
    if not member.slots or (member.origin is not None and member.origin.is_external):
        return
    begin, end, _ = member.slots[0]
    is_secret = _is_secret(member)
    is_nested = depth and may_have_parts(member.value) and not _is_address(member)
    inner, is_certain = _find_nested(member.value, depth, public) if is_nested else ([], False)
    is_fully_parsed = bool(inner) and is_certain
    if not (is_secret or is_fully_parsed or public):
        return
    name = make_display_key(member.key)
    for part in inner:
        full_name = ".".join(filter(None, (name, part.name)))
        is_part_secret = part.is_secret and (is_secret or is_fully_parsed)
        yield SecretPart(
            name=full_name,
            text=part.text,
            begin=begin,
            end=end,
            replace=partial(_replace_within, replace, part),
            is_secret=is_part_secret,
            is_certain=part.is_certain,
        )
    if not is_fully_parsed:
        yield SecretPart(name=name, text=member.value, begin=begin, end=end, replace=replace, is_secret=is_secret)
    elif public and is_tls_option(member.key.rpartition(".")[2]):  # needed whole: `C:\ca.pem` looks like an assignment
        yield SecretPart(name=name, text=member.value, begin=begin, end=end, replace=replace, is_secret=False)


def _is_address(member: FoundValue) -> bool:
    return _HOST_NAME.search(member.key) is not None and _HOSTS.fullmatch(member.value) is not None


def _replace_within(replace: Callable[[str], str], part: SecretPart, new: str) -> str:
    return replace(part.replace(new))


def _is_secret(member: FoundValue) -> bool:
    text = member.value.strip()
    if text.lower() in _KEYWORD_VALUES:
        return False

    name_verdict = classify_name(member.label or member.key, text)
    if member.secret is not None:
        # A Kubernetes Secret marks all of its data as secret, so there a harmless name still counts.
        is_overruled = member.secret and name_verdict is False and _IN_KUBERNETES.fullmatch(member.key)
        if not is_overruled:
            return member.secret
    if name_verdict:
        return not is_short_number_or_path(text) and describe_indirect_value(text) is None

    if len(text) < _MIN_UNNAMED_LENGTH:
        return False
    # A known kind of token is a secret under any name.
    if identify_token(text) is not None:
        return True
    if name_verdict is False:
        return False
    return looks_like_key(text) or classify_value(text) >= Appearance.PASSWORD
