"""Rotate an AWS IAM user's access key, or a secret in AWS Secrets Manager.

AWS creates each access key itself, and allows two at a time. The entry contains the output of
``aws configure export-credentials``, or the lines of a profile in ``~/.aws/credentials``.

Secrets Manager rotates a secret with the account's rotation function. The entry contains the secret's whole value, the
password in it, or a different document or URL with the credentials.
"""

import json
import math
import re
import time
from collections.abc import Mapping
from datetime import datetime
from typing import Any, Final
from uuid import NAMESPACE_OID, uuid5

from factorywager.addons.rotation.driver import Facts, Means
from factorywager.addons.rotation.embedded_secret import MEMBER_OPTION, extract_secret, replace_credentials
from factorywager.detection.login import Login
from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    ConflictError,
    CorruptError,
    PlatformError,
    UnavailableError,
)
from factorywager.flow import Deadline, Flow
from factorywager.matching.logins import find_logins
from factorywager.model import Ref, Secret
from factorywager.stores.aws.endpoints import find_global_endpoint
from factorywager.stores.aws.forms import FormClient, find_xml_text
from factorywager.stores.aws.identity import AwsAccess, find_region, read_aws_config
from factorywager.stores.aws.responses import extract_value, is_absent
from factorywager.stores.aws.session import AwsSession
from factorywager.stores.aws.signature import AwsCredentials
from factorywager.stores.aws.stored_key import KEY_FORMAT_HINT, StoredKey, parse_stored_key
from factorywager.system.http import HttpClient

from .generated import Generated
from .issuer import IssuerDriver

OPTIONS: Final = {
    "admin": "secret with an access key that is allowed to manage the user's keys (default: the key being rotated)",
    "secret": "AWS Secrets Manager secret that holds the value and has a rotation function",
    **MEMBER_OPTION,
}

_PROPAGATION_SECONDS: Final = 60.0  # seconds until every part of AWS knows a new key; usually ten
_MINT_WINDOW: Final = 600  # seconds after a rotation has begun, in which it asks for a key
_INVALID_KEY_CODES: Final = ("InvalidClientTokenId", "SignatureDoesNotMatch")


def make(means: Means) -> Flow[AccessKeyDriver | ManagedSecretDriver]:
    """The driver.

    Raises:
        ArgumentValueError: the options contradict each other.
        NotFoundError: there is no such entry as ``admin`` names.
    """
    if "secret" in means.options:
        if "admin" in means.options:
            raise ArgumentValueError(
                "`admin` only applies to access keys; with `secret`, the AWS credentials from your environment are used"
            )
        return ManagedSecretDriver(means)
    admin: StoredKey | None = None
    if "admin" in means.options:
        admin = parse_stored_key(
            (yield from means.operations.require(Ref.of(means.ref.service, means.options["admin"])))
        )
    return AccessKeyDriver(means, admin)


