"""Leases from AWS: a session of a role (STS AssumeRole), or one of the user's own access key (GetSessionToken)."""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, Final

from ..errors import (
    AccessDeniedError,
    ArgumentValueError,
    AuthenticationError,
    CorruptError,
    DeadlineError,
    FactoryWagerError,
    PlatformError,
    UnavailableError,
)
from ..flow import Flow
from ..model import Secret
from ..model.shell import format_clock_advice
from ..stores.aws.forms import FormClient, element
from ..stores.aws.identity import TOKENS, AwsAccess, AwsIdentity
from ..stores.aws.stored_key import stored_key
from ..stores.rest import Answer
from ..stores.store import Terms
from .lease import Auth, Granted, TimedLender

_HOUR: Final = 3600
# A RoleSessionName, as botocore describes AssumeRole
_LONGEST_NAME: Final = 64
_NOT_IN_NAMES: Final = re.compile(r"[^\w+=,.@-]+", re.A)
_NAMES: Final = {
    "aws_access_key_id": "AccessKeyId",
    "aws_secret_access_key": "SecretAccessKey",
    "aws_session_token": "SessionToken",
}

# What AWS answers, by its code and text; the error; and what helps.  Botocore's description of STS has the codes.  AWS
# documents no texts: these are what its clients report, and they are only compared, because they may quote what was
# sent.
_REFUSALS: Final[tuple[tuple[str, type[FactoryWagerError], str, str], ...]] = (
    (
        "RequestExpired|RequestTimeTooSkewed|Signature expired|Signature not yet current",
        AuthenticationError,
        "AWS gives no {what}, because this machine's clock is wrong",
        format_clock_advice(),
    ),
    (
        "^ExpiredToken",
        AuthenticationError,
        "the login that asks for a {what} has expired",
        "{again}",
    ),
    (
        "^(InvalidClientTokenId|SignatureDoesNotMatch|IncompleteSignature|MissingAuthenticationToken)",
        AuthenticationError,
        "AWS does not know the access key that asks for a {what}",
        "{key}",
    ),
    (
        "^AccessDenied.* with session credentials",
        AccessDeniedError,
        "your login is a session itself, which gets no other one without a role",
        "name a `role`, or an entry with a long-lived access key: auth = {{ key = … }}",
    ),
    (
        "^AccessDenied",
        AccessDeniedError,
        "AWS does not allow a {what}",
        "`aws iam get-role --role-name {name}` shows whom the role trusts; your policies must allow sts:AssumeRole",
    ),
    (
        "role chaining",
        ArgumentValueError,
        "a {what} lasts an hour at most if another role asks for it",
        'set `duration = "1h"`, or less',
    ),
    (
        "MaxSessionDuration",
        ArgumentValueError,
        "the role does not allow a {what} to last so long",
        "shorten `duration`: `aws iam get-role --role-name {name}` shows the role's MaxSessionDuration, in seconds",
    ),
    (
        "'durationSeconds'",
        ArgumentValueError,
        "AWS does not make a {what} of this duration",
        "set `duration` to 15 minutes or more; a role allows 12 hours at most, and your own access key 36",
    ),
    (
        "ARN is invalid|'roleArn'",
        ArgumentValueError,
        "{role} is not the ARN of a role",
        "`aws iam get-role --role-name NAME --query Role.Arn` shows it",
    ),
    (
        "'externalId'",
        ArgumentValueError,
        "AWS does not take this `external_id` for a {what}",
        "ask the owner of the role for it",
    ),
    (
        "'roleSessionName'",
        ArgumentValueError,
        "AWS does not take this name for a {what}",
        "correct AWS_ROLE_SESSION_NAME, or unset it",
    ),
    (
        "^(MalformedPolicyDocument|PackedPolicyTooLarge)|'policyArns",
        ArgumentValueError,
        "AWS does not take these `policies` for a {what}",
        "name up to ten of the role's account: `aws iam list-policies` shows their ARNs",
    ),
    (
        "^RegionDisabled",
        UnavailableError,
        "this region gives no {what}",
        "set AWS_REGION to another one, or have STS activated there",
    ),
    (
        r"^\d+:",
        PlatformError,
        "what answers for AWS gives no {what}",
        "check AWS_ENDPOINT_URL_STS, and any proxy",
    ),
)


