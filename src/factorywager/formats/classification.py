"""Classify a file's values as likely secrets or as configuration. The user makes the final decision.

The evidence, most reliable first: what the file format specifies, a known token format (`detection.tokens`), an
embedded password, a secret-like name, and a random appearance.
"""

import re
import string
from collections.abc import Iterator
from itertools import islice
from typing import TYPE_CHECKING, Final

from factorywager.detection.indirect_values import describe_indirect_value, mask_substitutions
from factorywager.detection.lazy_pattern import LazyPattern
from factorywager.detection.names import (
    classify_name,
    is_ordinary_value,
    is_short_number_or_path,
    name_implies_random_value,
)
from factorywager.detection.placeholders import is_placeholder
from factorywager.detection.tokens import TokenKind, identify_token
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.reference import is_reference
lazy from factorywager.detection.heuristics import UUID, Appearance, classify_value, entropy
lazy from factorywager.detection.known_positions import COMMAND_POSITIONS
lazy from factorywager.detection.position import find_mark_ends

lazy from .structured.json_fields import list_fields

if TYPE_CHECKING:
    from .found import FoundValue

# Variables that a bundler copies into web pages, so that they are public whatever their names are.
_PUBLIC_PREFIX: Final = LazyPattern(
    r"(?:NEXT_PUBLIC|NUXT_PUBLIC|EXPO_PUBLIC|REACT_APP|REACT_NATIVE|VITE|VUE_APP|GATSBY|PUBLIC|NG_APP|STORYBOOK|PARCEL"
    r"|SNOWPACK_PUBLIC|RSBUILD_PUBLIC|FARM|POI_APP|PREACT_APP)_[A-Za-z0-9_]+",
    ("PUBLIC_", "_APP_", "REACT_NATIVE_", "VITE_", "GATSBY_", "STORYBOOK_", "PARCEL_", "FARM_"),
)
_PUBLIC_SHAPES: Final = frozenset({"Google API key", "JSON Web Token"})  # that their issuers mean to be published
_PUBLIC_VALUE: Final = LazyPattern(
    r"(?s)-----BEGIN (?:[A-Z0-9]{2,10} ){0,2}(?:PUBLIC KEY(?: BLOCK)?|CERTIFICATE(?: REQUEST)?|X509 CRL)-----.*"
    r"|(?:ssh-(?:rsa|dss|ed25519)|ecdsa-sha2-[a-z0-9-]+|sk-[a-z0-9-]+@openssh\.com) AAAA[A-Za-z0-9+/=]+.*"
    r"|pk[._](?:live|test)?[._]?[A-Za-z0-9_.-]{10,}|age1[a-z0-9]{58}",
    ("-----BEGIN ", " AAAA", "pk", "age1"),
)

_PASSWORD_IN_URL: Final = LazyPattern(r"[A-Za-z][A-Za-z0-9+.-]{0,20}://[^\s/?#:@]{0,256}:([^\s/@]{0,256})@", "://", "@")
_URL_PASSWORD_TEMPLATE: Final = LazyPattern(
    r"[A-Za-z][A-Za-z0-9+.-]{1,20}://[^\s/?#:@]{0,256}:(\$\{?[A-Z_]|<|\*\*)", (":$", ":<", ":**")
)

