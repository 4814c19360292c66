"""Leases from AWS: a session of a role (STS AssumeRole), or one of the user's own access key (GetSessionToken)."""

import re
from collections.abc import Mapping
from datetime import UTC, datetime
from socket import gethostname
from typing import Any, Final
lazy from getpass import getuser

from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    AuthenticationError,
    CorruptError,
    DeadlineError,
    FactoryWagerError,
    FallbackWarning,
    InteractionNotAllowedError,
    PlatformError,
    UnavailableError,
    warn,
)
from factorywager.flow import Flow, Work
from factorywager.model import Secret
from factorywager.model.shell import format_clock_advice
from factorywager.project.sources.lease_record import AuthLookup
from factorywager.stores.aws.forms import FormClient, find_xml_text
from factorywager.stores.aws.identity import STS, AwsAccess, AwsIdentity
from factorywager.stores.aws.responses import EXPIRED_SESSION_ERRORS
from factorywager.stores.aws.stored_key import parse_stored_key
from factorywager.stores.rest import RestResponse
from factorywager.stores.store import Terms
lazy from factorywager.stores.aws.mfa import ask_code, explain_rejected_code

from .lease import ExpiringLeaseIssuer, LeaseGrant

_HOUR: Final = 3600
# A RoleSessionName, as botocore describes AssumeRole
_MAX_SESSION_NAME: Final = 64
_NOT_IN_NAMES: Final = re.compile(r"[^\w+=,.@-]+", re.A)
_NAMES: Final = {
    "aws_access_key_id": "AccessKeyId",
    "aws_secret_access_key": "SecretAccessKey",
    "aws_session_token": "SessionToken",
}

# AWS's response, by its code and text; the error; and the hint.  Botocore's description of STS has the codes.  AWS
# documents no texts: these are what its clients report, and they are only compared, because they may quote what was
# sent.
_STS_ERRORS: Final[tuple[tuple[str, type[FactoryWagerError], str, str], ...]] = (
    (
        "RequestExpired|RequestTimeTooSkewed|Signature expired|Signature not yet current",
        AuthenticationError,
        "cannot create a {what}: this machine's clock is wrong",
        format_clock_advice(),
    ),
    (
        "^ExpiredToken",
        AuthenticationError,
        "cannot create a {what}: your AWS credentials have expired",
        "{again}",
    ),
    (
        "^(InvalidClientTokenId|SignatureDoesNotMatch|IncompleteSignature|MissingAuthenticationToken)",
        AuthenticationError,
        "cannot create a {what}: AWS does not recognize your access key",
        "{key}",
    ),
    (
        "^AccessDenied.* with session credentials",
        AccessDeniedError,
        "your AWS credentials are already temporary, so a new session requires a role",
        "set `role` in the lease, or use a stored long-lived access key: auth = {{ key = … }}",
    ),
    (
        "^AccessDenied",
        AccessDeniedError,
        "AWS denied permission to create a {what}",
        "check the role's trust policy with `aws iam get-role --role-name {name}`, and that your own policies allow "
        "sts:AssumeRole",
    ),
    (
        "role chaining",
        ArgumentValueError,
        "a {what} is limited to one hour when it is requested by another role (role chaining)",
        'set `duration` to "1h" or less',
    ),
    (
        "MaxSessionDuration",
        ArgumentValueError,
        "the requested duration exceeds the maximum for a {what}",
        "shorten `duration`; run `aws iam get-role --role-name {name}` to see the role's MaxSessionDuration in seconds",
    ),
    (
        "'durationSeconds'",
        ArgumentValueError,
        "invalid duration for a {what}",
        "set `duration` to at least 15 minutes, and at most 12 hours with a role or 36 hours without one",
    ),
    (
        "ARN is invalid|'roleArn'",
        ArgumentValueError,
        "invalid role ARN: {role}",
        "run `aws iam get-role --role-name NAME --query Role.Arn` to find the ARN",
    ),
    (
        "'externalId'",
        ArgumentValueError,
        "invalid `external_id` for a {what}",
        "ask the role's owner for the external ID",
    ),
    (
        "'roleSessionName'",
        ArgumentValueError,
        "invalid session name for a {what}",
        "fix or unset AWS_ROLE_SESSION_NAME",
    ),
    (
        "^(MalformedPolicyDocument|PackedPolicyTooLarge)|'policyArns",
        ArgumentValueError,
        "invalid `policies` for a {what}",
        "specify up to ten policies from the role's account; run `aws iam list-policies` to see their ARNs",
    ),
    (
        "^RegionDisabled",
        UnavailableError,
        "cannot create a {what}: STS is disabled in this region",
        "set AWS_REGION to another region, or ask an administrator to activate STS in this one",
    ),
    (
        r"^\d+:",
        PlatformError,
        "cannot create a {what}: unexpected response from the AWS endpoint",
        "check AWS_ENDPOINT_URL_STS and your proxy settings",
    ),
)


