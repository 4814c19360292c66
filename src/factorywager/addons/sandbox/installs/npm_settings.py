"""The settings of npm and pnpm for the sandbox, with placeholders for their credentials."""

import json
import os
import re
from base64 import b64decode, b64encode
from collections.abc import Iterator, Sequence
from shutil import which
from typing import Final

from factorywager.model.settings import PREFIX
lazy from factorywager.addons.integrations.setup import npm
lazy from factorywager.formats.tool_files.npmrc import parse_npmrc_value

from .registries import TOKEN_LENGTH, Registries, RegistryServer, has_secret_name, parse_server, remove_logins

_LOGIN: Final = re.compile(r"(?:(//.+):)?(_authToken|_auth|_password)", re.IGNORECASE)
_VARIABLE: Final = re.compile(r"\$\{([^${}?:-]+)(?:\?|:?-[^}]*)?\}")
_PROXIES: Final = ("https-proxy", "http-proxy", "proxy")
# These lead to files and programs outside the sandbox.
_EXCLUDED_SETTINGS: Final = frozenset(
    ["cache", "cache-dir", "cert", "certfile", "global-bin-dir", "global-dir", "global-prefix", "globalconfig",
    "init-module", "keyfile", "local-prefix", "logs-dir", "no-proxy", "noproxy", "prefix", "state-dir", "store-dir",
    "tmp", "userconfig"]
)  # fmt: skip
_OTHER_TOOL_PREFIXES: Final = ("AWS_", "CARGO_", PREFIX, "PIP_", "TWINE_", "UV_")  # variables that are not for npm
_NPM_REGISTRY: Final = "//registry.npmjs.org/"
# A project may send each public registry the variables that are customary for it.
_STANDARD_TOKEN_VARIABLES: Final = {
    RegistryServer("registry.npmjs.org", 443): ("NPM_TOKEN", "NPM_AUTH_TOKEN", "NODE_AUTH_TOKEN"),
    RegistryServer("npm.pkg.github.com", 443): ("NPM_TOKEN", "NODE_AUTH_TOKEN", "GITHUB_TOKEN", "GH_TOKEN"),
}


def load_npm_settings(registries: Registries) -> str | None:
    """Give the command the user's settings, and return the directory of pnpm's store if they name one."""
    environment = registries.environment
    listed, user_file = npm.paths(environment, registries.home, os.path.lexists)
    variables = {re.sub(r"(?i)^p?npm_config_", "", name): name for name in environment if _is_setting(name)}
    of_variables = {_normalize_setting(key): environment[name] for key, name in variables.items()}
    pnpm = f"{registries.config_home}/pnpm"

    settings: dict[str, str] = {}
    for path in (*_list_global_files(registries), f"{pnpm}/rc", listed, user_file, f"{pnpm}/auth.ini"):
        for key, value in _parse_lines(registries.read_user_file(path)):
            if key == "ca[]":
                registries.inline_cas.append(value)
            else:
                settings[expand_variables(key, registries)] = value

    raw = settings | of_variables
    settings = {key: expand_variables(value, registries) for key, value in raw.items()}
    for key, value in settings.items():
        if key.endswith("registry"):
            registries.trust(value)

    lines = []
    _ask_token_helpers(registries, settings)
    for key, value in settings.items():
        if (concealed := _conceal_setting(registries, key, value, settings)) is None:
            continue
        if key in of_variables and not key.startswith("//"):
            registries.variables |= {
                name: concealed for spelling, name in variables.items() if _normalize_setting(spelling) == key
            }
        else:
            lines.append(_format_line(key, concealed))
        if key.endswith("_authToken") and (variable := _VARIABLE.fullmatch(raw.get(key, ""))):
            registries.variables[variable[1]] = concealed

    registries.home_files[".npmrc"] = "".join(lines)
    store = _load_pnpm_file(registries, f"{pnpm}/config.yaml")
    return settings.get("store-dir") or store


def _ask_token_helpers(registries: Registries, settings: dict[str, str]) -> None:
    """Replace our own token helpers with their tokens, because the command cannot reach the store."""
    for key, value in [*settings.items()]:
        if key.endswith(":tokenHelper") and " helper pnpm " in value:  # written by `fw integrate pnpm`
            del settings[key]
            if login := registries.stored.helper("npm", (value.rpartition(" ")[2],)):
                settings[key.replace(":tokenHelper", ":_authToken")] = login[1]


def _is_setting(variable: str) -> bool:
    return variable.lower().startswith(("npm_config_", "pnpm_config_"))


def _normalize_setting(key: str) -> str:
    return key if key.startswith(("//", "_")) else key.lower().replace("_", "-")


def _list_global_files(registries: Registries) -> list[str]:
    environment = registries.environment
    if override := environment.get("NPM_CONFIG_GLOBALCONFIG") or environment.get("npm_config_globalconfig"):
        return [override]
    node = os.path.realpath(which("node", path=environment.get("PATH")) or "/usr/bin/node")
    if not node.startswith(("/usr/", "/opt/", f"{registries.home}/.")):  # a project's own is not the user's
        return []
    return ["/etc/npmrc", f"{os.path.dirname(os.path.dirname(node))}/etc/npmrc"]


def _parse_lines(text: str) -> Iterator[tuple[str, str]]:
    for line in re.split("[\r\n]", text):
        key, equals, value = line.strip().partition("=")
        if key and key[0] not in ";#[":
            yield _unquote(key), _unquote(value) if equals else "true"


def _format_line(key: str, value: str) -> str:
    """Return the line from which `_parse_lines`, and npm, read this key and value."""
    spelled = (text if text.isprintable() and _unquote(text) == text else json.dumps(text) for text in (key, value))
    return "=".join(spelled) + "\n"


