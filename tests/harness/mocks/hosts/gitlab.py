"""A mock of GitLab's API for a project's CI/CD variables."""

import re
from typing import Any

from ...isolated import Isolated
from .host import MockHost, Response

_WRITE = re.compile(r"(POST|PUT) /api/v4/projects/acme%2Fshop/variables/?(\w*)")
_MASKABLE = re.compile(r"\S{8,}")  # GitLab's rule for a raw variable


class GitLab(MockHost):
    """A self-managed GitLab with the project acme/shop. The keys of `values` are ``SCOPE/NAME``.

    Attributes:
        flags: which of ``masked``, ``protected`` and ``raw`` each variable has.
        failing: the HTTP methods that get a server error.
    """

    domain = "gitlab.test"
    token_header = "private-token:"

    def __init__(self, machine: Isolated) -> None:
        super().__init__(machine)
        self.flags: dict[str, set[str]] = {}
        self.failing: set[str] = set()

    def _route_request(self, request: str, query: dict[str, list[str]], body: Any) -> Response | None:
        write = _WRITE.fullmatch(request)
        if write is None:
            return None
        method, name = write.groups()
        if method in self.failing:
            return 500, {"message": "500 Internal Server Error"}
        if method == "PUT":
            variable = f"{body['filter']['environment_scope']}/{name}"
            if variable not in self.values:
                return None
        else:
            variable = f"{body['environment_scope']}/{body['key']}"
            if variable in self.values:
                return 400, {"message": {"key": [f"({body['key']}) has already been taken"]}}
        if body["masked"] and not _MASKABLE.fullmatch(body["value"]):
            return 400, {"message": {"value": ["is invalid"]}}
        self._apply_changes({variable: body["value"]})
        self.flags[variable] = {flag for flag in ("masked", "protected", "raw") if body[flag]}
        return 200 if method == "PUT" else 201, body

    def _format_error(self, status: int, message: str) -> object:
        return {"message": f"{status} {message}"}
