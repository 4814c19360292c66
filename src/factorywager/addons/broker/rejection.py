"""The error for a request that the broker does not forward, and its messages.

Each client shows another part of an answer: requests, httpx, aiohttp and urllib the status line's reason; gh and many
SDKs ``message`` of a JSON document; curl, Node and git a plain text.  So each part has the whole sentence.
"""

import json
import os
import re
from shlex import quote
from typing import Final

from factorywager.model.fields import InvalidValueError
from factorywager.project.manifest.requests import describe_as_rule, is_ambiguous_path, parse_request_rule

from .credential import BrokerCredential

_MAX_REASON_LENGTH: Final = 4000  # aiohttp reads status lines of up to 8190 bytes
# cmd.exe knows only double quotes, and expands %NAME% in them; PowerShell expands $NAME and `x, and has more quotes.
_SPECIAL_ON_WINDOWS: Final = re.compile(r'["$`]|%[^0-9%].*%|\\$|[^ -~]')


class Rejection(Exception):  # noqa: N818 - no fault of this program
    """Raised to answer a request with an error response instead of forwarding it.

    Args:
        status: the response's HTTP status.
        words: a clause that says why.
        command: the command that would allow the request.
        name, request: the variable whose value is not given, and the request as a rule has it, for the record.
    """

    def __init__(self, status: int, words: str, command: str = "", *, name: str = "", request: str = "") -> None:
        super().__init__(words)
        self.status = status
        self.name = name
        self.request = request
        self.text = f"factorywager: {words}" + (f"\nto allow it, run: {command}" if command else "")

    @property
    def reason(self) -> bytes:
        """The text on one line of ASCII."""
        return "; ".join(self.text.splitlines())[:_MAX_REASON_LENGTH].encode("ascii", "replace")

    def build_response(self, accept: bytes) -> tuple[list[tuple[bytes, bytes]], bytes]:
        """The headers and the body.

        Args:
            accept: the request's Accept header.
        """
        if b"json" in accept.lower():
            kind = b"application/json"
            body = json.dumps({"message": self.text, "error": {"message": self.text}}).encode()
        else:
            kind, body = b"text/plain; charset=utf-8", f"{self.text}\n".encode()
        headers = [
            (b"Content-Type", kind),
            (b"Content-Length", str(len(body)).encode()),
            (b"X-FactoryWager", b"refused"),
        ]
        if self.status == 407:  # git sends the password only when it is asked for it (RFC 9110, 11.7.1)
            headers.append((b"Proxy-Authenticate", b'Basic realm="factorywager"'))
        return headers, body


def no_rule_error(
    credential: BrokerCredential, method: str, host: str, port: int, path: str, parameter: str
) -> Rejection:
    """The rejection of a request that no rule allows; it names the rule that is missing, if there can be one."""
    request = describe_as_rule(method, host, port, path, parameter)
    if credential.is_login:
        return Rejection(
            403, f"the credentials for {credential.requests[0]} cannot be sent to another server: {request}"
        )
    if is_ambiguous_path(path) and any(rule.path and rule.matches_server(host, port) for rule in credential.requests):
        return Rejection(
            403,
            "the URL path is ambiguous, so it cannot be checked against the rules",
            name=credential.variable,
            request=request,
        )

    if path.endswith("/info/refs"):  # git's first request; the next ones are for other paths of the repository
        repository = describe_as_rule(method, host, port, path.removesuffix("/info/refs"))
        missing = f"{repository.partition(' ')[2]}/**"
    else:
        missing = request
    try:
        parse_request_rule(missing)
        command = format_rule_command(credential.name, missing)
    except InvalidValueError:
        command = ""

    words = f"no rule allows {credential.name} in this request: {request}"
    return Rejection(403, words, command, name=credential.variable, request=request)


def get_command_name() -> str:
    """The name of our command in advice that the user pastes into any shell.  In PowerShell, `fw` is Format-Wide."""
    return "factorywager" if os.name == "nt" else "fw"


def format_rule_command(name: str, rule: str) -> str:
    """The command that adds a rule; empty if a shell of this system would run or expand a part of it.

    The user pastes it into another terminal, so `quote_argument`, which looks at this process's shell, does not fit.
    """
    if os.name != "nt":
        return f"fw agent rule add {name} {quote(rule)}"
    return "" if _SPECIAL_ON_WINDOWS.search(rule) else f'factorywager agent rule add {name} "{rule}"'


def not_stored_error(credential: BrokerCredential, request: str) -> Rejection:
    words = f"{credential.name} is not stored yet; run: {get_command_name()} set {credential.name}"
    return Rejection(403, words, name=credential.variable, request=request)


def changed_format_error(credential: BrokerCredential, request: str) -> Rejection:
    words = f"the value of {credential.name} no longer has the format of its placeholder; restart `fw run`"
    return Rejection(403, words, name=credential.variable, request=request)


def describe_failed_reload(reason: str) -> str:
    return f"the broker cannot reload its rules ({reason}); restart `{get_command_name()} agent run`"


def misplaced_error(credential: BrokerCredential, place: str, request: str) -> Rejection:
    words = f"{credential.name} cannot be sent in {place}"
    return Rejection(403, words, name=credential.variable, request=request)


def aws_signature_error(credential: BrokerCredential, request: str) -> Rejection:
    words = "the broker cannot re-sign this kind of AWS request; use a lease with --give instead"
    return Rejection(403, words, name=credential.variable, request=request)


def invalid_header_error(credential: BrokerCredential, request: str) -> Rejection:
    words = f"{credential.name} cannot be sent in a header: it contains a newline or ends with a space"
    return Rejection(403, words, name=credential.variable, request=request)