class AccessKeyDriver(Generated):
    """Rotates an IAM user's access key."""

    facts = Facts(overlap=True, mints=True, patience=_PROPAGATION_SECONDS)

    def __init__(self, means: Means, admin: StoredKey | None) -> None:
        super().__init__({})
        self._means = means
        self._admin = admin
        environment = means.environment
        self._configured = read_aws_config(environment, ("region", "endpoint", "ca_bundle"))
        self._region = find_region(environment) or str(self._configured.profile.get("region") or "")
        ca_bundle = environment.get("AWS_CA_BUNDLE") or self._configured.profile.get("ca_bundle")
        self._forms = FormClient(HttpClient(ca_certs=ca_bundle))
        self._clock_skew = 0.0  # seconds by which this machine's clock is ahead of AWS's

    def mint(self, old: Secret, identity: str) -> Flow[Secret]:
        """Create a second key, after deleting one whose creation response was lost."""
        stored_key, text = parse_stored_key(old), Secret(old.bytes).reveal()
        if stored_key.secret not in text:
            raise CorruptError(
                "cannot replace the access key because it contains escape sequences in the stored value",
                hint=KEY_FORMAT_HINT,
            )

        user = yield from self._find_user(stored_key)
        yield from self._remove_lost(stored_key, user, int(identity.partition("-")[0]) // 10**9)
        answer = yield from self._call_iam("CreateAccessKey", user, stored_key)

        new = {
            stored_key.key: find_xml_text(answer, "AccessKeyId"),
            stored_key.secret: find_xml_text(answer, "SecretAccessKey"),
        }
        for before, after in new.items():
            text = text.replace(before, after)
        return Secret(text)

    def verify(self, value: Secret) -> Flow[bool]:
        status, text = yield from self._request("sts", {"Action": "GetCallerIdentity"}, parse_stored_key(value))
        if status == 200:
            return True
        if find_xml_text(text, "Code") in _INVALID_KEY_CODES:
            return False
        raise _unknown_outcome_error(status)

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        stored_key = parse_stored_key(valid)
        user = yield from self._find_user(stored_key)
        yield from self._call_iam(
            "DeleteAccessKey", {**user, "AccessKeyId": parse_stored_key(value).key}, stored_key, absent="NoSuchEntity"
        )

    # --- internals ----------------------------------------------------------------------------------

    def _remove_lost(self, stored_key: StoredKey, user: Mapping[str, str], started_at: int) -> Flow[None]:
        """Delete a key whose creation response was lost: it was created when the rotation began, and never used."""
        listed = yield from self._call_iam("ListAccessKeys", user, stored_key)
        started_at -= math.ceil(self._clock_skew) + 1  # both times are whole seconds
        for member in re.findall(r"<member>(.*?)</member>", listed, re.S):
            key, created = (
                find_xml_text(member, "AccessKeyId"),
                datetime.fromisoformat(find_xml_text(member, "CreateDate")).timestamp(),
            )
            if key == stored_key.key or not started_at <= created <= started_at + _MINT_WINDOW:
                continue
            if not find_xml_text(
                (yield from self._call_iam("GetAccessKeyLastUsed", {"AccessKeyId": key}, stored_key)), "LastUsedDate"
            ):
                yield from self._call_iam("DeleteAccessKey", {**user, "AccessKeyId": key}, stored_key)

    def _find_user(self, stored_key: StoredKey) -> Flow[Mapping[str, str]]:
        """The user with this key, for requests of the admin."""
        if self._admin is None:
            return {}
        last_used = yield from self._call_iam("GetAccessKeyLastUsed", {"AccessKeyId": stored_key.key}, stored_key)
        return {"UserName": find_xml_text(last_used, "UserName")}

    def _call_iam(self, action: str, params: Mapping[str, str], stored_key: StoredKey, absent: str = "") -> Flow[str]:
        """Call IAM as the admin, or else as the user itself.

        Args:
            absent: the error code that means that the action was already carried out.

        Raises:
            ConflictError, AccessDeniedError: IAM rejected the request, and changed nothing.
            PlatformError: it is not known whether IAM carried out the action.
        """
        admin = self._admin or stored_key
        status, text = yield from self._request(
            "iam", {"Action": action, **params}, admin._replace(region=stored_key.region or admin.region)
        )
        code = find_xml_text(text, "Code") if status != 200 else ""
        if status == 200 or (absent and code == absent):
            return text

        if code == "LimitExceeded":
            raise ConflictError(
                "the IAM user already has two access keys, which is the limit",
                hint="find the unused key with `aws iam get-access-key-last-used` and delete it",
            )
        if code in ("AccessDenied", *_INVALID_KEY_CODES):
            raise AccessDeniedError(
                f"AWS denied permission for {action}",
                hint=f"grant iam:{action} to the user, or specify a secret with admin credentials (options=admin=NAME)",
            )
        raise _unknown_outcome_error(status)

    def _request(self, service: str, params: Mapping[str, str], stored_key: StoredKey) -> Flow[tuple[int, str]]:
        """Status and text of an answer, which is final.

        Raises:
            DeadlineError: AWS did not serve in time, and has done nothing.
        """
        url, region = self._find_endpoint(service, stored_key.region or self._region)
        access = AwsAccess(AwsCredentials(stored_key.key, stored_key.secret, None), region, service, url)
        deadline = Deadline(self._means.operations.timeout)
        answer = yield from self._forms.request(access, params, deadline, is_idempotent=False)
        self._clock_skew = time.time() - answer.body["now"]
        return answer.status, answer.body["text"]

    def _find_endpoint(self, service: str, region: str) -> tuple[str, str]:
        """The address of a service, and the region that requests are signed for."""
        environment = self._means.environment
        host, home = find_global_endpoint(
            service, region, fips=self._configured.is_enabled("use_fips_endpoint", environment)
        )
        return (self._configured.endpoint(service, environment) or f"https://{host}").rstrip("/"), home


def _unknown_outcome_error(status: int) -> PlatformError:
    return PlatformError(f"AWS returned HTTP {status}; the change may or may not have been made", native=status)


class ManagedSecretDriver(IssuerDriver):
    """Has AWS Secrets Manager rotate a secret, and fetches the new value."""

    def __init__(self, means: Means) -> None:
        super().__init__({})
        self._means = means
        self._secret = means.options["secret"]
        self._session = AwsSession("")

    def valid(self, text: str) -> Flow[str]:
        value = extract_value((yield from self._call("GetSecretValue", VersionStage="AWSCURRENT"))).decode()
        members, own_members = _parse_json_object(value), _parse_json_object(text)
        if members is not None and own_members is not None and members.keys() == own_members.keys():
            return text if members == own_members else value
        logins = [access.login for access in find_logins(value) if access.is_certain]
        login = logins[0] if logins else Login(None, extract_secret(Secret(value)).reveal())
        return replace_credentials(text, login, self._means.options.get("member"))

    def replace(self, identity: str) -> Flow[None]:
        description = yield from self._call("DescribeSecret")
        if not description.get("RotationEnabled"):
            raise ConflictError(
                "rotation is not enabled for this secret in AWS Secrets Manager",
                hint="set up a rotation function with `aws secretsmanager rotate-secret`",
            )
        if not _is_pending(description):  # AWS recognizes a repeated request by its token
            yield from self._call("RotateSecret", ClientRequestToken=str(uuid5(NAMESPACE_OID, identity)))

    def verify(self, value: Secret) -> Flow[bool]:
        if _is_pending((yield from self._call("DescribeSecret"))):
            raise UnavailableError.for_now(
                "AWS is still rotating this secret, or its last rotation failed", hint="try again later"
            )
        return (yield from super().verify(value))

    def _call(self, action: str, **members: str) -> Flow[dict[str, Any]]:
        terms = self._means.operations.terms()
        answer = yield from self._session.request(action, {"SecretId": self._secret, **members}, terms)
        if is_absent(answer):
            raise ArgumentValueError(f"secret {self._secret} not found in AWS Secrets Manager")
        if not answer.ok:
            raise self._session.error(answer, action)
        return answer.body


def _parse_json_object(text: str) -> dict[str, Any] | None:
    """The members of a JSON object; ``None`` if the text is not one."""
    try:
        document = json.loads(text)
    except ValueError:
        return None
    return document if isinstance(document, dict) else None


def _is_pending(description: Mapping[str, Any]) -> bool:
    """Whether a rotation has begun and not ended (the API reference's RotateSecret)."""
    return any(
        "AWSPENDING" in stages and "AWSCURRENT" not in stages for stages in description["VersionIdsToStages"].values()
    )