def _unquote(text: str) -> str:
    if not re.search(r"""["';#\\]""", text):
        return text.strip()
    return parse_npmrc_value(text)


def expand_variables(text: str, registries: Registries) -> str:
    return _VARIABLE.sub(lambda match: registries.environment.get(match[1], ""), text)


def _conceal_setting(registries: Registries, key: str, value: str, settings: dict[str, str]) -> str | None:
    """Return one of the user's settings as the command gets it, or ``None`` if it does not."""
    name = key.rpartition(":")[2]
    if login := _LOGIN.fullmatch(key):
        place = login[1] or f"//{settings.get('registry', _NPM_REGISTRY).partition('//')[2]}"
        servers = _list_servers(registries, place)
        if value.startswith("fw://"):
            value = registries.stored.reference(value) or ""
        registries.servers.update(servers)
        return conceal_login(registries, login[2], value, servers) or None

    if name == "cafile":
        registries.add_ca_file(value, is_for_npm=True)
    elif name == "ca":
        registries.inline_cas.append(value)
    elif name in _PROXIES:
        registries.proxy = registries.proxy or (value if "://" in value else "")
    elif name in ("tokenHelper", "keyfile"):
        registries.warnings.append(f"npm's `{name}` setting is not supported in the sandbox")
    elif name not in _EXCLUDED_SETTINGS and (name in ("always-auth", "auth-type") or not has_secret_name(name)):
        return (
            registries.trust_and_conceal(value) if re.search("registry|mirror|url|host", name) else remove_logins(value)
        )
    return None


def _list_servers(registries: Registries, place: str) -> list[RegistryServer]:
    """Return the servers that ``//HOST/PATH`` stands for: without TLS only if the user's own settings say so."""
    plain, secure = parse_server(f"http:{place}"), parse_server(f"https:{place}")
    return [*filter(None, [plain if plain in registries.plain else None, secure])]


def conceal_login(
    registries: Registries, kind: str, value: str, servers: Sequence[RegistryServer], *, hides_user: bool = False
) -> str:
    if kind.lower() == "_authtoken":
        return registries.add_literal(value, *servers)
    try:
        plain = b64decode(f"{value}==").decode("utf-8", "surrogateescape")
    except ValueError:
        return ""
    user, colon, password = plain.partition(":") if kind.lower() == "_auth" and ":" in plain else ("", "", plain)
    if hides_user or len(user) >= TOKEN_LENGTH:
        user = registries.add_literal(user, *servers)
    concealed = user + colon + registries.add_literal(password, *servers)
    return b64encode(concealed.encode("utf-8", "surrogateescape")).decode()


def _load_pnpm_file(registries: Registries, path: str) -> str | None:
    """Copy pnpm's settings, which include protections such as `minimumReleaseAge`; return its `storeDir`."""
    text, kept, store = registries.read_user_file(path), [], None
    for block in re.split(r"(?m)^(?=[^\s#-])", re.sub(r"(?m)(?:^|\s)#.*", "", text)):
        key, _, value = block.partition(":")
        name = re.sub("(?=[A-Z])", "-", key).lower()
        if name == "store-dir":
            store = value.strip(" \n\"'")
        elif name.startswith("registr") and not re.search("(?i)_auth|authtoken|password", value):
            kept.append(registries.trust_and_conceal(block))
        elif name not in (*_EXCLUDED_SETTINGS, *_PROXIES) and not has_secret_name(name) and "_auth" not in value:
            kept.append(remove_logins(block))
    if text:
        registries.home_files[".config/pnpm/config.yaml"] = "".join(kept)
    return store


def conceal_project_npmrc(registries: Registries, text: str, directory: str) -> str:
    """Return a project's ``.npmrc`` with placeholders for its credentials.  It is not trusted."""
    lines = []
    for line in re.split("(?<=[\r\n])", text):
        key, value = next(_parse_lines(line), ("", ""))
        if not key:
            lines.append("" if re.search(r"(?i)_auth|_password|://\S*@", line) else line)
        elif login := _LOGIN.fullmatch(key):
            concealed = _conceal_project_login(registries, login[1] or _NPM_REGISTRY, login[2], value)
            lines.append(line if concealed == value else _format_line(key, concealed) if concealed else "")
        elif key.rpartition(":")[2] not in ("key", *_PROXIES):  # a proxy would take precedence over the broker
            if key.rpartition(":")[2] == "cafile":
                registries.add_ca_file(value, directory, is_for_npm=True)
            elif key in ("ca", "ca[]"):
                registries.inline_cas.append(value)
            lines.append(registries.conceal_urls(line))
    return "".join(lines)


def _conceal_project_login(registries: Registries, place: str, kind: str, value: str) -> str:
    servers = _list_servers(registries, place)
    if "${" not in value:
        return conceal_login(registries, kind, value, servers)

    # Only a whole variable counts: text around it could make a part of its value pass for a user name.
    if not (match := _VARIABLE.fullmatch(value)) or not (secret := registries.environment.get(name := match[1])):
        return ""
    if known := registries.variables.get(name) or registries.find_placeholder(secret):
        return known  # it stays with the server that it has already

    is_customary = any(name in _STANDARD_TOKEN_VARIABLES.get(server, ()) for server in servers)
    if name.startswith(_OTHER_TOOL_PREFIXES) or not (is_customary or registries.servers.intersection(servers)):
        registries.warn_untrusted(name, place.strip("/"), ".npmrc")
        return ""

    if secret.startswith("fw://"):
        secret = registries.stored.reference(secret) or ""
    return conceal_login(registries, kind, secret, servers, hides_user=True)