# Passwords within a value: a connection string, a query, a header, an option of a command, JSON.
_EMBEDDED_NAMES: Final = (
    r"(?:[a-z0-9_-]{1,40})?(?:password|passwd|pwd|passphrase|secret|token|requirepass|accountkey|sharedaccesskey|sharedsecretkey"
    r"|sharedaccesssignature|access[-_]?key|secret[-_]?key|api[-_]?key|private[-_]?key|client[-_]?secret)"
)
_EMBEDDED_MARKS: Final = ("pass", "pwd", "secret", "token", "key", "signature")
_EMBEDDED_PATTERNS: Final = (
    (
        "connection string",
        LazyPattern(
            rf"(?i)(?:^|[;,\s?&]){_EMBEDDED_NAMES}\s{{0,3}}=\s{{0,3}}(?:'([^']+)'|\"([^\"]+)\"|([^\s;,&'\"]+))",
            "=",
            _EMBEDDED_MARKS,
        ),
    ),
    (  # without a scheme: Go's drivers for MySQL and Snowflake, and Oracle's clients
        "connection string",
        LazyPattern(
            r"\A(?:[\w.-]{1,64}:(?!//)(\S{1,256})@(?!v?[0-9]+(?:\.[0-9]+){0,2}/)"  # not a package's version
            r"(?:[a-z][\w-]{1,30}\([^\s()]{0,300}\)|[\w.-]{0,253}(?::[0-9]{1,5})?)/"
            r"|(?:jdbc:oracle:[a-z]{3,4}:)?\w{1,64}/([^\s/@]{1,256})@(?://)?[\w.-]{1,253}:[0-9]{2,5}[:/])",
            "@",
        ),
    ),
    (  # IFTTT; the word says what follows, so the key need not look random
        "URL with a key",
        LazyPattern(r"\Ahttps?://[^\s?#]{1,300}/(?:api[_-]?)?key/([A-Za-z0-9]{16,200})(?![^/?#])", "://", "key/"),
    ),
    (
        "signed URL",
        LazyPattern(
            r"(?i)://\S{1,1000}[?&](?:sig|signature|x-amz-signature|key)=([A-Za-z0-9%+/=_-]{16,})",
            "://",
            ("sig=", "signature=", "key="),
        ),
    ),
    (
        "header",
        LazyPattern(
            r"(?i)(?:[a-z-]{1,40}: {0,3})?(?:bearer|basic|token|apikey) {1,3}(?=\S*[0-9=])([A-Za-z0-9+/=_.~-]{8,})"
            r"['\"]?\Z",
            ("bearer ", "basic ", "token ", "apikey "),
        ),
    ),
    (
        "option of a command",
        LazyPattern(rf"(?i)(?:^|\s)--?{_EMBEDDED_NAMES}[=\s]([^\s-]\S*)", "-", _EMBEDDED_MARKS),
    ),
    (
        "header",
        LazyPattern(
            r"(?i)['\"\s](?:[a-z]{1,20}-){0,3}(?:authorization|key|token|secret|password): {0,3}(?:[a-z]{1,12} )?"
            r"(?=\S*[0-9=])([A-Za-z0-9+/=_.~-]{8,})['\"]",
            ("authorization:", "key:", "token:", "secret:", "password:"),
        ),
    ),
    (  # docker's file
        "JSON with a login",
        LazyPattern(r"\"auth\"\s{0,3}:\s{0,3}\"([A-Za-z0-9+/]{6,}={0,2})\"", '"auth"'),
    ),
    (  # Microsoft Teams
        "webhook",
        LazyPattern(r"https://\S{0,200}webhook\S{0,300}/([0-9a-f]{32})(?:/|\Z)", "webhook"),
    ),
    (
        "JSON with a secret",
        LazyPattern(
            rf"(?i)[\"']{_EMBEDDED_NAMES}[\"']\s{{0,3}}:\s{{0,3}}[\"']([^\"']+)[\"']",
            ":",
            ("'", '"'),
            _EMBEDDED_MARKS,
        ),
    ),
)
# The URL of a Unix socket has no host.
_URL_PASSWORD: Final = LazyPattern(
    r"[A-Za-z][A-Za-z0-9+.-]{0,20}://[^\s/:@]{0,256}:(?![0-9]{1,5}(?:[/?#]|\Z))[^\s@]{1,512}@",
    "://",
    "@",
)
_URL_USER: Final = LazyPattern(r"https?://([A-Za-z0-9_.~%-]{16,256}):?@[^\s/@]{1,253}", "://", "@")
# A key as the last part of a path, on a foreign host: the URL alone gives access to the account.
_EXTERNAL_HOST: Final = (
    r"(?i)(?:https?|wss?)://(?![^/]*(?:localhost|\.(?:local|internal|lan|test)|example\.(?:com|org|net)|[0-9.]+)(?::[0-9]+)?/)"
    r"[^\s/?#@]{3,253}"
)
_URL_PATH: Final = LazyPattern(
    rf"{_EXTERNAL_HOST}(?P<before>(?:/[^\s/?#]{{1,200}}){{0,8}})/(?<!/d/)(?<!/commit/)(?<!/tree/)(?<!/blob/)(?<!/raw/)(?P<key>[A-Za-z0-9_-]{{16,200}})/?",
    "://",
)
# Or at its beginning, or after a telling word: conda's channels, PagerDuty's hooks, Google's calendars.
_KEY_IN_PATH: Final = LazyPattern(
    rf"{_EXTERNAL_HOST}/(?:"
    r"(?:(?:v[0-9]/)?|(?:[^\s?#]{0,300}/)?(?:t|key|token|integrations?|hooks?)/)(?P<key>[A-Za-z0-9_-]{16,200})(?:/[^\s/?#.]{1,60}){1,4}/?"
    r"|[^\s?#]{0,300}/private-(?P<calendar>[0-9a-f]{32})/[a-z]+\.ics)",
    "://",
)
# On any host, also one's own: the path after a word that marks a webhook or a heartbeat, or the part after "key".
_HOOK_WORDS: Final = r"(?:[a-z]{1,12}[_-]?)?hooks?(?:-test)?|triggers?|(?:hc-)?ping|push|heartbeat"
_HOOK_URL: Final = LazyPattern(
    rf"(?i)https?://(?:(?:{_HOOK_WORDS})\.[^\s/?#]{{1,253}}|[^\s?#]{{1,300}}?/(?:{_HOOK_WORDS}))/([^\s?#]{{16,600}})"
    r"|https?://[^\s?#]{1,300}/(?:key|token)/([^\s/?#]{16,200})",
    "://",
    ("hook", "trigger", "ping", "push", "heartbeat", "/key/", "/token/"),
)
_PATH_KEY: Final = LazyPattern(r"[A-Za-z0-9_=-]{16,200}")
_ONE_PIECE: Final = LazyPattern(r"[A-Za-z0-9+/=_-]{20,4096}")
_UNBROKEN: Final = LazyPattern(r"(?=[A-Za-z]{0,19}[0-9])(?=[0-9]{0,19}[A-Za-z])[A-Za-z0-9]{20}")
_HOST: Final = r"(?<=://)(?:([^\s/]*)@)?[^\s/?#]*|[A-Za-z0-9.-]{1,200}\.(?:com|org|net|io|co|dev|app|cloud)\b"
_COMMIT: Final = LazyPattern(r"[0-9a-f]{40}")
_OPAQUE: Final = LazyPattern(r"[A-Za-z0-9+/=_.~!@#$%^&*-]{16,4096}")

