"""Parse an AWS access key that is stored as a secret.

The value is the output of ``aws configure export-credentials`` or ``aws sts``, or the lines of a profile in
~/.aws/credentials.
"""

import json
import re
from typing import Any, Final

from factorywager.errors import CorruptError
from factorywager.model import Secret
from factorywager.model.named_tuple import NamedTuple

KEY_FORMAT_HINT: Final = (
    "store the output of `aws configure export-credentials`, or the two lines aws_access_key_id=… and "
    "aws_secret_access_key=…"
)

# Key of ~/.aws/credentials: key of what the command prints.
_KEYS: Final = {
    "aws_access_key_id": "AccessKeyId",
    "aws_secret_access_key": "SecretAccessKey",
    "aws_session_token": "SessionToken",
    "aws_account_id": "AccountId",
    "expiration": "Expiration",
    "region": "Region",
}
_BY_SPELLING: Final = _KEYS | {name.lower(): name for name in _KEYS.values()}
_COMMENT: Final = re.compile(r"^[ \t]*[#;].*", re.M)
_PAIR: Final = re.compile(
    r"(aws_\w+|AccessKeyId|SecretAccessKey|SessionToken|AccountId|\bexpiration|\bregion)\"?[ \t]*[=:][ \t]*"
    r"[\"']?([^\s\"',;]+(?: \d\d:[\d:.+-]+Z?)?)",
    re.I,
)
# The API's limits for an AccessKeyId (botocore, service-2.json of iam)
_KEY: Final = re.compile(r"\w{16,128}", re.A)
_SECRET: Final = re.compile(r"[\w/+=]{16,}", re.A)


class StoredKey(NamedTuple):
    """An AWS access key that was read from a secret.

    Attributes:
        key: the access key ID, which is not secret.
        token: the session token; ``None`` for a long-lived key.
        region: the region in the profile's lines; empty if there is none.
    """

    key: str
    secret: str
    token: str | None
    region: str

    def __repr__(self) -> str:
        return f"StoredKey({self.key})"


def parse_stored_key(value: Secret) -> StoredKey:
    """Parse the access key in a stored value.

    Raises:
        CorruptError: the value is no access key, or several.
    """
    pairs = _parse_pairs(Secret(value.bytes).reveal())
    fields = dict(pairs)
    key, secret = fields.get("AccessKeyId", ""), fields.get("SecretAccessKey", "")
    if not _KEY.fullmatch(key) or not _SECRET.fullmatch(secret):
        raise CorruptError("the value is not an AWS access key", hint=KEY_FORMAT_HINT)
    if len({text for name, text in pairs if name == "AccessKeyId"}) > 1:
        raise CorruptError(
            "the value contains more than one AWS access key", hint="store each access key as a separate secret"
        )
    return StoredKey(key, secret, fields.get("SessionToken"), fields.get("Region", ""))


def parse_credential_fields(text: str) -> dict[str, str]:
    """Parse the credential fields in a text, keyed as ``aws configure export-credentials`` prints them."""
    return dict(_parse_pairs(text))


def _parse_pairs(text: str) -> list[tuple[str, str]]:
    """Return the names and values in a text, including duplicates."""
    pairs = _parse_json_pairs(text) if text.lstrip().startswith("{") else []
    named = ((_BY_SPELLING.get(key.lower()), value) for key, value in pairs or _PAIR.findall(_COMMENT.sub("", text)))
    return [(name, str(value)) for name, value in named if name and value]


def _parse_json_pairs(text: str) -> list[tuple[str, Any]]:
    """The members of a JSON document, however deep: `aws sts` has them below ``Credentials``."""
    pairs: list[tuple[str, Any]] = []
    try:
        json.loads(text, object_pairs_hook=pairs.extend)
    except ValueError, RecursionError:
        return []
    return pairs