class AwsLender(TimedLender):
    """See the module, and `Lender`.

    Args:
        means: the source's table ``aws``.
    """

    def __init__(self, means: Mapping[str, Any], environment: Mapping[str, str], auth: Auth | None) -> None:
        super().__init__("AWS", means.get("duration", _HOUR))
        self._role: str | None = means.get("role")
        self._name = (self._role or "").rpartition("/")[2]
        self._means = means
        self._environment = environment
        self._auth = auth
        self._is_stored = False
        self._identity = AwsIdentity(means.get("profile", ""), TOKENS)
        self._forms = FormClient(self._identity.client)

    def close(self) -> None:
        self._identity.client.close()
        self._identity.forget()

    def obtain(self, key: Secret, terms: Terms) -> Flow[Granted]:
        request = self._request()
        access = yield from self._access(terms)
        try:
            answer = yield from self._forms.ask(access, request, terms.deadline, repeats=True)
        except (DeadlineError, UnavailableError) as error:
            error.message = f"AWS gave no {self._what}: {error.message}"
            raise
        if answer.kind:
            raise self._refused(answer)
        text = answer.body["text"]
        values = {name: element(text, member) for name, member in _NAMES.items()}
        if not all(values.values()):
            raise CorruptError(f"the answer has no {self._what}", hint="check AWS_ENDPOINT_URL_STS, and any proxy")
        return self._granted(values, min(self._seconds, _left(element(text, "Expiration"))))

    @property
    def _what(self) -> str:
        return f"session of the role {self._name}" if self._role else "session of your access key"

    def _access(self, terms: Terms) -> Flow[AwsAccess]:
        """The login that asks for the session."""
        found = None if self._auth is None else (yield from self._auth("key", terms.deadline))
        self._is_stored = found is not None
        if found is None:
            return (yield from self._identity.access(terms))
        try:
            return self._identity.of_key(stored_key(found))
        finally:
            found.wipe()

    def _request(self) -> dict[str, str]:
        duration = {"DurationSeconds": str(int(self._seconds))}
        external, policies = self._means.get("external_id"), self._means.get("policies", ())
        if self._role is None:
            if external or policies:
                raise ArgumentValueError(
                    "`external_id` and `policies` are for the session of a role", hint="add `role`, or remove them"
                )
            return {"Action": "GetSessionToken", **duration}
        return {
            "Action": "AssumeRole",
            "RoleArn": self._role,
            "RoleSessionName": _session_name(self._environment),
            **({"ExternalId": external} if external else {}),
            **{f"PolicyArns.member.{at}.arn": policy for at, policy in enumerate(policies, 1)},
            **duration,
        }

    def _refused(self, answer: Answer) -> FactoryWagerError:
        said = f"{answer.kind}: {answer.message}"
        words = {
            "what": self._what,
            "role": self._role,
            "name": self._name,
            "key": "`aws sts get-caller-identity` shows whether it is valid",
            "again": "log in again, for example with `aws sso login`",
        }
        if self._is_stored:
            words["key"] = words["again"] = "store a valid one in the entry that `auth` names"
        for pattern, kind, message, hint in _REFUSALS:
            if re.search(pattern, said):
                return kind(message.format_map(words), hint=hint.format_map(words))
        return PlatformError(f"AWS refused a {self._what}", hint="CloudTrail shows the reason", native=answer.kind)


def _session_name(environment: Mapping[str, str]) -> str:
    """Whose session it is, for CloudTrail.  Policies may demand a certain name, which AWS's variable has."""
    said = environment.get("AWS_ROLE_SESSION_NAME")
    if said:
        return said
    from getpass import getuser
    from socket import gethostname

    try:
        user = getuser()
    except (KeyError, OSError):  # in a container, for example
        user = "factorywager"
    return _NOT_IN_NAMES.sub("-", f"{user}@{gethostname()}")[:_LONGEST_NAME]


def _left(moment: str) -> float:
    """Seconds until a moment as AWS writes it.

    Raises:
        CorruptError: it is none.
    """
    try:
        return (datetime.fromisoformat(moment) - datetime.now(UTC)).total_seconds()
    except (TypeError, ValueError):
        raise CorruptError("AWS does not say when the session ends", hint="check AWS_ENDPOINT_URL_STS") from None
