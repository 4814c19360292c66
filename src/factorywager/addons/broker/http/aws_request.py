"""Re-signs AWS requests (Signature Version 4) that a client signed with a placeholder.

The placeholder is identified by signing the request with each candidate and comparing signatures. So no variable needs
a particular name, and a request that the broker parses differently from its client is rejected instead of being signed
wrongly.
"""

import re
from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from factorywager.stores.aws.signature import (
    build_canonical_request,
    canonicalize_path,
    compute_signature,
    format_authorization,
)

if TYPE_CHECKING:
    from factorywager.addons.broker.credential import BrokerCredential

    from .exchange import ClientRequest, Headers

_SCHEME: Final = "AWS4-HMAC-SHA256 "
_SCOPE: Final = r"[0-9]{8}/[^/\s]+/[^/\s]+/aws4_request"
_AUTHORIZATION: Final = re.compile(
    rf"{_SCHEME}Credential=\S+/({_SCOPE}), *SignedHeaders=([^,\s]+), *Signature=([0-9a-f]{{64}})"
)
_HASH_HEADER: Final = "x-amz-content-sha256"
_STREAMING_PREFIX: Final = "STREAMING-AWS4-"  # the body has signatures, too
_REWRITTEN_HEADERS: Final = ("accept-encoding", "content-length")  # by the broker, and AWS does not need them signed


class AwsRequest:
    """A request whose AWS signature may have been made with a placeholder.

    Args:
        request: as the client has sent it.
    """

    def __init__(self, request: ClientRequest) -> None:
        headers = _canonicalize_headers(request.headers)
        authorization = _AUTHORIZATION.fullmatch(headers.get("authorization", ""))
        self._timestamp = headers.get("x-amz-date", "")
        self._scope, names, self._signature = authorization.groups() if authorization is not None else ("", "", "")
        self._names = names.split(";")
        self._can_resign = authorization is not None and not headers.get(_HASH_HEADER, "").startswith(_STREAMING_PREFIX)
        self._escapes = True
        self._request = request

    def find_signer(self, credentials: Iterable[BrokerCredential]) -> BrokerCredential | None:
        """Return the credential whose placeholder signed the request; ``None`` if none did, or it cannot be
        re-signed.
        """
        if not self._can_resign:
            return None
        known = [*credentials]
        for self._escapes in (True, False):
            text = self._build_signed_text(self._request, self._names)
            for credential in known:
                if compute_signature(credential.placeholder, self._scope, self._timestamp, text) == self._signature:
                    return credential
        return None

    def sign_headers(self, target: str, headers: Headers, secret: bytes) -> Headers:
        """The headers with a new signature.

        Args:
            target, headers: with values in the place of placeholders.
        """
        present = _canonicalize_headers(headers)
        names = [name for name in self._names if name in present and name not in _REWRITTEN_HEADERS]
        text = self._build_signed_text(self._request._replace(target=target, headers=headers), names)
        signature = compute_signature(secret.decode("latin-1"), self._scope, self._timestamp, text)
        key = present["authorization"].partition("Credential=")[2].partition(f"/{self._scope}")[0]
        value = format_authorization(key, self._scope, names, signature).encode("latin-1")
        return [(name, value if name.lower() == b"authorization" else old) for name, old in headers]

    def _build_signed_text(self, request: ClientRequest, names: Iterable[str]) -> str:
        headers = _canonicalize_headers(request.headers)
        path, _, query = request.target.partition("?")
        signed = {name: headers.get(name, "") for name in names}
        payload = headers.get(_HASH_HEADER, request.digest)
        return build_canonical_request(
            request.method, canonicalize_path(path) if self._escapes else path, query, signed, payload
        )


def needs_digest(request: ClientRequest) -> bool:
    """Whether the signature is for the body as well, and no header has its hash."""
    headers = _canonicalize_headers(request.headers)
    return headers.get("authorization", "").startswith(_SCHEME) and _HASH_HEADER not in headers


def _canonicalize_headers(headers: Headers) -> dict[str, str]:
    """Return the canonical header values for signing, by lowercase name."""
    by_name: dict[str, list[str]] = {}
    for name, value in headers:
        by_name.setdefault(name.decode().lower(), []).append(" ".join(value.decode("latin-1").split()))
    return {name: ",".join(values) for name, values in by_name.items()}
