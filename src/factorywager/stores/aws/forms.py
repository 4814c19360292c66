"""`FormClient`: a client for IAM and STS, which take form-encoded requests and respond with XML."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final
from urllib.parse import urlencode

from ...errors import DeadlineError, PlatformError, StoreError, UnavailableError
from ...flow import Deadline, Flow
from ...transports.http import Client, Http, Reply
from ..remote import Quiet, insist
from ..rest import Answer
from .identity import AwsAccess

_VERSIONS: Final = {"iam": "2010-05-08", "sts": "2011-06-15"}
# AWS has done nothing, and its client asks again (botocore, _retry.json)
_BUSY: Final = ("Throttling", "ThrottlingException", "RequestLimitExceeded", "TooManyRequestsException")


class FormClient:
    """Sends signed, form-encoded requests with retries.

    Args:
        client: the HTTP client.
    """

    def __init__(self, client: Client) -> None:
        self._client = client
        self._quiet = Quiet()

    def ask(self, access: AwsAccess, said: Mapping[str, str], deadline: Deadline, *, repeats: bool) -> Flow[Answer]:
        """The final answer to a request; its body has the ``text``, and the time at AWS as ``now``.

        Args:
            said: the action and its parameters.
            repeats: whether the request may be done twice.  If not, it is sent again only if AWS is too busy for it.

        Raises:
            DeadlineError: AWS did not serve in time.
            UnavailableError: it cannot be reached.
        """
        body = urlencode({**said, "Version": _VERSIONS[access.service]}).encode()

        def send() -> Flow[Answer]:
            request = Http(
                self._client, "POST", f"{access.url}/", deadline, headers=access.headers(None, body), body=body
            )
            try:
                reply: Reply = yield request
            except (UnavailableError, DeadlineError) as error:
                if not repeats or deadline.passed:
                    raise
                return Answer(0, "", {}, error)
            answer = _parsed(reply.status, reply.body.decode(errors="replace"))
            answer.body["now"] = reply.headers.now
            reply.body[:] = bytes(len(reply.body))
            return answer._replace(wait=reply.wait, final=not repeats and answer.kind not in _BUSY)

        answer, _ = yield from insist(send, deadline, _away, self._quiet)
        return answer


def element(text: str, name: str) -> str:
    """The text of this element in an answer; empty if there is none."""
    found = re.search(rf"<{name}>([^<]*)</{name}>", text)
    return "" if found is None else found[1]


def _parsed(status: int, text: str) -> Answer:
    kind = "" if status == 200 else element(text, "Code") or str(status)
    return Answer(429 if kind in _BUSY else status, kind, {"text": text}, message=element(text, "Message"))


def _away(answer: Answer) -> StoreError:
    return answer.failure or PlatformError(f"AWS returned HTTP {answer.status}", native=answer.status)