class AwsLeaseIssuer(ExpiringLeaseIssuer):
    """A `LeaseIssuer` for AWS STS sessions.

    Args:
        means: the source's ``aws`` table.
    """

    def __init__(self, means: Mapping[str, Any], environment: Mapping[str, str], auth: AuthLookup | None) -> None:
        super().__init__("AWS", means.get("duration", _HOUR))
        self._role: str | None = means.get("role")
        self._name = (self._role or "").rpartition("/")[2]
        self._config = means
        self._environment = environment
        self._auth = auth
        self._is_stored = False
        self._identity = AwsIdentity(means.get("profile", ""), STS)
        self._forms = FormClient(self._identity.client)

    def close(self) -> None:
        self._identity.client.close()
        self._identity.forget()

    def obtain(self, key: Secret, terms: Terms) -> Flow[LeaseGrant]:
        request = self._build_request()
        access = yield from self._get_access(terms)
        answer = yield from self._ask(access, request, terms)
        if answer.kind in EXPIRED_SESSION_ERRORS and (yield from self._identity.discard_session(access, terms)):
            answer = yield from self._ask((yield from self._get_access(terms)), request, terms)
        if answer.kind:
            raise self._translate_error(answer)

        text = answer.body["text"]
        values = {name: find_xml_text(text, member) for name, member in _NAMES.items()}
        if not all(values.values()):
            raise CorruptError(
                f"the response from AWS does not contain a {self._description}",
                hint="check AWS_ENDPOINT_URL_STS and your proxy settings",
            )
        return self._build_grant(values, min(self._seconds, _seconds_until(find_xml_text(text, "Expiration"))))

    def _ask(self, access: AwsAccess, request: Mapping[str, str], terms: Terms) -> Flow[RestResponse]:
        """The answer of STS to the request, with an MFA code if the profile has a device."""
        serial = access.mfa_serial
        if serial is None:
            return (yield from self._send(access, request, terms))
        try:
            code = yield Work(lambda: ask_code(serial, terms), terms.deadline)
        except InteractionNotAllowedError as error:
            answer = yield from self._send(access, request, terms)  # the role may not require MFA
            if answer.kind == "AccessDenied":
                error.hint = "run the command in a terminal, with prompts enabled"
                raise
            if not answer.kind:
                warn(f"created a {self._description} without MFA, because prompting is not possible", FallbackWarning)
            return answer
        answer = yield from self._send(access, {**request, "SerialNumber": serial, "TokenCode": code}, terms)
        if "MultiFactorAuthentication" in answer.message:
            raise explain_rejected_code()
        return answer

    def _send(self, access: AwsAccess, request: Mapping[str, str], terms: Terms) -> Flow[RestResponse]:
        repeats = "TokenCode" not in request  # AWS accepts a code once
        try:
            return (yield from self._forms.request(access, request, terms.deadline, is_idempotent=repeats))
        except (DeadlineError, UnavailableError) as error:
            error.message = f"cannot create a {self._description}: {error.message}"
            raise

    @property
    def _description(self) -> str:
        return f"session for AWS role {self._name}" if self._role else "session for your AWS access key"

    def _get_access(self, terms: Terms) -> Flow[AwsAccess]:
        """Return the credentials that request the session."""
        stored_key = None if self._auth is None else (yield from self._auth("key", terms.deadline))
        self._is_stored = stored_key is not None
        if stored_key is None:
            return (yield from self._identity.access(terms))
        try:
            return self._identity.build_access_for_key(parse_stored_key(stored_key))
        finally:
            stored_key.wipe()

    def _build_request(self) -> dict[str, str]:
        duration = {"DurationSeconds": str(int(self._seconds))}
        external, policies = self._config.get("external_id"), self._config.get("policies", ())
        if self._role is None:
            if external or policies:
                raise ArgumentValueError(
                    "`external_id` and `policies` require `role`", hint="add `role` to the lease, or remove those keys"
                )
            return {"Action": "GetSessionToken", **duration}

        return {
            "Action": "AssumeRole",
            "RoleArn": self._role,
            "RoleSessionName": _get_session_name(self._environment),
            **({"ExternalId": external} if external else {}),
            **{f"PolicyArns.member.{number}.arn": policy for number, policy in enumerate(policies, 1)},
            **duration,
        }

    def _translate_error(self, answer: RestResponse) -> FactoryWagerError:
        error_text = f"{answer.kind}: {answer.message}"
        words = {
            "what": self._description,
            "role": self._role,
            "name": self._name,
            "key": "run `aws sts get-caller-identity` to check your credentials",
            "again": "log in again, for example with `aws sso login`",
        }
        if self._is_stored:
            words["key"] = words["again"] = "store a valid access key in the secret that `auth.key` refers to"

        for pattern, kind, message, hint in _STS_ERRORS:
            if re.search(pattern, error_text):
                return kind(message.format_map(words), hint=hint.format_map(words))
        return PlatformError(
            f"AWS rejected the request for a {self._description}",
            hint="look for the reason in CloudTrail",
            native=answer.kind,
        )


def _get_session_name(environment: Mapping[str, str]) -> str:
    """Whose session it is, for CloudTrail.  Policies may demand a certain name, which AWS's variable has."""
    configured = environment.get("AWS_ROLE_SESSION_NAME")
    if configured:
        return configured
    try:
        user = getuser()
    except KeyError, OSError:  # in a container, for example
        user = "factorywager"
    return _NOT_IN_NAMES.sub("-", f"{user}@{gethostname()}")[:_MAX_SESSION_NAME]


def _seconds_until(moment: str) -> float:
    """Seconds until a moment as AWS writes it.

    Raises:
        CorruptError: the text is not a valid time.
    """
    try:
        return (datetime.fromisoformat(moment) - datetime.now(UTC)).total_seconds()
    except TypeError, ValueError:
        raise CorruptError(
            "the response from AWS has no valid expiration time", hint="check AWS_ENDPOINT_URL_STS"
        ) from None
