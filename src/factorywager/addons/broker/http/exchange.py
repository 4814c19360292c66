"""Checks a request against the rules, and replaces its placeholders with values or rejects it."""

import re
from base64 import b64decode, b64encode
from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple
from urllib.parse import quote, unquote_to_bytes

from factorywager.addons.broker.credential import BrokerCredential
from factorywager.addons.broker.placeholders.parts import PATH
from factorywager.addons.broker.placeholders.substitution import Substitution, list_substitutions
from factorywager.addons.broker.rejection import (
    Rejection,
    aws_signature_error,
    changed_format_error,
    invalid_header_error,
    misplaced_error,
    no_rule_error,
    not_stored_error,
)
from factorywager.project.manifest.requests import SECRET_MARKER, AllowedRequest, describe_as_rule, is_ambiguous_path

from .aws_request import AwsRequest
from .body_fields import parse_body_fields

type Headers = Sequence[tuple[bytes, bytes]]

# Headers that identify the client or its origin.  They end up in logs, and no server reads a credential from them.
_NO_SECRET_HEADERS: Final = frozenset({b"host", b"cookie", b"referer", b"origin", b"user-agent", b"via", b"forwarded"})
_PROXY_HEADERS: Final = frozenset({b"proxy-authorization", b"proxy-connection"})
_BASIC: Final = re.compile(rb"(basic +)((?:[a-z0-9+/]{4})*(?:[a-z0-9+/]{2,3})?)=*", re.IGNORECASE)
_AWS: Final = (b"AWS4-", b"AWS ")  # Signature Version 4, for one region or several, and its predecessor
_AWS_QUERY: Final = "X-Amz-Signature="
_PATH_SAFE: Final = "/:@!$&'()*+,;="  # need no escape there (RFC 3986, 3.3)
_INVALID_HEADER_VALUE: Final = re.compile(rb"[\x00\n\v\f\r]|\A[ \t]|[ \t]\Z")  # RFC 9110, 5.5


