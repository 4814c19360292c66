"""`FormClient`: a client for IAM and STS, which take form-encoded requests and respond with XML."""

import re
from collections.abc import Mapping
from typing import Final
from urllib.parse import urlencode

from factorywager.errors import DeadlineError, PlatformError, StoreError, UnavailableError
from factorywager.flow import Deadline, Flow
from factorywager.stores.remote import Throttle, send_with_retries
from factorywager.stores.rest import RestResponse
from factorywager.system.http import HttpClient, HttpRequest, HttpResponse

from .identity import AwsAccess

_VERSIONS: Final = {"iam": "2010-05-08", "sts": "2011-06-15"}
# The request was not applied, so it is safe to retry (botocore, _retry.json)
_THROTTLING_ERRORS: Final = ("Throttling", "ThrottlingException", "RequestLimitExceeded", "TooManyRequestsException")


class FormClient:
    """Sends signed, form-encoded requests with retries.

    Args:
        client: the HTTP client.
    """

    def __init__(self, client: HttpClient) -> None:
        self._client = client
        self._throttle = Throttle()

    def request(
        self, access: AwsAccess, parameters: Mapping[str, str], deadline: Deadline, *, is_idempotent: bool
    ) -> Flow[RestResponse]:
        """Send a request with retries. The response's body has the XML as ``text``, and AWS's time as ``now``.

        Args:
            parameters: the action and its parameters.
            is_idempotent: whether the request is idempotent. If not, it is retried only after throttling.

        Raises:
            DeadlineError: AWS did not respond in time.
            UnavailableError: it cannot be reached.
        """
        body = urlencode({**parameters, "Version": _VERSIONS[access.service]}).encode()

        def send() -> Flow[RestResponse]:
            request = HttpRequest(
                self._client, "POST", f"{access.url}/", deadline, headers=access.headers(None, body), body=body
            )
            try:
                reply: HttpResponse = yield request
            except (UnavailableError, DeadlineError) as error:
                if not is_idempotent or deadline.passed:
                    raise
                return RestResponse(0, "", {}, error)

            response = _parse_response(reply.status, reply.body.decode(errors="replace"))
            response.body["now"] = reply.headers.server_time
            reply.body[:] = bytes(len(reply.body))
            return response._replace(
                retry_after=reply.retry_after, final=not is_idempotent and response.kind not in _THROTTLING_ERRORS
            )

        response, _ = yield from send_with_retries(send, deadline, _make_unavailable_error, self._throttle)
        return response


def find_xml_text(text: str, name: str) -> str:
    """Return the text of an XML element in a response; empty if there is none."""
    match = re.search(rf"<{name}>([^<]*)</{name}>", text)
    return "" if match is None else match[1]


def _parse_response(status: int, text: str) -> RestResponse:
    kind = "" if status == 200 else find_xml_text(text, "Code") or str(status)
    return RestResponse(
        429 if kind in _THROTTLING_ERRORS else status, kind, {"text": text}, message=find_xml_text(text, "Message")
    )


def _make_unavailable_error(response: RestResponse) -> StoreError:
    return response.failure or PlatformError(f"AWS returned HTTP {response.status}", native=response.status)
