"""Sign requests with Signature Version 4 (AWS General Reference, "Signing AWS API requests").

botocore can do this too, but importing it takes longer than reading a secret.
"""

import hashlib
import hmac
from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Final
lazy from urllib.parse import quote

from factorywager.model.named_tuple import NamedTuple

FORM_CONTENT_TYPE: Final = "application/x-www-form-urlencoded; charset=utf-8"


class AwsCredentials(NamedTuple):
    """The credentials that sign a request.

    Attributes:
        key: the access key's identifier, which is not secret.
        secret: the access key.
        token: of a session; ``None`` for a key that has no end.
    """

    key: str
    secret: str
    token: str | None


def sign_headers(
    service: str, action: str | None, body: bytes, login: AwsCredentials, region: str, host: str, now: datetime
) -> Mapping[str, str]:
    """Return the signed headers for a POST to ``/``.

    Args:
        service: the signing name, such as ``secretsmanager``.
        action: the ``X-Amz-Target``, such as ``secretsmanager.GetSecretValue``; ``None`` for a form-encoded request.
        host: includes the port, unless it is the scheme's default.
        now: in UTC. AWS rejects a request that is five minutes old.
    """
    timestamp = now.strftime("%Y%m%dT%H%M%SZ")
    content_type = FORM_CONTENT_TYPE if action is None else "application/x-amz-json-1.1"
    headers = {"content-type": content_type, "host": host, "x-amz-date": timestamp}
    if login.token is not None:
        headers["x-amz-security-token"] = login.token
    if action is not None:
        headers["x-amz-target"] = action
    scope = f"{timestamp[:8]}/{region}/{service}/aws4_request"
    text = build_canonical_request("POST", "/", "", headers, hashlib.sha256(body).hexdigest())
    headers["authorization"] = format_authorization(
        login.key, scope, headers, compute_signature(login.secret, scope, timestamp, text)
    )
    return headers


def build_canonical_request(method: str, path: str, query: str, headers: Mapping[str, str], payload: str) -> str:
    """Build the canonical request, which is the text that is signed.

    Args:
        path: the result of `canonicalize_path`, except for S3.
        query: as it appears in the URL.
        headers: the signed headers, with lowercase names, sorted.
        payload: the hash of the body, or the placeholder in the X-Amz-Content-SHA256 header.
    """
    pairs = sorted(pair.partition("=")[::2] for pair in query.split("&")) if query else []
    lines = "".join(f"{name}:{value}\n" for name, value in headers.items())
    parameters = "&".join(f"{name}={value}" for name, value in pairs)
    return f"{method}\n{path}\n{parameters}\n{lines}\n{';'.join(headers)}\n{payload}"


def canonicalize_path(path: str) -> str:
    """A URL's path as all services but S3 want it signed: escaped once more, without dots and repeated slashes."""
    kept: list[str] = []
    for segment in path.split("/"):
        if segment == "..":
            del kept[-1:]
        elif segment not in ("", "."):
            kept.append(segment)
    return quote(f"/{'/'.join(kept)}{'/' if kept and path.endswith('/') else ''}", safe="/~")


def compute_signature(secret: str, scope: str, timestamp: str, text: str) -> str:
    """Return a request's Signature Version 4, in hexadecimal.

    Args:
        scope: ``DAY/REGION/SERVICE/aws4_request``.
        timestamp: as the header X-Amz-Date has it.
        text: see `build_canonical_request`.
    """
    key = f"AWS4{secret}".encode()
    for part in scope.split("/"):
        key = hmac.digest(key, part.encode(), "sha256")
    string_to_sign = f"AWS4-HMAC-SHA256\n{timestamp}\n{scope}\n{hashlib.sha256(text.encode('latin-1')).hexdigest()}"
    return hmac.digest(key, string_to_sign.encode(), "sha256").hex()


def format_authorization(key: str, scope: str, names: Iterable[str], signature: str) -> str:
    """The header that carries a signature."""
    return f"AWS4-HMAC-SHA256 Credential={key}/{scope}, SignedHeaders={';'.join(names)}, Signature={signature}"
