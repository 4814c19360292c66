"""Placeholders for the credentials of tools that run under the broker.

The broker puts the real value into requests to the server that the tool asked about, so no rule is needed.
"""

from typing import Final

from factorywager.errors import AccessDeniedError
from factorywager.flow import Deadline, Flow
from factorywager.model import Secret
from factorywager.model.credential_request import CredentialRequest, FoundCredential, format_credential_name
from factorywager.running.broker_client import OUTSIDE_BROKER_HINT, request_placeholder

# These tools send credentials to the server that they asked about.
_PLACEHOLDER_TOOLS: Final = ("git", "docker", "cargo", "npm", "terraform")


def should_answer(question: CredentialRequest, program: str) -> bool:
    """Whether a question is answered; git tells after each request that a login has worked, and needs no answer.

    Args:
        program: the name of the one that asks.

    Raises:
        AccessDeniedError: the tool cannot use a placeholder, or wants to change a login.
    """
    if question.action in ("store", "erase"):
        if question.tool != "git":
            reject_changes()
        return False

    if question.tool not in _PLACEHOLDER_TOOLS:
        raise AccessDeniedError(
            f"{question.tool} needs the real credentials, which are not available under the broker",
            hint=OUTSIDE_BROKER_HINT,
        )
    if question.action == "get" and program.startswith("docker"):
        raise AccessDeniedError(
            "docker cannot use a placeholder, "
            "because the Docker daemon sends credentials without going through the broker",
            hint=OUTSIDE_BROKER_HINT,
        )
    return True


def reject_changes() -> None:
    """Reject storing or removing credentials, which could be a placeholder.

    Raises:
        AccessDeniedError: always.
    """
    raise AccessDeniedError("credentials cannot be stored or deleted under `fw agent run`", hint=OUTSIDE_BROKER_HINT)


def swap_for_placeholder(
    question: CredentialRequest, credential: FoundCredential, deadline: Deadline
) -> Flow[FoundCredential]:
    """The store's answer, with a placeholder in the place of the value.

    Raises:
        AccessDeniedError, StoreError: see `request_placeholder`.
    """
    if credential.value is None:
        return credential
    with credential.value.bytes as view:
        value, *attributes = bytes(view).split(b"\n") if question.tool == "git" else [bytes(view)]
    credential.value.wipe()
    place = question.places[0]
    mark = yield from request_placeholder(
        format_credential_name(question.tool, place, credential.user), value, place, deadline
    )
    # Git sends the refresh token in none of its requests.
    kept = [attribute for attribute in attributes if not attribute.startswith(b"oauth_refresh_token=")]
    return credential._replace(value=Secret(b"\n".join([mark.encode(), *kept])))