# Identifiers of AWS and Stripe; names of models, branches and options: words, numbers, and marks between them.
_IDENTIFIER: Final = LazyPattern(
    r"[a-z]{1,9}-(?:[0-9a-f]{8}|[0-9a-f]{17})|(?:acct|cus|plan|pm|price|prod|sub)_[A-Za-z0-9]{8,64}"
    r"|(?:[^A-Za-z0-9]{0,2}(?:[A-Za-z]{1,14}[0-9]{0,4}|[0-9]{1,8}[A-Za-z]{0,3})(?![A-Za-z0-9])){2,64}"
)

# Bits per character: 32 random hexadecimal digits have 3.4 to 3.9, 24 random base64 characters 3.9 to 4.6, and English
# words in one case joined by dashes at most 3.9.
_HEX_BITS: Final = 3.0
_MIXED_BITS: Final = 3.5

# Members that hold secrets under the names of services: `api_keys.openai`, composer's `bearer."example.org"`.
_CONTAINER: Final = LazyPattern(
    r"(?i)(.{0,500}(?:[a-z][_-]?keys|bearer|tokens?|passwords?|secrets?))(?:\.\"[^\"]+\"|\.[^.\"]+)\Z", "."
)

_MAX_FIELDS: Final = 2000  # that are judged in one JSON value
_SPACE: Final = string.whitespace  # ASCII's, as in the patterns of `detection.tokens`
_SWITCHES: Final = ("true", "false", "yes", "no", "on", "off")
PLACEHOLDER: Final = "a placeholder"  # `Judgement.exclusion_reason` of one
CONFIGURATION: Final = "configuration"  # and of a setting
PUBLIC: Final = "public"
PUBLIC_ON_WEB: Final = "public: it becomes part of web pages"
_EMPTY: Final = "empty"


