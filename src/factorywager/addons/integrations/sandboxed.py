"""Credentials for tools in the sandbox, which cannot reach the store.

A tool gets the placeholder of the project's secret that has a rule for its server.  The user's other logins stay out of
reach, so the sandbox can do no more through a credential helper than through its environment.
"""

import os
from collections.abc import Sequence
from urllib.parse import urlsplit

from factorywager.detection.login import strip_login
from factorywager.errors import AccessDeniedError
from factorywager.model.settings import BROKER
lazy from factorywager.project.manifest.compiled import Manifest
lazy from factorywager.running.broker_client import parse_server
lazy from factorywager.running.broker_status import fetch_status


def find_placeholder(places: Sequence[str], source: str = "") -> str:
    """Return the placeholder for a tool's server.

    Args:
        places: the URLs or hosts that the tool named, the most exact first.
        source: the name of the tool's own entry, for the hint.

    Raises:
        AccessDeniedError: no secret has a rule for the server.
        UnavailableError: the broker does not respond.
    """
    server = parse_server(places[0])
    host, _, port = server.partition(":")
    path = urlsplit(places[0]).path if "://" in places[0] else ""
    status = fetch_status(os.environ[BROKER])
    declarations = Manifest(status["manifest"]).declarations
    candidates = [
        (
            path.startswith(rule.path.partition("*")[0].rstrip("/")),
            ".git" in rule.path or not rule.path,
            str(placeholder),
        )
        for name, placeholder in status["placeholders"].items()
        if name in declarations
        for rule in declarations[name].requests
        if rule.matches_server(host, int(port) if port.isdigit() else 443) and not rule.parameter
    ]
    if not candidates:
        origin = f'from = "{strip_login(source)}" and ' if source else ""
        raise AccessDeniedError(
            f"the sandbox has no credentials for {server}: none of the project's secrets has a rule for it",
            hint=f'outside the sandbox, declare a secret with {origin}requests = ["{server}/**"], run `fw allow`, '
            "and restart the sandbox",
        )
    return max(candidates, key=lambda candidate: candidate[:2])[2]
