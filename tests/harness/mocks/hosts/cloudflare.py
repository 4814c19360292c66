"""A mock of Cloudflare's API."""

from __future__ import annotations

from typing import Any, ClassVar

from .host import MockHost, Response


class Cloudflare(MockHost):
    """The Worker shop. Its list of secrets has names only."""

    domain = "cloudflare.test"
    ACCOUNT = "0123456789abcdef0123456789abcdef"
    _CODES: ClassVar = {401: 9109, 403: 10000, 404: 10007}  # wrangler takes 10007 for an unknown Worker

    def _route_request(self, request: str, query: dict[str, list[str]], body: Any) -> Response | None:
        worker = f"/accounts/{self.ACCOUNT}/workers/scripts/shop"
        account = {"id": self.ACCOUNT, "name": "Acme"}
        if request == f"PATCH {worker}/secrets-bulk":
            self._apply_changes({name: secret and secret["text"] for name, secret in body["secrets"].items()})
        results = {
            f"PATCH {worker}/secrets-bulk": {},
            f"GET {worker}/secrets": [{"name": name, "type": "secret_text"} for name in self.values],
            # After a denied write, wrangler shows who is logged in.
            "GET /user": {"email": "ada@example.test"},
            "GET /accounts": [account],
            "GET /memberships": [{"account": account, "roles": ["Administrator Read Only"]}],
        }
        if request not in results:
            return None
        return 200, {"success": True, "errors": [], "messages": [], "result": results[request]}

    def _format_error(self, status: int, message: str) -> object:
        errors = [{"code": self._CODES[status], "message": message}]
        return {"success": False, "errors": errors, "messages": [], "result": None}