class ClientRequest(NamedTuple):
    """An HTTP request as the client sent it, usually without its body.

    Attributes:
        method, target, headers: as the client has written them.
        host, port: the server to which the connection leads.
        digest: the hash of the body, if `aws_request.needs_digest`.
        body: if it is one that `parse_body_fields` reads.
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
        return describe_as_rule(self.method, self.host, self.port, self.target.partition("?")[0])


class AdmittedRequest(NamedTuple):
    """A request that passed the rules, with values in place of its placeholders.

    Attributes:
        used: the credentials whose values are in it.
        encoded: encoded forms of such a value, as in Basic auth, each with the text that the client sent instead.
        signer: the credential that signed the request, and whose value is not in it.
        body: replaces the request's body.
        rules: if a value is in the path, the rule that allowed each credential, to be recorded instead of the path.
    """

    target: str
    headers: Headers
    used: Sequence[BrokerCredential]
    encoded: Mapping[bytes, bytes]
    signer: BrokerCredential | None = None
    body: bytes = b""
    rules: Mapping[str, str] = {}

    def __repr__(self) -> str:
        return f"AdmittedRequest({', '.join(credential.name for credential in self.used)})"


def admit_request(request: ClientRequest, credentials: Iterable[BrokerCredential]) -> AdmittedRequest:
    """Put values into a request, where rules allow it.

    Raises:
        Rejection: a placeholder is where no value may go, or the request is for another host.
    """
    names = {name.lower() for name, _ in request.headers}
    # A body in chunks has no other length, and servers could choose the wrong one (RFC 9112, 6.1).
    excluded = _PROXY_HEADERS | {b"content-length"} if b"transfer-encoding" in names else _PROXY_HEADERS
    headers = [header for header in request.headers if header[0].lower() not in excluded]

    host_headers = [value.decode("latin-1").lower() for name, value in headers if name.lower() == b"host"]
    if not host_headers:  # HTTP/1.0
        headers.insert(0, (b"Host", request.server.encode()))
    elif host_headers not in ([request.host], [f"{request.host}:{request.port}"]):
        raise Rejection(421, f"the request's host does not match this connection, which is to {request.server}")

    filler = _RequestFiller(request, credentials)
    target = filler.fill_target()
    filled: Headers = [filler.fill_header(*header) for header in headers]
    body = filler.fill_body()
    if filler.signer is not None:
        filled = filler.sign_headers(target, filled)
    elif len(body) != len(request.body):
        length = str(len(body)).encode()
        filled = [(name, length if name.lower() == b"content-length" else value) for name, value in filled]
    return AdmittedRequest(
        target, filled, list(filler.used.values()), filler.encoded, filler.signer, body, filler.rules
    )


class _RequestFiller:
    """Replaces the placeholders in each part of one request, and tracks which credentials were used."""

    def __init__(self, request: ClientRequest, credentials: Iterable[BrokerCredential]) -> None:
        self.used: dict[str, BrokerCredential] = {}
        self.encoded: dict[bytes, bytes] = {}
        self.rules: dict[str, str] = {}
        self._request = request
        self._path, _, self._query = request.target.partition("?")
        self._known = [
            (substitution, credential)
            for credential in credentials
            for substitution in list_substitutions(credential.placeholder)
        ]
        self._in_path: tuple[Substitution, BrokerCredential] | None = None
        self._marked = self._path  # with `SECRET_MARKER` in place of the placeholder
        self._is_for_aws = _AWS_QUERY in self._query or any(
            name.lower() == b"authorization" and value.startswith(_AWS) for name, value in request.headers
        )
        self._aws = AwsRequest(request) if self._is_for_aws else None
        self.signer = None if self._aws is None else self._aws.find_signer(credential for _, credential in self._known)

    def fill_target(self) -> str:
        path = self._fill_path()
        pairs = self._query.split("&")
        for index, pair in enumerate(pairs):
            key, _, text = pair.partition("=")
            self._fill_text(unquote_to_bytes(key), place="a query parameter name")
            plain = unquote_to_bytes(text.replace("+", " "))
            filled = self._fill_text(plain, parameter=key)
            if filled is not plain:
                pairs[index] = f"{key}={quote(filled, safe='')}"
        return f"{path}?{'&'.join(pairs)}" if "?" in self._request.target else path

    def fill_header(self, name: bytes, value: bytes) -> tuple[bytes, bytes]:
        lower = name.lower()
        if lower == b"baggage":  # Sentry's SDKs send the key of their DSN to every server, for tracing
            return name, value

        if lower in _NO_SECRET_HEADERS:
            self._fill_text(value, place=f"the {lower.decode()} header")
        elif lower == b"authorization" and (login := _BASIC.fullmatch(value)):
            plain = b64decode(login[2] + b"==")
            filled = self._fill_text(plain)
            if filled is not plain:
                encoded = b64encode(filled)
                self.encoded[encoded] = value[len(login[1]) :]
                return name, login[1] + encoded
        else:
            filled = self._fill_text(value)
            if filled is not value:
                if _INVALID_HEADER_VALUE.search(filled):
                    raise invalid_header_error(next(reversed(self.used.values())), str(self._request))
                return name, filled
        return name, value

    def fill_body(self) -> bytes:
        """Return the body, with each field that consists of a placeholder replaced by its value.

        Elsewhere it may have placeholders: an agent's requests to its model quote what programs have printed.
        """
        body = self._request.body
        if self._is_for_aws or not any(substitution.text in body for substitution, _ in self._known):
            return body

        known = {substitution.text: (substitution, credential) for substitution, credential in self._known}
        pieces: list[bytes] = []
        offset = 0
        for field in parse_body_fields(self._request.headers, body):
            if field.value in known:
                substitution, credential = known[field.value]
                # a tool's login has no rule, and servers take one from a form, too (docker's OAuth2 token requests)
                value = self._use_value(substitution, credential, "" if credential.is_login else field.name)
                pieces += body[offset : field.begin], field.written(value)
                offset = field.end
        return b"".join((*pieces, body[offset:]))

    def sign_headers(self, target: str, headers: Headers) -> Headers:
        """The headers with the signature of the signer's value."""
        assert self._aws is not None
        assert self.signer is not None
        whole = list_substitutions(self.signer.placeholder)[0]
        return self._aws.sign_headers(target, headers, self._use_value(whole, self.signer, ""))

    def _fill_path(self) -> str:
        """The path with the value of the one placeholder in it, if there is one."""
        plain = unquote_to_bytes(self._path)
        present = [(substitution, credential) for substitution, credential in self._known if substitution.text in plain]
        if not present:
            return self._path

        marked = self._path
        for substitution, credential in present:
            before = marked
            for spelling in (substitution.text.decode(), quote(substitution.text), quote(substitution.text, safe="")):
                marked = marked.replace(spelling, SECRET_MARKER)
            if marked != before:
                self._in_path = substitution, credential

        rest = unquote_to_bytes(marked)
        if (
            self._in_path is None
            or marked.count(SECRET_MARKER) > 1
            or any(substitution.text in rest for substitution, _ in present)
        ):
            where = "the URL path more than once or with unusual escapes"
            raise misplaced_error(present[0][1], where, str(self._request._replace(target="/")))
        substitution, credential = self._in_path
        if credential.is_login:
            raise misplaced_error(credential, "the URL path", str(self._request._replace(target="/")))

        self._marked = marked
        value = self._use_value(substitution, credential, "", is_in_path=True)
        escaped = quote(value, safe=_PATH_SAFE + "%" if substitution.place == PATH else _PATH_SAFE)
        if escaped.encode() != value:
            self.encoded[escaped.encode()] = substitution.text
        return marked.replace(SECRET_MARKER, escaped)

    def _fill_text(self, text: bytes, *, parameter: str = "", place: str = "") -> bytes:
        """Replace the placeholders in a text. Returns the same object if there are none.

        Args:
            parameter: the query parameter whose value the text is, spelled as in the URL.
            place: a description of the text's location, if no value is allowed there.
        """
        for substitution, credential in self._known:
            if substitution.text in text:
                if place:
                    raise misplaced_error(credential, place, str(self._request._replace(target="/")))
                text = text.replace(substitution.text, self._use_value(substitution, credential, parameter))
        return text

    def _use_value(
        self, substitution: Substitution, credential: BrokerCredential, parameter: str, *, is_in_path: bool = False
    ) -> bytes:
        if self._is_for_aws and self.signer is None:
            raise aws_signature_error(credential, str(self._request))
        rule = self._find_rule(substitution, credential, parameter, is_in_path=is_in_path)
        if credential.value is None:
            raise not_stored_error(credential, str(rule) if self._in_path else str(self._request))
        value = substitution.read_value(credential)
        if value is None:
            raise changed_format_error(credential, str(self._request))
        self.used[credential.name] = credential
        if self._in_path is not None:
            self.rules[credential.name] = str(rule._replace(host=self._request.host))
        return value

    def _find_rule(
        self, substitution: Substitution, credential: BrokerCredential, parameter: str, *, is_in_path: bool
    ) -> AllowedRequest:
        """The rule that allows the text here.

        A part of a URL needs no ``{secret}`` or ``?parameter`` in the rule to go where the stored URL has it.

        Raises:
            Rejection: no rule allows it.
        """
        method, _, _, host, port, *_ = self._request
        paths = [self._path]
        if self._in_path is not None:
            part, owner = self._in_path
            if owner is not credential:
                paths.append(self._marked.replace(SECRET_MARKER, "*"))
            elif is_in_path and not (
                part.place == PATH
                and part.server == (host, port)
                and f"{self._marked}/".startswith(f"{part.prefix}{SECRET_MARKER}/")
                and not is_ambiguous_path(self._path)
            ):
                paths = [self._marked]
            else:
                paths.append(self._marked)

        names = [parameter]
        if (
            parameter
            and substitution.is_own_parameter(host, port, self._path, parameter)
            and not is_ambiguous_path(self._path)
        ):
            names.append("")

        for rule in credential.requests:
            if any(rule.allows(method, host, port, path, name) for path in paths for name in names):
                return rule
        raise no_rule_error(credential, method, host, port, paths[-1], names[-1])
