"""GitHub Actions, through gh."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ....errors import ArgumentValueError, PlatformError
from ....records.pushes import Destination
from .host import Call, Changes, Host, Listing

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ....flow import Flow
    from ....project.project import Project
    from ..client import HostClient

_SHORT_OPTIONS: Final = {"R": "repo", "e": "env", "a": "app"}
_OPTION: Final = re.compile(r"(?:--(?P<long>repo|env|app)(?==|$)|-(?P<short>[Rea]))(?:=?(?P<value>.+|(?<==)))?")
_REPOSITORY: Final = re.compile(
    r"(?:(?:[\w+]+://)?(?:[^/@]+@)?(?P<server>[^/@]+)[/:])?(?P<name>[\w.-]+/[\w.-]+?)(?:\.git)?/?"
)


class _Repository(NamedTuple):
    """``name`` is ``OWNER/REPO``; ``id`` survives a rename or a transfer. What is unknown is empty."""

    server: str
    name: str
    id: str = ""


class GitHub(Host):
    title, programs, tokens = "GitHub", ("gh",), ("GH_TOKEN", "GH_ENTERPRISE_TOKEN")
    minimum_version = (2, 70, 0)  # the oldest that is tested; early versions pick one of several remotes
    max_bytes = 48 * 1024  # GitHub's documentation of secrets

    def find_destination(self, client: HostClient, project: Project) -> Flow[Destination]:
        options = _parse_options(self.arguments)
        repository = yield from _find_repository(client, options.get("repo") or client.environment.get("GH_REPO", ""))
        environment = options.get("env", "")
        app = options.get("app", "").lower() or "actions"
        self.arguments = ["--repo", "/".join(filter(None, (repository.server, repository.name)))]
        name = f"GitHub repository {repository.name}"
        if environment:
            self.arguments += ["--env", environment]
            name += f", environment {environment}"
        if app != "actions":
            self.arguments += ["--app", app]
            name += f", {app.title()}"
        parts = {"server": repository.server, "repository": repository.name.lower(), "repository_id": repository.id}
        known = {key: part for key, part in parts.items() if part}
        return Destination(name, {**known, "environment": environment.lower(), "app": app})

    def build_list_call(self) -> Sequence[str]:
        return ["secret", "list", "--json", "name,updatedAt", *self.arguments]

    def parse_listing(self, document: Any) -> Listing:
        return {row["name"]: str(row["updatedAt"]) for row in document}

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        extra = self.arguments
        for name, value in changes.items():
            if value is None:
                yield Call([name], ["secret", "delete", name, *extra])
            elif value.endswith((b"\n", b"\r")):
                # gh strips these from plain input. Its dotenv parser keeps them, but fails on a final " or \.
                quoted = re.sub(rb'[\\"$]', rb"\\\g<0>", value).replace(b"\n", rb"\n").replace(b"\r", rb"\r")
                yield Call([name], ["secret", "set", "--env-file", "-", *extra], b'%s="%s"\n' % (name.encode(), quoted))
            else:
                yield Call([name], ["secret", "set", name, *extra], value)

    def find_name_problem(self, name: str) -> str | None:
        if name.upper().startswith("GITHUB_"):
            return "GitHub reserves names that start with GITHUB_"
        return None if name == name.upper() else "GitHub would change the name to upper case"


def _parse_options(arguments: Sequence[str]) -> dict[str, str]:
    """Return the options by their long names. As in gh, the last of each counts."""
    options = {}
    words = iter(arguments)
    for word in words:
        match = _OPTION.fullmatch(word)
        if match is None:
            raise ArgumentValueError(
                "only --repo, --env and --app can be passed to gh", hint="remove the other arguments after --"
            )
        flag = match["long"] or match["short"]
        value = match["value"] if match["value"] is not None else next(words, None)
        if value is None:
            raise ArgumentValueError(f"{word} needs a value", hint="add it, or remove the option")
        options[_SHORT_OPTIONS.get(flag, flag)] = value
    return options


def _find_repository(client: HostClient, named: str) -> Flow[_Repository]:
    """Return the repository that `gh secret` uses, given that of --repo or GH_REPO, if any."""
    is_named = "/" in named
    if not is_named:
        yield from client.list_secrets()  # it fails if there are several remotes, of which `gh repo view` picks one
    call = ["repo", "view", "--json", "id,url", *(["--", named] if named else [])]
    try:
        return (yield from client.read_json(call, "find the repository", _parse_view))
    except PlatformError:
        if not is_named:
            raise
    # This was the only call to GitHub's GraphQL API, which may be closed to a token that can manage secrets.
    return _parse_repository(named, client.environment.get("GH_HOST", ""))


def _parse_view(document: Any) -> _Repository:
    return _parse_repository(document["url"])._replace(id=document["id"])


def _parse_repository(text: str, default_server: str = "") -> _Repository:
    """Parse ``[HOST/]OWNER/REPO`` or a git URL."""
    match = _REPOSITORY.fullmatch(text)
    if match is None:
        raise ArgumentValueError(
            "the repository is not of the form [HOST/]OWNER/REPO", hint="correct --repo or GH_REPO"
        )
    server = match["server"] or default_server
    return _Repository(server.lower().removeprefix("www."), match["name"])
