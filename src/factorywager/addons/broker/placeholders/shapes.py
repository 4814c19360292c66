"""Makes placeholders for values that clients parse or validate: URLs, JWTs, UUIDs, hex keys and the like."""

import json
import re
import time
from base64 import b64encode, urlsafe_b64decode, urlsafe_b64encode
from secrets import choice, token_bytes, token_hex
from string import ascii_letters, digits
from typing import Final
from uuid import uuid4

from .parts import PATH, find_parts, is_public_segment

TELEGRAM_TOKEN: Final = re.compile(r"(?P<id>[0-9]{5,16}):(?P<mark>AA)?(?P<secret>[\w-]{30,})", re.ASCII)

_MIN_RANDOM_LENGTH: Final = 16  # random characters in a part, so that it appears in no request by chance
_MAX_TRIES: Final = 10
_UUID: Final = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}", re.IGNORECASE)
# Twilio's SIDs start with two capitals.  Mailchimp's keys end with the data center, from which clients build the host.
_HEX: Final = re.compile(r"(?P<start>AC|SK|MG|VA)?(?P<digits>[0-9a-f]{24,}|[0-9A-F]{24,})(?P<end>-us[0-9]{1,2})?")
_JWT: Final = re.compile(r"(eyJ[\w-]+)\.(eyJ[\w-]+)\.[\w-]*", re.ASCII)
_ALGORITHM: Final = re.compile(r"[HREP]S(?:256|384|512)|EdDSA")
_ROLES: Final = ("anon", "authenticated", "service_role")  # Supabase's clients tell its keys apart by these
_YEAR: Final = 365 * 86400


def imitate_structure(value: str) -> str | None:
    """The value with random text in place of its secret parts; ``None`` if it has no parts."""
    if token := TELEGRAM_TOKEN.fullmatch(value):
        return f"{_random_digits(len(token['id']))}:{token['mark'] or ''}{_random_text(len(token['secret']))}"
    if (key := _HEX.fullmatch(value)) and key["end"]:
        return imitate_key(value)

    parts = find_parts(value)
    if not parts:
        return None

    for _ in range(_MAX_TRIES):  # random text rarely passes for a public word
        imitation = value
        for place, begin, end in reversed(parts):
            imitate = _imitate_path if place == PATH else _imitate_part
            imitation = imitation[:begin] + imitate(value[begin:end]) + imitation[end:]
        if [part.place for part in find_parts(imitation)] == [part.place for part in parts]:
            return imitation
    return None


def imitate_key(value: str) -> str | None:
    """A random JWT, UUID or hex key like the value; ``None`` if the value is none of these."""
    if _UUID.fullmatch(value):
        return str(uuid4()).upper() if value.isupper() else str(uuid4())
    if key := _HEX.fullmatch(value):
        old = key["digits"]
        new = _random_digits(len(old)) if old.isdigit() else token_hex(len(old))[: len(old)]
        return f"{key['start'] or ''}{new.upper() if old.isupper() else new}{key['end'] or ''}"
    return _imitate_jwt(value)


def _imitate_path(path: str) -> str:
    *first, last = path.split("/")
    imitation = [
        segment if is_public_segment(segment) else "@".join(map(_imitate_id, segment.split("@"))) for segment in first
    ]
    return "/".join([*imitation, _imitate_part(last)])


def _imitate_id(text: str) -> str:
    """A path segment before the last one.  It is never replaced on its own, so it can be short."""
    if text.isdigit():
        return _random_digits(max(len(text), 5))
    return imitate_key(text) or _random_text(max(len(text), 8)).upper()


def _imitate_part(text: str) -> str:
    if len(text) > _MIN_RANDOM_LENGTH and len(text) % 4 == 0 and re.fullmatch("[A-Za-z0-9+/]+={1,2}", text):
        size = len(text.rstrip("=")) * 3 // 4  # clients decode it
        return b64encode(token_bytes(size), altchars=b"Fw").decode()
    return imitate_key(text) or _random_text(max(len(text), _MIN_RANDOM_LENGTH))


def _imitate_jwt(value: str) -> str | None:
    """A JWT with the real one's algorithm and Supabase role, fake claims, and a random signature."""
    jwt = _JWT.fullmatch(value)
    if jwt is None:
        return None
    try:
        header, claims = (json.loads(urlsafe_b64decode(f"{segment}==")) for segment in jwt.groups())
    except ValueError, RecursionError:
        return None

    algorithm, now = str(header.get("alg")), int(time.time())
    head = encode_json({"alg": algorithm if _ALGORITHM.fullmatch(algorithm) else "HS256", "typ": "JWT"})
    known = {"iss": "fw", "sub": "fw", "aud": "fw", "iat": now, "exp": now + _YEAR}
    imitation = {name: text for name, text in known.items() if name in claims}
    if claims.get("role") in _ROLES:
        imitation["role"] = claims["role"]

    start = f"{head}.{encode_json({'jti': '', **imitation})}."
    if (len(value) - len(start)) % 4 == 1:  # no base64 text has such a length
        start = f"{head}.{encode_json({'jti': '0', **imitation})}."
    size = max((len(value) - len(start)) * 3 // 4, _MIN_RANDOM_LENGTH)
    return start + _encode_base64(token_bytes(size))


def encode_json(document: object) -> str:
    """Return a segment of a JWT."""
    return _encode_base64(json.dumps(document, separators=(",", ":")).encode())


def _encode_base64(data: bytes) -> str:
    return urlsafe_b64encode(data).decode().rstrip("=")


def _random_digits(length: int) -> str:
    return "1" + "".join(choice(digits) for _ in range(length - 1))  # 19 digits still fit into 64 bits


def _random_text(length: int) -> str:
    """Letters and digits that do not look like a word."""
    return choice(digits) + choice(ascii_letters) + "".join(choice(ascii_letters + digits) for _ in range(length - 2))
