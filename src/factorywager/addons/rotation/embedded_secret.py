"""Find and replace the one secret inside an entry that holds more, such as a document or a URL.

Everything else in the entry is kept. An entry with several secrets is rejected until the user specifies one.
"""

import re
from collections.abc import Iterable, Sequence
from typing import Final

from factorywager.detection.login import Login
from factorywager.errors import ArgumentValueError, CorruptError
from factorywager.flow import Flow
from factorywager.matching.logins import find_logins, replace_login
from factorywager.matching.parts import SecretPart, find_secret_parts
from factorywager.model import Secret

from .driver import Driver

MEMBER_OPTION: Final = {"member": "name of the field to rotate, if the secret is a document with several credentials"}

_LOGIN_PART: Final = re.compile(
    r'(?i)(?:\A|(?:auth|login|credentials?|creds|userinfo|dsn|url|uri)"?\.)(?:user|password)\Z'
)


def extract_secret(value: Secret, member: str | None = None) -> Secret:
    """The secret in an entry: one within it, or all of it.

    Args:
        member: its name; see `SecretPart.name`.

    Raises:
        ArgumentValueError: there is none, or there are several.
    """
    parts = _find_secret_parts(_text(value), member)
    return value if parts is None else Secret(parts[0].text)


def replace_secret(value: Secret, secret: Secret, member: str | None = None) -> Secret:
    """The entry with a new secret in that place; a new document replaces all of it.

    Raises:
        ArgumentValueError: as `extract_secret`; or the place cannot hold it.
    """
    text, new = _text(value), _text(secret)
    parts = _find_secret_parts(text, member)
    if parts is None or find_secret_parts(new).is_certain:
        return secret
    names = {part.name for part in parts}
    is_public = member is not None
    while part := next(
        (
            candidate
            for candidate in find_secret_parts(text, include_public=is_public)
            if candidate.name in names and candidate.text != new
        ),
        None,
    ):
        text = part.replace(new)
    return Secret(text)


def replace_credentials(text: str, login: Login, member: str | None = None) -> str:
    """An entry's text with this login in the place of the one that it has; a password alone is replaced.

    Raises:
        ArgumentValueError: as `replace_secret`.
    """
    logins = [access for access in find_logins(text) if access.is_certain and member in (None, access.name)]
    matching = [access for access in logins if access.login.user in (None, login.user)] or logins
    if not matching:
        return replace_secret(Secret(text), Secret(login.password), member).reveal()
    if len({access.login for access in matching}) > 1:
        raise ambiguous_secret_error([access.name for access in matching])
    return replace_login(text, matching[0].login, login)


def _text(value: Secret) -> str:
    """An entry's text; empty if it is not text, so that all of it is one secret."""
    try:
        return Secret(value.bytes).reveal()
    except CorruptError:
        return ""


def _find_secret_parts(text: str, member: str | None) -> list[SecretPart] | None:
    """The places that have the secret; ``None`` if all of the text is one.

    Raises:
        ArgumentValueError: see `extract_secret`.
    """
    parts = find_secret_parts(text, include_public=member is not None)
    # An ambiguous text such as `a:b` is one secret, and so is a PEM key.
    if not parts.is_certain or text.startswith("-----BEGIN "):
        return None

    candidates = select_innermost([part for part in parts if part.is_certain or _is_within_login(part)])
    selected = [part for part in candidates if member in (None, part.name)]
    if not selected:
        raise _missing_secret_error(member, candidates)

    # One password may be in several places. Between different ones, the user has to choose.
    if len({part.text for part in selected}) > 1:
        raise ambiguous_secret_error([part.name for part in selected])
    return selected


def select_innermost(parts: Sequence[SecretPart]) -> list[SecretPart]:
    """Return the parts that contain no other part.

    Docker's field ``auth`` has ``user:password`` in base64. Its secret is ``auth.password``, and not ``auth`` as well.
    """
    return [part for part in parts if not any(other.name.startswith(f"{part.name}.") for other in parts)]


def _missing_secret_error(member: str | None, candidates: Sequence[SecretPart]) -> ArgumentValueError:
    if candidates:
        hint = f"choose one of: {_join_names(part.name for part in candidates)}"
    else:
        hint = "run `fw secret edit NAME` to view or change the whole value"

    if member is None:
        return ArgumentValueError("the secret is a document or URL that contains no password or token", hint=hint)
    return ArgumentValueError(f"the secret has no credential field named {member}", hint=hint)


def _is_within_login(part: SecretPart) -> bool:
    """Whether a part is from a field that has ``user:password``. In any other field, the colon is the secret's own."""
    return _LOGIN_PART.search(part.name) is not None


def ambiguous_secret_error(names: Iterable[str]) -> ArgumentValueError:
    """The error for an entry with several secrets."""
    return ArgumentValueError(
        f"the secret contains several credentials: {_join_names(names)}",
        hint="specify which one to rotate (options=member=NAME)",
    )


def _join_names(names: Iterable[str]) -> str:
    return ", ".join(dict.fromkeys(names))


class EmbeddedSecretDriver:
    """Wraps a driver that handles a bare secret, so that it works on an entry with the secret embedded in it.

    Args:
        member: see `extract_secret`.
    """

    def __init__(self, driver: Driver, member: str | None) -> None:
        self.facts = driver.facts
        self._driver = driver
        self._member = member

    def check(self, old: Secret) -> Flow[None]:
        yield from ()
        self._secret(old)

    def mint(self, old: Secret, identity: str) -> Flow[Secret]:
        secret = self._secret(old)
        new = yield from self._driver.mint(secret, identity)
        return (
            new
            if secret is old and find_secret_parts(_text(new)).is_certain
            else replace_secret(old, new, self._member)
        )

    def install(self, new: Secret, old: Secret | None) -> Flow[None]:
        return self._driver.install(self._secret(new), None if old is None else self._secret(old))

    def verify(self, value: Secret) -> Flow[bool]:
        return self._driver.verify(self._secret(value))

    def drain(self, old: Secret) -> Flow[bool]:
        return self._driver.drain(self._secret(old))

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        return self._driver.revoke(self._secret(value), self._secret(valid), sessions=sessions)

    def _secret(self, value: Secret) -> Secret:
        try:
            return extract_secret(value, self._member)
        except ArgumentValueError:
            if self.facts.by_hand:  # a person who types a whole document has chosen
                return value
            raise