class Suspicion(NamedTuple):
    """The reason why a value is probably a secret.

    Attributes:
        reason: a word or two, for a table: ``GitHub OAuth token``, ``name``, ``random``.
        token: the kind of credential, if its shape is known.
    """

    reason: str
    token: TokenKind | None = None


class Judgement(NamedTuple):
    """Whether a value is probably a secret, and why or why not.

    Attributes:
        suspicion: why it is probably a secret; ``None`` if it is not.
        exclusion_reason: a few words for what it is instead: ``configuration``, ``a placeholder``,
            ``a reference of …``; empty for what is probably a secret.
        must_stay: whether it must stay in its place, because a program that reads it replaces it by something else.
    """

    suspicion: Suspicion | None
    exclusion_reason: str = ""
    must_stay: bool = False


def judge_found_value(found_value: FoundValue, *, example: bool = False, may_be_call: bool = True) -> Judgement:
    """Judge a value of a file.

    Args:
        example, may_be_call: see `judge_value`.
    """
    if found_value.is_exported and not example and (text := found_value.value.strip(_SPACE)):
        token = identify_token(text)
        suspicion = Suspicion("the file's format") if token is None else Suspicion(token.name, token)
        if found_value.origin is None:
            return Judgement(suspicion)
        return Judgement(suspicion, found_value.origin.description, must_stay=True)

    judgement = judge_value(
        found_value.label or found_value.key,
        found_value.value,
        secret=found_value.secret,
        example=example,
        may_be_call=may_be_call,
    )
    if found_value.origin is None:
        return judgement
    return Judgement(
        None if found_value.origin.is_external else judgement.suspicion, found_value.origin.description, must_stay=True
    )


def find_suspicion(key: str, value: str) -> Suspicion | None:
    """The reason why the value is probably a secret; ``None`` for configuration and for placeholders.

    Args:
        key: its name in the file (`formats.found.FoundValue.key`).
    """
    text = value.strip(_SPACE)
    if not text or describe_indirect_value(text) is not None:
        return None
    token = identify_token(text)
    suspicion = _find_suspicion(key, text, token)
    # last, because the expression for placeholders is the largest
    return None if suspicion is None or _is_reference_or_placeholder(text, token) else suspicion


def judge_value(
    key: str, value: str, *, secret: bool | None = None, example: bool = False, may_be_call: bool = True
) -> Judgement:
    """Judge a value by its name and its text.

    Args:
        key: its name in the file, or the name that stands beside it.
        secret: whether the file's format knows it to be a secret, or to be none; ``None`` if it knows neither.
        example: whether the file is an example (``.env.example``), in which ``password`` is not a password.
        may_be_call: see `describe_indirect_value`.
    """
    text = value.strip(_SPACE)
    if not text:
        return Judgement(None, _EMPTY)
    what = describe_indirect_value(text, may_be_call=may_be_call)
    if what is not None:
        return Judgement(None, what, must_stay=True)
    # dotenvx finds its private key by this line.
    if key.startswith("DOTENV_PUBLIC_KEY"):
        return Judgement(None, PUBLIC, must_stay=True)

    token = identify_token(text)
    if secret is not None and not example:
        # A known token is a secret even in a field that the format calls harmless, such as a netrc file's login.
        if token is not None:
            return Judgement(Suspicion(token.name, token))
        # In a real file, a password field holds a password, even if that looks like a placeholder.
        if secret:
            return Judgement(Suspicion("the file's format"))

    if _is_reference_or_placeholder(text, token, example=example):
        # A word such as `false` is a setting, unless its name is that of a secret.
        is_switch = text.lower() in _SWITCHES and not classify_name(key, text)
        return Judgement(None, CONFIGURATION if is_switch else PLACEHOLDER)

    if secret is None:
        return _judge_by_content(key, text, token)
    return Judgement(Suspicion("the file's format")) if secret else Judgement(None, CONFIGURATION)


