"""`admitted`: the head of a request as the server gets it, with values in the place of placeholders, or a `Refusal`."""

from __future__ import annotations

import re
from base64 import b64decode, b64encode
from collections.abc import Iterable, Mapping, Sequence
from typing import Final, TypeAlias
from urllib.parse import quote, unquote_to_bytes

from ..model.named_tuple import NamedTuple
from ..project.manifest.requests import described
from .aws_request import AwsRequest
from .credential import Credential
from .fields import fields
from .refusal import Refusal, misplaced, no_rule, not_stored, signed_for_aws, unsendable

Headers: TypeAlias = Sequence[tuple[bytes, bytes]]

# Headers that tell who asks and from where.  They end in logs, and no server looks for a credential in them.
_NO_PLACE: Final = frozenset({b"host", b"cookie", b"referer", b"origin", b"user-agent", b"via", b"forwarded"})
_FOR_A_PROXY: Final = frozenset({b"proxy-authorization", b"proxy-connection"})
_BASIC: Final = re.compile(rb"(basic +)((?:[a-z0-9+/]{4})*(?:[a-z0-9+/]{2,3})?)=*", re.IGNORECASE)
_AWS: Final = (b"AWS4-", b"AWS ")  # Signature Version 4, for one region or several, and its predecessor
_AWS_QUERY: Final = "X-Amz-Signature="
_NO_HEADER: Final = re.compile(rb"[\x00\n\v\f\r]|\A[ \t]|[ \t]\Z")  # RFC 9110, 5.5


class Request(NamedTuple):
    """The head of a request.

    Attributes:
        method, target, headers: as the client has written them.
        host, port: the server to which the connection leads.
        digest: the hash of the body, if `aws_request.needs_digest`.
        body: if it is one that `fields` reads.
    """

    method: str
    target: str
    headers: Headers
    host: str
    port: int
    digest: str = ""
    body: bytes = b""

    @property
    def server(self) -> str:
        return self.host if self.port == 443 else f"{self.host}:{self.port}"

    def __str__(self) -> str:
        """The rule that allows it.  It has no query, which can be secret."""
        return described(self.method, self.host, self.port, self.target.partition("?")[0])


class Admitted(NamedTuple):
    """A head that may be sent.

    Attributes:
        used: the credentials whose values are in it.
        encoded: the logins with such a value, with those that the client has sent in their place.
        signer: the one of them that is not in it, but has signed it.
        body: in place of the request's.
    """

    target: str
    headers: Headers
    used: Sequence[Credential]
    encoded: Mapping[bytes, bytes]
    signer: Credential | None = None
    body: bytes = b""

    def __repr__(self) -> str:
        return f"Admitted({', '.join(each.name for each in self.used)})"


def admitted(request: Request, credentials: Iterable[Credential]) -> Admitted:
    """Put values into a request, where rules allow it.

    Raises:
        Refusal: a placeholder is where no value may go, or the request is for another host.
    """
    names = {name.lower() for name, _ in request.headers}
    # A body in chunks has no other length, and servers could choose the wrong one (RFC 9112, 6.1).
    left_out = _FOR_A_PROXY | {b"content-length"} if b"transfer-encoding" in names else _FOR_A_PROXY
    headers = [each for each in request.headers if each[0].lower() not in left_out]
    named = [value.decode("latin-1").lower() for name, value in headers if name.lower() == b"host"]
    if not named:  # HTTP/1.0
        headers.insert(0, (b"Host", request.server.encode()))
    elif named not in ([request.host], [f"{request.host}:{request.port}"]):
        raise Refusal(421, f"the request's host does not match this connection, which is to {request.server}")
    filling = _Filling(request, credentials)
    target = filling.target()
    filled: Headers = [filling.header(*each) for each in headers]
    body = filling.body()
    if filling.signer is not None:
        filled = filling.signed(target, filled)
    elif len(body) != len(request.body):
        length = str(len(body)).encode()
        filled = [(name, length if name.lower() == b"content-length" else value) for name, value in filled]
    return Admitted(target, filled, list(filling.used.values()), filling.encoded, filling.signer, body)


