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
from ..remote import Latest, OneByOne, each, pause
from ..rest import Answer
from ..store import Options, Terms
from .answers import absent, deleted, value_of
from .names import LONGEST, beginnings_of, names_of, ref_of, secret_of
from .session import AwsSession
from .translate import STORE

_CURRENT: Final = "AWSCURRENT"
_BATCH: Final = 20  # secrets of one BatchGetSecretValue
_PAGE: Final = 100  # secrets of one ListSecrets
_TURNS: Final = 10  # attempts, in case other clients create and delete the secret during a write

_NAME_TOO_LONG: Final = (
    f"name too long: AWS Secrets Manager allows {LONGEST} characters for the service and name combined"
)


class AwsStore(OneByOne):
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
        self._latest: Latest[str] = Latest()  # versions

    def where(self) -> str | None:
        return self._session.identity.where()

    def close(self) -> None:
        self._session.close()

    def examine(self, terms: Terms) -> Flow[builtins.list[Diagnosis]]:
        from .examine import examine

        return (yield from examine(self._session, self._profile, "ListSecrets", terms))

    # --- one entry ----------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        refused: Answer | None = None
        for secret in names_of(ref):
            if len(secret) > LONGEST:
                continue
            members = {"SecretId": secret, "VersionStage": _CURRENT}
            answer = yield from self._session.ask("GetSecretValue", members, terms)
            answer = yield from self._not_before(ref, secret, answer, terms)
            if answer.done:
                return Secret(value_of(answer.body))
            refused = refused if absent(answer) else answer
        if refused is not None:
            raise self._session.error(refused, "GetSecretValue")
        return None

    def _not_before(self, ref: Ref, secret: str, answer: Answer, terms: Terms) -> Flow[Answer]:
        """Return ``answer``, or the version that this process wrote if AWS is still serving an older one."""
        written = self._latest.of(ref)
        if written in (None, answer.body.get("VersionId")) or deleted(answer):
            return answer
        for turn in range(_TURNS):
            yield from pause(
                turn, terms.deadline, "AWS accepted the write but is still returning older data; try again in a moment"
            )
            own = yield from self._session.ask("GetSecretValue", {"SecretId": secret, "VersionId": written}, terms)
            if own.done and _CURRENT in own.body.get("VersionStages", ()):
                return own
            if own.done or answer.done or not absent(own) or deleted(own):
                break
        self._latest.forget(ref)  # the version was replaced, or the secret deleted
        return answer

    def check_limits(self, ref: Ref, value: Secret) -> None:
        if min(map(len, names_of(ref))) > LONGEST:
            raise ArgumentValueError(_NAME_TOO_LONG)
        _check_length(value)

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        members = _written(value)
        secret = yield from self._named(ref, terms)
        for _ in range(_TURNS):
            answer = yield from self._ask("PutSecretValue", {"SecretId": secret, **members}, terms)
            if deleted(answer):
                yield from self._ask("RestoreSecret", {"SecretId": secret}, terms)
            elif answer.done or (yield from self._make(secret, members, terms)).done:
                self._latest.note(ref, members["ClientRequestToken"])
                return
        raise self._session.error(answer, "PutSecretValue")

    def create(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[bool]:
        members = _written(value)
        secret = yield from self._named(ref, terms)
        answer = yield from self._make(secret, members, terms)
        if not deleted(answer):
            if answer.done:
                self._latest.note(ref, members["ClientRequestToken"])
            return answer.done
        yield from self._ask("RestoreSecret", {"SecretId": secret}, terms)
        answer = yield from self._ask("PutSecretValue", {"SecretId": secret, **members}, terms)
        if not answer.done:
            raise self._session.error(answer, "PutSecretValue")
        self._latest.note(ref, members["ClientRequestToken"])
        return True

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        """Have AWS delete it in thirty days; ``aws secretsmanager restore-secret`` brings it back until then."""
        secret = yield from self._known(ref, terms)
        if secret is None:
            return False
        self._latest.forget(ref)
        answer = yield from self._ask("DeleteSecret", {"SecretId": secret}, terms)
        return answer.done or (deleted(answer) and answer.doubtful)

    def purge(self, ref: Ref, terms: Terms) -> Flow[None]:
        secret = yield from self._known(ref, terms)
        if secret is not None:
            self._latest.forget(ref)
            yield from self._ask("DeleteSecret", {"SecretId": secret, "ForceDeleteWithoutRecovery": True}, terms)

    def exists(self, ref: Ref, terms: Terms) -> Flow[bool]:
        return (yield from self.revision(ref, None, terms)) is not None

    # --- several ------------------------------------------------------------------------------

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        if names is None:
            names = [info.name for info in (yield from self.list(service, terms))]
        wanted = {secret: name for name in names for secret in names_of(Ref(service, name))}
        secrets = [secret for secret in wanted if len(secret) <= LONGEST]
        found: dict[str, Secret] = {}
        for at in range(0, len(secrets), _BATCH):
            batch = secrets[at : at + _BATCH]
            answer = yield from self._session.ask("BatchGetSecretValue", {"SecretIdList": batch}, terms)
            for entry in answer.body.get("SecretValues", ()):
                name = wanted[entry["Name"]]
                if self._latest.of(Ref(service, name)) in (None, entry.get("VersionId")):
                    found[name] = Secret(value_of(entry))
            failed = {entry["SecretId"]: entry["ErrorCode"] for entry in answer.body.get("Errors", ())}
            # a policy may allow single reads only; and the answer to a single read shows why it fails
            rest = [
                wanted[secret]
                for secret in batch
                if failed.get(secret) != "ResourceNotFoundException" or self._latest.of(Ref(service, wanted[secret]))
            ]
            names = [name for name in rest if name not in found]
            alone = yield from each(names, lambda name: self.get(Ref(service, name), terms), terms, reads=True)
            found.update((name, value) for name, value in alone.items() if value is not None)
        return found

    def list(self, service: str | None, terms: Terms) -> Flow[builtins.list[Info]]:
        found = yield from self._overview(service, terms)
        return sorted(
            Info(*ref, self.name, _moment(entry, "CreatedDate"), _moment(entry, "LastChangedDate"))
            for ref, entry in found.items()
        )

    # --- changes from a known state -----------------------------------------------------------

    def revisions(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        found = yield from self._overview(service, terms)
        return {ref.name: str(_current(entry)) for ref, entry in found.items()}

    def revision(self, ref: Ref, since: str | None, terms: Terms) -> Flow[str | None]:
        """See `remote.LooksUp`."""
        secret = yield from self._known(ref, terms)
        if secret is None:
            return None
        if since is not None and self._latest.of(ref) is None:
            self._latest.note(ref, since)
        entry = yield from self._described(ref, secret, terms)
        return None if entry is None else _current(entry)

    def revise(self, ref: Ref, value: Secret | None, revision: str | None, terms: Terms) -> Flow[str | None]:
        """AWS moves the AWSCURRENT label only from the specified version. Deletion has no such condition, so the
        revision is checked first; a deletion can be undone.
        """
        secret = yield from self._named(ref, terms)
        members = None if value is None else _written(value)
        if revision is None and members is not None:
            answer = yield from self._make(secret, members, terms)
            if answer.done:
                self._latest.note(ref, members["ClientRequestToken"])
                return members["ClientRequestToken"]
            if not deleted(answer):
                raise revised(self.name, ref)
            yield from self._ask("RestoreSecret", {"SecretId": secret}, terms)
        found = yield from self._described(ref, secret, terms)
        version = None if found is None else _current(found)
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
        if not moved.done:
            raise self._session.error(moved, "UpdateSecretVersionStage")
        self._latest.note(ref, token)
        return token

    # --- the service --------------------------------------------------------------------------

    def _ask(self, action: str, members: Mapping[str, Any], terms: Terms) -> Flow[Answer]:
        """The service's answer, also if there is no such secret."""
        answer = yield from self._session.ask(action, members, terms)
        if answer.done or absent(answer):
            return answer
        raise self._session.error(answer, action)

    def _known(self, ref: Ref, terms: Terms) -> Flow[str | None]:
        """The name of an entry's secret, which need not be there; ``None`` if none can be."""
        own = secret_of(ref)
        for secret in names_of(ref):
            if secret != own and len(secret) <= LONGEST:  # AWS may have given it
                answer = yield from self._session.ask("DescribeSecret", {"SecretId": secret}, terms)
                if answer.done:
                    return secret
        return own if len(own) <= LONGEST else None

    def _named(self, ref: Ref, terms: Terms) -> Flow[str]:
        """
        Raises:
            ArgumentValueError: the name is longer than a secret's can be.
        """
        secret = yield from self._known(ref, terms)
        if secret is None:
            raise ArgumentValueError(_NAME_TOO_LONG)
        return secret

    def _described(self, ref: Ref, secret: str, terms: Terms) -> Flow[dict[str, Any] | None]:
        """The service's description of a secret; ``None`` if it has no value, or is deleted."""
        answer = yield from self._ask("DescribeSecret", {"SecretId": secret}, terms)
        written = self._latest.of(ref)
        if written is not None and _current(answer.body) != written and "DeletedDate" not in answer.body:
            own = yield from self._session.ask("GetSecretValue", {"SecretId": secret, "VersionId": written}, terms)
            if own.done and _CURRENT in own.body.get("VersionStages", ()):  # AWS has not got to it
                return {**answer.body, "VersionIdsToStages": {written: [_CURRENT]}}
        return None if _current(answer.body) is None or "DeletedDate" in answer.body else answer.body

    def _overview(self, service: str | None, terms: Terms) -> Flow[dict[Ref, dict[str, Any]]]:
        """The service's description of each secret that has a value."""
        members: dict[str, Any] = {"MaxResults": _PAGE}
        folders = () if service is None else tuple(filter(None, beginnings_of(service)))
        if folders:
            members["Filters"] = [{"Key": "name", "Values": [*folders]}]  # the beginning of the name
        found: dict[Ref, dict[str, Any]] = {}
        while True:
            answer = yield from self._ask("ListSecrets", members, terms)
            for entry in answer.body.get("SecretList", ()):
                ref = ref_of(entry["Name"])
                if (
                    ref is not None
                    and service in (None, ref.service)
                    and "DeletedDate" not in entry
                    and _current(entry)
                ):
                    found[ref] = entry
            if not answer.body.get("NextToken"):
                break
            members["NextToken"] = answer.body["NextToken"]
        for ref in self._latest.beyond(service, found):
            described = yield from self._described(ref, (yield from self._named(ref, terms)), terms)
            if described is not None:
                found[ref] = described
        return found

    def _make(self, secret: str, members: Mapping[str, Any], terms: Terms) -> Flow[Answer]:
        """Make a secret; the answer shows whether that was done, or that its name is taken."""
        answer = yield from self._session.ask("CreateSecret", {"Name": secret, **members}, terms)
        if answer.done or deleted(answer) or answer.kind == "ResourceExistsException":
            return answer
        raise self._session.error(answer, "CreateSecret")


def _written(value: Secret) -> dict[str, str]:
    """A value as a request has it, with a number by which the service knows the write again.

    Raises:
        TooLongError: it is longer than a secret can be.
    """
    _check_length(value)
    with value.bytes as view:
        binary = None if is_text(value) else base64.b64encode(view).decode()
    member = {"SecretString": value.reveal()} if binary is None else {"SecretBinary": binary}
    return {**member, "ClientRequestToken": str(uuid.uuid4())}


def _current(entry: Mapping[str, Any]) -> str | None:
    """The version that is the value of a secret, as it is described alone or in a list."""
    versions = entry.get("VersionIdsToStages") or entry.get("SecretVersionsToStages") or {}
    return next((version for version, stages in versions.items() if _CURRENT in stages), None)


def _moment(entry: Mapping[str, Any], member: str) -> datetime | None:
    return datetime.fromtimestamp(entry[member], UTC) if member in entry else None


def _check_length(value: Secret) -> None:
    with value.bytes as view:
        if len(view) > AwsStore.longest_value:
            raise TooLongError(
                "value too long: AWS Secrets Manager allows at most 65,536 bytes",
                hint="keep the data in an encrypted file and store only its key",
                store=STORE,
            )
