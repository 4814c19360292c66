"""Multi-factor authentication for AWS: the prompt for a code, and the cache of the role sessions that it opens.

Sessions are cached in the user's own store (the keyring or the vault), never in a plaintext file.  Everything here
blocks, as botocore does, so flows call it through `Work`.
"""

import hashlib
import json
import os
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager, nullcontext, suppress
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from factorywager.errors import (
    AuthenticationError,
    FactoryWagerError,
    FallbackWarning,
    InteractionNotAllowedError,
    warn,
)
from factorywager.flow import Deadline, Flow, Lock, blocking
from factorywager.flow.request import pause_deadlines
from factorywager.model import Ref, Secret
from factorywager.model.home import user_home
from factorywager.model.ref import AWS_SESSIONS_SERVICE
from factorywager.stores.provider import KeyPrompt
from factorywager.stores.store import PLAIN, Store, Terms

from .endpoints import AwsConfig

type _Credentials = Mapping[str, str]  # as STS returns them, with ``Expiration`` in ISO 8601

_KEYS: Final = ("AccessKeyId", "SecretAccessKey", "SessionToken")
_MARGIN: Final = timedelta(minutes=5)  # a session is renewed this long before it expires
_PROMPT_TIMEOUT: Final = 330.0  # seconds
_MAX_FILE_SIZE: Final = 1 << 16  # bytes
_LOGIN_LOCK: Final = Lock("the AWS MFA prompt")  # AWS accepts each code once, so concurrent logins share a session


def ask_code(serial: str, terms: Terms) -> str:
    """Prompt for the current code of an MFA device.  The time spent typing does not count towards any timeout.

    Raises:
        InteractionNotAllowedError: prompting is not possible.
        AuthenticationError: the answer is not six digits.
    """
    if terms.interactive and KeyPrompt.ask_mfa_code is not None:
        with suppress(InteractionNotAllowedError), pause_deadlines():
            code = "".join(KeyPrompt.ask_mfa_code(serial).reveal().split())
            if not re.fullmatch("[0-9]{6}", code):
                raise AuthenticationError("invalid MFA code", hint="enter the six digits that your device shows")
            return code
    raise InteractionNotAllowedError(
        f"AWS requires an MFA code for {serial}, but prompting is not possible",
        hint="run `fw` with this profile in a terminal, with prompts enabled; later commands reuse the role's session",
    )


def explain_rejected_code() -> AuthenticationError:
    """The error for a wrong code.  It has no `native` code, because a typo must not delete the offline cache."""
    return AuthenticationError(
        "AWS rejected the MFA code",
        hint="wait for the next code and try again (each works once), and check `mfa_serial` in ~/.aws/config",
    )


def fingerprint_roles(config: Mapping[str, Any], profile: str) -> str | None:
    """A hash of who assumes the MFA-protected roles of a profile, and where; ``None`` if there are no such roles.

    Args:
        config: botocore's ``full_config``.
    """
    profiles = config.get("profiles", {})
    sources, seen = [], set()
    while profile not in seen and "role_arn" in (settings := profiles.get(profile, {})):
        seen.add(profile)
        profile = settings.get("source_profile", "")
        if "mfa_serial" in settings:
            endpoint = AwsConfig(settings, config.get("services") or {}).endpoint("sts", os.environ)
            key = profiles.get(profile, {}).get("aws_access_key_id")
            sources.append((profile, settings.get("credential_source"), key, endpoint))
    return hashlib.sha256(json.dumps(sources).encode()).hexdigest() if sources else None


