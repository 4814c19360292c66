"""Docker, podman, skopeo: a helper for each registry; with one for all of them, every build reads every entry."""

from __future__ import annotations

import json
import re
from base64 import b64encode
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from ....errors import ConflictError, CorruptError
from ....flow import Flow
from ....model.credential_request import CredentialRequest, format_credential_name, parse_credential_name
from ....model.ref import HELPERS_SERVICE
from ..helpers import docker as docker_helper
from .change import (
    Exists,
    LoginCall,
    ToolChange,
    ToolLogin,
    format_json_like,
    parse_json_object,
    setting_conflict_error,
)
from .logins import Entry, StoredLogins

if TYPE_CHECKING:
    from ....operations import Operations

PROGRAM: Final = "docker-credential-factorywager"
SETTING: Final = re.compile(r':\s*"factorywager"')
HAS_STANDALONE_FILES: Final = False

_HUB: Final = "https://index.docker.io/v1/"
_HUB_ALIAS: Final = "docker.io"  # the key of the Hub's helper for podman and skopeo
_OWN: Final = "factorywager"
_IDENTITY: Final = "<token>"  # docker-credential-helpers has this user name for an identity token
_LOGIN: Final = {"auth", "username", "password", "identitytoken"}


def paths(environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
    return (f"{environment.get('DOCKER_CONFIG') or f'{home}/.docker'}/config.json",)


def change(paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str) -> ToolChange:
    document = parse_json_object(texts[0], paths[0])
    logins = document.get("auths") or {}
    chosen = [_HUB if place in ("docker.io", "index.docker.io") else place for place in places]
    helpers = dict(document.get("credHelpers") or {})
    elsewhere = _find_in_creds_store(document, logins, helpers)
    values: dict[str, str] = {}
    movable = [key for key in logins if _host(key) not in elsewhere and helpers.get(_host(key), _OWN) == _OWN]
    for registry in dict.fromkeys(map(_host, chosen or movable or logins or (_HUB,))):
        if helpers.get(registry, _OWN) != _OWN:
            raise setting_conflict_error(paths[0], f"{registry} already uses the credential helper {helpers[registry]}")
        if registry in elsewhere:
            raise _other_helper_error(paths[0], document["credsStore"], registry)
        _reject_path_logins(paths[0], registry, logins)
        helpers[registry] = _OWN
        # as for docker, the host itself counts more than a URL: what is stored last does
        for key, login in sorted(logins.items(), key=lambda each: each[0] == registry):
            if isinstance(login, dict) and _host(key) == registry:
                values |= _extract_login(registry, login, paths[0])
    added = [registry for registry in helpers if registry not in (document.get("credHelpers") or {})]
    if helpers.get(_HUB) == _OWN and _HUB_ALIAS not in logins:
        helpers.setdefault(_HUB_ALIAS, _OWN)
    if helpers == document.get("credHelpers") and not values:
        return ToolChange(texts)
    advice = None
    # It can have logins that the file does not list, as Docker Desktop's has.
    if added and document.get("credsStore") not in (None, "", _OWN):
        advice = (
            f"docker no longer uses {document['credsStore']} (credsStore) for {', '.join(added)}. If you were "
            f"logged in, run `docker login` again for each registry. To undo this, run `fw integrate docker --undo`."
        )
    document["credHelpers"] = helpers
    return ToolChange((format_json_like(document, texts[0]),), values, advice=advice)


def revert(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> Flow[Sequence[str | None]]:
    document = parse_json_object(texts[0], paths[0])
    helpers, auths = document.get("credHelpers") or {}, document.get("auths") or {}
    accounts = {
        name: parse_credential_name("docker", name) or ("", "") for name in (yield from logins.list_names("docker"))
    }
    if helpers.get(_HUB) == helpers.get(_HUB_ALIAS) == _OWN and _HUB_ALIAS not in map(_host, auths):
        del helpers[_HUB_ALIAS]
    for registry in [registry for registry, helper in helpers.items() if helper == _OWN]:
        del helpers[registry]
        keys = sorted((key for key in auths if _host(key) == registry), key=lambda key: key != registry)
        if any(isinstance(auths[key], dict) and any(map(auths[key].get, _LOGIN)) for key in keys):
            continue
        question = docker_helper.question(["get"], registry.encode(), {})
        places = question.places if isinstance(question, CredentialRequest) else ()
        name = next((name for place in places for name in accounts if accounts[name][0] == place), None)
        if name is None:
            logins.omit(format_credential_name("docker", registry), "it is not in the store")
        elif document.get("credsStore") and not logins.was_moved(name):
            logins.omit(name, f"docker uses {document['credsStore']} (credsStore) again, and needs a `docker login`")
        elif (value := (yield from logins.read(name, multiline=True))) is not None:
            key, user = keys[0] if keys else registry, accounts[name][1]
            login = {"auth": b64encode(f"{user}:{'' if user == _IDENTITY else value}".encode()).decode()}
            auths[key] = (auths.get(key) or {}) | login | ({"identitytoken": value} if user == _IDENTITY else {})
            document["auths"] = auths
    if not helpers:
        document.pop("credHelpers", None)
    return (format_json_like(document, texts[0]),)


def calls(login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
    registry, user = parse_credential_name("docker", login.entry) or ("", "")
    helper = parse_json_object(texts[0], paths[0])["credHelpers"][registry]

    def check_output(output: str) -> bool:
        answer = json.loads(output)
        return bool(answer["Username"] == user and answer["Secret"] == login.value)

    return (LoginCall((f"docker-credential-{helper}", "get"), check_output, registry),)


def uses_entry(text: str, name: str) -> bool:
    """Whether a configuration asks our helper for the registry of this entry."""
    try:
        document = parse_json_object(text, "config.json")
    except CorruptError:  # docker cannot read it either
        return False
    registry, _ = parse_credential_name("docker", name) or ("", "")
    helpers = document.get("credHelpers") or {}
    return bool(helpers.get(_host(registry), document.get("credsStore")) == _OWN)


def find_used_entry(operations: Operations, entry: Entry) -> Flow[Entry]:
    """Return the entry that Docker gets today for the registry of this one."""
    from ....operations.tool_credentials import find_candidates

    # Docker asks for a registry without naming a user, and gets the account that was stored last.
    registry, _ = parse_credential_name("docker", entry[1]) or ("", "")
    request = docker_helper.question(["get"], registry.encode(), {})
    if not isinstance(request, CredentialRequest):
        return entry
    candidates = yield from find_candidates(operations, HELPERS_SERVICE, request)
    return (HELPERS_SERVICE, candidates[0].name) if candidates else entry


def _host(registry: str) -> str:
    """The name of a registry among the helpers: only a login in the file may have a URL.  Podman has paths in both."""
    return registry if registry == _HUB or "://" not in registry else registry.partition("://")[2].partition("/")[0]


def _reject_path_logins(path: str, registry: str, logins: dict[str, Any]) -> None:
    """Podman and skopeo ask a helper only about the host, so they would lose a login for ``HOST/PATH``."""
    prefix = f"{registry.partition('/')[0]}/"
    for key, login in logins.items():
        if login and "://" not in key and key.startswith(prefix):
            raise ConflictError(
                f"{path}: {key} has its own credentials, but a credential helper serves only whole registries",
                hint="log out of that path first, or specify the other registries: `fw integrate docker REGISTRY`",
            )


def _find_in_creds_store(document: dict[str, Any], logins: dict[str, Any], helpers: dict[str, str]) -> set[str]:
    """The registries whose logins docker keeps in ``credsStore``: it leaves an empty object in the file for each."""
    if document.get("credsStore") in (None, "", _OWN):
        return set()
    with_login = {_host(key) for key, login in logins.items() if isinstance(login, dict) and _LOGIN & login.keys()}
    return {*map(_host, logins)} - with_login - helpers.keys()


def _other_helper_error(path: str, store: str, registry: str) -> ConflictError:
    error = setting_conflict_error(path, f"the credentials for {registry} are in the credential helper {store}")
    error.hint = f"run `docker logout {registry}`, repeat this command, then run `docker login {registry}`"
    return error


def _extract_login(registry: str, login: dict[str, Any], path: str) -> dict[str, str]:
    """The login that docker keeps in the file without a helper; with one, it leaves an empty object there."""
    user, password = login.pop("username", ""), login.pop("password", "")
    if auth := login.pop("auth", None):  # it counts more than the two (docker/cli, config/configfile)
        user, password = _read_auth(auth, registry, path)
    token = login.pop("identitytoken", None)
    if token:
        return {format_credential_name("docker", registry, _IDENTITY): token}
    return {format_credential_name("docker", registry, user): password} if password else {}


def _read_auth(auth: object, registry: str, path: str) -> tuple[str, str]:
    """The user name and password in ``auth``."""
    from ....formats.docker import decode_auth

    if isinstance(auth, str) and (account := decode_auth(auth)) is not None:
        return account
    raise CorruptError(
        f"{path}: `auth` for {registry} is not USER:PASSWORD in base64-encoded UTF-8",
        hint="fix or remove that entry, then try again",
    )
