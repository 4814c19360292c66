"""Vercel, through its CLI.

`vercel api` lists, adds, updates and deletes. `vercel env` changes some values, does not show which custom environments
share a variable, resets its type on an update, and cannot tell it from a branch variable of the same name.
"""

import json
import re
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import ArgumentValueError, PlatformError
from factorywager.records.pushes import Destination

from .host import Call, Changes, Host, Listing

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from factorywager.addons.push.client import HostClient
    from factorywager.flow import Flow
    from factorywager.project.project import Project

# "team/project", after the escape sequence that starts a hyperlink, if there is one.
_LISTED_PROJECT: Final = re.compile(r"Environment Variables found for (?:\S*\x07)?([\w.-]+)/([\w.-]+)")
_WARNING: Final = re.compile(r"\s*(!|WARN(ING)?\b)")
_OPTIONS_WITH_VALUE: Final = re.compile(r"--(project|scope|team|cwd|global-config|local-config|api)|-[STQA]")
_FLAGS: Final = ("--debug", "-d", "--no-color", "--non-interactive")
# Frameworks send these variables to browsers. The list is API_PUBLIC_PREFIXES in vercel 69.
_PUBLIC_PREFIX: Final = re.compile(
    r"((NEXT|NUXT|EXPO)_PUBLIC|(VUE|REACT|NG)_APP|GATSBY|GRIDSOME|STORYBOOK|VITE|PUBLIC|REDWOOD_ENV)_", re.IGNORECASE
)


