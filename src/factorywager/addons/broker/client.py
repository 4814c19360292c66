"""Sends one HTTP request from a separate process behind the broker, which treats it like any other.

Standard input has the request as a JSON document.  Standard output gets a line with the answer's status and headers, or
with the error, and below it the answer's text as it arrives.  The caller enforces the time limit.
"""

import json
import os
import re
import sys
from http.client import HTTPException, HTTPResponse
from typing import Final
from urllib.request import HTTPErrorProcessor, Request, build_opener

VARIABLE_PATTERN: Final = re.compile(r"\$(?:(\w+)|\{(\w+)\})", re.ASCII)

_MAX_RESPONSE_BYTES: Final = 1 << 20  # bytes; an event stream has no end


class _PassThroughErrors(HTTPErrorProcessor):
    """Passes on redirections and errors like any other answer."""

    def http_response(self, request: Request, response: HTTPResponse) -> HTTPResponse:
        return response

    https_response = http_response


def main() -> None:
    spec = json.load(sys.stdin)
    marks = {name: os.environ[name] for name in spec["names"] if name in os.environ}

    def filled(text: str) -> str:
        return VARIABLE_PATTERN.sub(lambda match: marks.get(match[1] or match[2], match[0]), text)

    try:
        headers = {name: filled(text) for name, text in spec["headers"].items()}
        body = None if spec["body"] is None else spec["body"].encode()
        request = Request(filled(spec["url"]), body, headers, method=spec["method"])  # noqa: S310 - it is https
        answer = build_opener(_PassThroughErrors).open(request)
    except (OSError, ValueError, HTTPException) as error:
        _write(json.dumps({"error": str(error)}).encode() + b"\n")
        return
    _write(json.dumps({"status": answer.status, "headers": dict(answer.headers.items())}).encode() + b"\n")
    remaining = _MAX_RESPONSE_BYTES
    try:
        while remaining > 0 and (chunk := answer.read1(remaining)):
            _write(chunk)
            remaining -= len(chunk)
    except OSError, HTTPException:
        sys.exit(1)
    sys.exit(1 if remaining > 0 and answer.length else 0)  # the connection was closed before Content-Length was reached


def _write(data: bytes) -> None:
    sys.stdout.buffer.write(data)
    sys.stdout.buffer.flush()
