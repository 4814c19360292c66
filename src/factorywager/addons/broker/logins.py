"""Credentials that our credential helpers pass to the broker for tools that run behind it.

Each may be sent to the server that the tool asked about, without a rule.
"""

import json
import re
from collections.abc import Iterator
from typing import Final

from factorywager.model.fields import InvalidValueError
from factorywager.project.manifest.requests import parse_host

from .credential import BrokerCredential
from .http.exchange import Headers
from .rejection import Rejection
lazy from .placeholders.placeholder import make_placeholder

# https://distribution.github.io/distribution/spec/auth/token/
_REALM: Final = re.compile(rb'Bearer .*?\brealm="https://([^/"?#]+)', re.IGNORECASE)


class HelperLogins:
    """The logins received from credential helpers, by name and server."""

    def __init__(self) -> None:
        self._known: dict[tuple[str, str], BrokerCredential] = {}

    def __iter__(self) -> Iterator[BrokerCredential]:
        return iter([*self._known.values()])

    def register(self, text: bytes) -> BrokerCredential:
        """Register credentials. They replace any with the same name and server, and keep that placeholder.

        Raises:
            Rejection: the text does not describe valid credentials.
        """
        try:
            fields = json.loads(text)
            name, server, value = str(fields["name"]), str(fields["server"]), fields["value"].encode("latin-1")
            rule = parse_host(server)
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            reason = f": {server} {error}" if isinstance(error, InvalidValueError) else ""
            raise Rejection(400, f"invalid credentials from the credential helper{reason}") from None
        before = self._known.get((name, server))
        if before is None:
            mark = make_placeholder(server, value=value.decode(errors="replace"))
            before = BrokerCredential(name, mark, None, [rule], is_login=True)
        self._known[name, server] = before._replace(value=value)
        return self._known[name, server]

    def allow_token_realm(self, host: str, port: int, headers: Headers) -> None:
        """Allow a container registry's credentials to be sent to its token endpoint."""
        for name, value in headers:
            if name.lower() != b"www-authenticate" or not (realm := _REALM.match(value)):
                continue
            try:
                rule = parse_host(realm[1].decode("latin-1"))
            except InvalidValueError:
                continue
            for key, login in self._known.items():
                is_of_server = login.name.startswith("docker:") and login.requests[0].matches_server(host, port)
                if is_of_server and rule not in login.requests:
                    self._known[key] = login._replace(requests=[*login.requests, rule])
