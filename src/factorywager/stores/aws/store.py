"""`AwsStore`: entries in AWS Secrets Manager.

An entry ``SERVICE/NAME`` is the secret of that name, with its value as AWS's own tools show it.  A deleted secret can
be restored for thirty days, which `create` and `set` do themselves, because its name is taken meanwhile.

AWS answers late: a list may lack the last five minutes, and everything else is "eventually consistent" (botocore's
model).  So the versions that this process has written are asked for by their own identifiers.
"""

from __future__ import annotations

import base64
import builtins
import uuid
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, Final

from ...errors import ArgumentValueError, TooLongError
from ...flow import Flow
from ...model import Info, Ref, Secret
from ...model.utf8 import is_text
from ..abilities import Diagnosis, revised
from ..remote import ConcurrentBulkMixin, LatestVersions, back_off, map_names
from ..rest import RestResponse
from ..store import Options, Terms
from .names import MAX_NAME_LENGTH, decode_ref, encode_secret_name, list_name_spellings, list_prefix_spellings
from .responses import extract_value, is_absent, is_deleted
from .session import AwsSession
from .translate import STORE

_CURRENT: Final = "AWSCURRENT"
_BATCH: Final = 20  # secrets of one BatchGetSecretValue
_PAGE: Final = 100  # secrets of one ListSecrets
_MAX_ATTEMPTS: Final = 10  # attempts, in case other clients create and delete the secret during a write

_NAME_TOO_LONG: Final = (
    f"name too long: AWS Secrets Manager allows {MAX_NAME_LENGTH} characters for the service and name combined"
)


