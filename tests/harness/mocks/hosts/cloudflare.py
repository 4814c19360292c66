"""A mock of Cloudflare's API."""

import re
from typing import Any, ClassVar

from ...isolated import Isolated
from .host import MockHost, Response


class Cloudflare(MockHost):
    """The Worker shop, and others that a test adds. A list of secrets has names only.

    Attributes:
        others: the secrets of each other Worker, by its account and name.
        reached: the account and name of the Worker in each request for secrets, whether it exists or not.
        is_deployed: whether the latest version of each Worker is deployed; if not, its secrets cannot be changed.
    """

    domain = "cloudflare.test"
    ACCOUNT = "0123456789abcdef0123456789abcdef"
    _CODES: ClassVar = {400: 10215, 401: 9109, 403: 10000, 404: 10007}  # wrangler takes 10007 for an unknown Worker

    def __init__(self, machine: Isolated) -> None:
        self.others: dict[tuple[str, str], dict[str, str]] = {}
        self.reached: list[tuple[str, str]] = []
        self.is_deployed = True
        super().__init__(machine)

    def add_worker(self, name: str, account: str = ACCOUNT) -> dict[str, str]:
        """Return the secrets of a new Worker."""
        return self.others.setdefault((account, name), {})

    def _route_request(self, request: str, query: dict[str, list[str]], body: Any) -> Response | None:
        if match := re.fullmatch(r"(?:GET|PATCH) /accounts/(\w+)/workers/scripts/([^/]+)/secrets(?:-bulk)?", request):
            return self._serve_secrets((match[1], match[2]), body)
        account = {"id": self.ACCOUNT, "name": "Acme"}
        results = {
            # After a denied write, wrangler shows who is logged in.
            "GET /user": {"email": "ada@example.test"},
            "GET /accounts": [account],
            "GET /memberships": [{"account": account, "roles": ["Administrator Read Only"]}],
        }
        return _format_result(results[request]) if request in results else None

    def _serve_secrets(self, worker: tuple[str, str], body: Any) -> Response | None:
        self.reached.append(worker)
        values = self.values if worker == (self.ACCOUNT, "shop") else self.others.get(worker)
        if values is None:
            return None
        if body is None:
            return _format_result([{"name": name, "type": "secret_text"} for name in values])
        if not self.is_deployed:
            return 400, self._format_error(400, "The latest version of your Worker isn't currently deployed.")
        changes = {name: secret and secret["text"] for name, secret in body["secrets"].items()}
        if values is self.values:
            self._apply_changes(changes)
        else:
            values.update(changes)
            for name in [name for name, text in changes.items() if text is None]:
                del values[name]
        return _format_result({})

    def _format_error(self, status: int, message: str) -> object:
        errors = [{"code": self._CODES[status], "message": message}]
        return {"success": False, "errors": errors, "messages": [], "result": None}


def _format_result(result: object) -> Response:
    return 200, {"success": True, "errors": [], "messages": [], "result": result}
