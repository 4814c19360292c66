"""A mock of Vercel's API."""

import re
from typing import Any

from ...isolated import Isolated
from .host import MockHost, Response

Row = dict[str, Any]


class Vercel(MockHost):
    """The projects shop and blog of the team acme, and another shop of the team other.

    Attributes:
        environment: the one of acme's shop that has `values`.
        types: the type that the CLI gave each of `values`. Nobody can read a "sensitive" one back.
        rows: all other variables, as the API describes them, with their project and their value.
    """

    domain = "vercel.test"
    TEAM, PROJECT = "team_acme", "prj_shop"
    CUSTOM = "env_qa"  # the custom environment qa, which each project has
    _PROJECTS = ((TEAM, PROJECT, "shop"), (TEAM, "prj_blog", "blog"), ("team_other", "prj_other", "shop"))

    def __init__(self, machine: Isolated) -> None:
        self.environment = "production"
        self.types: dict[str, str] = {}
        self.rows: list[Row] = []
        super().__init__(machine)

    def add_row(self, key: str, value: str, target: list[str], project: str = PROJECT, **fields: object) -> Row:
        """Add a variable, as someone does in the dashboard."""
        time = next(self._clock) * 1000
        row = {"id": f"row{time}", "key": key, "value": value, "target": target, "type": "encrypted", **fields}
        self.rows.append(row | {"project": project, "createdAt": time, "updatedAt": time})
        return self.rows[-1]

    def _route_request(self, request: str, query: dict[str, list[str]], body: Any) -> Response | None:
        teams = {f"team_{slug}": {"id": f"team_{slug}", "slug": slug, "name": slug} for slug in ("acme", "other")}
        match re.sub(r" /(v\d+/)?", "/", request).split("/"):  # the API's version differs from path to path
            case ["GET", "user"]:
                return 200, {"user": {"id": "user_ada", "username": "ada", "defaultTeamId": self.TEAM}}
            case ["GET", "teams"]:
                return 200, {"teams": list(teams.values())}
            case ["GET", "teams", team] if team in teams:
                return 200, teams[team]
            case [method, "projects", wanted, *path]:
                for team, identifier, name in self._PROJECTS:
                    if wanted in (identifier, name) and query.get("teamId", [self.TEAM]) == [team]:
                        project = {"id": identifier, "name": name, "accountId": team}
                        return self._route_project_request(project, [method, *path], query, body)
        return None

    def _route_project_request(
        self, project: Row, request: list[str], query: dict[str, list[str]], body: Any
    ) -> Response | None:
        custom = [{"id": self.CUSTOM, "slug": "qa", "type": "preview"}]
        every = [*map(self._describe_variable, self.values), *self.rows]
        rows = {row["id"]: row for row in every if row["project"] == project["id"]}
        match request:
            case ["GET"]:
                return 200, project | {"customEnvironments": custom}
            case ["GET", "custom-environments"]:
                return 200, {"environments": custom}
            case ["GET", "env"]:
                wanted = {*query.get("target", ()), *query.get("customEnvironmentId", ())}
                return 200, {"envs": [row | {"value": ""} for row in rows.values() if wanted <= _find_places(row)]}
            case ["POST", "env"]:
                return self._create_variable(project["id"], list(rows.values()), body, query.get("upsert") == ["true"])
            case ["PATCH" | "DELETE", "env", identifier] if identifier in rows:
                self._change_variable(rows[identifier], body)
                return 200, {}
        return None

    def _create_variable(self, project: str, rows: list[Row], body: Row, is_upsert: bool) -> Response:
        """An upsert changes the variable that has one of the environments, for all of its environments."""
        named = [row for row in rows if row["key"] == body["key"] and row.get("gitBranch") == body.get("gitBranch")]
        existing = next((row for row in named if _find_places(row) & _find_places(body)), None)
        if existing and not is_upsert:
            return 400, {"error": {"code": "ENV_ALREADY_EXISTS", "message": "The variable already exists"}}
        if existing:
            self._change_variable(existing, {"value": body["value"], "type": body["type"]})
        elif project == self.PROJECT and _find_places(body) == {self.environment} and not body.get("gitBranch"):
            self._change_variable({"key": body["key"]}, body)
        else:
            self.add_row(project=project, **body)
        return 201, {"created": {"key": body["key"]}}

    def _change_variable(self, row: Row, fields: Row | None) -> None:
        """Update a variable, or delete it for None."""
        if row not in self.rows:
            if fields and "type" in fields:
                self.types[row["key"]] = fields["type"]
            self._apply_changes({row["key"]: fields["value"] if fields else None})
        elif fields:
            row.update(fields, updatedAt=next(self._clock) * 1000)
        else:
            self.rows.remove(row)

    def _describe_variable(self, name: str) -> Row:
        times = dict.fromkeys(("createdAt", "updatedAt"), self.stamps[name] * 1000)
        row = {"id": f"env_{name}", "key": name, "type": self.types.get(name, "sensitive"), **times}
        return row | {"target": [self.environment], "project": self.PROJECT}

    def _format_error(self, status: int, message: str) -> object:
        return {"error": {"code": "not_found" if status == 404 else "forbidden", "message": message}}


def _find_places(row: Row) -> set[str]:
    return {*row["target"], *row.get("customEnvironmentIds", ())}
