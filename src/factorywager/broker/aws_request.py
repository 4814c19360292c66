"""Re-signs AWS requests (Signature Version 4) that a client signed with a placeholder.

The placeholder is identified by signing the request with each candidate and comparing signatures. So no variable needs
a particular name, and a request that the broker parses differently from its client is rejected instead of being signed
wrongly.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from ..stores.aws.signature import authorization, escaped, signature, signed_text

if TYPE_CHECKING:
    from .credential import Credential
    from .exchange import Headers, Request

_MARK: Final = "AWS4-HMAC-SHA256 "
_SCOPE: Final = r"[0-9]{8}/[^/\s]+/[^/\s]+/aws4_request"
_FORM: Final = re.compile(rf"{_MARK}Credential=\S+/({_SCOPE}), *SignedHeaders=([^,\s]+), *Signature=([0-9a-f]{{64}})")
_HASH: Final = "x-amz-content-sha256"
_IN_PIECES: Final = "STREAMING-AWS4-"  # the body has signatures, too
_CHANGED: Final = ("accept-encoding", "content-length")  # by the broker, and AWS does not need them signed


class AwsRequest:
    """A request whose AWS signature may have been made with a placeholder.

    Args:
        request: as the client has sent it.
    """

    def __init__(self, request: Request) -> None:
        headers = _by_name(request.headers)
        found = _FORM.fullmatch(headers.get("authorization", ""))
        self._moment = headers.get("x-amz-date", "")
        self._scope, names, self._signature = found.groups() if found is not None else ("", "", "")
        self._names = names.split(";")
        self._can_repeat = found is not None and not headers.get(_HASH, "").startswith(_IN_PIECES)
        self._escapes = True
        self._request = request

    def signer(self, credentials: Iterable[Credential]) -> Credential | None:
        """The one whose placeholder has signed the request; ``None`` if there is none, or nobody can sign it anew."""
        if not self._can_repeat:
            return None
        known = [*credentials]
        for self._escapes in (True, False):
            text = self._text(self._request, self._names)
            for each in known:
                if signature(each.placeholder, self._scope, self._moment, text) == self._signature:
                    return each
        return None

    def signed(self, target: str, headers: Headers, secret: bytes) -> Headers:
        """The headers with a new signature.

        Args:
            target, headers: with values in the place of placeholders.
        """
        present = _by_name(headers)
        names = [name for name in self._names if name in present and name not in _CHANGED]
        text = self._text(self._request._replace(target=target, headers=headers), names)
        made = signature(secret.decode("latin-1"), self._scope, self._moment, text)
        key = present["authorization"].partition("Credential=")[2].partition(f"/{self._scope}")[0]
        value = authorization(key, self._scope, names, made).encode("latin-1")
        return [(name, value if name.lower() == b"authorization" else old) for name, old in headers]

    def _text(self, request: Request, names: Iterable[str]) -> str:
        headers = _by_name(request.headers)
        path, _, query = request.target.partition("?")
        signed = {name: headers.get(name, "") for name in names}
        payload = headers.get(_HASH, request.digest)
        return signed_text(request.method, escaped(path) if self._escapes else path, query, signed, payload)


def needs_digest(request: Request) -> bool:
    """Whether the signature is for the body as well, and no header has its hash."""
    headers = _by_name(request.headers)
    return headers.get("authorization", "").startswith(_MARK) and _HASH not in headers


def _by_name(headers: Headers) -> dict[str, str]:
    """Their values as they are signed, by their names in small letters."""
    found: dict[str, list[str]] = {}
    for name, value in headers:
        found.setdefault(name.decode().lower(), []).append(" ".join(value.decode("latin-1").split()))
    return {name: ",".join(values) for name, values in found.items()}