class AwsStore(ConcurrentBulkMixin):
    """Secrets of one region of one account.

    Args:
        profile: the part after ``aws://`` in the store's name; empty for the one that the environment names.

    .. versionadded:: 1.4
    """

    name = STORE
    lasting = True
    longest_value = 65_536  # bytes (AWS Secrets Manager quotas)
    shares_places = False

    def __init__(self, profile: str = "") -> None:
        self._profile = profile
        self._session = AwsSession(profile)
        self._latest: LatestVersions[str] = LatestVersions()  # versions

    def where(self) -> str | None:
        return self._session.identity.where()

    def close(self) -> None:
        self._session.close()

    def examine(self, terms: Terms) -> Flow[builtins.list[Diagnosis]]:
        from .examine import examine

        return (yield from examine(self._session, self._profile, "ListSecrets", terms))

    # --- one entry ----------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        refused: RestResponse | None = None
        for secret in list_name_spellings(ref):
            if len(secret) > MAX_NAME_LENGTH:
                continue
            members = {"SecretId": secret, "VersionStage": _CURRENT}
            answer = yield from self._session.ask("GetSecretValue", members, terms)
            answer = yield from self._ensure_fresh(ref, secret, answer, terms)
            if answer.ok:
                return Secret(extract_value(answer.body))
            refused = refused if is_absent(answer) else answer
        if refused is not None:
            raise self._session.error(refused, "GetSecretValue")
        return None

    def _ensure_fresh(self, ref: Ref, secret: str, answer: RestResponse, terms: Terms) -> Flow[RestResponse]:
        """Return ``response``, or the version that this process wrote if AWS is still serving an older one."""
        written = self._latest.get(ref)
        if written in (None, answer.body.get("VersionId")) or is_deleted(answer):
            return answer
        for turn in range(_MAX_ATTEMPTS):
            yield from back_off(
                turn, terms.deadline, "AWS accepted the write but is still returning older data; try again in a moment"
            )
            own = yield from self._session.ask("GetSecretValue", {"SecretId": secret, "VersionId": written}, terms)
            if own.ok and _CURRENT in own.body.get("VersionStages", ()):
                return own
            if own.ok or answer.ok or not is_absent(own) or is_deleted(own):
                break
        self._latest.forget(ref)  # the version was replaced, or the secret deleted
        return answer

    def check_limits(self, ref: Ref, value: Secret) -> None:
        if min(map(len, list_name_spellings(ref))) > MAX_NAME_LENGTH:
            raise ArgumentValueError(_NAME_TOO_LONG)
        _check_length(value)

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        members = _build_value_fields(value)
        secret = yield from self._require_name(ref, terms)
        for _ in range(_MAX_ATTEMPTS):
            answer = yield from self._ask("PutSecretValue", {"SecretId": secret, **members}, terms)
            if is_deleted(answer):
                yield from self._ask("RestoreSecret", {"SecretId": secret}, terms)
            elif answer.ok or (yield from self._create_secret(secret, members, terms)).ok:
                self._latest.record(ref, members["ClientRequestToken"])
                return
        raise self._session.error(answer, "PutSecretValue")

    def create(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[bool]:
        members = _build_value_fields(value)
        secret = yield from self._require_name(ref, terms)
        answer = yield from self._create_secret(secret, members, terms)
        if not is_deleted(answer):
            if answer.ok:
                self._latest.record(ref, members["ClientRequestToken"])
            return answer.ok
        yield from self._ask("RestoreSecret", {"SecretId": secret}, terms)
        answer = yield from self._ask("PutSecretValue", {"SecretId": secret, **members}, terms)
        if not answer.ok:
            raise self._session.error(answer, "PutSecretValue")
        self._latest.record(ref, members["ClientRequestToken"])
        return True

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        """Have AWS delete it in thirty days; ``aws secretsmanager restore-secret`` brings it back until then."""
        secret = yield from self._find_name(ref, terms)
        if secret is None:
            return False
        self._latest.forget(ref)
        answer = yield from self._ask("DeleteSecret", {"SecretId": secret}, terms)
        return answer.ok or (is_deleted(answer) and answer.doubtful)

    def purge(self, ref: Ref, terms: Terms) -> Flow[None]:
        secret = yield from self._find_name(ref, terms)
        if secret is not None:
            self._latest.forget(ref)
            yield from self._ask("DeleteSecret", {"SecretId": secret, "ForceDeleteWithoutRecovery": True}, terms)

    def exists(self, ref: Ref, terms: Terms) -> Flow[bool]:
        return (yield from self.revision(ref, None, terms)) is not None

    # --- several ------------------------------------------------------------------------------

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        if names is None:
            names = [info.name for info in (yield from self.list(service, terms))]
        wanted = {secret: name for name in names for secret in list_name_spellings(Ref(service, name))}
        secrets = [secret for secret in wanted if len(secret) <= MAX_NAME_LENGTH]
        found: dict[str, Secret] = {}
        for at in range(0, len(secrets), _BATCH):
            batch = secrets[at : at + _BATCH]
            answer = yield from self._session.ask("BatchGetSecretValue", {"SecretIdList": batch}, terms)
            for entry in answer.body.get("SecretValues", ()):
                name = wanted[entry["Name"]]
                if self._latest.get(Ref(service, name)) in (None, entry.get("VersionId")):
                    found[name] = Secret(extract_value(entry))
            failed = {entry["SecretId"]: entry["ErrorCode"] for entry in answer.body.get("Errors", ())}
            # a policy may allow single reads only; and the answer to a single read shows why it fails
            rest = [
                wanted[secret]
                for secret in batch
                if failed.get(secret) != "ResourceNotFoundException" or self._latest.get(Ref(service, wanted[secret]))
            ]
            names = [name for name in rest if name not in found]
            alone = yield from map_names(names, lambda name: self.get(Ref(service, name), terms), terms, reads=True)
            found.update((name, value) for name, value in alone.items() if value is not None)
        return found

    def list(self, service: str | None, terms: Terms) -> Flow[builtins.list[Info]]:
        found = yield from self._describe_all(service, terms)
        return sorted(
            Info(*ref, self.name, _read_timestamp(entry, "CreatedDate"), _read_timestamp(entry, "LastChangedDate"))
            for ref, entry in found.items()
        )

    # --- changes from a known state -----------------------------------------------------------

    def revisions(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        found = yield from self._describe_all(service, terms)
        return {ref.name: str(_find_current_version(entry)) for ref, entry in found.items()}

    def revision(self, ref: Ref, since: str | None, terms: Terms) -> Flow[str | None]:
        """See `remote.LooksUpRevision`."""
        secret = yield from self._find_name(ref, terms)
        if secret is None:
            return None
        if since is not None and self._latest.get(ref) is None:
            self._latest.record(ref, since)
        entry = yield from self._describe(ref, secret, terms)
        return None if entry is None else _find_current_version(entry)

    def revise(self, ref: Ref, value: Secret | None, revision: str | None, terms: Terms) -> Flow[str | None]:
        """AWS moves the AWSCURRENT label only from the specified version. Deletion has no such condition, so the
        revision is checked first; a deletion can be undone.
        """
        secret = yield from self._require_name(ref, terms)
        members = None if value is None else _build_value_fields(value)
        if revision is None and members is not None:
            answer = yield from self._create_secret(secret, members, terms)
            if answer.ok:
                self._latest.record(ref, members["ClientRequestToken"])
                return members["ClientRequestToken"]
            if not is_deleted(answer):
                raise revised(self.name, ref)
            yield from self._ask("RestoreSecret", {"SecretId": secret}, terms)
        found = yield from self._describe(ref, secret, terms)
        version = None if found is None else _find_current_version(found)
        if revision is not None and version != revision:
            raise revised(self.name, ref)
        if members is None:
            if version is not None and revision is None:
                raise revised(self.name, ref)
            self._latest.forget(ref)
            yield from self._ask("DeleteSecret", {"SecretId": secret}, terms)
            return None
        token = members["ClientRequestToken"]
        stage = f"factorywager-{token}"
        yield from self._ask("PutSecretValue", {"SecretId": secret, "VersionStages": [stage], **members}, terms)
        move = {"SecretId": secret, "VersionStage": _CURRENT, "MoveToVersionId": token, "RemoveFromVersionId": version}
        moved = yield from self._session.ask("UpdateSecretVersionStage", move, terms)
        unmark = {"SecretId": secret, "VersionStage": stage, "RemoveFromVersionId": token}
        yield from self._session.ask("UpdateSecretVersionStage", unmark, terms)
        if moved.kind == "InvalidParameterException" and not moved.doubtful:
            raise revised(self.name, ref)
        if not moved.ok:
            raise self._session.error(moved, "UpdateSecretVersionStage")
        self._latest.record(ref, token)
        return token

    # --- the service --------------------------------------------------------------------------

    def _ask(self, action: str, members: Mapping[str, Any], terms: Terms) -> Flow[RestResponse]:
        """Send a request. Raises for every error except "not found"."""
        answer = yield from self._session.ask(action, members, terms)
        if answer.ok or is_absent(answer):
            return answer
        raise self._session.error(answer, action)

    def _find_name(self, ref: Ref, terms: Terms) -> Flow[str | None]:
        """Return the AWS name for an entry, whether or not it exists; ``None`` if the name would be too long."""
        own = encode_secret_name(ref)
        for secret in list_name_spellings(ref):
            if secret != own and len(secret) <= MAX_NAME_LENGTH:  # AWS may have created it with this name
                answer = yield from self._session.ask("DescribeSecret", {"SecretId": secret}, terms)
                if answer.ok:
                    return secret
        return own if len(own) <= MAX_NAME_LENGTH else None

    def _require_name(self, ref: Ref, terms: Terms) -> Flow[str]:
        """
        Raises:
            ArgumentValueError: the name is longer than a secret's can be.
        """
        secret = yield from self._find_name(ref, terms)
        if secret is None:
            raise ArgumentValueError(_NAME_TOO_LONG)
        return secret

    def _describe(self, ref: Ref, secret: str, terms: Terms) -> Flow[dict[str, Any] | None]:
        """The service's description of a secret; ``None`` if it has no value, or is deleted."""
        answer = yield from self._ask("DescribeSecret", {"SecretId": secret}, terms)
        written = self._latest.get(ref)
        if written is not None and _find_current_version(answer.body) != written and "DeletedDate" not in answer.body:
            own = yield from self._session.ask("GetSecretValue", {"SecretId": secret, "VersionId": written}, terms)
            if own.ok and _CURRENT in own.body.get("VersionStages", ()):  # the description is stale
                return {**answer.body, "VersionIdsToStages": {written: [_CURRENT]}}
        return None if _find_current_version(answer.body) is None or "DeletedDate" in answer.body else answer.body

    def _describe_all(self, service: str | None, terms: Terms) -> Flow[dict[Ref, dict[str, Any]]]:
        """The service's description of each secret that has a value."""
        members: dict[str, Any] = {"MaxResults": _PAGE}
        folders = () if service is None else tuple(filter(None, list_prefix_spellings(service)))
        if folders:
            members["Filters"] = [{"Key": "name", "Values": [*folders]}]  # the beginning of the name
        found: dict[Ref, dict[str, Any]] = {}
        while True:
            answer = yield from self._ask("ListSecrets", members, terms)
            for entry in answer.body.get("SecretList", ()):
                ref = decode_ref(entry["Name"])
                if (
                    ref is not None
                    and service in (None, ref.service)
                    and "DeletedDate" not in entry
                    and _find_current_version(entry)
                ):
                    found[ref] = entry
            if not answer.body.get("NextToken"):
                break
            members["NextToken"] = answer.body["NextToken"]
        for ref in self._latest.list_missing(service, found):
            described = yield from self._describe(ref, (yield from self._require_name(ref, terms)), terms)
            if described is not None:
                found[ref] = described
        return found

    def _create_secret(self, secret: str, members: Mapping[str, Any], terms: Terms) -> Flow[RestResponse]:
        """Create a secret. The response is not ``ok`` if its name is taken."""
        answer = yield from self._session.ask("CreateSecret", {"Name": secret, **members}, terms)
        if answer.ok or is_deleted(answer) or answer.kind == "ResourceExistsException":
            return answer
        raise self._session.error(answer, "CreateSecret")


def _build_value_fields(value: Secret) -> dict[str, str]:
    """Return the request fields for a value, including an idempotency token.

    Raises:
        TooLongError: it is longer than a secret can be.
    """
    _check_length(value)
    with value.bytes as view:
        binary = None if is_text(value) else base64.b64encode(view).decode()
    member = {"SecretString": value.reveal()} if binary is None else {"SecretBinary": binary}
    return {**member, "ClientRequestToken": str(uuid.uuid4())}


def _find_current_version(entry: Mapping[str, Any]) -> str | None:
    """Return the AWSCURRENT version in a DescribeSecret response or a ListSecrets item."""
    versions = entry.get("VersionIdsToStages") or entry.get("SecretVersionsToStages") or {}
    return next((version for version, stages in versions.items() if _CURRENT in stages), None)


def _read_timestamp(entry: Mapping[str, Any], member: str) -> datetime | None:
    return datetime.fromtimestamp(entry[member], UTC) if member in entry else None


def _check_length(value: Secret) -> None:
    with value.bytes as view:
        if len(view) > AwsStore.longest_value:
            raise TooLongError(
                "value too long: AWS Secrets Manager allows at most 65,536 bytes",
                hint="keep the data in an encrypted file and store only its key",
                store=STORE,
            )
