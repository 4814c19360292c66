"""GitHub Actions, through gh."""

import os
import re
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from factorywager.errors import ArgumentValueError, PlatformError
from factorywager.records.pushes import Destination

from .host import Call, Changes, Host, Listing

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from factorywager.addons.push.client import HostClient
    from factorywager.flow import Flow
    from factorywager.project.project import Project

_LETTERS: Final = {"repo": "R", "env": "e", "app": "a", "org": "o", "user": "u", "visibility": "v", "repos": "r"}
_FLAGS: Final = {spelling: flag for flag, letter in _LETTERS.items() for spelling in (f"--{flag}", f"-{letter}")}
_OPTION: Final = re.compile(r"(?P<flag>--[^=]+|-\w)(?:=?(?P<value>.+|(?<==)))?")
_SHARING_OPTIONS: Final = ("visibility", "repos")
_OTHER_ARGUMENTS: Final = "only --repo, --env, --app, --org, --user, --visibility and --repos can be passed to gh"
_REMOVE_THEM: Final = "remove the other arguments after --"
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
    minimum_version = (2, 70, 0)
    max_bytes = 48 * 1024  # GitHub's documentation of secrets
    _sharing: Sequence[str] = ()  # the options that say which repositories may read a secret
    _shared: Collection[str] = ()  # the listed secrets that a write without them would share differently

    def find_destination(self, client: HostClient, project: Project) -> Flow[Destination]:
        options = _parse_options(self.arguments)
        self._sharing = [f"--{flag}={options[flag]}" for flag in _SHARING_OPTIONS if flag in options]
        if "org" in options or "user" in options:
            return self._select_owner(options, client.environment.get("GH_HOST", ""))
        if self._sharing:
            raise ArgumentValueError("--visibility and --repos need --org or --user", hint=_REMOVE_THEM)

        named = options.get("repo") or client.environment.get("GH_REPO", "")
        if not named:
            # `gh secret` ignores `gh repo set-default`. This hides that setting, but not the remotes, from `gh repo`.
            self.environment["GIT_CONFIG"] = os.devnull
        repository = yield from _find_repository(client, named)
        self.environment.clear()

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

    def _select_owner(self, options: Mapping[str, str], server: str) -> Destination:
        """Address the secrets of an organization or of the user. gh rejects options that contradict each other."""
        self.arguments = [f"--{flag}={value}" for flag, value in options.items() if flag not in _SHARING_OPTIONS]
        owner = f"organization {options['org']}" if "org" in options else "user"
        app = options.get("app", "").lower() or ("actions" if "org" in options else "codespaces")
        # Every destination has the part "repository", so that it differs from those of the other kind.
        address = {"server": server.lower(), "repository": owner.lower(), "app": app}
        address["sharing"] = " ".join(self._sharing)  # so that a write with other readers does not count as this one
        return Destination(f"GitHub {owner}, {app.title()}", address)

    def list_warnings(self, errors: str) -> Iterator[str]:
        yield from super().list_warnings(errors)
        yield from (line for line in errors.splitlines() if line.startswith("! "))

    def build_list_call(self) -> Sequence[str]:
        return ["secret", "list", "--json", "name,updatedAt,visibility", *self.arguments]

    def parse_listing(self, document: Any) -> Listing:
        self._shared = {row["name"] for row in document if row.get("visibility") in ("all", "selected")}
        return {row["name"]: str(row["updatedAt"]) for row in document}

    def find_change_problem(self, name: str) -> str | None:
        if name in self._shared and not self._sharing:
            return "gh would reset which repositories may read it (add --visibility or --repos after --)"
        return None

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        extra = [*self.arguments, *self._sharing]
        for name, value in changes.items():
            if value is None:
                yield Call([name], ["secret", "delete", name, *self.arguments])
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
    """Return the options that have a value, by their long names. As in gh, the last of each counts."""
    options = {}
    words = iter(arguments)
    for word in words:
        match = _OPTION.fullmatch(word)
        flag = _FLAGS.get(match["flag"]) if match else None
        if match is None or flag is None:
            raise ArgumentValueError(_OTHER_ARGUMENTS, hint=_REMOVE_THEM)
        value = match["value"]
        if value is None:
            value = "true" if flag == "user" else next(words, None)
        if value is None:
            raise ArgumentValueError(f"{word} needs a value", hint="add it, or remove the option")
        options[flag] = value
    return {flag: value for flag, value in options.items() if value}


def _find_repository(client: HostClient, named: str) -> Flow[_Repository]:
    """Return the repository that `gh secret` uses, given that of --repo or GH_REPO, if any."""
    is_named = "/" in named
    if not is_named:
        yield from client.list_secrets()  # it fails if there are several remotes, of which `gh repo view` picks one
    call = ["repo", "view", "--json", "id,url", *(["--", named] if named else [])]
    try:
        return (yield from client.read_json(call, "find the repository", _parse_view))
    except PlatformError as error:
        if not is_named:
            raise PlatformError(error.message, hint="try again, or set GH_REPO to OWNER/REPO") from None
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