class RoleSessions:
    """The credential cache and the MFA prompter for botocore's ``AssumeRoleProvider``.

    botocore's cache keys are hashes of the role's settings, and also name the files of the AWS CLI's cache.

    Attributes:
        current_key: the access key ID that the last login resulted in.
    """

    def __init__(self) -> None:
        self.current_key: str | None = None
        self._terms = Terms(Deadline(0), False)
        self._fingerprint: str | None = None
        self._has_asked = False
        self._known: dict[str, _Credentials] = {}  # by name in the store
        self._rejected: set[str] = set()  # access key IDs

    @contextmanager
    def log_in(self, fingerprint: str | None, terms: Terms) -> Iterator[None]:
        """The context of one login.  See `fingerprint_roles`; without a fingerprint, nothing is cached."""
        self._terms, self._fingerprint, self._has_asked = terms, fingerprint, False
        if fingerprint is None:
            yield
            return
        may_prompt = terms.interactive and KeyPrompt.ask_mfa_code is not None
        with pause_deadlines() if may_prompt else nullcontext():
            _LOGIN_LOCK.acquire(Deadline(_PROMPT_TIMEOUT) if may_prompt else terms.deadline).perform()
        try:
            yield
        finally:
            _LOGIN_LOCK.release()

    def prompt(self, question: str) -> str:
        """Answer botocore's ``Enter MFA code for SERIAL: ``."""
        self._has_asked = True
        return ask_code(question.removeprefix("Enter MFA code for ").removesuffix(": "), self._terms)

    @property
    def has_sessions(self) -> bool:
        """Whether the last login involved a role that requires MFA."""
        return self._fingerprint is not None

    def discard(self, terms: Terms) -> None:
        """Drop the sessions in use, which AWS has rejected."""
        known, self._known, self._terms = self._known, {}, terms
        self._rejected.update(session["AccessKeyId"] for session in known.values())
        for name in known:
            with suppress(FactoryWagerError):  # the next login overwrites it
                self._delete(name)

    def __contains__(self, key: str) -> bool:
        if self._fingerprint is None:
            return False
        name = self._name(key)
        for credentials in self._find_sessions(name, key):
            if credentials is not None and self._is_usable(credentials):
                self._known[name] = credentials
                return True
        return False

    def __getitem__(self, key: str) -> dict[str, Any]:
        # botocore ignores a session with less than 15 minutes left, which is every session of the shortest duration.
        # `__contains__` has checked the real expiry, and does so again at the next login, within a minute.
        later = datetime.now(UTC) + timedelta(hours=1)
        return {"Credentials": {**self._known[self._name(key)], "Expiration": later.isoformat()}}

    def __setitem__(self, key: str, response: Mapping[str, Any]) -> None:
        has_asked, self._has_asked = self._has_asked, False
        if not has_asked:  # a role further down the chain, which needs no code
            return

        name, credentials = self._name(key), response["Credentials"]
        self._known[name] = {
            **{field: credentials[field] for field in _KEYS},
            "Expiration": credentials["Expiration"].isoformat(),
        }

        value = Secret(json.dumps({"Credentials": self._known[name]}))
        try:
            self._use_store(lambda store: store.set(Ref(AWS_SESSIONS_SERVICE, name), value, self._terms, PLAIN))
        except FactoryWagerError as error:
            warn(f"cannot cache the AWS session, so the next command will ask again: {error.message}", FallbackWarning)
        finally:
            value.wipe()

    def _name(self, key: str) -> str:
        return "session-" + hashlib.sha256(f"{self._fingerprint} {key}".encode()).hexdigest()[:32]

    def _find_sessions(self, name: str, key: str) -> Iterator[_Credentials | None]:
        yield self._known.get(name)
        yield self._load(name)
        yield _read_cli_cache(key)

    def _is_usable(self, credentials: _Credentials) -> bool:
        left = datetime.fromisoformat(credentials["Expiration"]) - datetime.now(UTC)
        return left > _MARGIN and credentials["AccessKeyId"] not in self._rejected

    def _load(self, name: str) -> _Credentials | None:
        with suppress(FactoryWagerError):  # `__setitem__` reports a store that cannot be used
            value = self._use_store(lambda store: store.get(Ref(AWS_SESSIONS_SERVICE, name), self._terms))
            if value is not None:
                try:
                    return _parse_session(value.reveal())
                finally:
                    value.wipe()
        return None

    def _delete(self, name: str) -> None:
        self._use_store(lambda store: store.delete(Ref(AWS_SESSIONS_SERVICE, name), self._terms))

    def _use_store[T](self, action: Callable[[Store], Flow[T]]) -> T:
        from factorywager.stores.registry import open_user_store  # noqa: PLC0415 - a circle

        with closing(open_user_store()) as choice:
            return blocking.run(action(blocking.run(choice.choose(self._terms))))


def _read_cli_cache(key: str) -> _Credentials | None:
    home = user_home()
    if home is None:
        return None
    try:
        with open(os.path.join(home, ".aws", "cli", "cache", f"{key}.json"), "rb") as file:
            return _parse_session(file.read(_MAX_FILE_SIZE))
    except OSError:
        return None


def _parse_session(text: str | bytes) -> _Credentials | None:
    """The credentials in a cache entry; ``None`` if it is damaged."""
    try:
        credentials = json.loads(text)["Credentials"]
        fields = {field: credentials[field] for field in _KEYS}
        # The AWS CLI v1 writes `…:00UTC`.
        expiry = datetime.fromisoformat(credentials["Expiration"].replace("UTC", "Z"))
    except ValueError, LookupError, TypeError, AttributeError:
        return None
    if expiry.tzinfo is None or not all(isinstance(value, str) and value for value in fields.values()):
        return None
    return {**fields, "Expiration": expiry.isoformat()}