def is_literal_value(key: str, value: str) -> bool:
    """Whether this is a value, and nothing that stands for one: a reference, an instruction or a placeholder."""
    judgement = judge_value(key, value)
    return not judgement.must_stay and judgement.exclusion_reason not in (_EMPTY, PLACEHOLDER)


def rate_randomness(value: str) -> Appearance:
    """Classify a value's most random part, ignoring its name. A long unbroken part counts as random.

    A host does not count, because cloud providers generate those.
    """
    text = re.sub(_HOST, lambda host: f" {host[1] or ''} ", value[:20_000])
    parts = [part for part in re.split(r"[\s,;:'\"]+|[/?&=]" if "://" in value else r"[\s,;:'\"]+", text) if part]
    return max(
        (Appearance.RANDOM if _UNBROKEN.search(part) else classify_value(part) for part in parts),
        default=Appearance.NOT_SECRET,
    )


def _judge_by_content(key: str, text: str, token: TokenKind | None) -> Judgement:
    suspicion = _find_suspicion(key, text, token)
    if suspicion is not None:
        return Judgement(suspicion)
    if is_public_name(key):
        return Judgement(None, PUBLIC_ON_WEB)
    if _PUBLIC_VALUE.fullmatch(text):
        return Judgement(None, PUBLIC)
    return (
        Judgement(None, "made of a variable", must_stay=True)
        if _substitutes_secret(text)
        else Judgement(None, CONFIGURATION)
    )


def _find_suspicion(key: str, text: str, token: TokenKind | None) -> Suspicion | None:
    """Return why a text is probably a secret. The caller rules out references and placeholders."""
    public = is_public_name(key)
    if token is not None and not (public and token.name in _PUBLIC_SHAPES):
        return Suspicion(token.name, token)
    if _PUBLIC_VALUE.fullmatch(text):
        return None
    if public and text.startswith(("http://", "https://", "ws://", "wss://")) and not _URL_PASSWORD.match(text):
        return None  # a browser requests it, as it does a Sentry DSN
    reason = _find_embedded_secret(text)
    if reason is None and not public:
        reason = _check_name_and_randomness(key, text) or _find_in_json(key, text)
    return None if reason is None else Suspicion(reason)


def _check_name_and_randomness(key: str, text: str) -> str | None:
    has_secret_name = classify_name(key, text)  # `None` if the name is inconclusive
    # In `api_keys.openai` and `bearer."example.org"`, the last part names a service, so the part before it decides.
    if (has_secret_name is None or key.endswith('"')) and (container := _CONTAINER.match(key)) is not None:
        has_secret_name = classify_name(container[1], text)

    if has_secret_name:
        return None if is_short_number_or_path(text) else "name"
    if has_secret_name is None:
        return "random" if _is_random(text) else None
    return "random" if _is_too_random_for_setting(key, text) else None


def _is_too_random_for_setting(key: str, text: str) -> bool:
    """Whether a value contradicts its harmless name: ``PRIMARY_KEY`` may name a column, but not a long random one."""
    if not _ONE_PIECE.fullmatch(text) or name_implies_random_value(key):
        return False
    return _is_random(text) or (text.isalnum() and classify_value(text) is Appearance.RANDOM)


def _find_in_json(key: str, text: str) -> str | None:
    if not text.startswith(("[", "{")):
        return None
    for name, value in islice(list_fields(key, text), _MAX_FIELDS):
        suspicion = find_suspicion(name, value)
        # Names such as "auth" and "cookie" also hold settings: `{"auth": "none"}`.
        is_word = len(value) < 12 or " " in value or is_ordinary_value(value) or not any(map(str.isdigit, value))
        has_secret_name = any(mark in name.lower() for mark in ("pass", "secret", "token"))
        if suspicion is not None and (suspicion.reason != "name" or has_secret_name or not is_word):
            return "JSON with a secret"
    return None


