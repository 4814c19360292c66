"""Moto's server, corrected where it does not answer as AWS does: ``python moto_server.py -p 0``.

AWS refuses to write a secret that waits for its end (the API reference's InvalidRequestException), and a value above 64
KiB (its quotas).  A version that AWSCURRENT was moved to is the one that is read.

`ListSecrets` "might not reflect changes from the last five minutes" (its description in botocore): while there is a
file ``behind`` in the home of the server, each list stays what it was when it was first asked for.

`PutParameter` without a key takes the account's default one, and without a tier the standard one, also for a parameter
that has others; and it refuses ``{{…}}`` (its description in botocore).

A value under a customer managed key also needs ``kms:Decrypt``, or fails with ``DecryptionFailure`` or ``InvalidKeyId``
if the key cannot be used (botocore's models).  Here, ``alias/denied`` and ``alias/disabled`` are such keys.  The texts
are those of users' reports.

Moto runs no function that rotates a secret.  `rotated` does the four steps of one, after it has answered, as AWS does;
what the function would change is the file ``accepted/SECRET`` in the home of the server.
"""

import json
import re
import secrets
import threading
from collections.abc import Callable
from inspect import signature
from pathlib import Path
from typing import Any

from moto.core.exceptions import JsonRESTError
from moto.secretsmanager.exceptions import InvalidParameterException, InvalidRequestException
from moto.secretsmanager.models import SecretsManagerBackend
from moto.server import main
from moto.ssm.exceptions import ValidationException
from moto.ssm.models import Parameter, SimpleSystemManagerBackend

LONGEST = 65_536  # bytes


def strict(write: Callable[..., Any]) -> Callable[..., Any]:
    def checked(self: SecretsManagerBackend, *arguments: Any, **named: Any) -> Any:
        given = [each for each in (*arguments, *named.values()) if isinstance(each, str | bytes)]
        if self._is_valid_identifier(given[0]) and self.secrets[given[0]].is_deleted():
            raise InvalidRequestException("You can't do this because the secret was marked for deletion.")
        if any(len(each) > LONGEST for each in given):
            raise InvalidParameterException("The secret value is too long.")
        return write(self, *arguments, **named)

    return checked


_move = SecretsManagerBackend.update_secret_version_stage


def moved(
    self: SecretsManagerBackend,
    secret_id: str,
    version_stage: str,
    remove_from_version_id: str,
    move_to_version_id: str,
) -> tuple[str, str]:
    result = _move(self, secret_id, version_stage, remove_from_version_id, move_to_version_id)
    if version_stage == "AWSCURRENT":
        self.secrets[secret_id].set_default_version_id(move_to_version_id)
    return result


_put = SimpleSystemManagerBackend.put_parameter


def put(*arguments: Any, **more: Any) -> Any:
    named = signature(_put).bind(*arguments, **more).arguments
    if re.search(r"\{\{.*\}\}", named["value"], re.S):
        raise ValidationException("Parameter value can't nest another parameter.")
    if named["parameter_type"] == "SecureString":
        named["keyid"] = named["keyid"] or "alias/aws/ssm"
    return _put(**named | {"tier": named["tier"] or "Standard"})


class KeyDenied(InvalidRequestException):
    """Moto reports an error of this class for one secret of a batch."""

    code = "AccessDeniedException"


class KeyDisabled(InvalidRequestException):
    code = "DecryptionFailure"


_get = SecretsManagerBackend.get_secret_value


def decrypt_secret(self: SecretsManagerBackend, secret_id: str, *arguments: Any, **named: Any) -> Any:
    result = _get(self, secret_id, *arguments, **named)
    key = self.secrets[secret_id].kms_key_id
    if key == "alias/denied":
        raise KeyDenied("Access to KMS is not allowed")
    if key == "alias/disabled":
        raise KeyDisabled("Secrets Manager can't decrypt the secret value: the key is disabled.")
    return result


_describe = Parameter.response_object


def decrypt_parameter(self: Parameter, decrypt: bool = False, region: str | None = None) -> Any:
    if decrypt and self.keyid == "alias/denied":
        raise JsonRESTError("AccessDeniedException", "User: made-up is not authorized to perform: kms:Decrypt")
    if decrypt and self.keyid == "alias/disabled":
        raise JsonRESTError("InvalidKeyId", "The key is disabled.")
    return _describe(self, decrypt, region)


_list = SecretsManagerBackend.list_secrets
_seen: dict[str, Any] = {}


def listed(self: SecretsManagerBackend, *arguments: Any, **named: Any) -> Any:
    if not (Path.home() / "behind").exists():
        _seen.clear()
        return _list(self, *arguments, **named)
    return _seen.setdefault(repr((arguments, named)), _list(self, *arguments, **named))


def rotated(self: SecretsManagerBackend, secret_id: str, client_request_token: str = "", **settings: Any) -> Any:
    secret = self.secrets[secret_id]
    secret.rotation_requested = True
    secret.rotation_enabled = bool(settings.get("rotation_lambda_arn")) or secret.rotation_enabled
    token = client_request_token or secrets.token_hex(16)
    stages = [version["version_stages"] for version in secret.versions.values()]
    if any("AWSPENDING" in each and "AWSCURRENT" not in each for each in stages):
        raise InvalidRequestException("A previous rotation isn't complete. That rotation will be reattempted.")
    if token not in secret.versions and settings.get("rotate_immediately") is not False:
        value = json.loads(secret.versions[secret.default_version_id]["secret_string"])
        value["password"] = secrets.token_hex(8)
        text = json.dumps(value)
        self._add_secret(secret_id, text, version_id=token, version_stages=["AWSPENDING"])  # createSecret
        threading.Thread(target=_finish, args=(self, secret_id, text, token)).start()
    return secret.to_short_dict()


def _finish(self: SecretsManagerBackend, secret_id: str, text: str, token: str) -> None:
    accepted = Path.home() / "accepted" / secret_id
    accepted.with_suffix(".draft").write_text(text)  # setSecret
    accepted.with_suffix(".draft").replace(accepted)
    before = self.secrets[secret_id].default_version_id  # finishSecret
    self.update_secret_version_stage(secret_id, "AWSCURRENT", before, token)
    self.secrets[secret_id].versions[token]["version_stages"].remove("AWSPENDING")


SimpleSystemManagerBackend.put_parameter = put
Parameter.response_object = decrypt_parameter
SecretsManagerBackend.get_secret_value = decrypt_secret
SecretsManagerBackend.rotate_secret = rotated
SecretsManagerBackend.list_secrets = listed
SecretsManagerBackend.update_secret_version_stage = moved
for name in ("create_secret", "put_secret_value"):
    setattr(SecretsManagerBackend, name, strict(getattr(SecretsManagerBackend, name)))

if __name__ == "__main__":
    main()