class _Filling:
    """The work of `admitted`."""

    def __init__(self, request: Request, credentials: Iterable[Credential]) -> None:
        self.used: dict[str, Credential] = {}
        self.encoded: dict[bytes, bytes] = {}
        self._request = request
        self._path, _, self._query = request.target.partition("?")
        self._known = [(each.placeholder.encode(), each) for each in credentials]
        self._is_for_aws = _AWS_QUERY in self._query or any(
            name.lower() == b"authorization" and value.startswith(_AWS) for name, value in request.headers
        )
        self._aws = AwsRequest(request) if self._is_for_aws else None
        self.signer = None if self._aws is None else self._aws.signer(each for _, each in self._known)

    def target(self) -> str:
        self._filled(unquote_to_bytes(self._path), place="the URL path")
        pairs = self._query.split("&")
        for at, pair in enumerate(pairs):
            key, _, text = pair.partition("=")
            self._filled(unquote_to_bytes(key), place="a query parameter name")
            plain = unquote_to_bytes(text.replace("+", " "))
            filled = self._filled(plain, parameter=key)
            if filled is not plain:
                pairs[at] = f"{key}={quote(filled, safe='')}"
        return f"{self._path}?{'&'.join(pairs)}" if self._query else self._request.target

    def header(self, name: bytes, value: bytes) -> tuple[bytes, bytes]:
        lower = name.lower()
        if lower in _NO_PLACE:
            self._filled(value, place=f"the {lower.decode()} header")
        elif lower == b"authorization" and (login := _BASIC.fullmatch(value)):
            plain = b64decode(login[2] + b"==")
            filled = self._filled(plain)
            if filled is not plain:
                encoded = b64encode(filled)
                self.encoded[encoded] = value[len(login[1]) :]
                return name, login[1] + encoded
        else:
            filled = self._filled(value)
            if filled is not value:
                if _NO_HEADER.search(filled):
                    raise unsendable(next(reversed(self.used.values())), str(self._request))
                return name, filled
        return name, value

    def body(self) -> bytes:
        """The body, with a value where a placeholder is all of a field.

        Elsewhere it may have placeholders: an agent's requests to its model quote what programs have printed.
        """
        body = self._request.body
        if self._is_for_aws or not any(placeholder in body for placeholder, _ in self._known):
            return body
        known = dict(self._known)
        pieces: list[bytes] = []
        at = 0
        for field in fields(self._request.headers, body):
            if (credential := known.get(field.value)) is not None:
                # a tool's login has no rule, and servers take one from a form, too (docker's OAuth2 token requests)
                value = self._value(credential, "" if credential.is_login else field.name)
                pieces += body[at : field.begin], field.written(value)
                at = field.end
        return b"".join((*pieces, body[at:]))

    def signed(self, target: str, headers: Headers) -> Headers:
        """The headers with the signature of the signer's value."""
        assert self._aws is not None
        assert self.signer is not None
        return self._aws.signed(target, headers, self._value(self.signer, ""))

    def _filled(self, text: bytes, *, parameter: str = "", place: str = "") -> bytes:
        """The text with its values; the same object if it has none.

        Args:
            parameter: the one of the query that it is the value of, as the URL has it.
            place: what it is, if no value may be there.
        """
        for placeholder, credential in self._known:
            if placeholder in text:
                if place:
                    raise misplaced(credential, place, str(self._request._replace(target="/")))
                text = text.replace(placeholder, self._value(credential, parameter))
        return text

    def _value(self, credential: Credential, parameter: str) -> bytes:
        method, _, _, host, port, *_ = self._request
        if self._is_for_aws and self.signer is None:
            raise signed_for_aws(credential, str(self._request))
        if not any(rule.allows(method, host, port, self._path, parameter) for rule in credential.requests):
            raise no_rule(credential, method, host, port, self._path, parameter)
        if credential.value is None:
            raise not_stored(credential, str(self._request))
        self.used[credential.name] = credential
        return credential.value