def find_command_passwords(text: str) -> Iterator[tuple[int, int]]:
    """The spans of passwords in options of commands whose names do not show them: ``curl -u bob:…``."""
    for offset, value in _values_in_commands(mask_substitutions(text)):
        if not is_placeholder(value, example=True) and describe_indirect_value(value) is None:
            yield offset, offset + len(value)


def _values_in_commands(text: str) -> Iterator[tuple[int, str]]:
    """Each text in the place of a password among the options of known commands, and its position."""
    if not any(character.isspace() for character in text):
        return
    data = text.encode("latin-1", "replace")
    for command in COMMAND_POSITIONS:
        for end in find_mark_ends(command.marks, data):
            for offset, value in command.iter_candidates(data, end):
                yield offset, value.decode("latin-1")


def is_public_name(key: str) -> bool:
    """Whether a bundler copies the variable of this name into web pages."""
    return _PUBLIC_PREFIX.fullmatch(key.rpartition(".")[2]) is not None


def _is_reference_or_placeholder(text: str, token: TokenKind | None, *, example: bool = False) -> bool:
    """Whether this is a reference to an entry, or a placeholder."""
    if is_reference(text) or is_placeholder(text, example=example) or _URL_PASSWORD_TEMPLATE.match(text):
        return True
    if token is not None and set(text[-16:]) <= set("xX*."):
        return True  # ghp_xxxxxxxx
    inside = _PASSWORD_IN_URL.match(text)
    if inside is not None and len(inside[1]) > 2:
        return is_placeholder(inside[1], example=example)
    return False


def _find_embedded_secret(text: str) -> str | None:
    """The kind of text that has a password within the value; ``None`` if there is none."""
    if len(text) > 20_000:
        return None
    for what, value in _iter_embedded_values(mask_substitutions(text)):
        if not is_placeholder(value) and describe_indirect_value(value) is None:
            return what
    if next(find_command_passwords(text), None) is not None:
        return "option of a command"
    if _URL_PASSWORD.match(text):
        return "URL with a password"
    user = _URL_USER.match(text)
    if user is not None and _is_random(user[1]):
        return "URL with a token"
    return "URL with a key" if _has_key_in_path(text) or _is_webhook(text) else None


def _is_webhook(text: str) -> bool:
    """Whether this is the URL of a webhook, with its key in the path."""
    url = _HOOK_URL.match(text)
    if url is None:
        return False
    parts = (part for part in (url[1] or url[2]).split("/") if _PATH_KEY.fullmatch(part))
    return any(
        (classify_value(part) is Appearance.RANDOM or _is_random(part)) and not _COMMIT.fullmatch(part)
        for part in parts
    )


def _has_key_in_path(text: str) -> bool:
    path = _URL_PATH.fullmatch(text)
    if path is not None and _is_random(path["key"]):
        return not (path["before"] and _COMMIT.fullmatch(path["key"]))
    path = _KEY_IN_PATH.fullmatch(text)
    return path is not None and _is_random(path["key"] or path["calendar"])


def _iter_embedded_values(text: str) -> Iterator[tuple[str, str]]:
    """Yield each possible password embedded in a value, with the kind of text that surrounds it."""
    for what, pattern in _EMBEDDED_PATTERNS:
        for match in pattern.finditer(text):
            value = next((group for group in match.groups() if group), "")
            if value:
                yield what, value


def _substitutes_secret(text: str) -> bool:
    """Whether a shell puts a secret into this command: ``mysql --password="$(cat FILE)"``."""
    if len(text) > 20_000 or (command := mask_substitutions(text)) == text:
        return False
    places = (*_iter_embedded_values(command), *_values_in_commands(command))
    return any(describe_indirect_value(value.strip("'\"")) is not None for _, value in places)


def _is_random(text: str) -> bool:
    if not _OPAQUE.fullmatch(text) or is_ordinary_value(text):
        return False
    digits = sum(character.isdigit() for character in text)
    if digits < 2:
        return False
    if UUID.fullmatch(text) or _IDENTIFIER.fullmatch(text):
        return False
    bits = entropy(text)
    if all(character in "0123456789abcdefABCDEF" for character in text):
        return bits > _HEX_BITS and digits < len(text)
    return bits > _MIXED_BITS