class Vercel(Host):
    title, programs, tokens = "Vercel", ("vercel",), ("VERCEL_TOKEN",)
    minimum_version = (50, 9, 0)  # the first whose `vercel api` can delete without asking
    max_bytes = 65_536  # Vercel's limit for all variables of a deployment
    afterwards = "Deploy again to apply the changes."
    ENVIRONMENTS: Final = ("production", "preview", "development")

    def find_destination(self, client: HostClient, project: Project) -> Flow[Destination]:
        self.arguments = list(_remove_project_option(self.target.arguments))
        team, name = yield from self._find_linked_project(client)
        call = ["api", f"/v9/projects/{name}", *self.arguments, "--scope", team]
        yield from client.read_json(call, "describe the project", self._read_project)
        self._environment_id = self._find_environment(name)
        self.environment = {"VERCEL_ORG_ID": self._team_id, "VERCEL_PROJECT_ID": self._project_id}
        self.environment |= {"NOW_ORG_ID": None, "NOW_PROJECT_ID": None}  # old names, which would conflict
        address = {"team": self._team_id, "project": self._project_id, "environment": self._environment_id}
        return Destination(f"Vercel project {name}, {self._slugs[self._environment_id]}", address)

    def list_warnings(self, errors: str) -> Iterator[str]:
        return filter(_WARNING.match, errors.splitlines())

    def build_list_call(self) -> Sequence[str]:
        return self._build_api_call(f"/v10/projects/{self._project_id}/env")

    def parse_listing(self, document: Any) -> Listing:
        rows = [row for row in document["envs"] if not row.get("gitBranch")]
        self._variables = {row["key"]: row for row in rows if self._environment_id in _list_environments(row)}
        return {name: str(row["updatedAt"]) for name, row in self._variables.items()}

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        for name, value in changes.items():
            row = self._variables.get(name)
            if row is None:
                assert value is not None  # only a listed variable is deleted
                yield self._build_addition(name, value)
                continue

            call = self._build_api_call(f"/v9/projects/{self._project_id}/env/{row['id']}")
            if value is None:
                yield Call([name], [*call, "--method", "DELETE", "--dangerously-skip-permissions"])  # its --yes
            else:
                fields = {"value": value.decode()}
                if row.get("type") not in ("encrypted", "sensitive"):  # it would be kept in plaintext, or as a name
                    fields["type"] = "encrypted"
                yield Call([name], [*call, "--method", "PATCH", "--input", "-"], json.dumps(fields).encode())

    def find_change_problem(self, name: str) -> str | None:
        row = self._variables.get(name)
        if row is None:
            return self._find_addition_problem(name)
        if row.get("configurationId"):
            return "an integration manages it (change it there, or disconnect that in Vercel's dashboard)"
        others = [
            self._slugs.get(identifier, identifier)
            for identifier in _list_environments(row)
            if identifier != self._environment_id
        ]
        if others:
            own = self._slugs[self._environment_id]
            return f"shared with {', '.join(others)} (remove {own} from its environments in Vercel's dashboard)"
        return None

    @property
    def _adds_sensitive(self) -> bool:
        return self._environment_id != "development"  # Vercel rejects the type there

    def _build_addition(self, name: str, value: bytes) -> Call:
        """Return the request that `vercel env add --force` makes."""
        kind = "sensitive" if self._adds_sensitive else "encrypted"
        fields: dict[str, object] = {"key": name, "value": value.decode(), "type": kind}
        if self._environment_id in self.ENVIRONMENTS:
            fields |= {"target": [self._environment_id]}
        else:
            fields |= {"target": [], "customEnvironmentIds": [self._environment_id]}

        call = self._build_api_call(f"/v10/projects/{self._project_id}/env?upsert=true")
        return Call([name], [*call, "--method", "POST", "--input", "-"], json.dumps(fields).encode())

    def _find_addition_problem(self, name: str) -> str | None:
        if self._adds_sensitive and (prefix := _PUBLIC_PREFIX.match(name)):
            return f"{prefix[0]} would show it to every visitor (rename it, or set it in Vercel's dashboard)"
        return None

    def _find_linked_project(self, client: HostClient) -> Flow[tuple[str, str]]:
        """Return the names of the team and the project that `vercel env` chooses. This call never links a folder."""
        hint = f"check that vercel is logged in, and run `vercel link` in {client.directory}"
        result = yield from client.run_process(["env", "ls", *self.target.arguments], "find the project", hint)
        match = _LISTED_PROJECT.search(result.errors)
        if match is None:
            raise PlatformError(
                f"vercel did not say which project {client.directory} belongs to",
                hint="run `vercel link` there, or name the project after --, such as `-- --project shop`",
            )
        return match[1], match[2]

    def _read_project(self, project: Any) -> None:
        self._project_id: str = project["id"]
        self._team_id: str = project["accountId"]
        custom = {environment["id"]: environment["slug"] for environment in project.get("customEnvironments") or ()}
        self._slugs: dict[str, str] = {name: name for name in self.ENVIRONMENTS} | custom

    def _find_environment(self, project_name: str) -> str:
        """Return the id of the target's environment, which the user gave by its name or its id."""
        for identifier, slug in self._slugs.items():
            if self.target.environment in (identifier, slug):
                return identifier
        raise ArgumentValueError(
            f"Vercel project {project_name} has no environment {self.target.environment}",
            hint=f"use --environment with one of: {', '.join(self._slugs.values())}",
        )

    def _build_api_call(self, path: str) -> list[str]:
        return ["api", path, *self.arguments, "--scope", self._team_id]


def _list_environments(row: Any) -> list[str]:
    target = row.get("target") or []
    standard = [target] if isinstance(target, str) else target
    return [*standard, *(row.get("customEnvironmentIds") or ())]


def _remove_project_option(arguments: Sequence[str]) -> Iterator[str]:
    """Yield the arguments but ``--project``, which would outrank the pinned project. Reject those that are unknown."""
    words = iter(arguments)
    for word in words:
        option, has_value, _ = word.partition("=")
        if option in _FLAGS:
            yield word
        elif _OPTIONS_WITH_VALUE.fullmatch(option):
            given = [word] if has_value else [word, next(words, "")]
            yield from () if option == "--project" else given
        else:
            raise ArgumentValueError(
                f"cannot pass {option} to vercel",
                hint="only --project and vercel's global options can follow --; branch variables are not supported",
            )
