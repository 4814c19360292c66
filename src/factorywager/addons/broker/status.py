"""`ReportingBroker`: tells `fw agent mcp` which project the broker serves, and which of its secrets are stored.

Behind the broker, `fw agent mcp` has only placeholders, and in the sandbox it cannot reach the store.  It asks with a
CONNECT request for `broker_status.STATUS_TARGET`, which needs the session's password.  The response has no secret's
value.
"""

import asyncio
import json
from collections.abc import Mapping
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Any

from factorywager.errors import FactoryWagerError
from factorywager.running.broker_status import STATUS_TARGET

from .proxy import Broker
lazy from .project_reader import ProjectReader

if TYPE_CHECKING:
    from .http.exchange import ClientRequest
    from .http.forwarding import HttpPeer
    from .injector import CredentialInjector


class ReportingBroker(Broker):
    """A `Broker` that also answers status requests.

    Attributes:
        handover: the document from `fw run`.
    """

    handover: Mapping[str, Any]

    async def answer_connect(self, client: HttpPeer, request: ClientRequest, values: CredentialInjector) -> None:
        if request.target != STATUS_TARGET:
            return await super().answer_connect(client, request, values)
        body = json.dumps(await asyncio.to_thread(self._build_status)).encode()
        return await client.stream.write(b"HTTP/1.1 200 OK\r\n\r\n" + body)

    def _build_status(self) -> dict[str, Any]:
        credentials = {credential.name: credential for credential in self._credentials.reload()}
        stored = {name: True for name, credential in credentials.items() if credential.value is not None}
        with closing(ProjectReader(self.handover)) as reader:
            with suppress(FactoryWagerError, OSError):  # the manifest that was allowed last stays in effect
                reader.reload()
            stored = _check_stored(reader, skipped=stored) | stored
        return {
            **{key: self.handover[key] for key in ("root", "profiles", "flags", "store", "contained")},
            "manifest": reader.manifest.document,
            "stored": stored,
            "placeholders": {name: credential.placeholder for name, credential in credentials.items()},
        }


def _check_stored(reader: ProjectReader, skipped: Mapping[str, bool]) -> dict[str, bool]:
    """Whether each secret has a value; without those that cannot be read."""
    names = [
        name for name, declaration in reader.manifest.declarations.items() if declaration.secret and name not in skipped
    ]
    try:
        return {name: value is not None for name, value in reader.read_values(names).items()}
    except FactoryWagerError, OSError:
        return {}
