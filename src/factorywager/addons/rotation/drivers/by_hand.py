"""Manual rotation: the user creates a new value at its issuer, enters it, and revokes the old one."""

from typing import Final

from factorywager.addons.rotation.driver import Facts, Means
from factorywager.addons.rotation.embedded_secret import MEMBER_OPTION, EmbeddedSecretDriver
from factorywager.detection.tokens import identify_token_in_buffer
from factorywager.errors import ConflictError, InteractionNotAllowedError, InteractionRequiredError, PlatformError
from factorywager.flow import Deadline, Flow
from factorywager.model import Secret
from factorywager.model.ref import format_ref_arguments
lazy from factorywager.stores.rest import fetch_page
lazy from factorywager.system.http import HttpClient

OPTIONS: Final = {
    "page": "web page where tokens are created and revoked",
    **MEMBER_OPTION,
    "check": "URL that returns 200 for a valid token (sent as `Authorization: Bearer`) and 401 otherwise",
}


def make(means: Means) -> Flow[EmbeddedSecretDriver]:
    """The driver."""
    yield from ()
    return EmbeddedSecretDriver(ManualDriver(means), means.options.get("member"))


def format_question(name: str, means: Means) -> str:
    """Return the prompt for the new value of a secret with this name."""
    page = means.options.get("page")
    return f"New value for {name}{f' (create it at {page})' if page else ''}"


class ManualDriver:
    """Prompts for the new value, and verifies it if the ``check`` option gives a URL."""

    def __init__(self, means: Means) -> None:
        self._means = means
        self._check = means.options.get("check")
        self.facts = Facts(overlap=True, mints=True, by_hand=True, answers=self._check is not None)

    def mint(self, old: Secret, identity: str) -> Flow[Secret]:
        yield from ()
        if self._means.ask is None:
            raise InteractionNotAllowedError("the new value must be entered manually, but prompts are disabled")
        new = self._means.ask(format_question(self._means.ref.name, self._means))
        if new == old:
            raise ConflictError("the new value is the same as the old one")
        return new

    def install(self, new: Secret, old: Secret | None) -> Flow[None]:
        yield from ()

    def verify(self, value: Secret) -> Flow[bool]:
        headers = {"Authorization": f"Bearer {Secret(value.bytes).reveal()}"}
        deadline = Deadline(self._means.operations.timeout)
        reply = yield from fetch_page(HttpClient(), str(self._check), deadline, headers)
        if 200 <= reply.status < 300:
            return True
        if reply.status == 401:
            return False
        raise PlatformError(
            f"cannot verify the value: {self._check} returned HTTP {reply.status} instead of 200 or 401"
        )

    def drain(self, old: Secret) -> Flow[bool]:
        yield from ()
        return True

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        if self._check is None or not (yield from self.verify(value)):
            return
        with value.bytes as view:
            token = identify_token_in_buffer(view)
        page = self._means.options.get("page")
        how = token.revoke_hint if token else f"Revoke it at {page}." if page else "Revoke it with its issuer."
        raise InteractionRequiredError(
            f"the value that is no longer needed is still valid. {how}",
            hint=f"after revoking it, run `fw rotate --resume {format_ref_arguments(self._means.ref)}` to verify "
            "that it is rejected",
        )
