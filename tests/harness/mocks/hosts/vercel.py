"""A mock of Vercel's API."""

from __future__ import annotations

import re
from typing import Any

from ...isolated import Isolated
from .host import MockHost, Response


class Vercel(MockHost):
    """The project shop of the team acme.

    Attributes:
        environment: the one that has `values`. The others are empty, and accept no writes.
        types: the type that the CLI gave each variable. Nobody can read a "sensitive" one back.
    """

    domain = "vercel.test"
    TEAM, PROJECT = "team_acme", "prj_shop"

    def __init__(self, machine: Isolated) -> None:
        self.environment = "production"
        self.types: dict[str, str] = {}
        super().__init__(machine)

    def _route_request(self, request: str, query: dict[str, list[str]], body: Any) -> Response | None:
        team = {"id": self.TEAM, "slug": "acme", "name": "Acme"}
        match re.sub(r" /(v\d+/)?", "/", request).split("/"):  # the API's version differs from path to path
            case ["GET", "user"]:
                return 200, {"user": {"id": "user_ada", "username": "ada", "defaultTeamId": self.TEAM}}
            case ["GET", "teams"]:
                return 200, {"teams": [team]}
            case ["GET", "teams", self.TEAM]:
                return 200, team
            case ["GET", "projects", self.PROJECT]:
                return 200, {"id": self.PROJECT, "name": "shop", "accountId": self.TEAM}
            case ["GET", "projects", self.PROJECT, "custom-environments"]:
                return 200, {"environments": []}
            case ["GET", "projects", self.PROJECT, "env"]:
                names = self.values if query.get("target") in (None, [self.environment]) else ()
                return 200, {"envs": [self._describe_variable(name) for name in names]}
            case ["POST", "projects", self.PROJECT, "env"] if body["target"] == [self.environment]:
                if body["key"] in self.values and query.get("upsert") != ["true"]:
                    return 400, {"error": {"code": "ENV_ALREADY_EXISTS", "message": "The variable already exists"}}
                self.types[body["key"]] = body["type"]
                self._apply_changes({body["key"]: body["value"]})
                return 201, {"created": {"key": body["key"]}}
            case ["DELETE", "projects", self.PROJECT, "env", identifier] if identifier[4:] in self.values:
                self._apply_changes({identifier[4:]: None})
                return 200, {}
        return None

    def _describe_variable(self, name: str) -> object:
        times = dict.fromkeys(("createdAt", "updatedAt"), self.stamps[name] * 1000)
        kind = self.types.get(name, "sensitive")
        return {"id": f"env_{name}", "key": name, "value": "", "type": kind, "target": [self.environment], **times}

    def _format_error(self, status: int, message: str) -> object:
        return {"error": {"code": "not_found" if status == 404 else "forbidden", "message": message}}
