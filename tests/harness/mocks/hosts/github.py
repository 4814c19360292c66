"""A mock of GitHub's API."""

import base64
import re
from datetime import UTC, datetime
from typing import Any
from urllib.parse import unquote

from nacl.public import PrivateKey, SealedBox

from ...isolated import Isolated
from .host import MockHost, Response

_DEFAULT_PLACE = "R_shop/actions"
_SECRETS = re.compile(r"(\w+) /api/v3/(?:repos/([^/]+/[^/]+)/)?(.+)/secrets/?(.*)")


class GitHub(MockHost):
    """A GitHub Enterprise Server. gh encrypts each value with its public key.

    `values` has the Actions secrets of acme/shop.

    Attributes:
        repositories: the id for each name. A renamed repository also answers to its earlier names, which come first.
        places: all secrets, by ``ID/APP``, ``ID/environments/NAME``, ``orgs/NAME/APP`` or ``user/codespaces``.
        access: the visibility that the last write of each name gave it.
        has_graphql: whether the token may use that API.
    """

    domain = "github.test"

    def __init__(self, machine: Isolated) -> None:
        self._key = PrivateKey.generate()
        super().__init__(machine)
        self.repositories = {"acme/shop": "R_shop", "acme/blog": "R_blog", "ada/shop": "R_fork"}
        self.places = {_DEFAULT_PLACE: self.values}
        self.access: dict[str, str | None] = {}
        self.has_graphql = True
        self._other_stamps: dict[str, dict[str, int]] = {}

    def _route_request(self, request: str, query: dict[str, list[str]], body: Any) -> Response | None:
        if request == "POST /api/graphql" and "databaseId" in body["query"]:  # for --repos
            return 200, {"data": {alias: {"databaseId": 1} for alias in re.findall(r"repo_\d+", body["query"])}}
        if request == "POST /api/graphql":
            return self._describe_repository("{owner}/{name}".format(**body["variables"]))
        found = _SECRETS.fullmatch(request)
        if found is None:
            return None
        method, repository, place, name = found.groups()
        place = unquote(place).lower()  # names of repositories and environments are not case-sensitive
        if repository:
            if repository.lower() not in self.repositories:
                return None
            place = f"{self.repositories[repository.lower()]}/{place}"
        match method, name:
            case "GET", "public-key":
                return 200, {"key_id": "7", "key": base64.b64encode(self._key.public_key.encode()).decode()}
            case "GET", "":
                return self._list_secrets(request.removeprefix("GET "), place, query)
            case "PUT", _:
                value = SealedBox(self._key).decrypt(base64.b64decode(body["encrypted_value"]))
                self._change_secret(place, name.upper(), value.decode())  # GitHub stores names in upper case
                self.access[name.upper()] = body.get("visibility")
                return 204, None
            case "DELETE", _ if name.upper() in self.places.get(place, {}):
                self._change_secret(place, name.upper(), None)
                return 204, None
        return None

    def _describe_repository(self, name: str) -> Response:
        if not self.has_graphql:
            raise PermissionError
        identifier = self.repositories.get(name.lower())
        if identifier is None:
            message = f"Could not resolve to a Repository with the name '{name}'."
            return 200, {"data": {"repository": None}, "errors": [{"type": "NOT_FOUND", "message": message}]}
        *_, current = (each for each in self.repositories if self.repositories[each] == identifier)
        return 200, {"data": {"repository": {"id": identifier, "url": f"{self.server.url}/{current}"}}}

    def _list_secrets(self, path: str, place: str, query: dict[str, list[str]]) -> Response:
        stamps = self.stamps if place == _DEFAULT_PLACE else self._other_stamps.get(place, {})
        times = {name: datetime.fromtimestamp(stamps[name], UTC) for name in self.places.get(place, {})}
        rows = [{"name": name, "updated_at": f"{time:%Y-%m-%dT%H:%M:%SZ}"} for name, time in times.items()]
        if place.startswith("orgs/"):
            rows = [{**row, "visibility": self.access[row["name"]]} for row in rows]
        size = min(int(query.get("per_page", ["30"])[0]), 100)
        page = int(query.get("page", ["1"])[0])
        document = {"total_count": len(rows), "secrets": rows[(page - 1) * size : page * size]}
        if page * size >= len(rows):
            return 200, document
        return 200, document, f'Link: <{self.server.url}{path}?per_page={size}&page={page + 1}>; rel="next"\r\n'

    def _change_secret(self, place: str, name: str, value: str | None) -> None:
        if place == _DEFAULT_PLACE:
            self._apply_changes({name: value})
            return
        self.written.append(name)
        if value is None:
            del self.places[place][name]
        else:
            self.places.setdefault(place, {})[name] = value
            self._other_stamps.setdefault(place, {})[name] = next(self._clock)

    def _format_error(self, status: int, message: str) -> object:
        return {"message": message}
